//go:build linux || darwin

package runner

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/network/idleconn"
	"github.com/lockkeeper/lockkeeper/internal/network/probe"
	"github.com/lockkeeper/lockkeeper/sdk"
)

// maxStatusConns limits the connections to --status-listen, so that they cannot use up the files that renewals need.
const maxStatusConns = 64

// A status is the state that gate mode serves on --status-listen. Its routes are those of package sidecar.
type status struct {
	client   atomic.Pointer[sdk.Client] // nil until a member has answered
	running  atomic.Pointer[grant]      // the hold, while the command runs and is not being ended; otherwise nil
	stopping atomic.Bool                // a signal has asked the command to end
}

// listen serves --status-listen, if it is set, until stop is called. The command does not inherit the listener,
// because package net opens all sockets with close-on-exec.
func (s *status) listen(ctx context.Context, cfg *Config) (stop func(), err error) {
	if cfg.StatusListen == "" {
		return func() {}, nil
	}
	l, err := new(net.ListenConfig).Listen(context.WithoutCancel(ctx), "tcp", cfg.StatusListen)
	if err != nil {
		return nil, fmt.Errorf("--status-listen: %w; the command was not run", err)
	}
	limited := idleconn.Limit(l, maxStatusConns)
	server := &http.Server{
		Handler: limited.TakeTurns(s.routes(cfg)), ConnState: limited.ConnState, MaxHeaderBytes: 64 << 10,
		ReadTimeout: 5 * time.Second, WriteTimeout: 5 * time.Second, IdleTimeout: 2 * time.Minute,
		ErrorLog: log.New(io.Discard, "", 0), // standard error may block
	}
	var wg sync.WaitGroup
	wg.Go(func() { _ = server.Serve(limited) }) // if it fails, so do the probes
	return func() {
		_ = server.Close()
		wg.Wait()
	}, nil
}

func (s *status) routes(cfg *Config) http.Handler {
	mux := http.NewServeMux()
	probe.Route(mux, "/healthz", probe.Alive)
	probe.Route(mux, "/readyz", s.serveReady)
	path := "/held"
	if cfg.Elect != nil {
		path = "/leader"
	}
	probe.Route(mux, path, s.holdHandler(cfg, false))
	probe.Route(mux, path+"/token", s.holdHandler(cfg, true))
	return probe.WithoutRedirects(mux)
}

func (s *status) serveReady(w http.ResponseWriter, _ *http.Request) {
	client := s.client.Load()
	probe.Ready(w, s.stopping.Load(), client != nil && client.Endpoint() != "", "")
}

// holdHandler returns a handler that answers 200 while the command runs under its lock, and else 503. With tokenOnly, the
// response is the fencing token as text.
func (s *status) holdHandler(cfg *Config, tokenOnly bool) http.HandlerFunc {
	kind := cfg.KindName()
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		if name := r.URL.Query().Get(kind); name != "" && name != cfg.Name {
			http.NotFound(w, r)
			return
		}
		state := probe.Hold{Kind: kind, Name: cfg.Name}
		if hold := s.running.Load(); hold != nil {
			state.Token, state.Deadline = int64((*hold).Token()), (*hold).Deadline()
		}
		state.Write(w, tokenOnly)
	}
}

// publishStatus copies the watcher's state to the status.
func (w *watcher) publishStatus() {
	w.status.stopping.Store(w.stopping)
	if w.launched && !w.exited && !w.interrupted && !w.lost && !w.stopping {
		w.status.running.Store(&w.hold)
	} else {
		w.status.running.Store(nil)
	}
}
