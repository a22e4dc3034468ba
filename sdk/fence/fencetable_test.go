package fence_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/sdk/fence"
)

func TestLocalEvictsOnlyWithAStoreAndWithoutMaxNames(t *testing.T) {
	store := &memoryStore{saved: map[string]sdk.Token{}}
	for _, tt := range []struct {
		name    string
		local   *fence.Local
		third   error     // of the third name
		highest sdk.Token // of the least recently used name, afterwards
	}{
		{"a Store", fence.NewSmallLocal(store, 2), nil, 0},
		{"a Store and MaxNames", fence.NewLocal(fence.LocalConfig{Store: store, MaxNames: 2}), fence.ErrTooManyNames, 7},
		{"no Store", fence.NewSmallLocal(nil, 2), fence.ErrTooManyNames, 7},
	} {
		l, ctx := tt.local, t.Context()
		if err := errors.Join(l.Check(ctx, "a", 7), l.Check(ctx, "b", 7), l.Check(ctx, "a", 7)); err != nil {
			t.Fatal(err)
		}
		if err := l.Check(ctx, "c", 1); !errors.Is(err, tt.third) {
			t.Errorf("%s: Check of a third name = %v; want %v", tt.name, err, tt.third)
		}
		if a, b := l.Highest("a"), l.Highest("b"); a != 7 || b != tt.highest {
			t.Errorf("%s: Highest = %d and %d; want 7 and %d", tt.name, a, b, tt.highest)
		}
		if err := l.Check(ctx, "b", 6); !errors.Is(err, sdk.ErrStaleToken) {
			t.Errorf("%s: Check of a stale token = %v; want ErrStaleToken", tt.name, err)
		}
		if err := l.Check(ctx, "b", 7); err != nil {
			t.Errorf("%s: Check of the highest token = %v; want nil", tt.name, err)
		}
	}
}

// An unreliableStore is slow, and fails before or after a call takes effect.
type unreliableStore struct{ memoryStore }

func (s *unreliableStore) delayOrFail() error {
	time.Sleep(rand.N(time.Millisecond))
	if rand.N(8) == 0 {
		return errors.New("disk failure")
	}
	return nil
}

func (s *unreliableStore) Load(ctx context.Context, name string) (sdk.Token, error) {
	token, _ := s.memoryStore.Load(ctx, name)
	if err := s.delayOrFail(); err != nil {
		return 0, err
	}
	return token, nil
}

func (s *unreliableStore) Save(ctx context.Context, name string, token sdk.Token) error {
	if err := s.delayOrFail(); err != nil {
		return err
	}
	return errors.Join(s.memoryStore.Save(ctx, name, token), s.delayOrFail())
}

// More fences are in use than the Local keeps, while its Store fails and callers time out.
func TestEvictionLetsNoStaleTokenPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const names, kept = 6, 2
		l := fence.NewSmallLocal(&unreliableStore{memoryStore{saved: map[string]sdk.Token{}}}, kept)
		var mu sync.Mutex
		var last [names]sdk.Token
		var inside [names]int
		attempt := func(name int, token sdk.Token) {
			ctx, cancel := context.WithTimeout(t.Context(), rand.N(5*time.Millisecond))
			defer cancel()
			leave, err := l.Enter(ctx, strconv.Itoa(name), token)
			if err != nil {
				if !errors.Is(err, sdk.ErrStaleToken) && !errors.Is(err, sdk.ErrUncertain) {
					t.Error(err)
				}
				return
			}
			defer leave()
			mu.Lock()
			if token < last[name] || token > last[name] && inside[name] > 0 {
				t.Errorf("token %d has entered after %d, which %d callers still use", token, last[name], inside[name])
			}
			last[name] = token
			inside[name]++
			mu.Unlock()
			time.Sleep(rand.N(3 * time.Millisecond))
			mu.Lock()
			inside[name]--
			mu.Unlock()
		}
		var wg sync.WaitGroup
		for i := range 5000 {
			time.Sleep(rand.N(time.Millisecond))
			wg.Go(func() { attempt(rand.N(names), sdk.Token(1+i/10+rand.N(4))) })
		}
		wg.Wait()
		if l.InMemory() != kept || last[0] == 0 {
			t.Errorf("%d fences are in memory, and the last tokens are %v; want %d fences, and tokens above 0", l.InMemory(), last, kept)
		}
	})
}
