package arch

import (
	"slices"
	"strings"
	"testing"
)

// A package imports only packages of its own directory, and of those further down these lists. The name of the module stands
// for the top directory itself, which embeds the manual. See docs/internals/architecture.md.
var (
	topLayers      = []string{"test", "cmd", "sidecar", "sdk", "server", "httpapi", "zkapi", "election", "lock", "lease", "internal", module}
	internalLayers = []string{"store", "quorum", "access", "model", "network", "system", "text"}
)

// clientPackages are the directories that clients share with members.
var clientPackages = []string{"httpapi/wire", "internal/network", "internal/system", "internal/text"}

// isTestPackage reports whether a package exists for tests only. Test packages may import package testing, but must not be
// linked into the binary.
func isTestPackage(name string) bool { return isBelowAny(name, []string{"test", "sdk/sdktest"}) }

// layerOf returns a package's positions in topLayers and, below internal, in internalLayers. A missing one is -1.
func layerOf(name string) []int {
	if name == module {
		return []int{slices.Index(topLayers, module)}
	}
	top, rest, _ := strings.Cut(name, "/")
	layer := []int{slices.Index(topLayers, top)}
	if top == "internal" {
		second, _, _ := strings.Cut(rest, "/")
		layer = append(layer, slices.Index(internalLayers, second))
	}
	return layer
}

// brokenRule returns why the package from may not import the package to, or "" if it may.
func brokenRule(from, to string) string {
	switch {
	case slices.Compare(layerOf(to), layerOf(from)) < 0:
		return "that import points up"
	case to == module && !isBelowAny(from, []string{"test", "cmd"}):
		return "only the command embeds the manual"
	case isBelow(from, "httpapi") && isBelow(to, "zkapi"):
		return "the client protocols never import each other"
	case isBelow(from, "zkapi") && isBelowAny(to, []string{"election", "lock"}):
		return "ZooKeeper clients have their own recipes"
	case isBelow(from, "sidecar") && !isBelowAny(to, clientPackages) && !isBelowAny(to, []string{"sidecar", "internal/model"}) && to != "sdk":
		return "the sidecar reaches members only over the network"
	}
	return ""
}

func TestQuickImportsPointDown(t *testing.T) {
	for _, p := range modulePackages(t) {
		name := p.name()
		if slices.Contains(layerOf(name), -1) {
			t.Errorf("package %s is in no layer: move it into one of %v, or below internal into one of %v", name, topLayers, internalLayers)
			continue
		}
		for _, path := range p.Imports {
			if path == "testing" && !isTestPackage(name) {
				t.Errorf("%s imports testing; only test files and test packages may", name)
			}
			if !isBelow(path, module) {
				continue
			}
			if rule := brokenRule(name, strings.TrimPrefix(path, module+"/")); rule != "" {
				t.Errorf("%s imports %s, but %s", name, path, rule)
			}
		}
	}
}

func TestQuickForbiddenImportsAreFound(t *testing.T) {
	for _, forbidden := range [][2]string{
		{"lease", "lock"},
		{"lock/data", "election"},
		{"server", "sdk"},
		{"cmd/lockkeeper", "test/kit/poll"},
		{"internal/store", "lease"},
		{"internal/store", module},
		{"internal/quorum/damage", "internal/store/record"},
		{"internal/text/redact", "internal/system/clock"},
		{"httpapi/stream", "zkapi/jute"},
		{"zkapi", "httpapi/defaults"},
		{"zkapi/zkimport", "lock"},
		{"sidecar", "httpapi"},
		{"sidecar", "sdk/sdktest"},
		{"sidecar/internal/presence", "internal/access"},
	} {
		if brokenRule(forbidden[0], forbidden[1]) == "" {
			t.Errorf("%s may import %s", forbidden[0], forbidden[1])
		}
	}
}
