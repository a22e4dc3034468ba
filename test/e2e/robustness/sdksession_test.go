//go:build linux

package robustness

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// An sdkSession is a [session] of package sdk, with a client of its own.
type sdkSession struct {
	*sdk.Client
	session *sdk.Session
}

func (w *worker) openSDK(ctx context.Context) (session, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	client, err := sdk.Dial(ctx, w.Endpoints, sdk.WithTTL(workerTTL), sdk.WithOwner(w.name),
		sdk.WithCA(w.Files.CA), sdk.WithSecretFile(w.Files.Secret), sdk.WithLogger(slog.New(slog.DiscardHandler)))
	if err != nil {
		return nil, err
	}
	s, err := client.OpenSession(ctx)
	if err != nil {
		_ = client.Close(ctx) // otherwise, its sessions expire
		return nil, err
	}
	return sdkSession{client, s}, nil
}

func (s sdkSession) state() (id string, alive bool) {
	return s.session.ID().String(), s.session.Err() == nil
}

func (s sdkSession) acquire(ctx context.Context, r recipe) *grant {
	if r.sdk == nil {
		return nil
	}
	wait := rand.N(10 * time.Second)
	if oneIn(4) {
		wait = upTo(time.Second)
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	endpoint := s.Endpoint()
	g, err := r.sdk(ctx, s.session)
	if err != nil {
		return nil
	}
	g.repeated = s.Endpoint() != endpoint
	return g
}

func (s sdkSession) barrier(name string) barrier { return s.Barrier(name) }

func (s sdkSession) participant(name, _ string) participant { return s.session.DoubleBarrier(name, 2) }
