package arch

import (
	"slices"
	"strings"
	"testing"
)

// cli begins the names of the packages that only the command uses.
const cli = "cmd/lockkeeper/internal/"

// allowedImports lists the packages of this module that each package may import. Imports go one way, and
// the packages of the client protocols never import each other. Each new package needs a line here.
var allowedImports = map[string][]string{
	module: {}, // the top directory, which embeds the manual
	"cmd/lockkeeper": {
		"internal/text/redact", "internal/system/version", "server", "httpapi", "sidecar", "sdk", "notice", "internal/network/memberhttp", "internal/access/share",
		"internal/system/logqueue", "internal/model/job", "internal/system/supervise", "zkapi/zkimport", "zkapi/zkimport/zkverify", "internal/system/smallfile",
		"internal/quorum/damage", "internal/model/lifetime", "lease", cli + "atomicfile", cli + "zoocfg", cli + "manual", module,
		cli + "certs", cli + "doctor", cli + "exit", cli + "heap", cli + "restclient", cli + "runner", cli + "settings", cli + "terminal",
		"internal/system/clock", "internal/network/openfiles",
	},
	cli + "atomicfile": {"server"},
	cli + "certs":      {"server", "access", "internal/network/pemfile", cli + "atomicfile", cli + "terminal"},
	cli + "doctor":     {"httpapi", "notice", cli + "restclient"},
	cli + "exit":       {},
	cli + "heap":       {},
	cli + "manual":     {"internal/text/suggest"},
	cli + "restclient": {"internal/system/clock", "internal/quorum/damage", "internal/network/memberhttp", cli + "atomicfile", cli + "exit"},
	cli + "runner": {
		"internal/text/redact", "sdk", "internal/system/clock", "internal/system/supervise", cli + "exit", cli + "terminal", "internal/model/lifetime",
		"internal/model/job",
		"internal/system/logqueue", "internal/network/idleconn", "internal/network/probe",
	},
	cli + "settings": {"server", "internal/text/suggest", "internal/system/smallfile"},
	cli + "terminal": {},
	cli + "zoocfg":   {"internal/system/smallfile", "lease", "zkapi"},

	"server": {
		"api", "httpapi", "zkapi", "lock/mismatch", "election", "lock", "lease", "store", "internal/store/record", "znode", "quorum",
		"internal/system/clock", "internal/quorum/damage", "internal/system/logqueue", "internal/network/pemfile/pemcopy", "internal/network/pemfile", "internal/system/smallfile",
		"access", "internal/access/issuer", "httpapi/console", "notice", "internal/model/deadline", "httpapi/defaults", "internal/access/share", "internal/model/health",
		"internal/access/usage", "lock/jobindex", "lock/stored", "lock/acquire", "barrier", "data",
		"internal/network/idleconn", "internal/network/openfiles", "internal/text/redact",
	},
	"api": {
		"access", "lock/acquire", "internal/network/memberhttp", "election", "lock", "lease", "znode", "barrier", "data", "internal/access/share",
		"internal/access/usage",
	},
	// httpapi imports quorum for its errors, which the member routes return.
	"httpapi": {
		"internal/text/redact", "access", "api", "streamapi", "httpapi/console", "httpapi/wire", "election", "lock", "lease", "store", "znode",
		"barrier", "data", "quorum", "notice", "httpapi/defaults", "internal/network/idleconn", "httpapi/operation", "internal/access/share",
		"internal/text/suggest", "internal/model/job", "internal/system/clock", "internal/network/probe",
		"internal/access/usage", "lock/jobindex", "lock/stored", "internal/model/health", "internal/network/openfiles",
		"internal/network/localuser",
	},
	"httpapi/console": {},
	"httpapi/wire":    {},
	"streamapi": {
		"internal/text/redact", "access", "api", "httpapi/wire", "election", "lock", "lease", "store", "znode", "barrier", "data",
		"lock/acquire", "httpapi/defaults", "httpapi/operation", "httpapi/restframe", "internal/access/share",
	},
	// No lock or election: ZooKeeper clients have their own recipes.
	"zkapi": {
		"access", "zkapi/jute", "lease", "store", "znode", "internal/system/clock", "internal/network/openfiles", "internal/access/share", "internal/access/usage",
	},
	"zkapi/jute": {"znode"},
	"sidecar": {
		"sdk", "internal/network/idleconn", "internal/system/clock", "internal/network/memberhttp", "internal/model/lifetime", "internal/system/logqueue",
		"internal/system/supervise", "znode", "internal/text/redact", "internal/network/probe", "internal/model/attempt", "httpapi/restframe", "httpapi/wire",
		"sidecar/internal/presence", "sidecar/internal/ledger",
	},
	"sidecar/internal/ledger":   {},
	"sidecar/internal/presence": {"internal/system/clock", "internal/system/smallfile", "internal/system/supervise"},

	"sdk": {
		"httpapi/wire", "httpapi/restframe", "internal/system/clock", "internal/model/job", "internal/network/memberhttp", "internal/system/version",
	},
	"sdk/fence": {"sdk"}, // for tokens and errors
	"election":  {"lock/acquire", "internal/model/attempt", "lock", "lease", "store", "znode", "internal/system/clock", "internal/model/sorted"},
	"lock": {
		"internal/model/barrierdata", "access", "lock/acquire", "internal/model/attempt", "lease", "lock/deadlock", "notice", "store", "znode",
		"internal/system/clock", "internal/model/lifetime", "internal/model/sorted", "internal/access/usage", "internal/model/deadline",
	},
	"lock/stored":            {"access", "data", "internal/model/barrierdata", "internal/model/job", "lock/jobindex", "lease", "lock", "store", "znode"},
	"lock/deadlock":          {"znode"},
	"lock/acquire":           {"access", "internal/model/attempt", "lease", "store", "znode", "internal/system/clock", "internal/model/rule"},
	"internal/model/attempt": {"znode", "internal/model/rule"},
	"barrier":                {"internal/model/barrierdata", "access", "lock/acquire", "internal/model/attempt", "lock", "lease", "store", "znode"},
	"data":                   {"access", "lock", "lease", "store", "znode"},
	"lease": {
		"access", "internal/model/deadline", "store", "internal/store/record", "znode", "internal/system/clock", "internal/model/rule",
	},
	"store": {
		"access", "internal/model/deadline", "notice", "internal/store/record", "internal/store/replication", "znode", "quorum", "internal/system/clock", "internal/model/rule",
		"internal/model/health",
	},
	"internal/store/replication": {"internal/model/deadline", "internal/store/record", "znode", "quorum", "internal/model/rule"},
	"internal/store/record":      {"notice", "znode"},
	"notice":                     {},
	"internal/text/redact":       {},
	"quorum": {
		"internal/quorum/founding", "internal/system/clock", "internal/quorum/damage", "internal/system/logqueue", "internal/network/memberhttp", "internal/network/pemfile", "internal/model/health",
		"internal/network/localuser",
	},
	"znode": {
		"internal/model/barrierdata", "internal/model/sorted",
		"internal/model/rule", // the rules that the simulation can disable
	},
	"access":                 {"internal/text/redact", "znode"},
	"internal/access/issuer": {"access"},

	"internal/model/deadline":  {"znode", "internal/model/lifetime", "internal/model/rule"},
	"internal/quorum/founding": {},

	"internal/model/barrierdata": {},

	"zkapi/zkimport/zkdata": {"zkapi/jute", "znode"},
	"zkapi/zkimport": {
		"zkapi", "zkapi/zkimport/zkdata", "lease", "quorum", "store", "internal/store/record", "internal/store/replication", "znode",
		"internal/system/smallfile",
	},
	"zkapi/zkimport/zkverify": {
		"zkapi/zkimport/zkdata", "zkapi/zkimport", "quorum", "store", "internal/store/replication", "zkapi/jute", "znode",
	},

	"internal/system/clock":            {},
	"internal/model/health":            {},
	"httpapi/restframe":                {"httpapi/wire"},
	"internal/quorum/damage":           {},
	"httpapi/defaults":                 {},
	"internal/access/usage":            {"znode"},
	"internal/system/version":          {},
	"internal/network/idleconn":        {},
	"internal/model/job":               {},
	"lock/jobindex":                    {"access", "internal/system/clock", "internal/model/job", "internal/model/sorted", "lock", "notice", "store", "znode"},
	"internal/model/lifetime":          {},
	"internal/network/localuser":       {},
	"internal/system/logqueue":         {},
	"internal/network/memberhttp":      {"internal/text/redact", "internal/network/pemfile", "internal/system/smallfile"},
	"lock/mismatch":                    {"lease", "lock", "notice", "znode"},
	"internal/network/pemfile/pemcopy": {},
	"internal/network/pemfile":         {"internal/system/smallfile"},
	"internal/network/probe":           {},
	"internal/system/smallfile":        {},
	"internal/network/openfiles":       {"internal/network/idleconn"},
	"httpapi/operation":                {"access", "znode"},
	"internal/model/rule":              {},
	"internal/text/safejson":           {},
	"internal/access/share":            {},
	"internal/text/shell":              {},
	"internal/model/sorted":            {},
	"internal/text/suggest":            {},

	"internal/system/supervise": {"internal/system/clock"},
}

