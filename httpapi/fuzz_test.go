package httpapi

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/lockkeeper/lockkeeper/httpapi/service"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/text/safejson"
)

// eachField must accept exactly the JSON objects that encoding/json accepts, and find the same fields.
func FuzzEachField(f *testing.F) {
	for _, s := range []string{``, `{}`, ` { "a" : 1 , "b":[1,{"c":"]"}] } `, `{"a":"\"}\\"}`, `{"a":-1e9,"b":null}`, `[]`, `{"a":{"b":"}"}}x`, "{\"a\xff\":\"\xff\"}"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		var want map[string]json.RawMessage
		valid := json.Unmarshal(body, &want) == nil && want != nil
		got := map[string]json.RawMessage{}
		err := eachField(body, func(key string, raw []byte) error {
			got[key] = raw
			return nil
		})
		if (err == nil) != valid {
			t.Fatalf("eachField(%q) = %v; valid JSON object: %v", body, err, valid)
		}
		if err != nil {
			return
		}
		for key, raw := range want {
			if string(got[key]) != string(raw) {
				t.Errorf("eachField(%q): %q is %s; want %s", body, key, got[key], raw)
			}
		}
		if len(got) != len(want) {
			t.Errorf("eachField(%q) found %d fields; want %d", body, len(got), len(want))
		}
	})
}

// Any body must either reach the service or get a documented error.
func FuzzAcquireBody(f *testing.F) {
	for _, s := range []string{`{"ttl":"30s","wait":"forever"}`, `{"session":"0000000000000007","generation":1}`, `{"labels":{"a":"b"},"metadata":{}}`, `{"token":1}`, `{"wait":1}`, `nul`, `{"owner":"\ud800"}`} {
		f.Add(s)
	}
	a := newFixture().start(f)
	f.Fuzz(func(t *testing.T, body string) {
		rec := do(t, a, http.MethodPost, "/v1/locks/a/acquire", body)
		switch rec.Code {
		case http.StatusOK, http.StatusBadRequest, http.StatusRequestEntityTooLarge:
		default:
			t.Errorf("%q: %d %s", body, rec.Code, rec.Body)
		}
	})
}

// A valid name must be the znode path that the client meant, and the split into name and action must lose
// nothing.
func FuzzNames(f *testing.F) {
	for _, s := range []string{"a/acquire", "acquire", "/acquire", "a//acquire", "a/acquire/acquire", "zookeeper/a/release", "é/keepalive", "a/enqueue/"} {
		f.Add(s)
	}
	routes := collection{"": {http.MethodGet: {}}, "/acquire": {http.MethodPost: {}}, "/enqueue": {http.MethodPost: {}}}
	f.Fuzz(func(t *testing.T, rest string) {
		r, name, err := routes.find(http.MethodPost, rest, http.Header{})
		if err != nil {
			return
		}
		if action := strings.TrimPrefix(rest, name); routes[action][http.MethodPost] != r {
			t.Errorf("find(%q) = name %q with the wrong route; want that of %q", rest, name, action)
		}
		nameRoute := routes[""][http.MethodGet]
		found, same, err := routes.find(http.MethodGet, name, http.Header{})
		if err != nil {
			found, same, _ = routes.find(http.MethodGet, name+"/", http.Header{})
		}
		if service.DefaultLimits.CheckName(name) == nil && (found != nameRoute || same != name) {
			t.Errorf("GET of the name %q finds %q", name, same)
		}
		if service.DefaultLimits.CheckName(name) != nil {
			return
		}
		if znode.ValidatePath("/"+name) != nil || strings.HasPrefix(name, "/") || name == "zookeeper" || strings.HasPrefix(name, "zookeeper/") {
			t.Errorf("CheckName accepts %q", name)
		}
	})
}

// Any text must become one line of valid JSON that cannot control a terminal.
func FuzzWriteJSON(f *testing.F) {
	for _, s := range []string{"", "a\"b\\c\n\x00\x1f", "é\u2028", "~\x7f\u0080\u009f\u00a0\u2029", "\xff\xc0a", "\ufffd", "<&>"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		var c call
		if err := c.writeJSON(s); err != nil {
			t.Fatal(err)
		}
		line := bytes.TrimSuffix(c.out.Bytes(), []byte("\n"))
		var got string
		err := json.Unmarshal(line, &got)
		if err != nil || !utf8.Valid(line) || bytes.ContainsFunc(line, safejson.NeedsEscape) || bytes.ContainsAny(line, "\r\n") {
			t.Fatalf("writeJSON(%q) writes %q: %v", s, line, err)
		}
		if want := string([]rune(s)); got != want || bytes.Count(line, []byte("<")) != strings.Count(s, "<") {
			t.Errorf("writeJSON(%q) writes %q; want the text %q, without escapes for HTML", s, line, want)
		}
	})
}

func FuzzLastEvent(f *testing.F) {
	for _, s := range []string{"", "1-0", "1042-7", "-", "1-", "9007199254740992-0", "1-2147483648", "+1-0"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		id, err := parseLastEventID(s, "")
		if err != nil || id == nil {
			return
		}
		again, err := parseLastEventID(id.String(), "")
		if err != nil || *again != *id || id.Revision < 0 || id.Index < 0 {
			t.Errorf("parseLastEventID(%q) = %v, and of that id %v, %v", s, id, again, err)
		}
	})
}
