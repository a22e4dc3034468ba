package httpapi

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// listed returns the entries of a list as "name:kind", with "@owner/state" of a match, and then "…next".
func listed(t *testing.T, body map[string]any) string {
	t.Helper()
	var words []string
	for _, field := range body {
		entries, _ := field.([]any)
		for _, entry := range entries {
			e := entry.(map[string]any)
			word := fmt.Sprint(e["name"])
			if kind, ok := e["kind"]; ok {
				word += fmt.Sprint(":", kind)
			}
			if match, ok := e["match"].(map[string]any); ok {
				word += fmt.Sprint("@", match["owner"], "/", match["state"])
			}
			words = append(words, word)
		}
	}
	if next, ok := body["next"]; ok {
		words = append(words, fmt.Sprint("…", next))
	}
	return strings.Join(words, " ")
}

func TestListsFindEveryKindOfName(t *testing.T) {
	a, _ := newMemberAPI(t)
	send := func(method, path, body string) {
		t.Helper()
		if rec := do(t, a, method, "/v1/"+path, body, "Content-Type", "application/json"); rec.Code >= 300 {
			t.Fatalf("%s %s: %d %s", method, path, rec.Code, rec.Body)
		}
	}
	send("POST", "locks/Orders/1/acquire", `{"ttl":"1h","owner":"ann@Host-A:1","metadata":{"value":"not an election"}}`)
	send("POST", "locks/Orders/1/enqueue", `{"ttl":"1h","owner":"bob@host-b:2"}`)
	send("POST", "locks/stock/acquire", `{"ttl":"1h","owner":"<x>","labels":{"host":"host-c"}}`)
	send("POST", "fences/stock/check", `{"token":5}`)
	send("POST", "elections/chief/campaign", `{"ttl":"1h","value":"host-b:80"}`)
	send("POST", "elections/plain/campaign", `{"ttl":"1h"}`)
	send("PUT", "semaphores/idle", `{"limit":2}`)
	send("POST", "semaphores/pool/acquire", `{"ttl":"1h","limit":2,"permits":2,"owner":"host-a"}`)
	send("POST", "semaphores/pool/enqueue", `{"ttl":"1h","owner":"host-b"}`)
	send("PUT", "barriers/deploy", `{"owner":"host-a"}`)
	send("PUT", "barriers/Orders", `{}`) // also the directory of a lock
	send("POST", "double-barriers/start/enter", `{"ttl":"1h","count":1,"owner":"host-c"}`)
	check := func(path, want string) {
		t.Helper()
		rec := do(t, a, "GET", "/v1/"+path, "")
		if got := listed(t, decodeJSON(t, rec)); rec.Code != http.StatusOK || got != want {
			t.Errorf("%s: %d %q; want %q", path, rec.Code, got, want)
		}
	}
	check("names", "Orders:barrier Orders/1:lock chief:election deploy:barrier idle:semaphore plain:election pool:semaphore start:double_barrier stock:lock stock:fence")
	check("names?limit=2&after=plain", "pool:semaphore start:double_barrier …start")
	check("names?limit=1&after=start", "stock:lock stock:fence")
	check("names?name=Orders", "Orders:barrier")
	check("names?name=pool/locks", "")
	check("names?owner=host-a", "Orders/1:lock@ann@Host-A:1/held deploy:barrier pool:semaphore@host-a/held")
	check("names?owner=HOST-B", "Orders/1:lock@bob@host-b:2/waiting chief:election@host-b:80/held pool:semaphore@host-b/waiting")
	check("names?owner=host-c", "start:double_barrier stock:lock@<x>/held")
	check("locks?owner=%3Cx", "stock@<x>/held")
	check("locks?contains=orders/", "Orders/1")
	check("locks?contains=i&limit=1", "chief …chief")
	check("locks?contains=TOC&order=held", "stock")
	check("locks?order=held&prefix=c", "")
	check("locks?order=held&prefix=c&include=all", "chief")
	check("elections", "chief plain")
	check("semaphores", "idle pool")
	check("semaphores?prefix=p", "pool")
	check("barriers", "Orders deploy")
	check("double-barriers", "start")
	check("fences?contains=TOC", "stock")
	check("fences?contains=x", "")

	send("POST", "elections/chief/enqueue", `{"ttl":"1h"}`)
	check("locks?order=waiting&prefix=c", "")
	check("locks?order=waiting&prefix=c&include=all", "chief")

	send("DELETE", "barriers/deploy", "")
	send("DELETE", "barriers/Orders", "")
	check("barriers", "")

	for _, path := range []string{"locks?owner=a&order=held", "names?name=a&prefix=a", "names?name=a//b", "fences?owner=a", "names?owner=" + strings.Repeat("x", 2000)} {
		wantProblem(t, do(t, a, "GET", "/v1/"+path, ""), http.StatusBadRequest, "bad_request")
	}
}

func TestListsHaveOnlyTheNamesOfTheAccount(t *testing.T) {
	s, _ := newAccountServer(t)
	user := s.newAccount("user", `{"role":"user","names":["*"]}`)
	viewer := s.newAccount("viewer", `{"role":"viewer","names":["b","d"]}`)
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		s.send(user, "PUT", "/v1/barriers/"+name+"/gate", `{"owner":"ann"}`)
		s.send(user, "POST", "/v1/locks/"+name+"/lock/acquire", `{"ttl":"1h","owner":"ann","labels":{"host":"hidden"}}`)
	}
	for _, host := range []string{"hidden", "127.0.0.1:"} {
		if _, body := s.send(user, "GET", "/v1/locks?prefix=b&owner="+host, ""); listed(t, body) != "b/lock@ann/held" {
			t.Errorf("a search for the host %q of an own session found %q", host, listed(t, body))
		}
	}
	for path, want := range map[string]string{
		"barriers?limit=1":              "b/gate …b/gate",
		"barriers?limit=1&after=b/gate": "d/gate",
		"locks?owner=ann":               "b/lock@ann/held d/lock@ann/held",
		"locks?contains=lo&order=held":  "b/lock d/lock",
		"locks?owner=hidden":            "", // only its own account and operators may read a session
		"names?name=a/gate":             "",
	} {
		if status, body := s.send(viewer, "GET", "/v1/"+path, ""); status != http.StatusOK || listed(t, body) != want {
			t.Errorf("%s: %d %q; want %q", path, status, listed(t, body), want)
		}
	}
}
