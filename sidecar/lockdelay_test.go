package sidecar

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

func TestReadinessChecksLockDelaysBeforeTheApplicationStarts(t *testing.T) {
	t.Parallel()
	for _, kind := range []Kind{Lock, Election} {
		for delay, want := range map[time.Duration]string{time.Minute: "ready", time.Minute + time.Microsecond: "refused"} {
			name := testName(t, string(kind)+want)
			r := startSidecar(t, withClaims(Claim{Kind: kind, Name: name, LockDelay: delay}), func(c *Config) { c.App.Watch = WatchConnection })
			var got response
			eventually(t, "the sidecar reaches a member", func() bool {
				got = request(t, get, r.statusURL+"/readyz", "")
				return got.string("status") != "unreachable"
			})
			refused := got.status == http.StatusServiceUnavailable && strings.Contains(got.string("reason"), name)
			if got.string("status") != want || refused != (want == "refused") || queueLength(t, name) != 0 {
				t.Errorf("%s with %v: /readyz = %d %s; want %s, and an empty queue", kind, delay, got.status, got.text, want)
			}
		}
	}
}

func TestReadinessSendsNoAcquire(t *testing.T) {
	t.Parallel()
	proxy := restProxy{pass: func(f *wire.Frame) bool {
		if f.Kind == wire.REST && f.Method != get {
			t.Errorf("the member gets %s %s", f.Method, f.URI)
		}
		return true
	}}.start(t, member)
	claim := Claim{Kind: Lock, Name: testName(t, "l"), LockDelay: time.Minute}
	r := startSidecar(t, withEndpoints(proxy), withClaims(claim), func(c *Config) { c.App.Watch = WatchConnection })
	awaitReadiness(t, r.statusURL, "ready")
}

func TestFirstAcquireReportsALockDelayIfTheHandshakeHasNoLimit(t *testing.T) {
	t.Parallel()
	silent := restProxy{pass: func(f *wire.Frame) bool { f.MaxLockDelayMS = 0; return true }}.start(t, member)
	claim := Claim{Kind: Lock, Name: testName(t, "l"), LockDelay: time.Hour}
	r := startSidecar(t, withEndpoints(silent), withClaims(claim), func(c *Config) { c.App.Watch = WatchConnection })
	awaitReadiness(t, r.statusURL, "ready")

	openStream(t, r.appURL+"/app")
	const reason = "lock_delay is 1h0m0s; this server takes up to 1m0s"
	if got := awaitReadiness(t, r.statusURL, "refused"); !strings.Contains(got.string("reason"), reason) {
		t.Errorf("/readyz = %s; want %q in it", got.text, reason)
	}
}

// awaitReadiness waits until /readyz reports the status, and returns that response.
func awaitReadiness(t *testing.T, url, status string) (got response) {
	t.Helper()
	eventually(t, "/readyz reports "+status, func() bool {
		got = request(t, get, url+"/readyz", "")
		return got.string("status") == status
	})
	return got
}

func TestClaimWithALockDelayAndNoHookExpires(t *testing.T) {
	t.Parallel()
	name := testName(t, "l")
	r, _ := startDoubtingSidecar(t, time.Hour, withClaims(Claim{Kind: Lock, Name: name, LockDelay: time.Second}))
	events, token := openStream(t, r.appURL+"/events"), waitUntilHeld(t, r.appURL+"/held")
	stopInBackground(t, r)()
	if events.next(t, Lost, name, Released); holderToken(t, name) != token {
		t.Error("the lock is free after the stop")
	}
}
