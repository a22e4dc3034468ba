//go:build linux

package holds

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// A section runs work under a lock object that goroutines share, as programs do by habit: Lock, and a deferred Unlock.
type section func(ctx context.Context, work func(*sdk.Hold)) error

func mutexSection(s *sequence, name string) section {
	m := s.client.Mutex(name)
	return func(ctx context.Context, work func(*sdk.Hold)) error {
		h, err := m.Lock(ctx)
		if err != nil {
			return err
		}
		defer func() {
			lost := errors.Is(h.Err(), sdk.ErrLost)
			if err := m.Unlock(ctx); lost && !errors.Is(err, sdk.ErrLost) {
				s.contradict("the Unlock of the goroutine that has lost %s returns %v", name, err)
			}
		}()
		work(h)
		return nil
	}
}

// lockerSection learns of its holds from OnState, so only one goroutine at a time may wait in Lock.
func lockerSection(s *sequence, name string) section {
	var known sync.Map
	granted := make(chan *sdk.Hold, maxSharers)
	l := s.client.Locker(name, sdk.OnState(func(h *sdk.Hold, _ sdk.State) {
		if _, again := known.LoadOrStore(h, true); !again {
			granted <- h
		}
	}))
	return func(_ context.Context, work func(*sdk.Hold)) error {
		if err := lockOrRecover(l); err != nil {
			return err
		}
		defer l.Unlock()
		work(<-granted)
		return nil
	}
}

// lockOrRecover returns the final error with which a Locker panics.
func lockOrRecover(l sync.Locker) (err error) {
	defer func() {
		if reason := recover(); reason != nil {
			err = reason.(error) // any other panic must end the test
		}
	}()
	l.Lock()
	return nil
}

const maxSharers = 4

// share lets goroutines enter a section one after the other. All but the last lose the lock, and continue to work. They
// then leave in a random order.
func share(newSection func(*sequence, string) section) func(*sequence) {
	return func(s *sequence) {
		name, order := s.prefix+s.tag()+"/shared", s.random.Perm(2+s.random.IntN(maxSharers-1))
		client, shared := s.client, newSection(s, name)
		s.launch(fmt.Sprint(name, " order=", order), nil, time.Hour, func(ctx context.Context) error {
			var leaves []func()
			defer func() {
				for _, i := range where(order, func(i int) bool { return i < len(leaves) }) {
					leaves[i]()
				}
			}()
			for {
				token, leave, err := s.enterSection(ctx, shared)
				if err != nil {
					return err
				}
				leaves = append(leaves, leave)
				if len(leaves) == len(order) {
					return nil
				}
				if err := client.ForceRelease(ctx, name, token, "test"); err != nil {
					return err
				}
			}
		})
	}
}

// enterSection starts a goroutine, and returns when that works in the section. leave ends the work, and waits for the Unlock.
func (s *sequence) enterSection(ctx context.Context, shared section) (_ sdk.Token, leave func(), _ error) {
	entered, finish, result := make(chan sdk.Token), make(chan struct{}), make(chan error)
	go func() {
		result <- shared(ctx, func(h *sdk.Hold) {
			entered <- h.Token()
			<-finish
			if errors.Is(h.Err(), sdk.ErrReleased) && h.Session().Err() == nil {
				s.contradict("another goroutine's Unlock has released %s token=%d", h.Name(), h.Token())
			}
		})
	}()
	leave = func() {
		close(finish)
		<-result
	}
	select {
	case token := <-entered:
		return token, leave, nil
	case err := <-result:
		return 0, nil, err
	}
}
