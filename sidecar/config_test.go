package sidecar

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
)

func TestValidateRejectsEachInvalidSetting(t *testing.T) {
	t.Parallel()
	claim := Claim{Kind: Election, Name: "e"}
	with := func(change func(*Claim)) func(*Config) {
		return func(c *Config) {
			k := claim
			change(&k)
			c.Claims = []Claim{k}
		}
	}
	watch := func(w Watch, change func(*App)) func(*Config) {
		return func(c *Config) {
			c.App.Watch = w
			change(&c.App)
		}
	}
	for i, x := range []struct {
		field string
		tweak func(*Config)
	}{
		{"endpoints", func(c *Config) { c.Endpoints = nil }},
		{"endpoints", func(c *Config) { c.Endpoints = []string{"ftp://127.0.0.1"} }},
		{"ttl", func(c *Config) { c.TTL = 0 }},
		{"ttl-max", func(c *Config) { c.TTLMax = c.TTL - 1 }},
		{"socket-mode", func(c *Config) { c.SocketMode = 0o1777 }},
		{"app-connection", func(c *Config) { c.Listen, c.App.Watch = Off, WatchConnection }},
		{"listen", func(c *Config) { c.Listen = Off }},
		{"listen", func(c *Config) { c.Listen = "nowhere" }},
		{"listen", func(c *Config) { c.Listen = unixPrefix }},
		{"listen", func(c *Config) { c.Listen = unixPrefix + strings.Repeat("x", 101) }},
		{"listen", func(c *Config) { c.Listen = "0.0.0.0:7071" }},
		{"listen", func(c *Config) { c.Listen = ":7071" }},
		{"listen", func(c *Config) { c.Listen = "app.example:7071" }},
		{"election", with(func(k *Claim) { k.Name = "orders//42" })},
		{"election", with(func(k *Claim) { k.Name = "orders/" })},
		{"election", with(func(k *Claim) { k.Name = "/orders" })},
		{"election", with(func(k *Claim) { k.Name = "a\x00b" })},
		{"election", with(func(k *Claim) { k.Name = "zookeeper/a" })},
		{"status-listen", func(c *Config) { c.StatusListen = "nowhere" }},
		{"app", watch("", func(*App) {})},
		{"app", watch("guess", func(*App) {})},
		{"app-health", watch(WatchHealth, func(*App) {})},
		{"app-health", watch(WatchHealth, func(a *App) { a.HealthURL = "ftp://127.0.0.1/x" })},
		{"app-pid", watch(WatchPID, func(*App) {})},
		{"app-pid", watch(WatchPID, func(a *App) { a.PID = -1 })},
		{"app-pid", watch(WatchPID, func(a *App) { a.PID, a.PIDFile = 1, "x" })},
		{"app-heartbeat", watch(WatchHeartbeat, func(*App) {})},
		{"app-heartbeat-age", watch(WatchHeartbeat, func(a *App) { a.HeartbeatFile, a.HeartbeatAge = "x", a.CheckInterval })},
		{"app-every", func(c *Config) { c.App.CheckInterval = time.Millisecond }},
		{"app-timeout", func(c *Config) { c.App.HealthTimeout = 0 }},
		{"app-failures", func(c *Config) { c.App.MaxFailures = 0 }},
		{"notify-webhook", func(c *Config) { c.Notify.Webhook = "127.0.0.1:80" }},
		{"notify-signal", func(c *Config) { c.Notify.Signal = 10 }},
		{"notify-attempts", func(c *Config) { c.Notify.Attempts = 0 }},
		{"notify-timeout", func(c *Config) { c.Notify.Timeout = 0 }},
		{"election", with(func(k *Claim) { k.Name = "" })},
		{"election", func(c *Config) { c.Claims = []Claim{claim, claim} }},
		{"lock", func(c *Config) { c.Claims = []Claim{claim, {Kind: Lock, Name: claim.Name}} }},
		{"locks", with(func(k *Claim) { k.Kind, k.Value = Lock, "v" })},
		{"locks", with(func(k *Claim) { k.Kind, k.Priority = Lock, 1 })},
		{"locks", with(func(k *Claim) { k.Kind, k.CompatLatch = Lock, true })},
		{"mode", with(func(k *Claim) { k.Write = true })},
		{"priority", with(func(k *Claim) { k.Priority = -1 })},
		{"priority", with(func(k *Claim) { k.Priority = 1_000_001 })},
		{"compat", with(func(k *Claim) { k.CompatAll, k.CompatLatch = true, true })},
		{"on-gain", with(func(k *Claim) { k.OnGain = Hook{Command: []string{"true"}, URL: "http://x"} })},
		{"on-gain", with(func(k *Claim) { k.OnGain = Hook{URL: "x"} })},
		{"on-loss", with(func(k *Claim) { k.OnLoss = Hook{Command: []string{"/no/such/program"}} })},
		{"on-loss", with(func(k *Claim) { k.OnLoss = Hook{URL: "http://x", Timeout: -1} })},
		{"max-conns", func(c *Config) { c.Limits.MaxConns = -1 }},
		{"max-requests", func(c *Config) { c.Limits.MaxRequests = 0 }},
		{"max-holds", func(c *Config) { c.Limits.MaxHolds = -1 }},
		{"max-listeners", func(c *Config) { c.Limits.MaxListeners = 0 }},
		{"max-body-bytes", func(c *Config) { c.Limits.MaxBodyBytes = 0 }},
		{"max-answer-bytes", func(c *Config) { c.Limits.MaxResponseBytes = 0 }},
		{"retry-timeout", func(c *Config) { c.Limits.RetryTimeout = 0 }},
		{"start-timeout", func(c *Config) { c.Limits.StartTimeout = 0 }},
		{"stop-timeout", func(c *Config) { c.Limits.StopTimeout = 0 }},
	} {
		cfg := DefaultConfig()
		cfg.App.Watch = WatchAlways
		x.tweak(&cfg)
		err := Run(t.Context(), cfg, nil)
		if e, ok := errors.AsType[*InputError](err); !ok || e.Field != x.field || e.Problem == "" || e.Fix == "" {
			t.Errorf("case %d: Run = %v; want an InputError for %s", i, err, x.field)
		}
	}
	cfg := DefaultConfig()
	cfg.App.Watch, cfg.Listen, cfg.InsecureListen, cfg.TTL = WatchAlways, "0.0.0.0:0", true, sdk.DefaultTTL
	if err := cfg.Validate(); err != nil {
		t.Errorf("Validate rejects a valid configuration: %v", err)
	}
}

func TestWindowsRefusesToWatchAProcess(t *testing.T) {
	for field, app := range map[string]App{"app-pid": {Watch: WatchPID, PID: 7}, "app-pid-file": {Watch: WatchPID, PIDFile: "pid"}} {
		if err, want := app.validate("windows"), field+": does not work on Windows; use --app-connection"; fmt.Sprint(err) != want {
			t.Errorf("validate = %v; want %s", err, want)
		}
	}
}
