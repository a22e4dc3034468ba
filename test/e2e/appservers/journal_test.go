//go:build linux

package appservers

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// An entry of the journal is a moment at which a process has relied on the lock.
type entry struct {
	pid     int
	token   int64
	seconds float64 // of CLOCK_MONOTONIC
}

// rival is the pid in the entries of the second client.
const rival = 0

// contend takes the lock again and again, and records each grant.
func (s *scene) contend(client *clustertest.Client, lock string) {
	poll.Until(s.running, 5*interval, func() bool {
		hold, err := client.Acquire(s.running, lock, clustertest.Acquire{Wait: poll.Timeout})
		if err == nil {
			var now unix.Timespec
			unix.ClockGettime(unix.CLOCK_MONOTONIC, &now)
			fmt.Fprintf(s.journal, "%d %d %.6f\n", rival, hold.Token, time.Duration(now.Nano()).Seconds())
			_, err = client.Release(s.running, lock, hold.Session, hold.Token)
		}
		if err != nil && s.running.Err() == nil {
			s.t.Errorf("the rival: %v", err)
		}
		return err != nil
	})
}

// entries returns the journal's complete lines, ordered by time.
func (s *scene) entries() (all []entry) {
	for line := range strings.Lines(s.read("journal")) {
		if strings.HasSuffix(line, "\n") {
			var e entry
			_, err := fmt.Sscan(line, &e.pid, &e.token, &e.seconds)
			s.must(err)
			all = append(all, e)
		}
	}
	slices.SortFunc(all, func(a, b entry) int { return cmp.Compare(a.seconds, b.seconds) })
	return all
}

// work returns the entries of the server's workers.
func (s *scene) work() []entry {
	return slices.DeleteFunc(s.entries(), func(e entry) bool { return e.pid == rival })
}

func (s *scene) lastWork() entry {
	work := s.work()
	return work[len(work)-1]
}

// checkJournal checks that no holder works after the next grant, and that each hold ends in time.
func (s *scene) checkJournal() {
	all := s.entries()
	grant := all[0]
	for _, e := range all {
		switch after := e.seconds - grant.seconds; {
		case e.token < grant.token:
			s.t.Fatalf("process %d works with token %d, %.3f s after the grant of token %d", e.pid, e.token, after, grant.token)
		case after > (maxHold + ttl).Seconds():
			s.t.Fatalf("token %d has kept the lock for %.3f s; want at most %v", grant.token, after, maxHold+ttl)
		case e.token > grant.token:
			grant = e
		}
	}
}
