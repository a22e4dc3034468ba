package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/google/go-cmp/cmp"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/restclient"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/settings"
	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
	"github.com/lockkeeper/lockkeeper/test/kit/fakemember"
)

// command runs one command line against a fake member.
func command(t *testing.T, endpoint string, args ...string) (stdout string, err error) {
	t.Helper()
	var out, errs bytes.Buffer
	err = run(t.Context(), args, []string{"LOCKKEEPER_ENDPOINTS=" + endpoint}, &out, &errs)
	return out.String(), err
}

// held is a response with a lock's holder and one of its two waiters.
const held = `{"name":"orders/42","state":"held","holder":{"token":4294967299,"session":"00000000000000a1","position":0,
"owner":"host-7","reason":"nightly","metadata":{"pid":"7"},"protocol":"rest",
"enqueued":"2026-01-02T03:04:05Z","since":"2026-01-02T03:04:05Z"},
"contenders":3,"waiting":2,"waiters":[{"token":4294967300,"session":"00000000000000a2","position":1,
"protocol":"zookeeper","enqueued":"2026-01-02T03:04:06Z"}],"revision":9}`

func TestInspectPrintsHolderAndWaiters(t *testing.T) {
	endpoint, _ := fakemember.Start(t, fakemember.Answer(held))
	got, err := command(t, endpoint, "inspect", "/orders/42")
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"lock:      orders/42\n", "state:     held\n", "holder:    host-7\n", "token:     4294967299\n",
		"reason:    nightly\n", "metadata:  pid=7\n",
		"session 00000000000000a2", "and 1 more\n",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("inspect lacks %q:\n%s", want, got)
		}
	}
}

// Readers that hold the lock together are not waiters.
func TestInspectPrintsAllReaders(t *testing.T) {
	endpoint, _ := fakemember.Start(t, fakemember.Answer(`{"name":"prices","state":"held","holder":{"token":1,"owner":"host-7"},
		"holders":[{"token":1,"owner":"host-7"},{"token":2,"owner":"host-8"}],
		"contenders":3,"waiting":1,"waiters":[{"token":3,"owner":"host-9","position":2}],"revision":9}`))
	got, err := command(t, endpoint, "inspect", "prices")
	if err != nil || !strings.Contains(got, "also held by:  host-8 ") || !strings.Contains(got, "2         host-9 ") || strings.Contains(got, " more") {
		t.Errorf("inspect prints\n%s%v\nwant the readers host-7 and host-8, and the waiter host-9", got, err)
	}
}

func TestInspectOfAFreeLock(t *testing.T) {
	endpoint, _ := fakemember.Start(t, fakemember.Answer(`{"name":"x","state":"free","contenders":0,"waiters":[],"revision":9}`))
	got, err := command(t, endpoint, "inspect", "x")
	if diff := cmp.Diff("lock:   x\nstate:  free\n", got); diff != "" || exit.Code(err) != exit.NotFound || !errors.Is(err, exit.ErrSilent) {
		t.Errorf("inspect = %v (-want +got):\n%s", err, diff)
	}
}

// The lock is free, but NAME may be a semaphore, which the member cannot read.
func TestInspectFailsIfTheSemaphoreIsUnknown(t *testing.T) {
	endpoint, _ := fakemember.Start(t, func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/v1/semaphores/") {
			fakemember.Problem(http.StatusServiceUnavailable, `{"code":"unavailable","title":"no quorum"}`)(w, r)
			return
		}
		fmt.Fprint(w, `{"name":"x","state":"free","contenders":0,"waiters":[],"revision":9}`)
	})
	if got, err := command(t, endpoint, "inspect", "x", "--timeout", "1s"); got != "" || exit.Code(err) != exit.Unavailable {
		t.Errorf("inspect prints %q and returns %v", got, err)
	}
}

// The member sends only the first of three candidates.
func TestLeaderCountsTheCandidatesThatItDoesNotShow(t *testing.T) {
	for leader, want := range map[string]string{"": "and 2 more\n", `"leader":{"token":1},`: "and 1 more\n"} {
		endpoint, _ := fakemember.Start(t, fakemember.Answer(`{"name":"x",`+leader+`"total":3,"candidates":[{"token":2,"position":1}]}`))
		if got, _ := command(t, endpoint, "leader", "x"); !strings.HasSuffix(got, want) {
			t.Errorf("leader prints\n%swant %q at the end", got, want)
		}
	}
}

func TestLocksReadsAllPages(t *testing.T) {
	endpoint, requests := fakemember.Start(t, func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		switch {
		case q.Get("prefix") != "orders/":
			w.WriteHeader(http.StatusTeapot)
		case q.Get("after") == "":
			fmt.Fprintf(w, `{"locks":[%s],"next":"orders/42","revision":9}`, held)
		default:
			fmt.Fprint(w, `{"locks":[{"name":"orders/43","state":"free","contenders":0}],"revision":10}`)
		}
	})
	got, err := command(t, endpoint, "locks", "orders/")
	if err != nil || requests.Load() != 2 {
		t.Fatalf("locks sent %d requests, %v; want 2", requests.Load(), err)
	}
	lines := strings.Split(strings.TrimSpace(got), "\n")
	if len(lines) != 3 || !strings.HasPrefix(lines[1], "orders/42  host-7") || !strings.HasPrefix(lines[2], "orders/43  -") {
		t.Errorf("locks prints\n%s", got)
	}

	got, err = command(t, endpoint, "locks", "orders/", "--json")
	if err != nil || !strings.Contains(got, `"orders/43"`) || !strings.Contains(got, `"revision": 10`) || strings.Contains(got, `"next"`) {
		t.Errorf("locks --json prints\n%s%v", got, err)
	}
	got, err = command(t, endpoint, "locks", "orders/", "--json", "--limit", "1")
	if err != nil || !strings.Contains(got, `"next": "orders/42"`) {
		t.Errorf("locks --json --limit 1 prints\n%s%v", got, err)
	}
}

