//go:build linux

package operations

import (
	"context"
	"encoding/json"
	"net/http"
	"regexp"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

func wantLines(t *testing.T, text string, patterns ...string) {
	t.Helper()
	for _, p := range patterns {
		if !regexp.MustCompile("(?m)" + p).MatchString(text) {
			t.Errorf("no line matches %q in:\n%s", p, text)
		}
	}
}

func postAs(t *testing.T, userAgent, url string) (session string) {
	t.Helper()
	response := httpcall.MustSend(t, httpcall.Request{Method: http.MethodPost, URL: url, Header: http.Header{"User-Agent": {userAgent}}})
	var answer struct {
		Session string `json:"session"`
	}
	if err := json.Unmarshal(response.Body, &answer); err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("POST %s: %s, %v", url, response.Status, err)
	}
	return answer.Session
}

func TestOperatorSeesWhetherAHolderIsAlive(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{})
	leader := c.WaitLeader(t)
	follower := c.Others(leader)[0]
	run := func(args ...string) clustertest.Result {
		return c.Run(t, append(args, "--endpoints", follower.URL())...)
	}
	until := func(pattern string, args ...string) (out string) {
		t.Helper()
		poll.Require(t, 100*time.Millisecond, clustertest.WaitTimeout, pattern, func() bool {
			out = run(args...).Out
			return regexp.MustCompile("(?m)" + pattern).MatchString(out)
		})
		return out
	}

	rest := postAs(t, "billing/1.2\u009b2J", follower.URL()+"/v1/locks/rest/acquire?ttl=1h") // with a terminal's escape
	client, err := sdk.Dial(t.Context(), []string{follower.URL()}, sdk.WithTTL(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_ = client.Close(ctx) // fails without a quorum
	}()
	if _, err := client.Mutex("sdk").Lock(t.Context()); err != nil {
		t.Fatal(err)
	}
	conn, _, err := zk.Connect([]string{follower.ZooKeeper}, 30*time.Second, zk.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := zk.NewLock(conn, "/zk", zk.WorldACL(zk.PermAll)).Lock(); err != nil {
		t.Fatal(err)
	}

	const address, age = `^address: +127\.0\.0\.\d+:\d+$`, `^last keepalive: +[0-9.ms]+ ago$`
	wantLines(t, until(age, "inspect", "rest"), address, `^client: +billing/1\.2\?2J$`, `^expires: +in .*TTL 1h`)
	wantLines(t, until(age, "inspect", "sdk"), address, `^client: +lockkeeper-go`)
	wantLines(t, until(age, "inspect", "zk"), address, `^protocol: +zookeeper$`)
	wantLines(t, until(`"keepalive_age_ms"`, "inspect", "rest", "--json"), `"holder_session"`, `"ttl_ms": 3600000`, `"protocol": "rest"`)
	wantLines(t, until(rest+` .* rest +\S+ ago +in `, "sessions"), ` stream .*lockkeeper-go`, ` zookeeper `)
	wantLines(t, until(age, "sessions", "show", rest), address, `^rest +lock +held `)

	released := run("release", "sdk", "--force")
	wantLines(t, released.Err, `warning: the client at 127\.\S+ .*may still be working`)
	if released.Code != 0 {
		t.Errorf("release with a warning exits with %d; want 0", released.Code)
	}
	for want, args := range map[int][]string{2: {"sessions", "close", rest}, 3: {"sessions", "show", "00000000000000ff"}} {
		if got := run(args...); got.Code != want {
			t.Errorf("%v exits with %d, %s; want %d", args, got.Code, got.Err, want)
		}
	}
	closed := postAs(t, "", follower.URL()+"/v1/locks/closed/acquire?ttl=1h")
	wantLines(t, run("sessions", "close", closed, "--force").Out, "^session "+closed+" closed$")
	wantLines(t, run("inspect", "closed").Out, "free")

	// A takeover is no keepalive.
	leader.Kill(t)
	wantLines(t, until(`^last keepalive: +over .* ago \(.*took over\)$`, "inspect", "rest"), address)
	postAs(t, "", follower.URL()+"/v1/sessions/"+rest+"/keepalive")
	until(age, "inspect", "rest")

	c.Others(leader)[1].Kill(t)
	wantLines(t, until(`^last keepalive: +unknown \(.*no leader`, "sessions", "show", rest), address)
}
