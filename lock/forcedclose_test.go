package lock_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

func TestOnlyAForcedCloseLosesTheHoldsOfASession(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	for name, tt := range map[string]struct {
		locks  int // 250 take several batches
		forced bool
	}{"own": {50, false}, "forced": {50, true}, "own-large": {250, false}, "forced-large": {250, true}} {
		t.Run(name, func(t *testing.T) {
			ctx, session := membertest.StepContext(t), membertest.OpenSession(t, m)
			var holds []lock.Hold
			for len(holds) < tt.locks {
				names := make([]string, 50)
				for i := range names {
					names[i] = fmt.Sprint(name, "/", len(holds)+i)
				}
				more, err := m.Locks.AcquireAll(ctx, names, lock.Request{Session: session}, 0)
				if err != nil {
					t.Fatal(err)
				}
				holds = append(holds, more...)
			}
			release := func(h lock.Hold) error {
				_, err := m.Locks.Release(ctx, lock.Release{Name: h.Name, Session: session, Token: h.Token})
				return err
			}
			membertest.CheckError(t, "a release before the close", release(holds[0]), nil)

			var want, err error
			if tt.forced {
				want = lock.ErrHoldLost
				_, err = m.Sessions.ForceClose(ctx, session)
			} else {
				_, err = m.Sessions.Close(ctx, session, znode.Owner{})
			}
			if err != nil {
				t.Fatal(err)
			}

			membertest.CheckError(t, "its repetition", release(holds[0]), nil)
			membertest.CheckError(t, "a release after the close", release(holds[1]), want)
			for _, h := range holds[1:] {
				if err := m.Locks.Ended(h.Name, h.Token); !errors.Is(err, want) {
					t.Fatalf("%s has ended with %v; want %v", h.Name, err, want)
				}
			}
		})
	}
}
