package quorum

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"runtime"
	"strings"
	"syscall"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/lockkeeper/lockkeeper/internal/quorum/damage"
	"github.com/lockkeeper/lockkeeper/internal/quorum/etcdlog"
)

// newZap returns a zap logger that writes to log. Etcd logs a fatal entry when it cannot continue, for
// example because the disk is full. Zap would then end the process, which only main may do. Instead, the
// logger records the error in exit and ends the goroutine.
func newZap(log *slog.Logger, exit *exitState) *zap.Logger {
	core := etcdlog.NewCore(log.Handler(), &etcdlog.Member{
		Closing:         exit.closing.Load,
		Settling:        exit.settling,
		OnRemoved:       func() { exit.removed.Store(true) },
		OnReceiveFailed: receiveHook{exit},
		SlowMethod:      "/" + joinService + "/" + hashMethod, // a hash takes long in a large database
	})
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
