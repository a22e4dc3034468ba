package main

import (
	"context"
	"log/slog"
	"maps"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"github.com/spf13/pflag"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/settings"
)

// A reloader reloads the settings of serve on SIGHUP.
type reloader struct {
	app    *app
	level  *slog.LevelVar
	log    *slog.Logger
	config string            // the value of --config
	inUse  map[string]string // settings in effect, by flag
	signal chan os.Signal
	files  chan struct{} // has a value when the member must read its certificate and open its audit file again
	tty    bool          // this process has a terminal that can close, and does not ignore SIGHUP
}

// newReloader handles SIGHUP from now on. The caller must call run.
func newReloader(a *app, flags *pflag.FlagSet, level *slog.LevelVar, log *slog.Logger) *reloader {
	r := &reloader{app: a, level: level, log: log, inUse: settings.Values(flags), signal: make(chan os.Signal, 1), files: make(chan struct{}, 1)}
	r.config, _ = flags.GetString("config") // serve has this flag
	r.tty = !signal.Ignored(syscall.SIGHUP) && hasTerminal()
	signal.Notify(r.signal, syscall.SIGHUP)
	return r
}

// run reloads the settings on each SIGHUP until done is closed. The kernel also sends SIGHUP when the
// terminal of this process closes; run then calls stop.
func (r *reloader) run(done <-chan struct{}, stop context.CancelFunc) {
	defer signal.Stop(r.signal)
	for {
		select {
		case <-done:
			return
		case <-r.signal:
		}
		if r.tty && !hasTerminal() {
			r.log.Info("the terminal has closed")
			stop()
			continue
		}
		r.reload()
		select {
		case r.files <- struct{}{}:
		default: // the member has not received the previous value yet
		}
	}
}

// reload applies the new log level, and logs other settings that have changed. If the settings have an
// error, it changes nothing.
func (r *reloader) reload() {
	if info, err := os.Stat(r.config); err == nil && !info.Mode().IsRegular() {
		r.log.Warn("settings not reloaded, because --config is a pipe or a device; the old ones stay in effect")
		return
	}
	cfg := newServeConfig()
	flags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	cfg.bind(flags)
	var origins map[string]string
	err := settings.Parse(flags, r.app.args)
	if err == nil {
		origins, err = cfg.load(flags, r.app.environ)
	}
	if err != nil {
		r.log.Error("settings not reloaded; the old ones stay in effect", "err", err)
		return
	}
	var restart []string
	values := settings.Values(flags)
	for _, name := range slices.Sorted(maps.Keys(values)) {
		switch {
		case values[name] == r.inUse[name]: // unchanged
		case origins[name] == "--temporary": // each load chooses other ports
		case name == "log-level":
			_ = r.level.UnmarshalText([]byte(cfg.log.level)) // load has validated it
			r.inUse[name] = values[name]
		default:
			restart = append(restart, name)
		}
	}
	if len(restart) > 0 {
		r.log.Warn("some changed settings need a restart", "settings", restart)
	}
	r.log.Info("settings reloaded", "log-level", cfg.log.level)
}

// hasTerminal reports whether this process has a controlling terminal.
func hasTerminal() bool {
	tty, err := os.Open("/dev/tty")
	if err != nil {
		return false
	}
	_ = tty.Close()
	return true
}
