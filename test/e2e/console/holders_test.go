//go:build linux

package consoletest

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/lockkeeper/lockkeeper/internal/model/notice"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A holdersScene is a member and a browser, with a proxy between them that can change responses.
type holdersScene struct {
	cluster *clustertest.Cluster
	client  *clustertest.Client
	browser context.Context
	console string
	edits   sync.Map // by path: a func([]byte) []byte that changes the body of a response
}

// TestPagesAreRightAboutHolders runs its cases in one browser, at one member. Each case has its own names.
func TestPagesAreRightAboutHolders(t *testing.T) {
	t.Parallel()
	s := &holdersScene{cluster: clustertest.Start(t, 1, clustertest.Options{Flags: []string{"--max-lock-delay", "30m"}})}
	s.client = s.cluster.Client(clustertest.ClientOptions{})
	t.Cleanup(s.client.Close)
	s.console = withHandler(t, s.cluster.Members[0], "GET /", s.serve)
	// These holders expire while the browser starts.
	for _, path := range []string{
		"locks/prices/acquire?mode=read&", "locks/backup/acquire?", "locks/ending/1/acquire?", "locks/ending/2/acquire?",
		"elections/ending/3/campaign?",
	} {
		send(t, s.client, "POST", "/v1/"+path+"ttl=2s&lock_delay=30m&owner=ann", nil)
	}
	// Without the page's rare reloads, only an event or a view's own polling updates it.
	s.replace(t, "/console/live.js", "reloadTime = 15_000", "reloadTime = 3_600_000")
	s.browser = startBrowser(t)
	for _, tt := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"lists mark the late one of several holders", s.checkLateHolder},
		{"readers hold a lock beside a lock-delay", s.checkDelayedReader},
		{"a lock has only its own notices", s.checkOwnNotices},
		{"a list shows the end of a lock-delay", s.checkEndOfDelay},
		{"many readers hide no waiter", s.checkManyReaders},
		{"the dialog says that the holder has left", s.checkFormerHolder},
		{"the dialog warns of programs with the old limit", s.checkLimitWarning},
		{"a phone shows the value of a leader", s.checkLeaderValue},
	} {
		t.Run(tt.name, tt.run)
	}
}

func (s *holdersScene) serve(w http.ResponseWriter, r *http.Request, member http.Handler) {
	edit, ok := s.edits.Load(r.URL.Path)
	if !ok {
		member.ServeHTTP(w, r)
		return
	}
	r.Header.Del("Accept-Encoding")
	response := httptest.NewRecorder()
	member.ServeHTTP(response, r)
	maps.Copy(w.Header(), response.Header())
	w.Header().Del("Content-Length")
	w.WriteHeader(response.Code)
	_, _ = w.Write(edit.(func([]byte) []byte)(response.Body.Bytes())) // the page may be gone
}

// replace replaces the matches of a regular expression in the responses for a path, until the test ends.
func (s *holdersScene) replace(t *testing.T, path, pattern, text string) {
	t.Helper()
	old := regexp.MustCompile(pattern)
	s.edits.Store(path, func(body []byte) []byte { return old.ReplaceAllLiteral(body, []byte(text)) })
	t.Cleanup(func() { s.edits.Delete(path) })
}

// report gives the page notices until the test ends, because a real one about keepalives lasts only for a third of a TTL.
func (s *holdersScene) report(t *testing.T, notices ...notice.Notice) {
	t.Helper()
	body, err := json.Marshal(map[string]any{"notices": notices})
	if err != nil {
		t.Fatal(err)
	}
	s.replace(t, "/v1/notices", `(?s)^.+$`, string(body))
}

// open opens a view in a new tab.
func (s *holdersScene) open(t *testing.T, hash string) *tab {
	t.Helper()
	return open(t, s.browser, s.console+hash)
}

// join enqueues a client for each owner, and returns the last one.
func (s *holdersScene) join(t *testing.T, path, query string, owners ...string) (last clustertest.Hold) {
	t.Helper()
	for _, owner := range owners {
		if err := s.client.Do(t.Context(), "POST", "/v1/"+path+"/enqueue?ttl=30m&"+query+"&owner="+owner, nil, 0, &last); err != nil {
			t.Fatal(err)
		}
	}
	return last
}

