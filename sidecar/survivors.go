package sidecar

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/network/localuser"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// A worker that has survived its master still polls the sidecar. If it got the claims of the restarted application, both would
// work with one token. So the sidecar confirms no claim to a survivor. A new run waits for a survivor's exit only
// if the sidecar cannot recognize its requests.

var errSurvivor = errors.New("the sidecar holds this lock or leadership for a later process of the application")

// survivorInterval is the time between two searches for survivors that block a claim.
const survivorInterval = 500 * time.Millisecond

// connKey is the key of a request's connection in its context.
type connKey struct{}

// refuseSurvivor returns an error if the caller of a request may be a survivor of an earlier run.
func (run *appRun) refuseSurvivor(ctx context.Context) error {
	survivors := run.app.EarlierSurvivors()
	if len(survivors) == 0 {
		return nil
	}
	pid, err := localuser.FindCaller(ctx.Value(connKey{}).(net.Conn), survivors) // startServer has set it
	if err == nil && pid == 0 {
		return nil
	}
	if err == nil {
		err = fmt.Errorf("this connection belongs to process %d of an earlier start", pid)
	}
	if minute := time.Now().Unix() / 60; run.survivorLoggedAt.Swap(minute) != minute {
		run.sidecar.log.Warn("did not confirm a lock or leadership to a surviving worker", "reason", err, "fix", "end the old workers")
	}
	return fmt.Errorf("%w: %w", errSurvivor, err)
}

// awaitUnknownSurvivors waits while the sidecar cannot distinguish a survivor's requests from the application's. It would have
// to refuse both, and so keep a claim from the other replicas for nothing.
func (run *appRun) awaitUnknownSurvivors() {
	for warned := false; ; warned = true {
		err := run.checkSurvivors()
		if err == nil {
			return
		}
		if !warned {
			run.sidecar.log.Warn("the configured locks and elections wait until the surviving workers have ended", "reason", err,
				"fix", "end the old workers; to avoid the wait, let the sidecar listen on a Unix socket, or run it as their user")
		}
		if !clock.Sleep(run.ctx, survivorInterval) {
			return
		}
	}
}

func (run *appRun) checkSurvivors() error {
	survivors := run.app.EarlierSurvivors()
	tcp, isTCP := run.sidecar.appAddr.(*net.TCPAddr)
	if len(survivors) == 0 || !isTCP {
		return nil
	}
	if err := localuser.Probe(run.ctx, tcp.IP); err != nil {
		return fmt.Errorf("find the sockets of process %d: %w", survivors[0], err)
	}
	return localuser.CheckOpenFiles(survivors)
}
