package memberhttp

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestAskEachAddress(t *testing.T) {
	for _, tt := range []struct {
		name, addresses string
		answerTime      time.Duration
		want            string
		took            time.Duration
	}{
		{"a single address is not asked", "a", 0, "", 0},
		{"each call reaches its own address", "a b c", time.Millisecond, "a b c", time.Millisecond},
		{"a refusal causes no wait", "a closed", time.Millisecond, "a", time.Millisecond},
		{"a dead address causes a short wait", "a dead", time.Millisecond, "a", 2*time.Millisecond + addressMargin},
		{"a refusal does not shorten the time of distant members", "a closed b", time.Second, "a b", time.Second},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := newFakeDialer(t, func(context.Context) ([]string, error) { return strings.Fields(tt.addresses), nil })
				reach(t, d)
				var mu sync.Mutex
				var reached []string
				began := time.Now()
				d.AskEachAddress(t.Context(), "http://locks.example.com:7070", func(ctx context.Context, ip string) bool {
					conn, err := d.DialContext(ctx, "tcp", "locks.example.com:7070")
					if err != nil {
						return false
					}
					time.Sleep(tt.answerTime)
					mu.Lock()
					defer mu.Unlock()
					if ctx.Err() == nil && conn.(fakeConn).address == ip {
						reached = append(reached, ip)
					}
					return true
				})
				slices.Sort(reached)
				if got, took := strings.Join(reached, " "), time.Since(began); got != tt.want || took != tt.took {
					t.Errorf("%q have answered after %v; want %q after %v", got, took, tt.want, tt.took)
				}
			})
		})
	}
}

func TestARequestForOneAddressUsesNoIdleConnection(t *testing.T) {
	const endpoint = "http://locks.example.com:7070"
	servers := map[string]string{}
	for _, ip := range []string{"a", "b"} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, ip) }))
		defer server.Close()
		servers[ip+":7070"] = server.Listener.Addr().String()
	}
	d := newFakeDialer(t, func(context.Context) ([]string, error) { return []string{"a", "b"}, nil })
	d.connect = func(ctx context.Context, network, address string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, servers[address])
	}
	client, err := NewClient(&http.Transport{DialContext: d.DialContext}, nil, Files{})
	if err != nil {
		t.Fatal(err)
	}
	defer client.CloseIdleConnections()
	get := func(ctx context.Context) string {
		request, _ := http.NewRequestWithContext(ctx, http.MethodGet, endpoint, nil) // the URL is valid
		response, err := client.Do(request)
		if err != nil {
			return err.Error()
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body) // the caller compares it
		return string(body)
	}
	get(t.Context())
	var turn sync.Mutex
	d.AskEachAddress(t.Context(), endpoint, func(ctx context.Context, ip string) bool {
		turn.Lock() // both requests could reuse the connection
		defer turn.Unlock()
		if got := get(ctx); got != ip {
			t.Errorf("the request for %s has reached %s", ip, got)
		}
		return false // sets no time limit
	})
}
