package httpapi

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

func TestMemberYieldsNewStreamsToBetterOnes(t *testing.T) {
	const never = -1
	slow := Health{Quorum: true, SlowDisk: true}
	for name, tt := range map[string]struct {
		health  Health
		sentAgo time.Duration // when the member has sent its streams away
		delay   time.Duration
		want    error
	}{
		"healthy":                           {Health{Quorum: true}, never, 0, nil},
		"late":                              {Health{Quorum: true, Late: true}, never, streamDelay, nil},
		"no quorum":                         {Health{}, never, streamDelay, nil},
		"slow disk, with its streams":       {slow, never, streamDelay, nil},
		"slow disk, its clients move":       {slow, time.Second, streamDelay, errClientsAreMoving},
		"slow disk, its clients have moved": {slow, movingTime - streamDelay, streamDelay, nil},
		"a recovered disk, and no quorum":   {Health{}, time.Second, streamDelay, nil},
		"slow disk, and later no quorum":    {Health{SlowDisk: true}, movingTime, streamDelay, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := &API{cfg: Config{Health: func() Health { return tt.health }}, shutdown: t.Context(), streamServer: &stream.Server{}}
				if tt.sentAgo != never {
					a.SendStreamsAway()
					time.Sleep(tt.sentAgo)
				}
				a.DisconnectStreams() // a member without a quorum does so again and again
				began := time.Now()
				err := a.yieldToBetterMembers(t.Context())
				if took := time.Since(began); took != tt.delay || !errors.Is(err, tt.want) {
					t.Errorf("the stream gets %v after %v; want %v after %v", err, took, tt.want, tt.delay)
				}
			})
		})
	}
}

func TestRefusedStreamGetsUnavailableWithTheCause(t *testing.T) {
	b := newFixture()
	var a *API
	b.Health = func() Health {
		if a != nil {
			a.SendStreamsAway() // at each poll, so that the test's speed does not matter
		}
		return Health{Quorum: true, CaughtUp: true, SlowDisk: true}
	}
	a = b.start(t)
	rec := do(t, a, http.MethodGet, wire.Path, "", "Connection", "Upgrade", "Upgrade", "websocket")
	body := rec.Body.String()
	explained := strings.Contains(body, `"code":"unavailable"`) && strings.Contains(body, "its disk is slow")
	if rec.Code != http.StatusServiceUnavailable || !explained {
		t.Errorf("the upgrade gets %d %s; want 503 with the cause", rec.Code, body)
	}
}
