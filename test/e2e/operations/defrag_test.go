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

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A proxy reports each member as not ready for two probes after its turn, as if it had much to catch up on.
func TestDefragWaitsUntilThePreviousMemberIsReady(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{})
	c.WaitLeader(t)
	var unready [3]atomic.Int64
	var endpoints []string
	for i, m := range c.Members {
		target, _ := url.Parse(m.URL())
		member := httputil.NewSingleHostReverseProxy(target)
		member.Transport = &http.Transport{DisableKeepAlives: true}
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/readyz" && unready[i].Add(-1) >= 0 {
				http.Error(w, "not ready", http.StatusServiceUnavailable)
				return
			}
			if r.URL.Path == "/v1/defrag" {
				if unready[i].Store(2); unready[(i+1)%3].Load() > 0 || unready[(i+2)%3].Load() > 0 {
					t.Errorf("%s is defragmented while another member is not ready", m.Name)
				}
			}
			member.ServeHTTP(w, r)
		}))
		t.Cleanup(proxy.Close)
		endpoints = append(endpoints, proxy.URL)
	}
	result := c.Run(t, "defrag", "--endpoints", strings.Join(endpoints, ","))
	if result.Code != 0 || strings.Count(result.Out, " bytes in ") != 3 || !strings.Contains(result.Err, "waiting until") {
		t.Errorf("defrag exits with %d:\n%s%s", result.Code, result.Out, result.Err)
	}
}
