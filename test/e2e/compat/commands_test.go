//go:build linux

package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
)

// checkCommands runs the commands of the release and of this version with members of this version. Both must
// end with the documented exit code. JSON output must have all fields that the release prints.
func checkCommands(t *testing.T, c *clustertest.Cluster, r *buildtest.Version) {
	t.Helper()
	closedPort := fmt.Sprintf("--endpoints=http://127.0.0.1:%d", freeport.Ports(t, 1)[0])
	for _, test := range []struct {
		line string
		code int
	}{
		{"version --json", 0},
		{"status --json", 0},
		{"health --json", 0},
		{"locks --json", 0},
		{"inspect stored/lock --json", 0},
		{"member list --json", 0},
		{"deadlocks --json", 0},
		{"doctor --json", 0},
		{"leader stored/scheduler --json", 0},
		{"lock free --wait 1s -- true", 0},
		{"lock free --try -- false", 1},
		{"lock stored/lock --try -- true", 112},
		{"nonsense", 2},
		{"status --nonsense", 2},
		{"status " + closedPort, 5},
		{"release not-locked --force --reason test", 3},
		{"member remove unknown", 3},
	} {
		var printed [2]any
		for i, binary := range []string{r.Binary, clustertest.Binary(t)} {
			result := c.RunBinary(t, binary, strings.Fields(test.line)...)
			version := []string{"of the release", "of this version"}[i]
			if result.Code != test.code {
				t.Errorf("the command %s ends with code %d; want %d: lockkeeper %s\n%s%s", version, result.Code, test.code, test.line, result.Out, result.Err)
			}
			if strings.Contains(test.line, "--json") {
				if err := json.Unmarshal([]byte(result.Out), &printed[i]); err != nil {
					t.Errorf("the command %s does not print JSON: lockkeeper %s\n%s", version, test.line, result.Out)
				}
			}
		}
		for _, field := range missingFields("", printed[0], printed[1]) {
			t.Errorf("the JSON of this version lacks the field %s: lockkeeper %s", field, test.line)
		}
	}
}

// missingFields returns the paths of the JSON fields that old has and now lacks, whatever their values.
func missingFields(at string, old, now any) (missing []string) {
	switch old := old.(type) {
	case fields:
		now, _ := now.(fields)
		for name, value := range old {
			if current, ok := now[name]; ok {
				missing = append(missing, missingFields(at+"."+name, value, current)...)
			} else {
				missing = append(missing, at+"."+name)
			}
		}
	case []any:
		if now, _ := now.([]any); len(old) > 0 && len(now) > 0 {
			return missingFields(at+"[]", old[0], now[0])
		}
	}
	return missing
}

// manFlag matches a flag in a man page: its names, and the type of its value if it has one.
var manFlag = regexp.MustCompile(`(?m)^\\fB(.*?)\\fR( \\fI.*\\fR)?$`)

// TestCommandsAndFlagsRemain compares the man pages of all commands with those of the last release.
func TestCommandsAndFlagsRemain(t *testing.T) {
	t.Parallel()
	r := buildtest.Release(t)
	dirs := []string{t.TempDir(), t.TempDir()}
	for i, binary := range []string{r.Binary, clustertest.Binary(t)} {
		if err := buildtest.Run(".", binary, "man", dirs[i]); err != nil {
			t.Fatal(err)
		}
	}
	pages, err := filepath.Glob(filepath.Join(dirs[0], "*.1"))
	if err != nil || len(pages) < 10 {
		t.Fatalf("the release has the man pages %v, %v; want at least ten", pages, err)
	}
	for _, page := range pages {
		command := strings.ReplaceAll(strings.TrimSuffix(filepath.Base(page), ".1"), "-", " ")
		old, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		now, err := os.ReadFile(filepath.Join(dirs[1], filepath.Base(page)))
		if err != nil {
			t.Errorf("the command %q is missing", command)
			continue
		}
		takesValue := map[string]bool{}
		for _, flag := range manFlag.FindAllStringSubmatch(string(now), -1) {
			for name := range strings.SplitSeq(flag[1], ", ") {
				takesValue[name] = flag[2] != ""
			}
		}
		for _, flag := range manFlag.FindAllStringSubmatch(string(old), -1) {
			for name := range strings.SplitSeq(flag[1], ", ") {
				value, ok := takesValue[name]
				if shown := strings.ReplaceAll(name, `\-`, "-"); !ok {
					t.Errorf("the flag %s of %q is missing", shown, command)
				} else if value != (flag[2] != "") {
					t.Errorf("the flag %s of %q takes a value: %v; in the release: %v", shown, command, value, flag[2] != "")
				}
			}
		}
	}
}

// TestReleasedSettingsRemain starts this version with every setting of the last release: once as a configuration
// file, and once as environment variables.
func TestReleasedSettingsRemain(t *testing.T) {
	t.Parallel()
	r := buildtest.Release(t)
	printed, err := exec.CommandContext(t.Context(), r.Binary, "serve", "--print-config").Output()
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "lockkeeper.yaml")
	if err := os.WriteFile(file, printed, 0o600); err != nil {
		t.Fatal(err)
	}
	var settings fields
	if err := yaml.Unmarshal(printed, &settings); err != nil || len(settings) < 30 {
		t.Fatalf("the release has the settings %v, %v; want at least 30", settings, err)
	}
	if err := buildtest.Run(".", clustertest.Binary(t), "serve", "--config", file, "--print-config"); err != nil {
		t.Errorf("this version rejects a configuration file of the release: %v", err)
	}

	variables := exec.CommandContext(t.Context(), clustertest.Binary(t), "serve", "--print-config")
	variables.Env = os.Environ()
	for name, value := range settings {
		if number, ok := value.(float64); ok {
			value = strconv.FormatFloat(number, 'f', -1, 64)
		}
		if _, list := value.(fields); !list && value != "" {
			variables.Env = append(variables.Env, fmt.Sprintf("LOCKKEEPER_%s=%v", strings.ToUpper(strings.ReplaceAll(name, "-", "_")), value))
		}
	}
	if out, err := variables.CombinedOutput(); err != nil {
		t.Errorf("this version rejects environment variables of the release: %v\n%s", err, out)
	}
}
