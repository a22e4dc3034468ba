//go:build linux

package churn

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

const (
	// Long names make a short test enough: a client that keeps one name of each round exceeds its margin.
	nameBytes = 3000

	margin       = 256 << 10
	nodeMargin   = 512 << 10 // V8 adds about 270 KiB while it warms up
	memberMargin = 2 << 20   // it sees the rounds of all six programs
)

// After a warm-up, each program does ten times as many rounds. Its live heap must return to the size after the warm-up.
func TestNothingGrows(t *testing.T) {
	warmUp := number(t, cmp.Or(os.Getenv("CHURN_ROUNDS"), "100")) / 10
	member, programs := startPrograms(t)
	failed := make([]bool, len(programs))
	work := func(first, end int) {
		began := time.Now()
		var wg sync.WaitGroup
		for i, p := range programs {
			wg.Go(func() {
				if err := p.run(t.Context(), member, first, end); err != nil {
					t.Error(strings.ReplaceAll(err.Error(), padding, "…"))
					failed[i] = true
				}
			})
		}
		wg.Wait()
		t.Logf("%d rounds took %v", end-first, time.Since(began).Round(time.Millisecond))
	}

	work(0, warmUp)
	if t.Failed() {
		return
	}
	before := make([]int, len(programs))
	for range 4 { // the lowest of several sizes, because members and sidecars clean up in the background
		time.Sleep(time.Second / 2)
		for i, p := range programs {
			size := p.heap()
			before[i] = min(size, cmp.Or(before[i], size))
		}
	}
	work(warmUp, 11*warmUp)
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	defer cancel()
	for i, p := range programs {
		if failed[i] {
			continue
		}
		var growth int
		if !poll.Until(ctx, time.Second/2, func() bool { growth = p.heap() - before[i]; return growth <= p.margin }) {
			t.Errorf("%s: the live heap has grown by more than %d KiB", p.name, p.margin>>10)
		}
		t.Logf("%s: %d KiB after the warm-up, then %+d KiB", p.name, before[i]>>10, growth>>10)
	}
}

var padding = strings.Repeat("x", nameBytes)

// run does the program's rounds from first up to end. After each, it deletes the names that stay by design.
func (p program) run(ctx context.Context, member api, first, end int) error {
	s := script{api: member, ctx: ctx}
	for i := first; i < end && s.err == nil; i++ {
		name := fmt.Sprintf("%s-%d/%s", p.name, i, padding)
		busy := s.post("locks/"+name+"/busy/acquire?ttl=1h", nil)
		if s.err == nil {
			s.err = p.round(ctx, name)
		}
		s.release(busy)
		for _, stored := range []string{"/semaphore", "/job"} {
			s.do(http.MethodDelete, "stored/"+name+stored, nil, http.StatusOK, http.StatusNoContent, http.StatusNotFound)
		}
	}
	if s.err != nil {
		return fmt.Errorf("%s: %w", p.name, s.err)
	}
	return nil
}
