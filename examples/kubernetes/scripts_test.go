//go:build linux

package kubernetes

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/examples/internal/exampletest"
)

// A container that cannot ask its sidecar for the token must not make that sidecar take the lock.
func TestScriptsNeedWgetAndBypassTheProxy(t *testing.T) {
	for _, file := range []string{"worker.yaml", "job.yaml", "../../deploy/compose/sidecar.yaml"} {
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		dir := t.TempDir()
		text := strings.NewReplacer("/pid/", dir+"/", "$$", "$").Replace(string(content))
		if strings.Count(text, "wget -") != strings.Count(text, "wget -q -Y off") {
			t.Errorf("%s calls wget without -Y off", file)
		}
		script := regexp.MustCompile(`(?s)- \|\n(.*?)\n( +- sh)?\n`).FindStringSubmatch(text)[1]
		app := exampletest.Start(t, file, exampletest.Command("/bin/sh", "-c", "PATH="+dir+"\n"+script))
		if code := app.Wait(t); code == 0 || !strings.Contains(app.Output(), "needs wget") {
			t.Errorf("without wget, the script of %s exits with %d, and prints %q", file, code, app.Output())
		}
		if _, err := os.Stat(dir + "/app"); err == nil {
			t.Errorf("without wget, the script of %s writes its PID file", file)
		}
	}
}
