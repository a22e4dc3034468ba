package main

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
)

const (
	sessionTTL = 30 * time.Second

	// openingPerClient is how many sessions a client opens concurrently.
	openingPerClient = 16
)

// A sessionPool has many sessions on a few streams. Each client has one stream. The clients have no grace, so that
// a session has at the member exactly the TTL that the report names.
type sessionPool struct {
	clients  []*sdk.Client
	sessions []*sdk.Session
}

// openSessionPool opens n sessions, distributed evenly over the streams. n must be a multiple of streams. The result
// measures the calls that opened the sessions. The caller must close the pool.
func openSessionPool(
	ctx context.Context, address string, streams, n int, opts ...sdk.SessionOption,
) (_ *sessionPool, _ result, err error) {
	p := &sessionPool{sessions: make([]*sdk.Session, n)}
	defer func() {
		if err != nil {
			err = errors.Join(err, p.close())
		}
	}()
	for range streams {
		c, err := dial(ctx, address, sdk.WithTTL(sessionTTL), sdk.WithGrace(0))
		if err != nil {
			return nil, result{}, err
		}
		p.clients = append(p.clients, c)
	}
	callers := streams * openingPerClient
	if n < callers || n%callers != 0 {
		callers = streams
	}
	r, err := runOps(ctx, callers, n, ownCPU, func(ctx context.Context, caller, i int) error {
		s, err := p.clients[caller%streams].OpenSession(ctx, opts...)
		p.sessions[caller*(n/callers)+i] = s
		return err
	})
	return p, r, err
}

// lost returns the number of sessions that have ended, and the error of the first of them.
func (p *sessionPool) lost() (n int, first error) {
	for _, s := range p.sessions {
		if err := s.Err(); err != nil {
			if n++; first == nil {
				first = err
			}
		}
	}
	return n, first
}

// close closes the clients and thus all sessions.
func (p *sessionPool) close() error {
	errs := make([]error, len(p.clients))
	var wg sync.WaitGroup
	for i, c := range p.clients {
		wg.Go(func() { errs[i] = closeClient(c) })
	}
	wg.Wait()
	return errors.Join(errs...)
}
