package quorum

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/lockkeeper/lockkeeper/internal/quorum/damage"
	"github.com/lockkeeper/lockkeeper/internal/system/logqueue"
)

// newZap returns a zap logger that writes to log. Etcd logs a fatal entry when it cannot continue, for
// example because the disk is full. Zap would then end the process, which only main may do. Instead, the
// logger records the error in exit and ends the goroutine.
func newZap(log *slog.Logger, exit *exitState) *zap.Logger {
	noise := &noiseFilter{exit: exit, logged: map[string]time.Time{}}
	core := &zapCore{handler: log.Handler(), exit: exit, noise: noise, lastMismatch: new(atomic.Int64)}
	// Without ErrorOutput, zap would report each dropped line on standard error, and block there.
	return zap.New(core, zap.WithFatalHook(fatalHook{exit}), zap.ErrorOutput(zapcore.AddSync(io.Discard)))
}

// A fatalHook handles a fatal entry after zap has written it.
type fatalHook struct{ exit *exitState }

func (h fatalHook) OnWrite(entry *zapcore.CheckedEntry, fields []zapcore.Field) {
	h.exit.setCause(entryError(entry, fields))
	runtime.Goexit()
}

// entryError returns a log entry of etcd as an error, which wraps the error in its fields.
func entryError(entry *zapcore.CheckedEntry, fields []zapcore.Field) error {
	err := fmt.Errorf("etcd: %s", entry.Message)
	for _, f := range fields {
		if cause, ok := f.Interface.(error); ok && f.Type == zapcore.ErrorType {
			err = fmt.Errorf("etcd: %s: %w", entry.Message, cause)
		}
	}
	return err
}

// A haltHook handles a fatal entry or a panic that an error of the operating system has caused, and leaves all others to next.
//
// It blocks the goroutine for ever. If the goroutine ended, its deferred calls would write to the failed disk again, release
// the mutexes around a half-written change, or make another goroutine panic.
type haltHook struct {
	exit *exitState
	next zapcore.CheckWriteHook
}

func (h haltHook) OnWrite(entry *zapcore.CheckedEntry, fields []zapcore.Field) {
	err := entryError(entry, fields)
	if _, system := errors.AsType[syscall.Errno](err); system || damage.IsDiskError(err) {
		h.exit.setCause(err)
		h.exit.halt()
		select {}
	}
	h.next.OnWrite(entry, fields)
}

// receiveFailedMessage is etcd's warning after the network or the disk has failed during a transfer of the leader's database.
const receiveFailedMessage = "failed to save incoming database snapshot"

// A receiveHook stops a member whose disk cannot take the leader's database. Etcd would let the leader send it again and again.
type receiveHook struct{ exit *exitState }

func (h receiveHook) OnWrite(entry *zapcore.CheckedEntry, fields []zapcore.Field) {
	if err := entryError(entry, fields); damage.IsDiskError(err) {
		h.exit.setCause(err)
	}
}

// A raftPanicHook stops the member instead of the process when raft finds that its log contradicts the leader's.
type raftPanicHook struct {
	cfg  *resolvedConfig
	exit *exitState
}

// lostEntriesPrefix starts raft's message if the leader knows that this member has acknowledged more entries than it has.
const lostEntriesPrefix = "tocommit("

func (h raftPanicHook) OnWrite(entry *zapcore.CheckedEntry, fields []zapcore.Field) {
	if entry.LoggerName != "raft" { // etcd must not commit a half-applied entry
		zapcore.WriteThenPanic.OnWrite(entry, fields)
	}
	err := fmt.Errorf("raft: %s", entry.Message)
	if strings.HasPrefix(entry.Message, lostEntriesPrefix) {
		// The next leader would not know, and this member's vote could elect a member that lacks the entries, too.
		err = fmt.Errorf("%w: its log has lost entries, or is an older copy", ErrDataDiffers)
		err = errors.Join(err, h.cfg.writeDifferFile(err))
	} else {
		err = h.cfg.unreadable(err)
	}
	h.exit.setCause(err)
	runtime.Goexit()
}

// expectedMessages are warnings and errors that etcd logs in normal operation: because of our settings,
// or whenever a member closes. They are logged as Debug. If the cause is a real failure, the member
// stops, and the log reports that.
var expectedMessages = map[string]bool{
	"exceeded recommended request limit":              true,
	"simple token is not cryptographically signed":    true,
	"server has stopped; skipping GoAttach":           true,
	"setting up serving from embedded etcd failed.":   true,
	"stopping insecure grpc server due to error":      true,
	"stopped insecure grpc server due to error":       true,
	"stopping secure grpc server due to error":        true,
	"stopped secure grpc server due to error":         true,
	"Failed to detect schema version":                 true, // for a new database; etcd retries
	"failed to update storage version":                true,
	"rejecting promote learner: learner is not ready": true,

	"snapshotting taking too long to transfer": true, // also for the transaction of readDatabase; databaseSender supervises transfers

	"failed to get hashKV": true, // another member has asked for a revision that this one does not have; see askForHashes

	// etcd repeats a read when a new leader has committed its first entry, and then gets two responses.
	"ignored out-of-date read index response; local node read indexes queueing up and waiting to be in sync with leader": true,

	// Both are about the socket of httpSocket, not about a listener for other members.
	"scheme is http or unix while key and cert files are present; ignoring key and cert files":           true,
	"scheme is http or unix while --client-cert-auth is enabled; ignoring client cert auth for this URL": true,
}