// waitDelayed waits until the first holder of a lock is in its lock-delay.
func (s *holdersScene) waitDelayed(t *testing.T, name string) {
	t.Helper()
	clustertest.Eventually(t, clustertest.WaitTimeout, name+" is in its lock-delay", func() bool {
		q, err := s.client.Queue(t.Context(), name)
		return err == nil && q.State == "resting"
	})
}

// show opens a view, and waits until an element matches a regular expression.
func (p *tab) show(hash, selector, pattern string) {
	p.Helper()
	p.goTo(hash)
	p.waitMatch(selector, pattern)
}

func (s *holdersScene) checkLateHolder(t *testing.T) {
	reader := s.join(t, "locks/stock", "mode=read", "ann", "bob", "eve")
	permit := s.join(t, "semaphores/slots", "limit=3", "ann", "joe")
	for _, session := range []string{reader.Session, permit.Session} {
		s.replace(t, "/v1/sessions/"+session, `"keepalive_age_ms": ?\d+`, `"keepalive_age_ms":1200000`)
	}
	// The notice about several sessions of one host has only one of their ids.
	s.report(t, notice.Notice{
		Kind: notice.KeepAliveLate, Since: time.Now().Add(time.Hour), Session: "0000000000000001", Names: []string{"slots", "stock"},
	})
	p := s.open(t, "#/locks/stock")
	p.waitMatch("tbody", `^stock\s+3 readers, of which eve is late\s`)
	p.show("#/", "main", `\sstock\s[\dms\s]+3 readers, of which eve is late\s`)
	p.show("#/names/s", "tbody", `(?s)by 2 clients, of which joe is late.*held by 3 readers, of which eve is late`)
	p.show("#/semaphore/slots", "tbody", `^ann\s[\dms. \t]+ ago\s[^\n]*\s+joe late\s[\dms\s]+20m ago`)
	p.show("#/lock/stock", "tbody", `(?s)^ann\s[\dms. \t]+ ago\s.*bob\s[\dms. \t]+ ago\s.*eve late\s[\dms\s]+20m ago`)
	if evaluate[string](p, `document.querySelector("header .danger").ariaDisabled ?? ""`) != "true" {
		t.Error("the page offers to release the first reader, which is healthy")
	}
}

func (s *holdersScene) checkDelayedReader(t *testing.T) {
	s.join(t, "locks/prices", "mode=read", "bob")
	s.waitDelayed(t, "prices")
	p := s.open(t, "#/locks/prices")
	p.waitMatch("tbody", `^prices\s+bob\s+\d`)
	s.join(t, "locks/prices", "mode=read", "eve")
	s.join(t, "locks/prices", "mode=write", "joe")
	p.show("#/names/prices", "tbody", `^prices\s+lock\s+held by 2 readers \(1 waiting\)`)
	p.show("#/locks/prices?order=held", "tbody", `^prices\s+2 readers\s+\d`)
	p.show("#/lock/prices", ".summary", `^held bob has held it for [\dms ]+, together with 1 other reader\. `+
		`The session of ann expired\. Its lock-delay blocks only writers, for another \d+m.* 1 client waits`)
	p.waitMatch(".columns", `^First reader\s+owner\s+bob`)

	for command, want := range map[string]string{
		"locks prices":                      `prices +2 readers \(first: bob\) +(now|\d)`,
		"locks prices --json":               `(?s)"state": "held",\s+"holder": \{[^}]*"owner": "bob".*"readers": 2`,
		"names prices":                      `held by 2 readers \(first: bob\) for`,
		"top":                               `(?s)LONGEST WAITS.*prices +joe +1 +2 readers \(first: bob\).*LONGEST HOLDS.*prices +2 readers \(first: bob\)`,
		"inspect prices":                    `(?s)state: +held\nreaders: +2\nholder: +bob\n.*lock-delay of: +ann .*blocks only writers\nalso held by: +eve`,
		"acquire prices --try --ttl 1m":     `held by bob`,
		"acquire prices --wait 1s --ttl 1m": `held by bob`,
		"lock prices --try -- true":         `held by bob`,
	} {
		if r := s.cluster.Run(t, strings.Fields(command)...); !regexp.MustCompile(want).MatchString(r.Out + r.Err) {
			t.Errorf("%q prints %s%s; want %s", command, r.Out, r.Err, want)
		}
	}
	q, err := dial(t, s.cluster, "joe").Queue(t.Context(), "prices")
	if holder, _ := q.Holder(); err != nil || holder.Owner != "bob" {
		t.Errorf("the SDK reports the holder %+v, %v; want bob", holder, err)
	}

	s.cluster.MustRun(t, "release", "prices", "--force") // it ends the lock-delay, and no living reader's hold
	s.replace(t, "/v1/locks", `"readers"`, `"unknown"`)  // as from a member of the last release
	p.show("#/locks/prices", "tbody", `^prices\s+2 readers\s`)
	p.show("#/lock/prices", ".summary", `^held bob has held it for [\dms ]+, together with 1 other reader\. 1 client waits`)
}

