package sidecar

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/routers"

	"github.com/lockkeeper/lockkeeper/sdk/sdktest"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/spectest"
)

// A describedClient checks each response of a sidecar against the OpenAPI description, as a generated client does.
type describedClient struct {
	t       *testing.T
	spec    *openapi3.T
	sidecar *testSidecar
	name    string          // for {name} in a path
	checked map[string]bool // many routes share a response, and each check compiles its schema
}

// send sends a request for a described route, and returns the response's code, or else its status field.
func (c describedClient) send(method, pattern, query string) string {
	c.t.Helper()
	path := strings.NewReplacer("{name}", c.name, "{ticket}", "t", "{id}", "0000000000000007").Replace(pattern)
	url := c.sidecar.appURL + path + query
	resp, item := request(c.t, method, url, ""), c.spec.Paths.Value(pattern)
	route := &routers.Route{Spec: c.spec, Path: pattern, PathItem: item, Method: method, Operation: item.GetOperation(method)}
	described := cmp.Or(route.Operation.Responses.Status(resp.status), route.Operation.Responses.Default())
	if key := described.Ref + resp.text; !c.checked[key] {
		c.checked[key] = true
		req := httptest.NewRequestWithContext(c.t.Context(), method, url, nil)
		body := []byte(resp.text)
		if pattern == "/readyz" { // the description names this exception: the reason is a sentence
			delete(resp.fields, "reason")
			body = must(json.Marshal(resp.fields))
		}
		spectest.CheckResponse(c.t, route, req, resp.status, resp.header, body)
	}
	return cmp.Or(resp.string("code"), resp.string("status"))
}

// sendAll sends a request for each route but the endless streams. The responses must include these results of send.
func (c describedClient) sendAll(want ...string) {
	c.t.Helper()
	got := map[string]bool{}
	for pattern, item := range c.spec.Paths.Map() {
		for method, operation := range item.Operations() {
			if ok := operation.Responses.Status(http.StatusOK); ok == nil || ok.Value.Content["text/event-stream"] == nil {
				got[c.send(method, pattern, "")] = true
			}
		}
	}
	for _, result := range want {
		if !got[result] {
			c.t.Errorf("no response has %q, only %v", result, got)
		}
	}
}

func TestResponsesMatchTheOpenAPIDescription(t *testing.T) {
	t.Parallel()
	service := sdktest.Start(t) // some of the requests concern all names
	spec := must(spectest.Load([]byte(requestOK(t, get, service.Endpoints()[0]+"/openapi.yaml", "").text)))
	checked := map[string]bool{}
	start := func(t *testing.T, tweaks ...func(*Config)) describedClient {
		atService := func(c *Config) { c.Endpoints, c.Limits.StopTimeout = service.Endpoints(), 100*time.Millisecond }
		r := startSidecar(t, append([]func(*Config){atService}, tweaks...)...)
		client := describedClient{t, spec, r, "orders", checked}
		eventually(t, "the sidecar is connected", func() bool { return client.send(get, "/readyz", "") != "unreachable" })
		return client
	}
	t.Run("without the application", func(t *testing.T) {
		start(t, func(c *Config) { c.App.Watch = WatchConnection }).sendAll("app_absent", "not_here", "alive", "ready")
	})
	t.Run("with a configured name", func(t *testing.T) {
		start(t, withClaims(Claim{Kind: Lock, Name: "orders", LockDelay: 1000 * time.Hour})).sendAll("claimed", "refused")
	})
	t.Run("with the application", func(t *testing.T) { start(t).sendAll("session_lost") })
	t.Run("with a limited hold, and at the limit of requests", func(t *testing.T) {
		const acquire = "/v1/locks/{name}/acquire"
		client := start(t, func(c *Config) { c.Limits.MaxRequests = 1 })
		client.name = "busy"
		if code := client.send(post, acquire, "?max_hold=1h"); code != "" {
			t.Fatalf("the acquire fails with %s", code)
		}
		var wg sync.WaitGroup
		t.Cleanup(wg.Wait)
		wg.Go(func() { _, _ = send(t.Context(), post, client.sidecar.appURL+"/v1/locks/busy/acquire?wait=1h", "") })
		eventually(t, "a request waits", func() bool {
			return requestOK(t, get, service.Endpoints()[0]+"/v1/locks/busy", "").fields["waiting"] == 1.0
		})
		other := client
		other.name = "other" // a release of "busy" would end the wait, and the routes come in any order
		other.sendAll("too_many_requests")
		client.sendAll()
	})
	t.Run("without a member", func(t *testing.T) {
		r := startSidecar(t, func(c *Config) {
			c.Endpoints, c.Limits.RetryTimeout = []string{fmt.Sprint("127.0.0.1:", freeport.Ports(t, 1)[0])}, time.Millisecond
		})
		describedClient{t, spec, r, "orders", checked}.sendAll("unavailable", "unreachable")
	})
	t.Run("at a stop", func(t *testing.T) {
		client := start(t, func(c *Config) { c.TTL, c.Limits.StopTimeout = time.Hour, time.Hour })
		client.name = "stop"
		client.send(post, "/v1/locks/{name}/acquire", "?request_id=mine")
		defer stopInBackground(t, client.sidecar)()
		eventually(t, "the sidecar stops", func() bool { return client.send(get, "/readyz", "") == "stopping" })
		client.send(post, "/v1/locks/{name}/release", "?request_id=mine")
	})
}