// textPackages make text safe for a shell or a terminal. Each package may import them.
var textPackages = []string{"internal/text/safejson", "internal/text/shell"}

// isTestPackage reports whether a package exists for tests only. Test packages may import anything, package testing
// included, but must not be linked into the binary.
func isTestPackage(name string) bool {
	return isBelow(name, "test/kit") || isBelow(name, "test/e2e") ||
		slices.Contains([]string{"sdk/sdktest", "test/e2e/differential", "test/kit/zktest"}, name)
}

// restrictedImports lists the packages that may import certain third-party modules. Such a module is
// costly, or its types must not spread through the code.
var restrictedImports = []struct {
	path string
	pkgs []string
}{
	{"go.etcd.io/etcd/server/v3", []string{"quorum"}},
	{"go.etcd.io/raft/v3", []string{"quorum"}},
	{"go.uber.org/zap", []string{"quorum"}},
	{"go.etcd.io/etcd/client/v3", nil}, // members call etcd in their own process

	{"google.golang.org/grpc", []string{"quorum", "store", "cmd/lockkeeper"}}, // the command only sets gRPC's log
	{"github.com/gin-gonic/gin", []string{"httpapi"}},
	{"github.com/tidwall/btree", []string{"internal/model/sorted"}},
	{"github.com/spf13/cobra", []string{"cmd/lockkeeper"}},
	{"github.com/spf13/pflag", []string{"cmd/lockkeeper", cli + "settings"}},
	{"github.com/lmittmann/tint", []string{"cmd/lockkeeper"}},
	{"go.yaml.in/yaml/v3", []string{cli + "settings"}},
	{"github.com/coreos/go-oidc/v3", []string{"internal/access/issuer"}},
	{"github.com/go-jose/go-jose/v4", []string{"internal/access/issuer"}},
}

