package sidecar

import (
	"context"

	"github.com/lockkeeper/lockkeeper/sidecar/internal/presence"
)

// detectApp runs the configured detector until ctx ends. Two of them need no goroutine, so it returns at once.
func (s *sidecar) detectApp(ctx context.Context) {
	switch app := s.cfg.App; app.Watch {
	case WatchAlways:
		s.monitor.SetPresent()
	case WatchConnection: // serveEvents reports to s.connections
	case WatchHealth:
		client := newHTTPClient()
		defer client.CloseIdleConnections()
		s.monitor.WatchHealth(ctx, app.CheckInterval, app.MaxFailures, func() error {
			return sendRequest(ctx, client, get, app.HealthURL, nil, app.HealthTimeout)
		})
	case WatchHeartbeat:
		s.monitor.WatchHeartbeat(ctx, app.CheckInterval, app.HeartbeatFile, app.HeartbeatAge)
	case WatchPID:
		s.monitor.WatchProcess(ctx, app.CheckInterval, presence.ProcessConfig{
			PID: app.PID, PIDFile: app.PIDFile, Signals: s.cfg.Notify.Signal != 0,
			Standalone: s.guard != "" && s.guard != guardArgument, // only 'lockkeeper sidecar' has another guard than WithGuard's
		})
	}
}
