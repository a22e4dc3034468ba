//go:build linux

package manual

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestEnvironments runs the commands of the page against a member with accounts. The conformance suite checks the
// libraries' prefixes.
func TestEnvironments(t *testing.T) {
	t.Parallel()
	cluster, dir := clustertest.Start(t, 1, clustertest.Options{Protected: true}), t.TempDir()
	if err := os.Symlink(clustertest.Binary(t), filepath.Join(dir, "lockkeeper")); err != nil {
		t.Fatal(err)
	}
	text := func(marker string) string {
		return example{page: "docs/programs/environments.md", marker: marker}.block(t).text
	}
	shell := func(script string, env ...string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", script)
		cmd.Dir, cmd.Env = dir, append([]string{
			"PATH=" + dir + ":" + os.Getenv("PATH"), "LOCKKEEPER_ENDPOINTS=" + cluster.Members[0].URL(),
			"LOCKKEEPER_CA_FILE=" + cluster.Admin.CA, "LOCKKEEPER_SECRET_FILE=" + cluster.Admin.Secret,
		}, env...)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	if out, err := shell(text("account create")); err != nil {
		t.Fatalf("create the accounts: %v\n%s", err, out)
	}

	// Staging takes its lock while production holds its own.
	lock := text("APP_ENV")
	nested := strings.TrimSpace(strings.Replace(lock, "-- printenv LOCKKEEPER_LOCK", `-- sh -c "printenv LOCKKEEPER_LOCK; $INNER"`, 1))
	out, err := shell(nested, "APP_ENV=prod", "INNER=APP_ENV=staging\n"+strings.Replace(lock, " -- ", " --try -- ", 1))
	if want := "prod/orders/42\nstaging/orders/42\n"; err != nil || out != want {
		t.Errorf("the locks of both environments: %v, with the output %q; want %q", err, out, want)
	}

	_, lockAlone, _ := strings.Cut(lock, "\n")
	if out, err := shell(lockAlone, "APP_ENV="); err == nil || !strings.Contains(out, "APP_ENV") {
		t.Errorf("with an empty variable: %v, with the output %q; want the shell's error", err, out)
	}

	command, refusal, _ := strings.Cut(strings.TrimPrefix(text("--secret-file"), "$ "), "\n")
	if out, err := shell(command); err == nil || out != refusal {
		t.Errorf("the other environment's name: %v, with the output %q; want %q", err, out, refusal)
	}
	out, err = shell(strings.Replace(command, "prod/", "", 1))
	if want := strings.ReplaceAll(refusal, "prod/", ""); err == nil || out != want {
		t.Errorf("a name without a prefix: %v, with the output %q; want %q", err, out, want)
	}
}