// purePackages do no I/O. They import only the standard library and the packages listed here.
var purePackages = map[string][]string{
	"internal/model/attempt": {},
	"internal/model/health":  {},
	"zkapi/zkimport/zkdata":  {"github.com/golang/snappy"},
	"internal/model/sorted":  {"github.com/tidwall/btree"},
	"znode":                  {},
	"zkapi/jute":             {},

	"internal/store/replication": {"sync"}, // for the mutex that lets other goroutines read the tree
	"internal/model/deadline":    {},
	"lock/deadlock":              {},
	"internal/quorum/founding":   {},
	"notice":                     {},
	"internal/text/redact":       {},

	"sidecar/internal/ledger": {"sync", "log/slog"}, // requests share it, and it logs that it is full
}

// ioPackages are the packages of the standard library that pure packages must not import.
var ioPackages = []string{"os", "net", "net/http", "io/fs", "log", "log/slog", "math/rand", "math/rand/v2", "crypto/rand", "sync"}

func TestQuickPackagesImportOnlyWhatTheTableAllows(t *testing.T) {
	for _, p := range modulePackages(t) {
		name := p.name()
		if isTestPackage(name) {
			continue
		}
		allowed, known := allowedImports[name]
		if !known {
			t.Errorf("package %s is missing in allowedImports: add it with the packages that it may import", name)
			continue
		}
		allowed = slices.Concat(allowed, textPackages)
		for _, path := range p.Imports {
			if below := strings.TrimPrefix(path, module+"/"); isBelow(path, module) && !slices.Contains(allowed, below) {
				t.Errorf("%s imports %s; allowed are %v", name, below, allowed)
			}
			if path == "testing" {
				t.Errorf("%s imports testing; only test files and test packages may", name)
			}
		}
	}
}

func TestQuickThirdPartyImportsStayInTheirPackages(t *testing.T) {
	for _, p := range modulePackages(t) {
		for _, path := range p.Imports {
			for _, rule := range restrictedImports {
				if isBelow(path, rule.path) && !slices.Contains(rule.pkgs, p.name()) && !isTestPackage(p.name()) {
					t.Errorf("%s imports %s; only %v may import it", p.name(), path, rule.pkgs)
				}
			}
			allowed, isPure := purePackages[p.name()]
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
	for _, p := range goList(t, "-deps", "./sdk", "./sdk/fence") {
		switch {
		case p.Standard, isBelow(p.ImportPath, "github.com/coder/websocket"), p.name() == "httpapi/restframe", p.name() == "internal/text/safejson":
		case slices.Contains([]string{
			"sdk", "sdk/fence", "httpapi/wire", "internal/network/memberhttp", "internal/system/version",
		}, p.name()):
		case slices.Contains([]string{"internal/system/clock", "internal/model/job", "internal/network/pemfile", "internal/text/redact", "internal/system/smallfile"}, p.name()):
		case isBelow(p.ImportPath, "golang.org/x/text"): // for byte-order marks
		default:
			t.Errorf("the SDK depends on %s; allowed are the standard library, httpapi/wire, httpapi/restframe, internal/system/clock, internal/model/job, internal/network/memberhttp, internal/network/pemfile, internal/text/redact, internal/text/safejson, golang.org/x/text and one WebSocket library", p.ImportPath)
		}
	}
}

// isThirdParty reports whether path is outside both this module and the standard library.
func isThirdParty(path string) bool {
	first, _, _ := strings.Cut(path, "/")
	return strings.Contains(first, ".") && !isBelow(path, module)
}
