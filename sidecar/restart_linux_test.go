package sidecar

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/server"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
)

// asUser starts a member that requires accounts, and connects sidecars to it with the role user, for the names below "orders".
func asUser(t *testing.T) func(*Config) {
	t.Helper()
	cfg, ports := server.DefaultConfig(), freeport.Ports(t, 3)
	cfg.DataDir = must(os.MkdirTemp("", "lk")) //nolint:usetesting // the path of a socket must be short
	cfg.ZooKeeperListen, cfg.RequireAccount = server.Off, true
	for i, address := range []*string{&cfg.HTTPListen, &cfg.ClientListen, &cfg.PeerListen} {
		*address = fmt.Sprint("127.0.0.1:", ports[i])
	}
	ready, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		defer os.RemoveAll(cfg.DataDir)
		must(0, server.Run(t.Context(), cfg, func(server.Addresses) { close(ready) }))
	}()
	t.Cleanup(func() { <-ended })
	<-ready
	admin := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", filepath.Join(cfg.DataDir, "admin.sock"))
	}}
	var account struct{ Secret string }
	for _, step := range [][3]string{{put, "", `{"role":"user","names":["orders"]}`}, {post, "/secrets", ""}} {
		r := httpcall.Request{Method: step[0], URL: "http://localhost/v1/accounts/app" + step[1], Body: step[2], Via: admin.RoundTrip}
		must(0, json.Unmarshal(httpcall.MustSend(t, r).Body, &account))
	}
	file := filepath.Join(t.TempDir(), "secret")
	must(0, os.WriteFile(file, []byte(account.Secret), 0o600))
	return func(c *Config) { c.Endpoints, c.SecretFile = []string{cfg.HTTPListen}, file }
}

// The first sidecar leaves its term behind as a killed one does, because its hook fails.
func TestRestartedSidecarDemotesOnlyItsOwnApplication(t *testing.T) {
	t.Parallel()
	user := asUser(t)
	for _, tt := range []struct {
		name             string
		demotes, signals bool
	}{{"same-process", true, true}, {"new-process", true, false}, {"other-address", false, false}, {"listen-off", false, false}} {
		t.Run(tt.name, func(t *testing.T) {
			dir, app, name := t.TempDir(), startSleep(t), "orders/"+tt.name
			listen := fmt.Sprint("127.0.0.1:", freeport.Ports(t, 1)[0])
			if tt.name == "listen-off" {
				listen = Off
			}
			start := func(onLoss string, signal syscall.Signal) *testSidecar {
				claim := Claim{Kind: Election, Name: name, OnLoss: Hook{Command: []string{"sh", "-c", onLoss, dir + "/demoted"}}}
				return startSidecar(t, user, withClaims(claim), func(c *Config) {
					c.App.Watch, c.App.PID, c.Listen, c.Notify.Signal = WatchPID, app.Process.Pid, listen, signal
					c.TTL, c.Limits.StopTimeout = time.Hour, 100*time.Millisecond
				})
			}
			first := start("false", 0)
			token := waitUntilHeld(t, first.statusURL+"/leader")
			stopInBackground(t, first)()
			switch tt.name {
			case "new-process":
				app = startSleep(t)
			case "other-address":
				listen = "127.0.0.1:0"
			}

			second, lock := start(`printf %s "$LOCKKEEPER_TOKEN" >"$0"`, syscall.SIGTERM), startSidecar(t, user).appURL+"/v1/locks/"+name
			if !tt.signals {
				eventually(t, "the sidecar campaigns", func() bool { return requestOK(t, get, lock, "").fields["waiting"] == 1.0 })
				stopInBackground(t, second)()
				must(0, app.Process.Kill())
			}
			if err := app.Wait(); strings.Contains(err.Error(), "terminated") != tt.signals {
				t.Errorf("the application has ended with %v", err)
			}
			if tt.signals {
				stopInBackground(t, second)()
			}
			if got, _ := os.ReadFile(dir + "/demoted"); (string(got) == fmt.Sprint(token)) != tt.demotes {
				t.Errorf("on-loss has got the token %q, and the former term has %d", got, token)
			}
			if got := requestOK(t, get, lock, ""); !strings.Contains(got.text, fmt.Sprint(`"holder":{"token":`, token)) {
				t.Errorf("the former term has ended early: %s", got.text)
			}
		})
	}
}

