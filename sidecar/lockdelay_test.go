package sidecar

import (
	"net/http"
	"strings"
	"sync"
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

func TestProbeThatWaitsForAMemberReportsAStop(t *testing.T) {
	t.Parallel()
	checking, stopping := make(chan struct{}), make(chan struct{})
	noteCheck, noteStop := sync.OnceFunc(func() { close(checking) }), sync.OnceFunc(func() { close(stopping) })
	slowCheck := behind(t, "/acquire", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		noteCheck()
		<-stopping
		member.ServeHTTP(w, r)
	})
	defer noteStop()
	claim := Claim{Kind: Lock, Name: testName(t, "l"), LockDelay: time.Minute}
	r := startSidecar(t, slowCheck, withClaims(claim), func(c *Config) { c.App.Watch = WatchConnection })
	go func() {
		<-checking
		r.beginStop()
		noteStop()
	}()
	var got response
	eventually(t, "the sidecar reaches a member", func() bool {
		got = request(t, get, r.statusURL+"/readyz", "")
		return got.string("status") != "unreachable"
	})
	if got.string("status") != "stopping" {
		t.Errorf("/readyz = %d %s; want stopping", got.status, got.text)
	}
	stopInBackground(t, r)()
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
