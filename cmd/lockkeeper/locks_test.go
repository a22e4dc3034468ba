package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// A page has no locks if the client's account may see none of them.
func TestLocksContinuesAfterAnEmptyPage(t *testing.T) {
	member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("after") == "" {
			fmt.Fprint(w, `{"locks": [], "next": "invoices", "revision": 7}`)
		} else {
			fmt.Fprint(w, `{"locks": [{"name": "orders/42"}], "revision": 7}`)
		}
	}))
	defer member.Close()
	for _, flags := range [][]string{nil, {"--json"}} {
		var stdout, stderr bytes.Buffer
		err := run(t.Context(), append([]string{"locks", "--endpoints", member.URL}, flags...), nil, &stdout, &stderr)
		if err != nil || !strings.Contains(stdout.String(), "orders/42") {
			t.Errorf("locks %v = %v, %q; want orders/42", flags, err, stdout.String()+stderr.String())
		}
	}
}

// A slowReader takes each write only after a pause.
type slowReader struct {
	pause time.Duration
	text  string
}

func (r *slowReader) Write(p []byte) (int, error) {
	time.Sleep(r.pause)
	r.pause, r.text = 0, r.text+string(p)
	return len(p), nil
}

func TestTimedListOutlastsItsTimeoutForASlowReader(t *testing.T) {
	member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("after") == "" {
			fmt.Fprint(w, `{"locks": [{"name": "first"}], "next": "first"}`)
		} else {
			fmt.Fprint(w, `{"locks": [{"name": "second"}]}`)
		}
	}))
	defer member.Close()
	stdout := &slowReader{pause: 2100 * time.Millisecond}
	err := run(t.Context(), []string{"locks", "--endpoints", member.URL, "--timeout", "2s"}, nil, stdout, io.Discard)
	if err != nil || !strings.Contains(stdout.text, "second") {
		t.Errorf("locks = %v, %q; want both pages", err, stdout.text)
	}
}
