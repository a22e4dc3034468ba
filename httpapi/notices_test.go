package httpapi

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/notice"
)

var someNotices = []notice.Notice{
	{Kind: notice.KeepAliveLate, Member: "b", Since: noon, Session: "0000000000000007", Owner: "ann", Names: []string{"orders/42"}, Text: "late", Fix: "look"},
	{Kind: notice.KeepAliveLate, Member: "b", Since: noon, Session: "0000000000000008", Text: "no lock", Fix: "look"},
	{Kind: notice.WaitLong, Member: "a", Since: noon, Session: "0000000000000009", Names: []string{"orders/42", "secret"}, Text: "chain", Fix: "look"},
	{Kind: notice.DiskSlow, Member: "c", Since: noon, Ended: noon, Text: "slow", Fix: "move"},
}

func TestNoticesAreListed(t *testing.T) {
	b := newFixture()
	b.Notices = func() ([]notice.Notice, int) { return slices.Clone(someNotices), 3 }
	rec := do(t, b.start(t), http.MethodGet, "/v1/notices", "")
	const want = `{"notices":[{"kind":"keepalive_late","member":"b","since":"2026-03-04T12:00:00.0000005Z","session":"0000000000000007","owner":"ann","names":["orders/42"],"text":"late","fix":"look"},`
	if rec.Code != http.StatusOK || !strings.HasPrefix(rec.Body.String(), want) || !strings.Contains(rec.Body.String(), `"omitted":3,"revision":99}`) {
		t.Errorf("GET /v1/notices = %d %s", rec.Code, rec.Body)
	}
}

// An account sees notices about members, and those that name only its own locks.
func TestNoticesAboutOtherLocksAreLeftOut(t *testing.T) {
	s, _ := newAccountServer(t, func(c *Config) {
		c.Notices = func() ([]notice.Notice, int) { return slices.Clone(someNotices), 3 }
	})
	viewer := s.newAccount("viewer", `{"role":"viewer","names":["orders"]}`)
	for secret, want := range map[string][]string{viewer: {"late", "slow"}, "admin": {"late", "no lock", "chain", "slow"}} {
		status, r := s.send(secret, http.MethodGet, "/v1/notices", "")
		if status != http.StatusOK {
			t.Fatalf("GET /v1/notices: %d %v", status, r)
		}
		var got []string
		for _, n := range r["notices"].([]any) {
			got = append(got, n.(map[string]any)["text"].(string))
		}
		if !slices.Equal(got, want) {
			t.Errorf("the notices are %q; want %q", got, want)
		}
	}
}

func TestOnlyOperatorsSeeTheHostsInNotices(t *testing.T) {
	s, _ := newAccountServer(t, func(c *Config) {
		c.Notices = func() ([]notice.Notice, int) {
			return notice.Find(&notice.Measurements{Leads: true, Holds: []notice.Hold{{Name: "a", Session: "7", Host: "192.0.2.7"}}}), 0
		}
	})
	for role, want := range map[string]int{"viewer": 0, "user": 0, "operator": 1} {
		_, r := s.send(s.newAccount(role, `{"role":"`+role+`","names":["*"]}`), http.MethodGet, "/v1/notices", "")
		if text := fmt.Sprint(r); !strings.Contains(text, "has held a") || strings.Count(text, "192.0.2.7") != want {
			t.Errorf("the role %s gets %s; want the notice, and the host %d times", role, text, want)
		}
	}
}
