package sidecar

import (
	"cmp"
	"context"
	"maps"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/lifetime"
	"github.com/lockkeeper/lockkeeper/sidecar/internal/presence"
)

// A sidecar that is killed reports no loss, so its application may still act as the leader. The next sidecar finds that
// hold in the cluster, and reports its loss. It never closes the session, which may have confirmed time to other holds.

// processLabel is the label of a session that identifies the application's process; see [presence.Instance.ProcessName].
const processLabel = "app-process"

// sessionLabels returns the labels of a new session.
func (s *sidecar) sessionLabels(app *presence.Instance) map[string]string {
	labels := map[string]string{}
	if host, err := os.Hostname(); err == nil && len(s.cfg.Labels) == 0 { // the SDK's default
		labels["host"] = strings.ToValidUTF8(host, "?")
	}
	if process := app.ProcessName(); process != "" {
		labels[processLabel] = process
	}
	maps.Copy(labels, s.cfg.Labels)
	return labels
}

// identityKey is the entry of a hold's metadata with the sidecar's identity.
const identityKey = "sidecar"

// metadata returns the metadata of the claim's next hold. With a lock-delay, the hold outlasts its session, so it needs its own
// record of the sidecar and the process.
func (c *claim) metadata(app *presence.Instance) map[string]string {
	metadata := map[string]string{}
	if c.Kind == Lock {
		metadata = lifetime.Application()
	}
	if c.LockDelay == 0 {
		return metadata
	}
	metadata[identityKey] = c.sidecar.identity
	if process := app.ProcessName(); process != "" {
		metadata[processLabel] = process
	}
	return metadata
}

// demoteAfterRestart reports the loss of each claim that a session from before the sidecar's start still holds, or that is in
// its lock-delay. It does not wait for the application, which may be too busy to be detected.
func (s *sidecar) demoteAfterRestart(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for _, c := range s.claims {
		wg.Go(func() {
			defer close(c.demoted)
			if s.cfg.Listen != Off { // or all sidecars of this host have the same identity
				c.checkAgain = !c.demoteAfterRestart(ctx)
			}
		})
	}
}

// demoteAfterRestart returns false if it cannot read the holder. The sidecar must not have campaigned yet.
func (c *claim) demoteAfterRestart(ctx context.Context) (checked bool) {
	s := c.sidecar
	var queue struct {
		Holder struct {
			Session  string // empty during a lock-delay
			Token    int64
			Metadata map[string]string
		}
	}
	var session sessionRecord
	if _, err := s.upstream.waitForClient(ctx); err != nil {
		return false
	}
	err := s.upstream.readJSON(ctx, newRead(readablePath("/v1/locks/"+c.Name), "consistency=linearizable"), &queue)
	if queue.Holder.Session != "" {
		err = s.upstream.readJSON(ctx, newSessionRead(queue.Holder.Session), &session)
	}
	if err != nil && ctx.Err() == nil {
		s.log.Warn("cannot check whether the sidecar had this lock or leadership before its start", "name", c.Name, "err", err)
	}
	if !session.isOf(s.identity) && queue.Holder.Metadata[identityKey] != s.identity {
		return err == nil
	}
	lost := Event{Event: Lost, Kind: c.Kind, Name: c.Name, Token: queue.Holder.Token, Why: "the sidecar has restarted", Time: time.Now().UTC()}
	process := cmp.Or(session.Labels[processLabel], queue.Holder.Metadata[processLabel])
	s.notifier.publish(lost)
	if process != "" && s.cfg.App.Watch == WatchPID {
		if app := s.monitor.AwaitCheck(ctx); app != nil && app.ProcessName() == process {
			s.notifier.signalLoss(app)
		}
	}
	c.runLossHook(lost)
	return true
}