// The first sidecar lets its session expire, as a killed one does. The session is then gone, and only the hold names it.
func TestRestartedSidecarDemotesDuringItsLockDelay(t *testing.T) {
	t.Parallel()
	for kind, path := range map[Kind]string{Election: "/leader", Lock: "/held"} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			demoted, app, name := filepath.Join(t.TempDir(), "demoted"), startSleep(t), testName(t, "d")
			listen := fmt.Sprint("127.0.0.1:", freeport.Ports(t, 1)[0])
			start := func(onLoss string, signal syscall.Signal) *testSidecar {
				claim := Claim{Kind: kind, Name: name, LockDelay: time.Minute, OnLoss: Hook{Command: []string{"sh", "-c", onLoss, demoted}}}
				return startSidecar(t, withClaims(claim), func(c *Config) {
					c.App.Watch, c.App.PID, c.Listen, c.Notify.Signal = WatchPID, app.Process.Pid, listen, signal
					c.TTL, c.Limits.StopTimeout = 5*time.Second, 100*time.Millisecond
				})
			}
			first := start("false", 0)
			token := waitUntilHeld(t, first.statusURL+path)
			stopInBackground(t, first)()
			eventually(t, "the lock-delay runs", func() bool {
				return requestOK(t, get, member+"/v1/locks/"+name, "").string("state") == "resting"
			})

			start(`printf %s "$LOCKKEEPER_TOKEN" >"$0"`, syscall.SIGTERM)
			eventually(t, "on-loss gets the former token", func() bool {
				got, _ := os.ReadFile(demoted)
				return string(got) == fmt.Sprint(token)
			})
			if err := app.Wait(); !strings.Contains(fmt.Sprint(err), "terminated") {
				t.Errorf("the application has ended with %v; want the signal", err)
			}
		})
	}
}

func TestFailedReadOfTheHolderDoesNotBlockTheCampaign(t *testing.T) {
	t.Parallel()
	name := testName(t, "e")
	failing := behind(t, name, func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		w.WriteHeader(http.StatusInternalServerError)
	})
	r := startSidecar(t, failing, withClaims(Claim{Kind: Election, Name: name}), func(c *Config) { c.Limits.RetryTimeout = time.Second })
	waitUntilHeld(t, r.statusURL+"/leader")
}

func TestRestartedSidecarDemotesAfterAnOutage(t *testing.T) {
	t.Parallel()
	name, listen := testName(t, "l"), fmt.Sprint("127.0.0.1:", freeport.Ports(t, 1)[0])
	before := must(sdk.Dial(t.Context(), []string{member}, sdk.WithProgram(identityAt(listen))))
	defer before.Close(t.Context())
	must(before.Mutex(name).Lock(t.Context()))
	var failed atomic.Bool
	outage := behind(t, name, func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		if failed.Load() {
			member.ServeHTTP(w, r)
		} else {
			w.WriteHeader(http.StatusInternalServerError)
		}
	})
	log := slog.NewTextHandler(t.Output(), &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		failed.CompareAndSwap(false, strings.HasPrefix(a.Value.String(), "cannot check"))
		return a
	}})
	r := startSidecar(t, outage, withClaims(Claim{Kind: Lock, Name: name}), func(c *Config) {
		c.Listen, c.App.Watch, c.Limits.RetryTimeout, c.Logger = listen, WatchConnection, 3*time.Second, slog.New(log)
	})
	openStream(t, r.appURL+"/app").next(t, Lost, name)
}

func TestStopSignalsALeaderWithoutAHook(t *testing.T) {
	t.Parallel()
	app := startSleep(t)
	r := startSidecar(t, withClaims(Claim{Kind: Election, Name: testName(t, "e")}), func(c *Config) {
		c.App.Watch, c.App.PID, c.Notify.Signal = WatchPID, app.Process.Pid, syscall.SIGTERM
	})
	waitUntilHeld(t, r.statusURL+"/leader")
	stopInBackground(t, r)()
	must(0, app.Process.Kill())
	if err := app.Wait(); !strings.Contains(err.Error(), "terminated") {
		t.Errorf("the application has ended with %v; want the sidecar's signal", err)
	}
}
