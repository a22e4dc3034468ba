//go:build linux

package robustness

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A barrier blocks Wait from Set until Remove.
type barrier interface {
	Set(context.Context) error
	Remove(context.Context) error
	Wait(context.Context) error
}

// A participant is one of the two participants of a double barrier.
type participant interface {
	Enter(context.Context) error
	Leave(context.Context) error
}

// useBarriers is a task: it waits at a barrier, and passes three rounds of a double barrier. All rounds of a session
// use the same name and ids, so late attempts of one round arrive in another.
func (w *worker) useBarriers(ctx context.Context, s session) error {
	// A late request to open a barrier opens it again, so each task uses a new one.
	b := s.barrier("recipes/barrier/" + clustertest.RequestID())
	if err := b.Set(ctx); err != nil {
		return err
	}
	if err := w.checkBlocks(ctx, s, "a wait at a closed barrier", b.Wait, b.Remove); err != nil {
		return err
	}
	id, _ := s.state()
	one, other := s.participant("recipes/double/"+id, "ann"), s.participant("recipes/double/"+id, "bob")
	for range 3 {
		if err := w.checkBlocks(ctx, s, "the enter of one of two participants", one.Enter, other.Enter); err != nil {
			return err
		}
		if oneIn(2) {
			one, other = other, one
		}
		if err := w.checkBlocks(ctx, s, "the leave of one of two participants", one.Leave, other.Leave); err != nil {
			return err
		}
		w.notify(event{Done: true})
	}
	return nil
}

// checkBlocks calls wait, and a little later unblock. It checks that wait does not succeed before that.
func (w *worker) checkBlocks(ctx context.Context, s session, description string, wait, unblock func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, 2*barrierWait) // a late Set can close a barrier for good
	defer cancel()
	group, ctx := errgroup.WithContext(ctx)
	var unblocking atomic.Bool
	group.Go(func() error {
		err := wait(ctx)
		early := !unblocking.Load()
		if _, alive := s.state(); err == nil && early && alive {
			w.violation("%s has succeeded", description)
		}
		return err
	})
	group.Go(func() error {
		sleep(ctx, upTo(300*time.Millisecond))
		unblocking.Store(true)
		return unblock(ctx)
	})
	return group.Wait()
}
