package httpapi

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// A recipeRoutes has the paths, below /v1/, that take and release one kind of hold. %s stands for the name.
type recipeRoutes struct {
	kind, acquire, release string
}

var recipesOverREST = []recipeRoutes{
	{"a lock", "locks/%s/acquire?", "locks/%s/release?"},
	{"a lock with aliases", "locks/%s/acquire?compat=all&", "locks/%s/release?"},
	{"an enqueue", "locks/%s/enqueue?", "locks/%s/release?"},
	{"several locks", "multilocks/acquire?names=%s&", "multilocks/release?names=%s&"},
	{"permits", "semaphores/%s/acquire?limit=2&permits=2&", "semaphores/%s/release?"},
	{"a term", "elections/%s/campaign?", "elections/%s/resign?"},
	{"a participant", "double-barriers/%s/enter?count=1&id=p&", "double-barriers/%s/leave?id=p&"},
}

// A restUser sends requests with their fields in the query. A first parameter names=x stands for the locks x/a and x/b,
// and moves all fields into the body.
type restUser struct {
	t   *testing.T
	api *API
}

// post checks the status of a request. It returns the answer or, for several locks, its first hold.
func (u restUser) post(status int, format string, args ...any) map[string]any {
	u.t.Helper()
	target, body := "/v1/"+fmt.Sprintf(format, args...), ""
	if path, rest, several := strings.Cut(target, "?names="); several {
		name, other, _ := strings.Cut(rest, "&")
		other = strings.NewReplacer("=", `":"`, "&", `","`).Replace(other)
		target, body = path, fmt.Sprintf(`{"names":["%[1]s/a","%[1]s/b"],"%s"}`, name, other)
	}
	got := wantFields(u.t, do(u.t, u.api, http.MethodPost, target, body), status, nil)
	if holds, ok := got["holds"].([]any); ok {
		return holds[0].(map[string]any)
	}
	return got
}

// tokensOf returns the tokens of a session's holds and waits, or "closed".
func (u restUser) tokensOf(session any) string {
	u.t.Helper()
	rec := do(u.t, u.api, http.MethodGet, fmt.Sprintf("/v1/sessions/%s/holds?consistency=linearizable", session), "")
	if rec.Code == http.StatusGone {
		return "closed"
	}
	var tokens []any
	for _, h := range wantFields(u.t, rec, http.StatusOK, nil)["holds"].([]any) {
		tokens = append(tokens, h.(map[string]any)["token"])
	}
	return fmt.Sprint(tokens)
}

func (u restUser) wantTokens(session any, want string) {
	u.t.Helper()
	if got := u.tokensOf(session); got != want {
		u.t.Errorf("the session's tokens = %s; want %s", got, want)
	}
}

