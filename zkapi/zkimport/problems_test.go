package zkimport

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/zkapi/zkimport/zkdata"
)

func TestProblemsDependOnTheSettings(t *testing.T) {
	const twoHours = 7
	state := &zkdata.State{
		Sessions: map[int64]int32{twoHours: 7_200_000, 8: 6_000},
		Nodes: map[string]*zkdata.Node{
			"/huge":           {ACL: znode.OpenACL, Data: make([]byte, 5<<20)},
			"/long":           {ACL: znode.OpenACL, Owner: twoHours},
			"/x509":           {ACL: []znode.ACL{{Perms: znode.PermAll, Scheme: "x509", ID: "CN=ann"}}},
			"/readonly":       {ACL: []znode.ACL{{Perms: znode.PermRead, Scheme: "world", ID: "anyone"}}},
			zkdata.ConfigPath: {ACL: []znode.ACL{{Perms: znode.PermRead, Scheme: "world", ID: "anyone"}}},
		},
	}
	always := [][2]string{{"with any setting", "/huge"}, {"to its maximum, 1h0m0s", "/long"}}
	for _, tc := range []struct {
		name                 string
		clientCerts, skipACL bool
		want                 [][2]string
	}{
		{"no setting above a maximum is recommended", true, false, nil},
		{"x509 needs a CA", false, false, [][2]string{{"--http-ca-file", "/x509"}}},
		{"ignored ACLs begin to apply", true, true, [][2]string{{"skipACL", "/readonly /x509"}}},
	} {
		im := &Import{state: state, options: testOptions}
		im.options.MaxDatabaseBytes, im.options.ClientCerts, im.options.SkipACL = 1<<30, tc.clientCerts, tc.skipACL
		want := slices.Concat(tc.want, always)
		if got := im.Problems(); !slices.EqualFunc(got, want, func(p Problem, w [2]string) bool {
			return strings.Contains(p.Text, w[0]) && strings.Join(p.Znodes, " ") == w[1]
		}) {
			t.Errorf("%s: problems = %q; want %q", tc.name, got, want)
		}
	}
	if got := (&Import{state: state}).ShortestTimeout(); got != 6*time.Second {
		t.Errorf("the shortest timeout is %v; want 6s", got)
	}
}
