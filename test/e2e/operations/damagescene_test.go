//go:build linux

package operations

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A damageScene is a cluster with held locks, whose member victim gets damaged files.
type damageScene struct {
	*clustertest.Cluster
	victim *clustertest.Member
	sound  []*clustertest.Member
	holds  map[string]clustertest.Hold

	// unconfirmedRefuses counts the message that no other member confirms the victim's data as a refusal. A sound member
	// on a slow machine logs it, too.
	unconfirmedRefuses bool
}

// startDamageScene starts three members. Until the test ends, a client takes and releases a lock at the sound ones.
func startDamageScene(t *testing.T) *damageScene {
	t.Helper()
	c := clustertest.Start(t, 3, clustertest.Options{})
	s := &damageScene{Cluster: c, victim: c.Members[2], sound: c.Members[:2], holds: map[string]clustertest.Hold{}}
	client := c.Client(clustertest.ClientOptions{Endpoints: []string{s.sound[0].URL(), s.sound[1].URL()}})
	t.Cleanup(client.Close)
	session, err := client.OpenSession(t.Context(), 10*time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	for i := range 30 {
		name := fmt.Sprintf("held/%d", i)
		if s.holds[name], err = client.Acquire(t.Context(), name, clustertest.Acquire{Session: session.Session, Owner: name}); err != nil {
			t.Fatal(err)
		}
	}
	s.keepServing(t, client, session.Session)
	return s
}

// keepServing takes and releases a lock with the session, which so stays alive, until the test ends. Then it checks the
// sound members.
func (s *damageScene) keepServing(t *testing.T, client *clustertest.Client, session string) {
	var slowest time.Duration
	cycle := func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, clustertest.WaitTimeout)
		defer cancel()
		start := time.Now()
		hold, err := client.Acquire(ctx, "busy", clustertest.Acquire{Session: session})
		if err == nil {
			_, err = client.Release(ctx, "busy", session, hold.Token)
		}
		slowest = max(slowest, time.Since(start))
		return err
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		clustertest.PollEvery(t.Context(), 200*time.Millisecond, func() bool {
			err := cycle(t.Context())
			if err != nil && t.Context().Err() == nil {
				t.Errorf("the sound members do not serve: %v", err)
			}
			return err != nil
		})
	})
	t.Cleanup(func() {
		wg.Wait()
		t.Logf("the slowest acquire and release at the sound members took %v", slowest)
		for _, m := range s.sound {
			s.checkHolds(t, m, "all damage")
		}
	})
}

var (
	remedy     = regexp.MustCompile(`.*run 'lockkeeper member remove.*`)
	stackTrace = regexp.MustCompile(`(?m)^(panic: |fatal error: |goroutine \d+ )`)
)

// start starts the victim. If it serves, start checks its data and returns "". Otherwise it returns the message with the
// remedy, and the victim has stopped.
func (s *damageScene) start(t *testing.T, after string) (refusal string) {
	t.Helper()
	logged := len(s.victim.Log(t))
	s.victim.Restart(t)
	ready, unconfirmed := false, false
	clustertest.Eventually(t, clustertest.WaitTimeout, "the member serves or refuses after "+after, func() bool {
		r, err := s.Readiness(t.Context(), s.victim)
		ready = err == nil && r.StatusCode == http.StatusOK
		unconfirmed = s.unconfirmedRefuses && strings.Contains(s.victim.Log(t)[logged:], "no other member confirms")
		return ready || unconfirmed || s.victim.Ended()
	})
	switch {
	case ready:
		s.checkHolds(t, s.victim, after)
		return ""
	case unconfirmed: // it keeps running, because the fault may be another member's
		s.victim.Kill(t)
		return remedy.FindString(s.victim.Log(t)[logged:])
	case s.victim.WaitExit(t) == nil:
		t.Errorf("after %s, the member has exited with code 0", after)
	}
	log := s.victim.Log(t)[logged:]
	messages := remedy.FindAllString(log, -1)
	if len(messages) != 1 || !strings.Contains(messages[0], s.victim.DataDir) || stackTrace.MatchString(log) {
		t.Fatalf("after %s, the member has not exited with one message that has the directory and the remedy:\n%.3000s", after, log)
	}
	return messages[0]
}

