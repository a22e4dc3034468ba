// Package etcdlog passes the log of the embedded etcd to slog.
//
// It lowers to Debug the entries that an operator does not need, limits those that etcd repeats, and reports the events
// that etcd shows only in its log. Comments that name a function of the member refer to package quorum.
package etcdlog

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"go.uber.org/zap/zapcore"

	"github.com/lockkeeper/lockkeeper/internal/system/logqueue"
)

// A Member connects the log to the member whose etcd writes it. All fields are required. Any goroutine of etcd may call
// the functions, so they must be safe for concurrent use.
type Member struct {
	// Closing reports whether etcd is being closed. All its warnings are then logged as Debug.
	Closing func() bool
	// Settling reports whether members have just started or changed. Warnings of a missing quorum are then logged as Debug.
	Settling func() bool
	// OnRemoved is called when etcd logs that the cluster has removed the member.
	OnRemoved func()
	// OnReceiveFailed gets etcd's warning that the member could not receive the leader's database.
	OnReceiveFailed zapcore.CheckWriteHook
	// SlowMethod is the full name of a gRPC method that may take long. Warnings of its slow calls are logged as Debug.
	SlowMethod string
}

// NewCore returns a zap core that writes the entries of the member's etcd to handler.
func NewCore(handler slog.Handler, member *Member) zapcore.Core {
	noise := &noiseFilter{member: member, logged: map[string]time.Time{}}
	return &core{handler: handler, member: member, noise: noise, lastMismatch: new(atomic.Int64)}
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

// A core passes zap's entries to a slog handler.
type core struct {
	handler      slog.Handler
	member       *Member
	noise        *noiseFilter
	lastMismatch *atomic.Int64 // time of the last log entry about a mismatch of clusters, in Unix nanoseconds; 0: none
}

// removedMessage is logged by etcd when the cluster has removed this member. It is the only sign of a removal that
// etcd learns of from a peer and not from its own raft log.
const removedMessage = "data-dir used by this member must be removed"

// receiveFailedMessage is etcd's warning after the network or the disk has failed during a transfer of the leader's database.
const receiveFailedMessage = "failed to save incoming database snapshot"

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
func (c *core) Enabled(l zapcore.Level) bool {
	return l >= zapcore.WarnLevel || c.enabled(l)
}

// enabled reports whether the handler logs the level.
func (c *core) enabled(l zapcore.Level) bool {
	return c.handler.Enabled(context.Background(), slogLevel(l))
}

func (c *core) With(fields []zapcore.Field) zapcore.Core {
	return &core{handler: c.handler.WithAttrs(slogAttrs(fields)), member: c.member, noise: c.noise, lastMismatch: c.lastMismatch}
}

func (c *core) Check(e zapcore.Entry, ce *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if e.Message == removedMessage {
		c.member.OnRemoved()
	}
	if e.Message == receiveFailedMessage {
		ce = ce.After(e, c.member.OnReceiveFailed)
	}
	closing := e.Level == zapcore.WarnLevel && c.member.Closing()
	early := strings.HasSuffix(e.Message, earlyCampaignSuffix)
	if closing || early || expectedMessages[e.Message] && e.Level < zapcore.PanicLevel {
		e.Level = zapcore.InfoLevel
	}
	if c.enabled(e.Level) {
		return ce.AddCore(e, c)
	}
	return ce
}

func (c *core) Write(e zapcore.Entry, fields []zapcore.Field) error {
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
func (c *core) writeMismatch(e zapcore.Entry, fields []zapcore.Field) error {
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

func (c *core) Sync() error { return nil }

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