func (s *holdersScene) checkOwnNotices(t *testing.T) {
	s.waitDelayed(t, "backup")
	s.report(t,
		notice.Notice{Kind: notice.JobFailed, Names: []string{"report"}, Text: "The job report has failed."},
		notice.Notice{Kind: notice.KeepAliveLate, Text: "Many sessions are late."},
		notice.Notice{Kind: notice.WaitLong, Names: []string{"backup"}, Text: "A client waits for backup."})
	s.open(t, "#/lock/backup").waitMatch(".notices", `^A client waits for backup\.\s+Noticed [^\n]*$`)
}

func (s *holdersScene) checkEndOfDelay(t *testing.T) {
	p := s.open(t, "#/members")
	p.wait("Receives live events")
	for i, hash := range []string{"#/locks/ending/1", "#/find/ending", "#/elections/ending/3"} {
		name := fmt.Sprint("ending/", i+1)
		s.waitDelayed(t, name)
		row := regexp.MustCompile(name + `\s+(lock\s+)?lock-delay after ann`)
		p.show(hash, "main", row.String())
		send(t, s.client, "POST", "/v1/locks/"+name+"/release?force=true", nil)
		p.until("the lock-delay of "+name+" is gone", func() bool { return !row.MatchString(p.text()) })
	}
}

func (s *holdersScene) checkManyReaders(t *testing.T) {
	s.join(t, "locks/catalog", "mode=read", strings.Fields(strings.Repeat("ann ", 60))...)
	s.join(t, "locks/catalog", "mode=write", "joe")
	p := s.open(t, "#/lock/catalog")
	p.waitMatch(".summary", `together with 59 other readers\. 1 client waits, the first for`)
	p.waitMatch(".queue", `(?s)The first 50 of 60 readers.*Queue.*joe`)
	p.click("Show more")
	p.waitGone("The first 50", "Nobody waits")
	p.click("Release the hold of ann")
	p.waitMatch("dialog", "joe is first in the queue")
}

func (s *holdersScene) checkFormerHolder(t *testing.T) {
	ann := s.join(t, "locks/orders", "", "ann")
	s.join(t, "locks/orders", "", "bob", "eve")
	p := s.open(t, "#/lock/orders")
	p.click("Force release")
	p.waitMatch("dialog", "bob gets it next")
	if _, err := s.client.Release(t.Context(), "orders", ann.Session, ann.Token); err != nil {
		t.Fatal(err)
	}
	p.waitMatch("dialog", `ann no longer holds orders\. This request would affect no other client`)
	p.waitGone("gets it next")
}

func (s *holdersScene) checkLimitWarning(t *testing.T) {
	s.join(t, "semaphores/encoders", "limit=2", "ann")
	p := s.open(t, "#/semaphore/encoders")
	p.click("Set the limit")
	p.waitMatch("dialog", "Calls that pass another limit fail from then on")
}

func (s *holdersScene) checkLeaderValue(t *testing.T) {
	s.join(t, "elections/leader", "value=a1:8080", "ann")
	p := s.open(t, "#/election/leader")
	p.run(chromedp.EmulateViewport(390, 844))
	p.waitMatch("main dl", `value\s+a1:8080`)
}
