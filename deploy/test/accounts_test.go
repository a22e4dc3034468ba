//go:build linux

package deploy

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
)

// releasedTag selects the binary of the last release, which the test puts into the kubelet's directory under this name.
const releasedTag = "released"

// testUpgradeWithoutAccounts installs the chart and the binary of the last release without accounts, and upgrades them.
// A hold must outlast the refusals, the upgrade and the rollback.
func (r *reader) testUpgradeWithoutAccounts(t *testing.T) {
	r.startOver(t)
	runProgram(t, nil, "cp", buildtest.Release(t).Binary, r.dir+"/"+releasedTag)
	runProgram(t, nil, "git", "archive", "--prefix=last/", "--output="+r.dir+"/last.tar", buildtest.Last, "deploy/helm")
	r.run(t, "tar -xf last.tar; helm install lockkeeper last/deploy/helm -n locks "+
		"--set security.insecureNoAccounts=true,image.repository=example.com/lockkeeper,image.tag="+releasedTag+waitForRollOut)
	post := func(member int, path string) string {
		out, _ := get(r.namespace, "http://"+r.nodes[member].Address+":7070/v1/locks/"+path, "-XPOST") // the caller checks the response
		return out
	}
	var hold struct {
		Session string
		Token   int64
	}
	if out := post(0, "orders/acquire?ttl=1h"); json.Unmarshal([]byte(out), &hold) != nil || hold.Token == 0 {
		t.Fatalf("the response has no token: %s", out)
	}
	wantHeld := func(members ...int) {
		t.Helper()
		for _, i := range members {
			wantText(t, post(i, fmt.Sprint("orders/keepalive?session=", hold.Session, "&token=", hold.Token)), `"state":"held"`)
			wantText(t, post(i, "free/"+strings.ToLower(rand.Text())+"/acquire?ttl=1m"), `"state":"held"`)
		}
	}

	r.wantSamePods(t, func() {
		for _, accounts := range []string{"security.enabled=true", "extraArgs={--require-account}"} {
			r.wantRefused(t, upgradeKeepingValues+"--set '"+accounts+"'", "would lock out its clients")
		}
	})
	r.run(t, r.block(t, "#upgrade", 0))
	wantHeld(0, 1, 2)
	r.run(t, r.block(t, "#save-a-snapshot", 0))
	if out, _ := get(r.namespace, "http://"+r.nodes[0].Address+":7070/v1/snapshot"); !strings.Contains(out, "admin.sock") {
		t.Errorf("a stranger's request for a snapshot gets %.100q; want a refusal", out)
	}

	protect := findInPage(t, "cluster/security.md", "`(security.enabled=.*?)`")
	r.run(t, upgradeKeepingValues+"--dry-run=server --set '"+protect+"'")

	r.run(t, "helm rollback lockkeeper 1 -n locks"+waitForRollOut)
	wantHeld(0, 1, 2)
}
