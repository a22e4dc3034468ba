package share_test

import (
	"errors"
	"math"
	"sync/atomic"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/access/share"
)

func TestPercent(t *testing.T) {
	var p share.Percent
	for _, text := range []string{"", "%", "50", "0.5", "0%", "101%", "-1%", "50%%"} {
		if p.Set(text) == nil {
			t.Errorf("%q is accepted", text)
		}
	}
	if err := p.Set("50%"); err != nil || p.String() != "50%" {
		t.Fatalf("50%% becomes %v, %v", p, err)
	}
	for limit, want := range map[int64]int64{1: 1, 20: 10, 301: 150, math.MaxInt64: math.MaxInt64 / 2} {
		if got := p.Of(limit); got != want {
			t.Errorf("half of %d is %d, want %d", limit, got, want)
		}
	}
}

func TestLimit(t *testing.T) {
	if share.New(share.Rule{Share: share.All, Max: 2}) != nil {
		t.Error("a share of 100% needs a counter")
	}
	full := errors.New("full")
	l := share.New(share.Rule{Share: 50, Max: 2, Kind: full})
	take := func(account string, want error) share.Slot {
		t.Helper()
		slot, err := l.Take(account)
		if !errors.Is(err, want) {
			t.Errorf("%q: %v, want %v", account, err, want)
		}
		return slot
	}
	slot := take("a", nil)
	take("a", full)
	take("b", nil)
	take("", nil)
	take("", nil)
	slot.Release()
	slot.Release()
	take("a", nil)
	take("a", full)
}

func TestSlotMovesOnlyIfThePoolAndTheShareHaveRoom(t *testing.T) {
	errFull, errShare := errors.New("full"), errors.New("share")
	newPool := func() share.Pool {
		return share.Pool{Count: new(atomic.Int64), Max: 2, Shares: share.New(share.Rule{Share: 50, Max: 2, Kind: errShare}), ErrFull: errFull}
	}
	from, to := newPool(), newPool()
	move := func(s *share.Slot, p share.Pool, account string, want error, wantFrom, wantTo int64) {
		t.Helper()
		err := s.MoveTo(p, account)
		if !errors.Is(err, want) || from.Count.Load() != wantFrom || to.Count.Load() != wantTo {
			t.Fatalf("%q: %v, with %d and %d slots; want %v, %d and %d", account, err, from.Count.Load(), to.Count.Load(), want, wantFrom, wantTo)
		}
	}
	var a1, a2, b, c share.Slot
	move(&a1, from, "a", nil, 1, 0)
	move(&a2, from, "a", errShare, 1, 0)
	move(&a1, to, "a", nil, 0, 1)
	move(&a2, from, "a", nil, 1, 1)
	move(&a2, to, "a", errShare, 1, 1)
	move(&b, to, "b", nil, 1, 2)
	move(&c, to, "c", errFull, 1, 2)
	b.Release()
	b.Release()
	move(&c, to, "c", nil, 1, 2) // the rejection has left nothing in the share of c
	move(&a2, share.Pool{}, "a", nil, 0, 2)
}

func TestAllowanceExtendsThePoolAndTheShare(t *testing.T) {
	errShare, errFull := errors.New("share"), errors.New("full")
	shares := share.New(share.Rule{Share: 50, Max: 2, Kind: errShare})
	pool := share.Pool{Count: new(atomic.Int64), Max: 2, Shares: shares, ErrFull: errFull, Allowance: 1}
	for i, step := range []struct {
		account string
		want    error
	}{{"a", nil}, {"a", nil}, {"a", errShare}, {"b", nil}, {"b", errFull}} {
		if err := new(share.Slot).MoveTo(pool, step.account); !errors.Is(err, step.want) {
			t.Errorf("slot %d, for %s: %v; want %v", i, step.account, err, step.want)
		}
	}
}