func (s *damageScene) mustServe(t *testing.T, after string) {
	t.Helper()
	if refusal := s.start(t, after); refusal != "" {
		t.Fatalf("after %s, the member refuses: %s", after, refusal)
	}
}

// replaceVictim follows the remedy.
func (s *damageScene) replaceVictim(t *testing.T) {
	t.Helper()
	s.WaitReady(t, s.sound...)
	s.MustRun(t, "member", "remove", s.victim.Name)
	deleteData(t, s.victim)
	s.mustServe(t, "the remedy")
}

// checkHolds checks that m shows the holds. It waits until m has applied all earlier writes.
func (s *damageScene) checkHolds(t *testing.T, m *clustertest.Member, after string) {
	t.Helper()
	client := s.Client(clustertest.ClientOptions{Endpoints: []string{m.URL()}})
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), clustertest.WaitTimeout) // also runs as a cleanup
	defer cancel()
	for name, hold := range s.holds {
		q, err := client.Queue(ctx, name)
		h := q.Holder
		if err != nil || h == nil || h.Token != hold.Token || h.Owner != name || h.Session != hold.Session || q.Contenders != 1 {
			t.Fatalf("after %s, %s shows the holder %+v of %s, %v; want only %v", after, m.Name, q.Holder, name, err, hold)
		}
	}
}

// write adds count entries of at least size bytes to the log.
func (s *damageScene) write(t *testing.T, count, size int) {
	t.Helper()
	client := s.Client(clustertest.ClientOptions{})
	defer client.Close()
	body := map[string]any{"x": strings.Repeat("x", size)}
	for range count {
		if err := client.Do(t.Context(), http.MethodPut, "/v1/data/filler", body, 0, &struct{}{}); err != nil {
			t.Fatal(err)
		}
	}
}

// A change damages a file or a directory.
type change = func(path string) error

// alter changes the victim's last file that matches the pattern.
func (s *damageScene) alter(t *testing.T, pattern string, c change) {
	t.Helper()
	names, _ := fs.Glob(os.DirFS(s.victim.DataDir), pattern)
	if len(names) == 0 {
		t.Fatalf("no file matches %s", pattern)
	}
	if err := c(filepath.Join(s.victim.DataDir, names[len(names)-1])); err != nil {
		t.Fatal(err)
	}
}

func cutTo(size int64) change {
	return func(path string) error { return os.Truncate(path, size) }
}

// overwrite sets up to size bytes of a file to 0xa5.
func overwrite(offset, size int) change {
	return edit(func(data []byte) []byte {
		copy(data[offset:], bytes.Repeat([]byte{0xa5}, min(size, len(data))))
		return data
	})
}

func replace(text, with string) change {
	return edit(func(data []byte) []byte { return bytes.ReplaceAll(data, []byte(text), []byte(with)) })
}

func edit(change func([]byte) []byte) change {
	return func(path string) error {
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(path, change(data), 0o600)
	}
}

// from replaces a file or directory below dir by the one in a copy of dir.
func from(dir, copied string) change {
	return func(path string) error {
		return errors.Join(os.RemoveAll(path), copyFiles(copied+strings.TrimPrefix(path, dir), path))
	}
}

// copyOf copies the data directory of a stopped member.
func copyOf(t *testing.T, dir string) string {
	t.Helper()
	copied := filepath.Join(t.TempDir(), "copy")
	if err := copyFiles(dir, copied); err != nil {
		t.Fatal(err)
	}
	return copied
}

// copyFiles keeps the modes, unlike [os.CopyFS].
func copyFiles(source, target string) error {
	return exec.CommandContext(context.Background(), "cp", "-a", source, target).Run()
}
