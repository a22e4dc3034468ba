package sidecar

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"
)

func TestDefaultConnectionsLeaveRoomForReleases(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		conns, requests, listeners, want int
		warns                            bool
	}{
		{0, 1, 1, 256, false},
		{0, 128, 32, 256, false},
		{0, 1000, 32, 2000, false},
		{0, 128, 500, 1128, false},
		{161, 128, 32, 161, false},
		{160, 128, 32, 160, true},
		{256, 1000, 32, 256, true},
	} {
		var log strings.Builder
		s := &sidecar{cfg: DefaultConfig(), log: slog.New(slog.NewTextHandler(&log, nil))}
		l := &s.cfg.Limits
		l.MaxRequests, l.MaxListeners = tt.requests, tt.listeners
		if tt.conns > 0 {
			l.MaxConns = tt.conns
		}
		s.warnOfFewConns()
		if l.maxConns() != tt.want || strings.Contains(log.String(), "--max-conns") != tt.warns {
			t.Errorf("%+v: %d connections, and the log has %q", tt, l.maxConns(), &log)
		}
	}
}

func TestBusyConnectionsTakeTurns(t *testing.T) {
	t.Parallel()
	r := startSidecar(t, func(c *Config) { c.Limits.MaxConns = 1 })
	busy := &http.Client{Transport: &http.Transport{}, Timeout: testTimeout}
	defer busy.CloseIdleConnections()
	keepsConnection := func() bool {
		resp, err := busy.Head(r.appURL + "/healthz")
		return err == nil && !resp.Close
	}
	if !keepsConnection() {
		t.Fatal("the connection is closed, although no other client needs it")
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	wg.Go(func() {
		for ctx.Err() == nil && keepsConnection() {
			time.Sleep(10 * time.Millisecond)
		}
	})
	requestOK(t, http.MethodGet, r.appURL+"/healthz", "")
}
