package zkapi_test

import (
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// Package znode has a text for each code that ZooKeeper clients receive, with two exceptions. A member sends -1 for errors
// that ZooKeeper does not have, and clients themselves report -4 when their connection closes.
func TestErrorCodesInDocsExist(t *testing.T) {
	const page = "../docs/reference/zookeeper-reference.md"
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "\n## Error codes\n")
	section, _, _ = strings.Cut(section, "\n## ")
	found := regexp.MustCompile(`[A-Z]\w+ \((-\d+)\)`).FindAllStringSubmatch(section, -1)
	if len(found) == 0 {
		t.Fatalf("%s lists no error codes", page)
	}
	for _, m := range found {
		n, err := strconv.Atoi(m[1])
		if err != nil {
			t.Fatal(err)
		}
		if m[0] != "SystemError (-1)" && m[0] != "ConnectionLoss (-4)" && strings.HasPrefix(znode.Code(n).Error(), "znode code") {
			t.Errorf("%s has %s, which no ZooKeeper client receives", page, m[0])
		}
	}
}
