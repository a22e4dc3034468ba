package etcdlog_test

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/lockkeeper/lockkeeper/internal/quorum/etcdlog"
	"github.com/lockkeeper/lockkeeper/internal/system/logqueue"
)

func never() bool { return false }

// newLogger returns the logger of an etcd that is not being closed.
func newLogger(handler slog.Handler, settling func() bool) *zap.Logger {
	return zap.New(etcdlog.NewCore(handler, &etcdlog.Member{Closing: never, Settling: settling}))
}

func TestRepeatedWarningsOfEtcd(t *testing.T) {
	const dropped, noQuorum = "dropped internal Raft message since sending buffer is full", "waiting for ReadIndex response took too long, retrying"
	for _, tt := range []struct {
		name, message   string
		active, started bool
		want            int // lines for a warning every second, for 90 seconds
	}{
		{"messages for a member that is down are dropped silently", dropped, false, false, 0},
		{"messages for a running member are reported every minute", dropped, true, false, 2},
		{"a missing quorum is reported every minute", noQuorum, true, false, 2},
		{"a missing quorum is not reported right after a start", noQuorum, true, true, 1},
		{"an unknown warning is always logged", "slow fdatasync", true, true, 90},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var buf strings.Builder
				start := time.Now()
				log := newLogger(slog.NewTextHandler(&buf, nil), func() bool { return tt.started && time.Since(start) < time.Minute/2 })
				for range 90 {
					log.Warn(tt.message, zap.Bool("remote-peer-active", tt.active))
					time.Sleep(time.Second)
				}
				if got := strings.Count(buf.String(), "level=WARN"); got != tt.want {
					t.Errorf("%d warnings; want %d", got, tt.want)
				}
			})
		})
	}
}

// A slowLog needs a second for each line.
type slowLog struct{ text strings.Builder }

func (l *slowLog) Write(p []byte) (int, error) {
	time.Sleep(time.Second)
	return l.text.Write(p)
}

func TestQueuedLinesAreWrittenBeforeEtcdPanics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out slowLog
		queue := logqueue.New(&out, func(uint64) {})
		defer func() {
			if recover() == nil || !strings.Contains(out.text.String(), "last words") {
				t.Errorf("at the panic, the log has %q", out.text.String())
			}
		}()
		newLogger(queue.Logger(slog.NewTextHandler(queue, nil)).Handler(), never).Panic("last words")
	})
}