func TestOneShotSessionClosesWithItsLastHold(t *testing.T) {
	a, _ := newMemberAPI(t)
	// nest takes a lock without a session, and returns the session and its tokens.
	nest := func(u restUser, name string) (session any, tokens string) {
		session = u.post(http.StatusOK, "locks/%s/acquire?ttl=10m", name)["session"]
		return session, u.tokensOf(session)
	}
	for i, r := range recipesOverREST {
		t.Run(r.kind+" inside a lock ends alone", func(t *testing.T) {
			u, name := restUser{t, a}, fmt.Sprint("inner", i)
			session, outer := nest(u, "around-"+name)
			if inner := u.post(http.StatusOK, fmt.Sprintf(r.acquire, name)+"session=%s", session); inner["one_shot"] != nil {
				t.Errorf("the inner hold has one_shot: %v", inner)
			}
			for range 2 { // a repeated release finds nothing
				u.post(http.StatusOK, fmt.Sprintf(r.release, name)+"session=%s", session)
				u.wantTokens(session, outer)
			}
		})
		t.Run(r.kind+" around a lock ends alone", func(t *testing.T) {
			u, name := restUser{t, a}, fmt.Sprint("outer", i)
			session := u.post(http.StatusOK, r.acquire+"ttl=10m", name)["session"]
			inner := u.post(http.StatusOK, "locks/in-%s/acquire?session=%s", name, session)
			for range 2 {
				u.post(http.StatusOK, fmt.Sprintf(r.release, name)+"session=%s", session)
				u.wantTokens(session, fmt.Sprint([]any{inner["token"]}))
			}
			u.post(http.StatusLocked, "locks/in-%s/acquire?ttl=10m", name)
			u.post(http.StatusOK, "locks/in-%s/release?session=%s", name, session)
			u.wantTokens(session, "closed")
		})
		t.Run(r.kind+" closes the session as its last hold", func(t *testing.T) {
			u, name := restUser{t, a}, fmt.Sprint("last", i)
			session, _ := nest(u, "before-"+name)
			u.post(http.StatusOK, fmt.Sprintf(r.acquire, name)+"session=%s", session)
			u.post(http.StatusOK, "locks/before-%s/release?session=%s", name, session)
			u.post(http.StatusOK, fmt.Sprintf(r.release, name)+"session=%s", session)
			u.wantTokens(session, "closed")
		})
	}
	t.Run("one of several locks ends alone", func(t *testing.T) {
		u := restUser{t, a}
		session := u.post(http.StatusOK, "multilocks/acquire?names=both&ttl=10m")["session"]
		u.post(http.StatusOK, "locks/both/a/release?session=%s", session)
		u.post(http.StatusLocked, "locks/both/b/acquire?ttl=10m")
		u.post(http.StatusOK, "locks/both/b/release?session=%s", session)
		u.wantTokens(session, "closed")
	})
	t.Run("a waiter keeps the session open", func(t *testing.T) {
		u := restUser{t, a}
		nest(u, "taken")
		session, _ := nest(u, "before-wait")
		waiter := u.post(http.StatusAccepted, "locks/taken/enqueue?session=%s", session)
		u.post(http.StatusOK, "locks/before-wait/release?session=%s", session)
		u.wantTokens(session, fmt.Sprint([]any{waiter["token"]}))
		wantFields(t, do(t, a, http.MethodDelete, fmt.Sprint("/v1/tickets/", waiter["ticket"]), ""), http.StatusOK, nil)
		u.wantTokens(session, "closed")
	})
	t.Run("an outer term is handed over alone", func(t *testing.T) {
		u := restUser{t, a}
		session := u.post(http.StatusOK, "elections/first/campaign?ttl=10m")["session"]
		inner := u.post(http.StatusOK, "locks/in-term/acquire?session=%s", session)
		next := u.post(http.StatusAccepted, "elections/first/enqueue?ttl=10m")
		u.post(http.StatusOK, "elections/first/handover?session=%s&candidate=%.0f", session, next["token"])
		u.wantTokens(session, fmt.Sprint([]any{inner["token"]}))
	})
	t.Run("an inner wait ends alone", func(t *testing.T) {
		u := restUser{t, a}
		nest(u, "busy")
		session, outer := nest(u, "around-wait")
		u.post(http.StatusLocked, "locks/busy/acquire?wait=10ms&session=%s", session)
		ticket := u.post(http.StatusAccepted, "locks/busy/enqueue?session=%s", session)["ticket"]
		wantFields(t, do(t, a, http.MethodDelete, fmt.Sprint("/v1/tickets/", ticket), ""), http.StatusOK, nil)
		u.wantTokens(session, outer)
	})
	t.Run("an inner term is handed over alone", func(t *testing.T) {
		u := restUser{t, a}
		session, outer := nest(u, "around-term")
		u.post(http.StatusOK, "elections/e/campaign?session=%s", session)
		next := u.post(http.StatusAccepted, "elections/e/enqueue?ttl=10m")
		u.post(http.StatusOK, "elections/e/handover?session=%s&candidate=%.0f", session, next["token"])
		last := u.post(http.StatusAccepted, "elections/e/enqueue?ttl=10m")
		u.post(http.StatusOK, "elections/e/handover?session=%s&candidate=%.0f", next["session"], last["token"])
		u.wantTokens(next["session"], "closed")
		u.wantTokens(session, outer)
	})
	t.Run("outer permits stay, although their grant is newer than the inner lock", func(t *testing.T) {
		u := restUser{t, a}
		other := u.post(http.StatusOK, "semaphores/s/acquire?limit=1&ttl=10m")["session"]
		session := u.post(http.StatusAccepted, "semaphores/s/enqueue?ttl=10m")["session"]
		u.post(http.StatusOK, "locks/in-wait/acquire?session=%s", session)
		u.post(http.StatusOK, "semaphores/s/release?session=%s", other)
		eventually(t, "the permit is granted", func() bool {
			return decodeJSON(t, do(t, a, http.MethodPost, fmt.Sprint("/v1/semaphores/s/keepalive?session=", session), ""))["state"] == "held"
		})
		u.post(http.StatusOK, "locks/in-wait/release?session=%s", session)
		u.post(http.StatusLocked, "semaphores/s/acquire")
		u.post(http.StatusOK, "semaphores/s/release?session=%s", session)
		u.wantTokens(session, "closed")
	})
}

