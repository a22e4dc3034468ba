package store_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// The member loads the attempts and the ended requests once from the log, and once from a checkpoint.
func TestAttemptsSurviveARestart(t *testing.T) {
	t.Parallel()
	for _, every := range []time.Duration{time.Hour, time.Millisecond} {
		t.Run(fmt.Sprint("a checkpoint every ", every), func(t *testing.T) {
			t.Parallel()
			m := membertest.StartOne(t, func(c *membertest.Config) { c.Store.CheckpointEvery = every })
			s := membertest.OpenSession(t, m)
			acquire := func(name string, attempt int, want error) lock.Token {
				h, err := m.Locks.Acquire(membertest.StepContext(t), lock.Request{Name: name, Session: s, RequestID: "q", Attempt: attempt}, 0)
				membertest.CheckError(t, fmt.Sprint("attempt ", attempt, " for ", name), err, want)
				return h.Token
			}
			release := func(name string, token lock.Token) {
				_, err := m.Locks.Release(membertest.StepContext(t), lock.Release{Name: name, Session: s, Token: token})
				membertest.CheckError(t, "the release of "+name, err, nil)
			}
			release("ended", acquire("ended", 2, nil))
			held := acquire("held", 2, nil)
			quorumtest.Eventually(t, "the checkpoint", func() bool { return every == time.Hour || m.Store.LogBytes() == 0 })
			m.Restart()

			release("held", held)
			for _, name := range []string{"ended", "held"} {
				acquire(name, 1, znode.ErrRequestEnded)
				acquire(name, 0, nil)
			}
		})
	}
}
