package httpapi

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/job"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lock/data"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

func TestJobsAreListedAndFound(t *testing.T) {
	s, m := newAccountServer(t)
	user := s.newAccount("user", `{"role":"user","names":["*"]}`)
	viewer := s.newAccount("viewer", `{"role":"viewer","names":["b","c"]}`)
	for name, result := range map[string]string{"a": job.Succeeded, "b": job.Succeeded, "c": job.Failed, "d": job.Hung, "secret": job.Lost} {
		r := job.Record{Token: 7, Host: "Host-" + name, StartMS: time.Now().UnixMilli(), Result: result}
		if _, err := m.Data.Put(t.Context(), name+job.LastRun, r.Encode(), data.AnyVersion, data.Guard{}); err != nil {
			t.Fatal(err)
		}
	}
	acl := []znode.ACL{{Perms: znode.PermAll, Scheme: "digest", ID: "ann:x"}}
	membertest.SubmitAsZooKeeper(t, m, 0, znode.Op{Kind: znode.OpSetACL, Path: "/secret" + job.LastRun, Version: -1, ACL: acl})
	s.send(user, "POST", "/v1/locks/b/acquire", `{"ttl":"1h"}`)
	s.send(user, "POST", "/v1/locks/bb/acquire", `{"ttl":"1h"}`)
	for _, test := range []struct{ client, path, want, counts string }{
		{"admin", "jobs", "c d secret a b", "3 of 5"},
		{user, "jobs", "c d a b", "2 of 4"},
		{viewer, "jobs", "c b", "1 of 2"},
		{user, "jobs?limit=1", "c …c/", "2 of 4"},
		{user, "jobs?limit=1&after=c/", "d …d/", ""},
		{user, "jobs?limit=1&after=d/", "a …a", ""},
		{user, "jobs?limit=2&after=c/", "d a …a", ""},
		{user, "jobs?limit=1&after=a", "b", ""},
		{user, "jobs?prefix=d", "d", "1 of 1"},
		{user, "jobs?name=b", "b", "0 of 1"},
		{user, "jobs?contains=C", "c", "1 of 1"},
		{user, "jobs?owner=host-A", "a", "0 of 1"},
		{user, "names", "b:lock bb:lock", ""},
		{user, "names?include=jobs", "a:job b:lock b:job bb:lock c:job d:job", ""},
		{user, "names?include=jobs&limit=2", "a:job b:lock b:job …b", ""},
		{user, "names?include=jobs&limit=2&after=b", "bb:lock c:job …c", ""},
		{user, "names?include=jobs&limit=1&after=bb", "c:job …c", ""},
		{viewer, "names?include=jobs", "b:lock b:job c:job", ""},
	} {
		status, body := s.send(test.client, "GET", "/v1/"+test.path, "")
		counts := ""
		if total, ok := body["total"]; ok {
			counts = fmt.Sprint(body["troubled"], " of ", total)
		}
		if got := listed(t, body); status != http.StatusOK || got != test.want || counts != test.counts {
			t.Errorf("%s: %d %q, %s troubled; want %q, %s", test.path, status, got, counts, test.want, test.counts)
		}
	}
	if status, _ := s.send(user, "GET", "/v1/names?include=cats", ""); status != http.StatusBadRequest {
		t.Errorf("an unknown value of include gets the status %d; want 400", status)
	}
}
