//go:build linux

package robustness

import (
	"context"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// The names that the recipes use.
const (
	mutexName     = "recipes/mutex"
	readWriteName = "recipes/read-write"
	semaphoreName = "recipes/semaphore"
	electionName  = "recipes/election"
	oneShotName   = "recipes/one-shot" // of its own, because late attempts hold it for a TTL
)

// fields are the fields of a REST request.
type fields = map[string]any

// A recipe is one way to request a hold.
type recipe struct {
	names []string // sorted
	units int      // of each name's capacity

	route            string // the REST path between "/v1/" and the action
	acquire, release string // the actions
	fields           fields

	sdk func(context.Context, *sdk.Session) (*grant, error) // nil: only for REST
}

var recipes = []recipe{
	{[]string{mutexName}, capacity, "locks/" + mutexName, "acquire", "release", nil, func(ctx context.Context, s *sdk.Session) (*grant, error) {
		if oneIn(4) {
			return sdkGrant(s.Mutex(mutexName).TryLock(ctx))
		}
		return sdkGrant(s.Mutex(mutexName).Lock(ctx))
	}},
	{[]string{mutexName}, capacity, "locks/" + mutexName, "enqueue", "release", nil, nil},
	{[]string{mutexName}, capacity, "locks/" + mutexName, "acquire", "release", fields{"reentrant": true}, func(ctx context.Context, s *sdk.Session) (*grant, error) {
		return sdkGrant(s.Mutex(mutexName, sdk.WithReentrant()).Lock(ctx))
	}},
	{[]string{oneShotName}, capacity, "locks/" + oneShotName, "acquire", "release", fields{"ttl": oneShotTTL.String()}, nil},
	{[]string{readWriteName}, 1, "locks/" + readWriteName, "acquire", "release", fields{"mode": "read"}, func(ctx context.Context, s *sdk.Session) (*grant, error) {
		return sdkGrant(s.RWMutex(readWriteName).RLock(ctx))
	}},
	{[]string{readWriteName}, capacity, "locks/" + readWriteName, "acquire", "release", fields{"mode": "write"}, func(ctx context.Context, s *sdk.Session) (*grant, error) {
		return sdkGrant(s.RWMutex(readWriteName).Lock(ctx))
	}},
	{bothLocks, capacity, "multilocks", "acquire", "release", fields{"names": bothLocks}, func(ctx context.Context, s *sdk.Session) (*grant, error) {
		h, err := s.MultiLock(bothLocks).Lock(ctx)
		if err != nil {
			return nil, err
		}
		tokens := []int64{int64(h.Token(mutexName)), int64(h.Token(readWriteName))}
		return &grant{tokens: tokens, held: func() bool { return h.Err() == nil }, release: h.Unlock}, nil
	}},
	permits(1),
	permits(2),
	{[]string{electionName}, capacity, "elections/" + electionName, "campaign", "resign", nil, func(ctx context.Context, s *sdk.Session) (*grant, error) {
		term, err := s.Election(electionName).Campaign(ctx, "")
		if err != nil {
			return nil, err
		}
		return sdkGrant(term.Hold(), nil)
	}},
}

var bothLocks = []string{mutexName, readWriteName}

// permits returns the recipe for n permits of the semaphore.
func permits(n int) recipe {
	return recipe{
		[]string{semaphoreName},
		n * permitUnits, "semaphores/" + semaphoreName, "acquire", "release",
		fields{"limit": permitLimit, "permits": n},
		func(ctx context.Context, s *sdk.Session) (*grant, error) {
			return sdkGrant(s.Semaphore(semaphoreName, sdk.WithLimit(permitLimit)).Acquire(ctx, n))
		},
	}
}

// A grant is a hold as its client sees it.
type grant struct {
	tokens   []int64     // for each of the recipe's names. They differ if a repeated request has taken one lock again
	oneShot  string      // the session that the request has opened; empty: none
	repeated bool        // the request had several attempts, so some may still arrive or wait
	held     func() bool // reports whether the client may still rely on the hold
	release  func(context.Context) error
}

func sdkGrant(h *sdk.Hold, err error) (*grant, error) {
	if err != nil {
		return nil, err
	}
	return &grant{tokens: []int64{int64(h.Token())}, held: func() bool { return h.Err() == nil }, release: h.Unlock}, nil
}
