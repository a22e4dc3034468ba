package main

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
	"github.com/lockkeeper/lockkeeper/test/kit/fakemember"
)

// text returns lines without their styles.
func text(lines []terminal.Line) string {
	var all strings.Builder
	for _, l := range lines {
		all.WriteString(l.Text + "\n")
	}
	return all.String()
}

// overviewParts has a response for each part of an overview.
var overviewParts = map[string]string{
	"/v1/status": `{"member":"a","member_id":"1","leader":"b","sessions":2,"locks":1,
		"members":[{"name":"b","id":"2","leader":true,"online":true,"version":"v1"},{"name":"a","id":"1","version":"v1"}]}`,
	"/v1/notices": `{"notices":[
		{"kind":"keepalive_late","member":"a","since":"2026-01-02T03:04:05Z","text":"billing\u001b[2J has sent no keepalive.","fix":"Look at its host."},
		{"kind":"disk_slow","since":"2026-01-02T03:04:05Z","ended":"2026-01-02T03:05:05Z","text":"over"}]}`,
	"/v1/locks?order=waiting&limit=20": `{"locks":[{"name":"orders/42","waiting":2,"holder":{"token":1,"owner":"host-7","reason":"nightly","since":"2026-01-02T03:04:05Z"},
		"first_waiter":{"token":2,"owner":"host-8","enqueued":"2026-01-02T03:04:10Z"}}]}`,
	"/v1/semaphores?order=waiting&limit=20": `{"semaphores":[{"name":"encoders","limit":4,"in_use":3,"waiting":1,
		"first_waiter":{"token":3,"owner":"host-9","enqueued":"2026-01-02T03:04:20Z"}}]}`,
	"/v1/locks?order=held&limit=20": `{"locks":[{"name":"orders/42","waiting":2,"holder":{"token":1,"owner":"host-7","reason":"nightly","since":"2026-01-02T03:04:05Z"}}]}`,
	"/v1/deadlocks?limit=20":        `{"deadlocks":[],"total":0}`,
}

// overviewOf returns the overview of a fake member that has only the given parts.
func overviewOf(t *testing.T, parts map[string]string) *overview {
	t.Helper()
	endpoint, _ := fakemember.Start(t, func(w http.ResponseWriter, r *http.Request) {
		if part, ok := parts[r.URL.RequestURI()]; ok {
			fmt.Fprint(w, part)
		} else {
			fakemember.Problem(http.StatusNotFound, `{"code":"unknown_route","title":"There is no such path"}`)(w, r)
		}
	})
	o, err := getOverview(t.Context(), newTestClient(t, endpoint), endpoint)
	if err != nil {
		t.Fatal(err)
	}
	o.time = time.Date(2026, 1, 2, 3, 5, 5, 0, time.UTC)
	return o
}

func TestTopPrintsTables(t *testing.T) {
	var got strings.Builder
	if err := overviewOf(t, overviewParts).print(&got); err != nil {
		t.Fatal(err)
	}
	want := `leader b, answered by a, sessions: 2, locks held: 1

NOTICES (1)
NOTICED   KIND            NOTICE
1m0s ago  keepalive_late  billing?[2J has sent no keepalive.
                          Look at its host.
                          Read more: lockkeeper manual KIND

LONGEST WAITS
FOR  LOCK       FIRST WAITER  WAITING  HOLDER          HELD FOR  REASON
55s  orders/42  host-8        2        host-7          1m0s      nightly
45s  encoders   host-9        1        3 of 4 permits  -         -

LONGEST HOLDS
FOR   LOCK       HOLDER  WAITING  REASON
1m0s  orders/42  host-7  2        nightly

DEADLOCKS: none

MEMBERS (2)
MEMBER  ROLE      STATE    VERSION  REST
a       follower  offline  v1       -
b       leader    online   v1       -
`
	if diff := cmp.Diff(want, got.String()); diff != "" {
		t.Errorf("top prints (-want +got):\n%s", diff)
	}
}

func TestTopNamesThePartsThatTheMemberRejects(t *testing.T) {
	o := overviewOf(t, map[string]string{"/v1/status": overviewParts["/v1/status"]})
	got := text(o.screenLines(200, 50, o.time, nil))
	for _, part := range []string{"NOTICES", "LONGEST WAITS", "LONGEST HOLDS", "DEADLOCKS"} {
		if want := part + ": not available: There is no such path (unknown_route)"; !strings.Contains(got, want) {
			t.Errorf("top lacks %q:\n%s", want, got)
		}
	}
}

func TestTopFitsTheTerminal(t *testing.T) {
	o := overviewOf(t, overviewParts)
	failed := fmt.Errorf("no member can answer:\n  %s", strings.Repeat("x", 100))
	for columns := 1; columns < 100; columns += 7 {
		for height := 1; height < 60; height += 3 {
			lines := o.screenLines(columns, height, o.time.Add(time.Minute), failed)
			if len(lines) > height {
				t.Fatalf("%d lines for a height of %d", len(lines), height)
			}
			for _, l := range lines {
				// A table of seven columns needs 19 characters.
				if terminal.TextWidth(l.Text) > max(columns, 19) {
					t.Fatalf("the line %q is wider than %d", l.Text, columns)
				}
			}
		}
	}
	got := text(o.screenLines(100, 40, o.time.Add(90*time.Second), failed))
	for _, want := range []string{"updated 1m30s ago (q quits), leader b", "the last update failed", "no member can answer", "host-8"} {
		if !strings.Contains(got, want) {
			t.Errorf("top lacks %q after a failure:\n%s", want, got)
		}
	}
}

// The first endpoint does not answer, and the second one knows no leader.
func TestTopAsksForAMemberWithALeader(t *testing.T) {
	leaderless, _ := fakemember.Start(t, fakemember.Answer(`{"member":"a","leader":""}`))
	led, _ := fakemember.Start(t, fakemember.Answer(`{"member":"b","leader":"b"}`))
	r := &overviewReader{client: newTestClient(t, fakemember.ClosedEndpoint(t), leaderless, led), timeout: 30 * time.Second}
	if o, err := r.read(t.Context()); err != nil || o.status.Member != "b" || r.last != 2 {
		t.Errorf("read = %+v, %v; want the answer of b", o, err)
	}
	r = &overviewReader{client: newTestClient(t, fakemember.ClosedEndpoint(t), leaderless), timeout: 30 * time.Second}
	if o, err := r.read(t.Context()); err != nil || !strings.Contains(o.summary(), "NO LEADER") {
		t.Errorf("read = %+v, %v; want the answer of a, without a leader", o, err)
	}
}