func TestARequestIDBelongsToOneOwner(t *testing.T) {
	a, m := newMemberAPI(t)
	// versions changes if a request writes or deletes a znode of a hold or a waiter.
	versions := func() (list []string) {
		m.Store.View(func(tree *znode.Tree, _ int64) {
			for n := range tree.All() {
				if n.Owner() != 0 {
					list = append(list, fmt.Sprint(n.Path(), n.Stat().Version, n.Attempts()))
				}
			}
		})
		slices.Sort(list)
		return list
	}
	wantRejected := func(u restUser, request string) {
		u.t.Helper()
		before := versions()
		if got := u.post(http.StatusBadRequest, "%s", request); got["field"] != "request_id" || got["fix"] == nil {
			u.t.Errorf("answer = %v; want the field request_id and a fix", got)
		}
		if after := versions(); !slices.Equal(before, after) {
			u.t.Errorf("the rejected request has changed %q to %q", before, after)
		}
	}
	for i, r := range recipesOverREST {
		t.Run(r.kind, func(t *testing.T) {
			u, name := restUser{t, a}, fmt.Sprint("job", i)
			acquire := fmt.Sprintf(r.acquire, name) + "ttl=10m&request_id=order-42"
			first := u.post(http.StatusOK, "%s&owner=ann", acquire)
			wantRejected(u, acquire+"&owner=bob")
			for _, retry := range []string{acquire + "&owner=ann", acquire} {
				if got := u.post(http.StatusOK, "%s", retry); got["token"] != first["token"] {
					t.Errorf("%s = %v; want the first hold", retry, got)
				}
			}
			u.post(http.StatusOK, fmt.Sprintf(r.release, name)+"session=%s", first["session"])
			u.post(http.StatusOK, "%s&owner=bob", acquire)
		})
	}
	t.Run("a waiter keeps its place", func(t *testing.T) {
		u := restUser{t, a}
		u.post(http.StatusOK, "locks/busy/acquire?ttl=10m")
		u.post(http.StatusAccepted, "locks/busy/enqueue?ttl=10m&request_id=order-42&owner=ann")
		wantRejected(u, "locks/busy/acquire?wait=1m&request_id=order-42&attempt=2&owner=bob")
	})
	t.Run("a candidate's value is no owner", func(t *testing.T) {
		u := restUser{t, a}
		u.post(http.StatusOK, "elections/e/campaign?ttl=10m&request_id=r&value=ann")
		u.post(http.StatusOK, "elections/e/campaign?ttl=10m&request_id=r&value=ann&owner=bob")
	})
	t.Run("in a session that the client names, the owner may change", func(t *testing.T) {
		u := restUser{t, a}
		session := u.post(http.StatusOK, "locks/named/acquire?ttl=10m&request_id=r&owner=ann")["session"]
		u.post(http.StatusOK, "locks/named/acquire?request_id=r&owner=bob&session=%s", session)
	})
}
