package main

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/lmittmann/tint"
	"github.com/spf13/pflag"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
	"github.com/lockkeeper/lockkeeper/internal/redact"
)

// A logConfig has the flags --log-format and --log-level.
type logConfig struct{ format, level string }

func defaultLogConfig() logConfig { return logConfig{format: "text", level: "info"} }

// bind declares the flags. The values in c are the defaults.
func (c *logConfig) bind(fs *pflag.FlagSet) {
	fs.StringVar(&c.format, "log-format", c.format, "`format` of the log on standard error: text or json")
	fs.StringVar(&c.level, "log-level", c.level, "lowest `level` to log: debug, info, warn or error")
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

// newLogger returns a logger that writes to standard error. Its level can change later. c must be valid.
func (a *app) newLogger(c logConfig) (*slog.Logger, *slog.LevelVar) {
	lowest := &slog.LevelVar{}
	_ = lowest.UnmarshalText([]byte(c.level))
	out := redact.Writer{W: a.stderr}
	switch {
	case c.format == "json":
		return slog.New(slog.NewJSONHandler(out, &slog.HandlerOptions{Level: lowest})), lowest
	case terminal.IsTerminal(a.stderr) && !a.hasEnv("NO_COLOR"):
		return slog.New(tint.NewTextHandler(out, &tint.Options{Level: lowest, TimeFormat: time.TimeOnly})), lowest
	}
	return slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{Level: lowest})), lowest
}
