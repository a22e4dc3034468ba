//go:build linux

package operations

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
)

// A proxy reports each member as not ready for two probes after its turn, as if it had much to catch up on.
func TestDefragWaitsUntilThePreviousMemberIsReady(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{})
	var unready [2]atomic.Int64
	var endpoints []string
	for i, m := range c.Others(c.WaitLeader(t)) {
		target, _ := url.Parse(m.URL())
		member := httputil.NewSingleHostReverseProxy(target)
		member.Transport = &http.Transport{DisableKeepAlives: true}
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/readyz" && unready[i].Add(-1) >= 0 {
				http.Error(w, "not ready", http.StatusServiceUnavailable)
				return
			}
			if r.URL.Path == "/v1/defrag" {
				if unready[i].Store(2); unready[1-i].Load() > 0 {
					t.Errorf("%s is defragmented while the other follower is not ready", m.Name)
				}
			}
			member.ServeHTTP(w, r)
		}))
		t.Cleanup(proxy.Close)
		endpoints = append(endpoints, proxy.URL)
	}
	result := c.Run(t, "defrag", "--endpoints", strings.Join(endpoints, ","))
	if result.Code != 0 || strings.Count(result.Out, " bytes in ") != 2 || !strings.Contains(result.Err, "waiting until") {
		t.Errorf("defrag exits with %d:\n%s%s", result.Code, result.Out, result.Err)
	}
}
