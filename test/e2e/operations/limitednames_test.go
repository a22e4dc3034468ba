//go:build linux

package operations

import (
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
)

// The test reads each route of the OpenAPI description, and each command of the AdminServer.
func TestOperatorWithLimitedNamesReadsNoOtherName(t *testing.T) {
	t.Parallel()
	const hidden = "employee-17"
	c := clustertest.Start(t, 1, clustertest.Options{Flags: []string{"--require-account", "--anonymous", "user"}})
	m := c.Members[0]
	operator := func(name, names string) http.Header {
		admin := memberhttp.SocketPrefix + filepath.Join(m.DataDir, "admin.sock")
		var result clustertest.Result
		clustertest.Eventually(t, clustertest.WaitTimeout, "the account is created", func() bool { // the member must have registered
			result = c.Run(t, "account", "create", name, "--role", "operator", "--names", names, "--endpoints", admin)
			return result.Code == 0
		})
		return httpcall.Bearer(strings.TrimSpace(result.Out))
	}
	limited, unlimited := operator("limited", "shop"), operator("unlimited", "*")
	send := func(as http.Header, method, path string) (status int, body string) {
		r := httpcall.MustSend(t, httpcall.Request{Method: method, URL: m.URL() + path, Header: as})
		return r.StatusCode, string(r.Body)
	}
	find := func(pattern, method, path string) (found []string) {
		_, body := send(unlimited, method, path)
		for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(body, -1) {
			found = append(found, match[1])
		}
		if found == nil {
			t.Fatalf("%s has no %s: %s", path, pattern, body)
		}
		return found
	}
	session := find(`"session":"(\w+)"`, http.MethodPost, "/v1/locks/payroll/"+hidden+"/acquire?ttl=1h")[0]

	for _, route := range find(`(?m)^  (/\S+):$`, http.MethodGet, "/openapi.yaml") {
		if strings.HasSuffix(route, "/events") || strings.HasSuffix(route, "/observe") { // they never end
			continue
		}
		path := strings.NewReplacer("{id}", session, "{name}", "payroll").Replace(route)
		if _, body := send(limited, http.MethodGet, path); strings.Contains(body, hidden) {
			t.Errorf("%s shows another account's name: %s", path, body)
		}
	}
	for _, path := range append(find(`href="(\S+)"`, http.MethodGet, "/commands"), "/commands/wchp") {
		want := http.StatusForbidden
		if path == "/commands/ruok" {
			want = http.StatusOK
		}
		if status, body := send(limited, http.MethodGet, path); status != want || strings.Contains(body, hidden) {
			t.Errorf("%s with limited names: %d %s; want %d", path, status, body, want)
		}
	}
	find("("+hidden+")", http.MethodGet, "/commands/dump")
}
