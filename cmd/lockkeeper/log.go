package main

import (
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/lmittmann/tint"
	"github.com/spf13/pflag"
	"google.golang.org/grpc/grpclog"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
	"github.com/lockkeeper/lockkeeper/internal/text/redact"
	"github.com/lockkeeper/lockkeeper/internal/text/safejson"
)

// A logConfig has the flags --log-format and --log-level.
type logConfig struct{ format, level string }

func defaultLogConfig() logConfig { return logConfig{format: "text", level: "info"} }

// bind declares the flags. The values in c are the defaults.
func (c *logConfig) bind(fs *pflag.FlagSet) {
	fs.StringVar(&c.format, "log-format", c.format, "`format` of the log on standard error: text or json")
	fs.StringVar(&c.level, "log-level", c.level, "minimum `level` to log: debug, info, warn or error")
}

func (c *logConfig) validate() error {
	if new(slog.Level).UnmarshalText([]byte(c.level)) != nil {
		return fmt.Errorf("--log-level: %q is not a level; use debug, info, warn or error", c.level)
	}
	if c.format != "text" && c.format != "json" {
		return fmt.Errorf("--log-format: %q is not a format; use text or json", c.format)
	}
	return nil
}

// newLogger returns a logger that waits for standard error, for commands that neither grant nor hold locks. c must be valid.
func (a *app) newLogger(c logConfig) *slog.Logger {
	return slog.New(a.logHandler(c, a.stderr, c.levelVar()))
}

// newQueuedLogger returns a logger that never waits for standard error. Its level can change later. c must be valid.
func (a *app) newQueuedLogger(c logConfig) (*slog.Logger, *slog.LevelVar) {
	a.unattended = true
	a.directLog.Store(slog.New(a.logHandler(c, a.stderr, slog.LevelWarn)))
	lowest := c.levelVar()
	return a.messages.Logger(a.logHandler(c, a.messages, lowest)), lowest
}

// grpcLogger returns a logger for gRPC's errors that never waits for standard error, unlike gRPC's own.
func (a *app) grpcLogger() grpclog.LoggerV2 {
	return grpclog.NewLoggerV2(io.Discard, io.Discard, a.messages)
}

func (c *logConfig) levelVar() *slog.LevelVar {
	lowest := &slog.LevelVar{}
	_ = lowest.UnmarshalText([]byte(c.level))
	return lowest
}

// logHandler returns a handler that writes to w, which is standard error or its queue.
func (a *app) logHandler(c logConfig, w io.Writer, lowest slog.Leveler) slog.Handler {
	out := redact.Writer{W: w}
	switch {
	case c.format == "json":
		out.W = safejson.Writer{W: w} // after the redaction, because an escape would hide the start of a credential
		return slog.NewJSONHandler(out, &slog.HandlerOptions{Level: lowest})
	case terminal.IsTerminal(a.stderr) && !a.hasEnv("NO_COLOR"):
		return tint.NewTextHandler(out, &tint.Options{Level: lowest, TimeFormat: time.TimeOnly})
	}
	return slog.NewTextHandler(out, &slog.HandlerOptions{Level: lowest})
}

// reportDropped says on standard error how many lines its queue has dropped.
func (a *app) reportDropped(lines uint64) {
	const text = "lines were dropped, because standard error was not read in time"
	if log := a.directLog.Load(); log != nil {
		log.Warn(text, "lines", lines)
		return
	}
	fmt.Fprintln(a.stderr, "lockkeeper:", lines, text)
}
