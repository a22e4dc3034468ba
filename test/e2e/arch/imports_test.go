package arch

import (
	"slices"
	"strings"
	"testing"
)

// cli begins the names of the packages that only the command uses.
const cli = "cmd/lockkeeper/internal/"

// restrictedImports lists the packages that may import certain third-party modules. Such a module is
// costly, or its types must not spread through the code.
var restrictedImports = []struct {
	path string
	pkgs []string
}{
	{"go.etcd.io/etcd/server/v3", []string{"internal/quorum"}},
	{"go.etcd.io/raft/v3", []string{"internal/quorum"}},
	{"go.uber.org/zap", []string{"internal/quorum", "internal/quorum/etcdlog"}},
	{"go.etcd.io/etcd/client/v3", nil}, // members call etcd in their own process

	{"google.golang.org/grpc", []string{"internal/quorum", "internal/store", "cmd/lockkeeper"}}, // the command only sets gRPC's log
	{"github.com/gin-gonic/gin", []string{"httpapi"}},
	{"github.com/tidwall/btree", []string{"internal/model/sorted"}},
	{"github.com/spf13/cobra", []string{"cmd/lockkeeper"}},
	{"github.com/spf13/pflag", []string{"cmd/lockkeeper", cli + "settings"}},
	{"github.com/lmittmann/tint", []string{"cmd/lockkeeper"}},
	{"go.yaml.in/yaml/v3", []string{cli + "settings"}},
	{"github.com/coreos/go-oidc/v3", []string{"internal/access/issuer"}},
	{"github.com/go-jose/go-jose/v4", []string{"internal/access/issuer"}},
}

// purePackages do no I/O. They import only the standard library and the packages listed here. So do all packages in
// internal/model, also without a line.
var purePackages = map[string][]string{
	"internal/model/sorted":      {"github.com/tidwall/btree"},
	"internal/quorum/founding":   {},
	"internal/store/replication": {"sync"}, // for the mutex that lets other goroutines read the tree
	"internal/text/redact":       {},
	"lock/deadlock":              {},
	"sidecar/internal/ledger":    {"sync", "log/slog"}, // requests share it, and it logs that it is full
	"zkapi/jute":                 {},
	"zkapi/zkimport/zkdata":      {"github.com/golang/snappy"},
}

// ioPackages are the packages of the standard library that pure packages must not import.
var ioPackages = []string{"os", "net", "net/http", "io/fs", "log", "log/slog", "math/rand", "math/rand/v2", "crypto/rand", "sync"}

func TestQuickThirdPartyImportsStayInTheirPackages(t *testing.T) {
	for _, p := range modulePackages(t) {
		for _, path := range p.Imports {
			for _, rule := range restrictedImports {
				if isBelow(path, rule.path) && !slices.Contains(rule.pkgs, p.name()) && !isTestPackage(p.name()) {
					t.Errorf("%s imports %s; only %v may import it", p.name(), path, rule.pkgs)
				}
			}
			allowed, isPure := purePackages[p.name()]
			isPure = isPure || isBelow(p.name(), "internal/model")
			if isPure && (slices.Contains(ioPackages, path) || isThirdParty(path)) && !slices.Contains(allowed, path) {
				t.Errorf("%s imports %s; a pure package may import only %v and the standard library without I/O", p.name(), path, allowed)
			}
		}
	}
}

// TestQuickBinaryHasNoTestPackages checks the direct and indirect imports of the command.
func TestQuickBinaryHasNoTestPackages(t *testing.T) {
	for _, p := range goList(t, "-deps", "./cmd/lockkeeper") {
		if p.ImportPath == "testing" {
			t.Error("the binary contains package testing")
		}
		if strings.HasPrefix(p.ImportPath, module+"/") && isTestPackage(p.name()) {
			t.Errorf("the binary contains %s, which is a test package", p.name())
		}
	}
}

// isBelow reports whether path is root or a package below it.
func isBelow(path, root string) bool {
	return path == root || strings.HasPrefix(path, root+"/")
}

// TestQuickSDKHasTwoDependencies checks the direct and indirect imports of packages sdk and sdk/fence. They must
// not bring database drivers or vendor SDKs into a user's program.
func TestQuickSDKHasTwoDependencies(t *testing.T) {
	allowed := slices.Concat(clientPackages, []string{"internal/model/job", "github.com/coder/websocket", "golang.org/x/text"})
	for _, p := range goList(t, "-deps", "./sdk", "./sdk/fence") {
		if !p.Standard && p.name() != "sdk" && p.name() != "sdk/fence" && !isBelowAny(p.name(), allowed) {
			t.Errorf("the SDK depends on %s; allowed are the standard library and %v", p.ImportPath, allowed)
		}
	}
}

// isBelowAny reports whether path is one of the roots, or a package below one.
func isBelowAny(path string, roots []string) bool {
	return slices.ContainsFunc(roots, func(root string) bool { return isBelow(path, root) })
}

// isThirdParty reports whether path is outside both this module and the standard library.
func isThirdParty(path string) bool {
	first, _, _ := strings.Cut(path, "/")
	return strings.Contains(first, ".") && !isBelow(path, module)
}
