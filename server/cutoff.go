package server

import (
	"context"

	"github.com/lockkeeper/lockkeeper/internal/model/health"
)

// disconnect makes clients move to another member, as the verdict on this member's health demands.
func (m *member) disconnect(d health.Disconnect) {
	if !m.serving.Load() {
		return
	}
	if d.KeepAway {
		m.api.SendStreamsAway()
	}
	switch {
	case d.Waits:
		m.api.Disconnect()
	case d.Streams:
		m.api.DisconnectStreams()
	}
	if m.zk != nil {
		m.zk.CloseConnections(d.Cause)
	}
}

// waitCaughtUp waits briefly until this member can serve a request, unless it turns its clients away.
func (m *member) waitCaughtUp(ctx context.Context) error {
	if err := m.store.Verdict().Reject; err != nil {
		return err
	}
	return m.store.AwaitCaughtUp(ctx)
}
