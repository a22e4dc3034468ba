package zkapi

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

func TestExceededQuotaIsLoggedOncePerMinute(t *testing.T) {
	tree := znode.NewTree()
	for path, data := range map[string]string{
		"/q": "12345", "/other": "12345",
		"/zookeeper/quota/q": "", "/zookeeper/quota/q/zookeeper_limits": "count=-1,bytes=4",
	} {
		tree.LoadNode(path, znode.Content{Data: []byte(data), ACL: znode.OpenACL})
	}
	if err := tree.Finish(); err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	l := quotaLog{slog.New(slog.NewTextHandler(&out, nil)), warnLimiter{}}
	for range 3 {
		l.check(tree, "/q")
		l.check(tree, "/other")
	}
	if text := out.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, "path=/q count=1 bytes=5") {
		t.Errorf("want one warning in the first minute; got:\n%s", text)
	}
	l.warnings["/q"] = time.Now().Add(-warnInterval)
	if l.check(tree, "/q"); strings.Count(out.String(), "\n") != 2 {
		t.Errorf("want a second warning after a minute; got:\n%s", out.String())
	}
}
