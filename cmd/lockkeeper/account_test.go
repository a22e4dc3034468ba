package main

import (
	"io"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/fakemember"
)

// The member is scripted, because the other change must arrive exactly between the command's read and its write.
func TestAccountSetKeepsAnotherChange(t *testing.T) {
	var changed atomic.Bool
	written := make(chan string, 1)
	endpoint, _ := fakemember.Start(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodGet && !changed.Swap(true):
			fakemember.Answer(`{"role":"user","names":["orders","payroll"],"version":7}`)(w, r)
		case r.Method == http.MethodGet:
			fakemember.Answer(`{"role":"user","names":["orders"],"version":8}`)(w, r)
		case r.Header.Get("If-Match") == `"7"`:
			fakemember.Problem(http.StatusPreconditionFailed, `{"code":"bad_version"}`)(w, r)
		default:
			body, _ := io.ReadAll(r.Body)
			written <- string(body)
			fakemember.Answer(`{}`)(w, r)
		}
	})
	if _, err := command(t, endpoint, "account", "set", "app", "--note", "hello"); err != nil {
		t.Fatal(err)
	}
	if got, want := <-written, `{"role":"user","names":["orders"],"note":"hello"}`; got != want {
		t.Errorf("the command writes %s; want %s", got, want)
	}
}
