package zkapi_test

import (
	"reflect"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// The session creates its znodes with rights, and then continues without any, as if accounts had become required.
func TestSessionWithoutAnAccountDeletesOnlyItsOwnEphemerals(t *testing.T) {
	p := protectedMember.Use(t)
	t.Parallel()
	first, super := p.asSuper(t), p.asSuper(t)
	dir := first.do(create("/release-", jute.FlagSequential), znode.OK).Path
	first.do(create(dir+"/persistent", 0), znode.OK)
	super.do(create(dir+"/foreign", jute.FlagEphemeral), znode.OK)
	for _, name := range []string{"/a", "/b", "/c"} {
		first.do(create(dir+name, jute.FlagEphemeral), znode.OK)
	}
	c := p.reopen(t, first, "")
	multiOf := func(ops ...jute.Operation) jute.Request {
		return jute.Request{Operation: jute.Operation{Op: jute.OpMulti}, Ops: ops}
	}
	wantNoAuth := func(q jute.Request) {
		t.Helper()
		r := c.call(q)
		if want := (jute.Reply{Xid: r.Xid, Zxid: r.Zxid, Op: r.Op, Code: znode.ErrNoAuth}); !reflect.DeepEqual(r, want) {
			t.Errorf("%v %s %v returns %+v; want only NoAuth", q.Op, q.Path, q.Ops, r)
		}
	}

	others := []string{dir, dir + "/persistent", dir + "/foreign", dir + "/missing", dir + "/missing/x", dir + "/a/", "/", "", "/zookeeper"}
	for _, path := range others {
		for _, version := range []int32{-1, 0, 7} {
			op := jute.Operation{Op: jute.OpDelete, Path: path, Version: version}
			wantNoAuth(jute.Request{Operation: op})
			wantNoAuth(multiOf(remove(dir+"/a"), op))
		}
	}
	for _, op := range []jute.Operation{set(dir+"/a", "x"), create(dir+"/a", jute.FlagEphemeral)} {
		wantNoAuth(jute.Request{Operation: op})
		wantNoAuth(multiOf(remove(dir+"/b"), op))
	}
	wantNoAuth(multiOf(jute.Operation{Op: jute.OpCheck, Path: dir + "/a", Version: -1}))
	wantNoAuth(jute.Request{Operation: jute.Operation{Op: jute.OpMultiRead}, Ops: []jute.Operation{get(jute.OpGetData, dir+"/a", false)}})
	wantNoAuth(jute.Request{Operation: get(jute.OpExists, dir+"/a", false)})

	c.do(jute.Operation{Op: jute.OpDelete, Path: dir + "/a", Version: 7}, znode.ErrBadVersion)
	c.do(remove(dir+"/a"), znode.OK)
	wantNoAuth(jute.Request{Operation: remove(dir + "/a")})
	c.call(multiOf(remove(dir+"/b"), remove(dir+"/c")))
	for name, want := range map[string]znode.Code{
		"/a": znode.ErrNoNode, "/b": znode.ErrNoNode, "/c": znode.ErrNoNode, "/persistent": znode.OK, "/foreign": znode.OK,
	} {
		super.do(get(jute.OpExists, dir+name, false), want)
	}
}
