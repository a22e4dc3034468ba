package httpapi

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// With compat, each of several locks has a second znode that blocks kazoo clients. It is deleted together
// with the first.
func TestMultilocksSupportKazooClients(t *testing.T) {
	a, m := newMemberAPI(t)
	znodes := func() (n int) {
		m.Store.View(func(tree *znode.Tree, _ int64) { n = tree.EphemeralCount() })
		return n
	}
	got := wantFields(t, do(t, a, http.MethodPost, "/v1/multilocks/acquire", `{"names":["b","a"],"compat":"all","ttl":"30s"}`), http.StatusOK, nil)
	if n := znodes(); n != 4 {
		t.Errorf("%d znodes; want 4, two for each lock", n)
	}
	session := got["holds"].([]any)[0].(map[string]any)["session"]
	release := fmt.Sprintf(`{"names":["a","b"],"session":%q}`, session)
	wantFields(t, do(t, a, http.MethodPost, "/v1/multilocks/release", release), http.StatusOK, nil)
	if n := znodes(); n != 0 {
		t.Errorf("%d znodes after the release; want 0", n)
	}
	wantProblem(t, do(t, a, http.MethodPost, "/v1/multilocks/acquire", `{"names":["a"],"compat":"latch"}`), http.StatusBadRequest, "bad_request")
}