// clusterMismatchMessages are logged by etcd for each request between members of different
// clusters, hundreds of times a second.
var clusterMismatchMessages = map[string]bool{
	"request cluster ID mismatch":                                        true,
	"request sent was ignored due to cluster ID mismatch":                true,
	"request sent was ignored by remote peer due to cluster ID mismatch": true,
}

// mismatchLogInterval is the minimum time between two log entries about a mismatch of clusters.
const mismatchLogInterval = time.Minute

// A zapCore passes zap's entries to a slog handler.
type zapCore struct {
	handler      slog.Handler
	exit         *exitState
	noise        *noiseFilter
	lastMismatch *atomic.Int64 // time of the last log entry about a mismatch of clusters, in Unix nanoseconds; 0: none
}

// removedMessage is logged by etcd when the cluster has removed this member. It is the only sign of a removal that
// etcd learns of from a peer and not from its own raft log.
const removedMessage = "data-dir used by this member must be removed"

// earlyCampaignSuffix is the end of raft's warning about an election that campaignIfOnlyVoter started too
// early and will start again.
const earlyCampaignSuffix = "since there are still pending configuration changes to apply"

// slogLevel maps etcd's levels to ours. Info becomes Debug, because operators rarely need it.
func slogLevel(l zapcore.Level) slog.Level {
	switch {
	case l < zapcore.InfoLevel:
		return slog.LevelDebug - 4
	case l == zapcore.InfoLevel:
		return slog.LevelDebug
	case l == zapcore.WarnLevel:
		return slog.LevelWarn
	default:
		return slog.LevelError
	}
}

// Enabled accepts all warnings, so that Check sees removedMessage.
func (c *zapCore) Enabled(l zapcore.Level) bool {
	return l >= zapcore.WarnLevel || c.enabled(l)
}

// enabled reports whether the handler logs the level.
func (c *zapCore) enabled(l zapcore.Level) bool {
	return c.handler.Enabled(context.Background(), slogLevel(l))
}

func (c *zapCore) With(fields []zapcore.Field) zapcore.Core {
	return &zapCore{handler: c.handler.WithAttrs(slogAttrs(fields)), exit: c.exit, noise: c.noise, lastMismatch: c.lastMismatch}
}

func (c *zapCore) Check(e zapcore.Entry, ce *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if e.Message == removedMessage {
		c.exit.removed.Store(true)
	}
	if e.Message == receiveFailedMessage {
		ce = ce.After(e, receiveHook{c.exit})
	}
	closing := e.Level == zapcore.WarnLevel && c.exit.closing.Load()
	early := strings.HasSuffix(e.Message, earlyCampaignSuffix)
	if closing || early || expectedMessages[e.Message] && e.Level < zapcore.PanicLevel {
		e.Level = zapcore.InfoLevel
	}
	if c.enabled(e.Level) {
		return ce.AddCore(e, c)
	}
	return ce
}

func (c *zapCore) Write(e zapcore.Entry, fields []zapcore.Field) error {
	if e.Level == zapcore.PanicLevel { // the panic may end the process
		defer logqueue.Of(c.handler).Flush(logqueue.ExitTimeout)
	}
	if clusterMismatchMessages[e.Message] {
		return c.writeMismatch(e, fields)
	}
	if e.Level == zapcore.WarnLevel && c.noise.isNoise(&e, fields) {
		e.Level = zapcore.InfoLevel
		if !c.enabled(e.Level) {
			return nil
		}
	}
	r := slog.NewRecord(e.Time, slogLevel(e.Level), e.Message, e.Caller.PC)
	r.AddAttrs(slogAttrs(fields)...)
	return c.handler.Handle(context.Background(), r)
}

// writeMismatch logs a request from or to a member of another cluster, at most once in
// [mismatchLogInterval].
func (c *zapCore) writeMismatch(e zapcore.Entry, fields []zapcore.Field) error {
	last := c.lastMismatch.Load()
	if last != 0 && e.Time.UnixNano()-last < int64(mismatchLogInterval) || !c.lastMismatch.CompareAndSwap(last, e.Time.UnixNano()) {
		return nil
	}
	// Both sides log this, and neither knows which cluster is the real one.
	r := slog.NewRecord(e.Time, slog.LevelError, "a member of another cluster uses an address of this cluster; both can grant the same locks",
		e.Caller.PC)
	r.AddAttrs(slog.String("advice", "stop the member that has bootstrapped a new cluster by mistake, which may be this one; "+
		"its log has 'bootstrapping a new cluster'"))
	r.AddAttrs(slog.String("after-a-restore",
		"restore all members with the same version, file, --initial-cluster, --wait and --restored-before"))
	for _, f := range fields {
		switch f.Key {
		case "local-member-cluster-id":
			r.AddAttrs(slog.String("cluster", f.String))
		case "remote-peer-cluster-id":
			r.AddAttrs(slog.String("other-cluster", f.String))
		}
	}
	return c.handler.Handle(context.Background(), r)
}

func (c *zapCore) Sync() error { return nil }

func slogAttrs(fields []zapcore.Field) []slog.Attr {
	list := make([]slog.Attr, 0, len(fields))
	for _, f := range fields {
		if f.Type == zapcore.ErrorType { // zap would only keep its text
			list = append(list, slog.Any(errKey(f.Key), f.Interface))
			continue
		}
		m := zapcore.NewMapObjectEncoder()
		f.AddTo(m)
		for k, v := range m.Fields {
			list = append(list, slog.Any(k, v))
		}
	}
	return list
}

// errKey returns our attribute key for zap's key.
func errKey(key string) string {
	if key == "error" {
		return "err"
	}
	return key
}
