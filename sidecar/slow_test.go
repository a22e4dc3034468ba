package sidecar

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/test/kit/relaytest"
)

func TestHoldSurvivesLateAnswers(t *testing.T) {
	t.Parallel()
	const ttl = 10 * time.Second
	relay := relaytest.Start(t, strings.TrimPrefix(member, "http://"))
	app := startSidecar(t, func(c *Config) { c.Endpoints, c.TTL = []string{"http://" + relay.Address}, ttl }).appURL
	lock := testName(t, "l")
	token := requestOK(t, http.MethodPost, app+"/v1/locks/"+lock+"/acquire", "").token()
	relay.SetDelay(ttl / 10) // in each direction, so an answer takes more than a sixth of the TTL
	clock.Sleep(t.Context(), ttl)
	relay.SetDelay(0)
	if got := holderToken(t, lock); got != token {
		t.Fatalf("the holder has token %v; want %v", got, token)
	}
	requestOK(t, http.MethodPost, fmt.Sprint(app, "/v1/locks/", lock, "/release?token=", token), "")
}
