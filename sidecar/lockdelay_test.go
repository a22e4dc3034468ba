package sidecar

import (
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestReadinessChecksLockDelaysBeforeTheApplicationStarts(t *testing.T) {
	t.Parallel()
	for _, kind := range []Kind{Lock, Election} {
		for delay, want := range map[time.Duration]string{time.Minute: "ready", time.Hour: "refused"} {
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