func TestReleaseSendsTheTokenThatItHasRead(t *testing.T) {
	var body string
	endpoint, _ := fakemember.Start(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			fmt.Fprint(w, held)
			return
		}
		text, _ := io.ReadAll(r.Body)
		body = string(text)
		fmt.Fprint(w, `{"name":"orders/42","token":4294967299,"state":"released","revision":10}`)
	})
	got, err := command(t, endpoint, "release", "orders/42", "--force", "--reason", "host-7 is gone")
	if err != nil || !strings.HasPrefix(got, "lock orders/42 taken from host-7") {
		t.Errorf("release prints %s%v", got, err)
	}
	if want := `{"force":true,"token":4294967299,"reason":"host-7 is gone"}`; body != want {
		t.Errorf("release sends %s; want %s", body, want)
	}
}

func TestReleaseNamesTheReaderThatTokenSelects(t *testing.T) {
	endpoint, _ := fakemember.Start(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			fmt.Fprint(w, `{"name":"prices","holder":{"token":1,"owner":"host-7"},"holders":[{"token":1,"owner":"host-7"},{"token":2,"owner":"host-8"}],"contenders":2,"waiters":[]}`)
			return
		}
		fmt.Fprint(w, `{"name":"prices","token":2,"state":"released"}`)
	})
	if got, err := command(t, endpoint, "release", "prices", "--force", "--token", "2"); err != nil || !strings.Contains(got, "host-8") {
		t.Errorf("release prints %s%v; want the holder host-8", got, err)
	}
}

func TestReleaseOfAFreeLock(t *testing.T) {
	endpoint, requests := fakemember.Start(t, fakemember.Answer(`{"name":"x","state":"free","contenders":0,"waiters":[],"revision":9}`))
	if _, err := command(t, endpoint, "release", "x", "--force"); exit.Code(err) != exit.NotFound || requests.Load() != 2 {
		t.Errorf("release = %v after %d requests; want exit code %d after reading the lock and the semaphore", err, requests.Load(), exit.NotFound)
	}
}

func TestStatusPrintsLeaderAndMembers(t *testing.T) {
	endpoint, _ := fakemember.Start(t, fakemember.Answer(`{"member":"a","member_id":"1","version":"v1","leader":"b","epoch":3,"revision":9,"sessions":2,"locks":1,
		"members":[{"name":"a","id":"1","online":true,"leader":false,"addresses":{"http":"127.0.0.1:7070"}},{"name":"b","id":"2","leader":true,"online":true}]}`))
	got, err := command(t, endpoint, "status")
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"leader:    b\n", "a       follower  online  -        127.0.0.1:7070", "b       leader"} {
		if !strings.Contains(got, want) {
			t.Errorf("status lacks %q:\n%s", want, got)
		}
	}
	headless, _ := fakemember.Start(t, fakemember.Answer(`{"member":"a","leader":"","members":[]}`))
	if got, err := command(t, headless, "status"); exit.Code(err) != exit.Unavailable || !strings.Contains(got, "leader:    none") {
		t.Errorf("status without a leader = %v:\n%s", err, got)
	}
}

func TestCompleteLocks(t *testing.T) {
	endpoint, _ := fakemember.Start(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"locks":[{"name":"%s42"},{"name":"%[1]s43"}],"revision":1}`, r.URL.Query().Get("prefix"))
	})
	for _, args := range [][]string{
		{"__complete", "inspect", "orders/"},
		{"__complete", "inspect", "--endpoints", endpoint, "orders/"},
	} {
		got, err := command(t, endpoint, args...)
		if err != nil || !strings.HasPrefix(got, "orders/42\norders/43\n") {
			t.Errorf("%v = %q, %v; want the two locks", args, got, err)
		}
	}
}

func TestInspectShowsALockDelay(t *testing.T) {
	for state, want := range map[string]string{"held": "held", "": "held", "resting": "lock-delay"} {
		var out strings.Builder
		l := &lockView{Name: "x", lockHolders: lockHolders{Holder: &queueEntry{State: state}}}
		if err := printLock(&out, l, time.Now()); err != nil {
			t.Fatal(err)
		}
		if !regexp.MustCompile(`(?ms)^state: +` + want + `.*^holder: +no session$`).MatchString(out.String()) {
			t.Errorf("state %q is shown as\n%s\nwant %s, and a holder without a session", state, out.String(), want)
		}
	}
}

// The command of 'lockkeeper lock' can call lockkeeper. The variables that it gets must not set flags of that
// call.
func TestVariablesOfLockDoNotSetFlags(t *testing.T) {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	cfg := &clientConfig{}
	cfg.bind(flags)
	token := flags.Int64("token", 0, "")
	var environ []string
	for _, variable := range settings.HoldVariables {
		environ = append(environ, variable+"=7")
	}
	if err := cfg.load(flags, environ); err != nil {
		t.Error(err)
	}
	if *token != 0 {
		t.Errorf("the environment set --token to %d", *token)
	}
}

// newTestClient returns a client that uses no proxy.
func newTestClient(t *testing.T, endpoints ...string) *restclient.Client {
	t.Helper()
	c, err := restclient.New(endpoints, memberhttp.Files{}, http.ProxyURL(nil))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// run runs one command line in this process.
func run(ctx context.Context, args, environ []string, stdout, stderr io.Writer) error {
	return newApp(args, environ, stdout, stderr).run(ctx)
}
