package httpapi

import (
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lock/jobindex"
	"github.com/lockkeeper/lockkeeper/lock/stored"
)

func TestOperatorListsDeletesAndPrunesItsStoredNames(t *testing.T) {
	names := &stored.Names{}
	s, m := newAccountServer(t, func(c *Config) { c.Stored = names })
	*names = stored.Names{Store: m.Store, Locks: m.Locks, Jobs: jobindex.New(m.Store)}
	user := s.newAccount("user", `{"role":"user","names":["*"]}`)
	operator := s.newAccount("operator", `{"role":"operator","names":["b","d/1"]}`)
	for _, name := range []string{"a", "b", "d/1", "d/2"} {
		s.send("admin", "PUT", "/v1/semaphores/"+name+"?limit=1", "")
	}
	s.send(user, "POST", "/v1/semaphores/b/acquire?ttl=1h", "")
	long := "b/" + strings.Repeat("x", 2000) // only ZooKeeper clients can create it
	private := []znode.ACL{{Perms: znode.PermRead | znode.PermCreate, Scheme: "ip", ID: "192.0.2.1"}}
	out, err := m.Store.Do(t.Context(), &znode.Request{Ops: []znode.Op{
		{Kind: znode.OpCreate, Path: "/" + long, ACL: znode.OpenACL},
		{Kind: znode.OpCreate, Path: "/b/private/child", ACL: znode.OpenACL, Parents: true},
		{Kind: znode.OpSetData, Path: "/b/private", Data: []byte("x"), Version: -1},
		{Kind: znode.OpSetACL, Path: "/b/private", ACL: private, Version: -1},
	}})
	if err != nil || out.Code != znode.OK {
		t.Fatal(out.Code, err)
	}
	for _, step := range []struct {
		secret, method, path string
		status               int
		want                 string
	}{
		{operator, "GET", "stored", 200, "b/limit:semaphore b/private:protected " + long + ":empty d/1/limit:semaphore"},
		{operator, "GET", "stored?limit=1&after=" + long, 200, "d/1/limit:semaphore"},
		{operator, "GET", "stored?prefix=b/private/", 200, ""},
		{operator, "GET", "stored?prefix=d/2", 200, ""},
		{"admin", "GET", "stored?prefix=b/private", 200, "b/private:value b/private/child:empty"},
		{"admin", "GET", "stored?prefix=zookeeper", 200, ""},
		{operator, "GET", "stored?prefix=b/&after=d/1", 400, ""},
		{user, "DELETE", "stored/a/limit", 403, ""},
		{operator, "DELETE", "stored/a/limit", 403, ""},
		{operator, "DELETE", "stored/b/private", 403, ""},
		{operator, "DELETE", "stored/b/limit", 423, ""},
		{operator, "DELETE", "stored/b/none", 404, ""},
		{operator, "DELETE", "stored/" + long, 200, ""},
		{user, "POST", "prune?unchanged_for=0", 403, ""},
		{operator, "POST", "prune", 400, ""},
		{operator, "GET", "prune?unchanged_for=0", 200, "d/1:semaphore"},
		{operator, "POST", "prune?unchanged_for=0", 200, "d/1:semaphore"},
		{"admin", "GET", "prune?unchanged_for=0", 200, "a:semaphore d/2:semaphore"},
	} {
		status, body := s.send(step.secret, step.method, "/v1/"+step.path, "")
		if status != step.status || status == 200 && listed(t, body) != step.want {
			t.Errorf("%s %.80s: %d %v; want %d %q", step.method, step.path, status, body, step.status, step.want)
		}
	}
}
