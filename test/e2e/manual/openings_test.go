//go:build linux

package manual

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/drivertest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// Each client's guide opens with a whole program, which must run without any code around it.
func TestOpeningProgramsRun(t *testing.T) {
	t.Parallel()
	const greeting = "orders/42 is ours, with token"
	member := clustertest.Start(t, 1, clustertest.Options{}).Members[0]
	for page, prepare := range map[string]func(t *testing.T, text string) []string{
		"sdk.md": func(t *testing.T, text string) []string {
			return buildGo(t, writeProgram(t, "main.go", text))
		},
		"python.md": func(t *testing.T, text string) []string {
			return []string{childtest.Python(t), writeProgram(t, "orders.py", text)}
		},
		"typescript.md": func(t *testing.T, text string) []string {
			return []string{"node", writeProgram(t, "orders.mjs", apply(text, importNodeClient(t)))}
		},
		"zookeeper-compatibility.md": func(t *testing.T, text string) []string {
			return []string{childtest.KazooPython(t), writeProgram(t, "orders.py", text)}
		},
		"java.md": func(t *testing.T, text string) []string {
			return drivertest.Java(t, writeProgram(t, "Orders.java", text), drivertest.QuietJava...)
		},
	} {
		t.Run(page, func(t *testing.T) {
			t.Parallel()
			text := example{page: filepath.Join("docs", "programs", page), marker: greeting}.block(t).text
			command := prepare(t, apply(text, edit{`127.0.0.1:7070`, member.HTTP}, edit{`127.0.0.1:2181`, member.ZooKeeper}))
			ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
			defer cancel()
			cmd := exec.CommandContext(ctx, command[0], command[1:]...)
			cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "LOCKKEEPER_ENDPOINTS=" + member.HTTP}
			out, err := cmd.CombinedOutput()
			if err != nil || !regexp.MustCompile(greeting+` [1-9]\d*\n`).Match(out) {
				t.Errorf("the program ends with %v, and prints:\n%s\nwant %q and a token", err, out, greeting)
			}
		})
	}
}

func TestOpeningProgramReportsItsLoss(t *testing.T) {
	t.Parallel()
	const page, prompt = "docs/reference/lost-holds.md", "$ python3 export.py\n"
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	working := filepath.Join(t.TempDir(), "working")
	text := apply(example{page: page, marker: "client.lock"}.block(t).text, edit{`time\.sleep`, `open(sys.argv[1], "w").close(); $0`})
	r := newRun(t, cluster, program{
		command: []string{childtest.Python(t), writeProgram(t, "export.py", text), working},
		prints:  strings.TrimPrefix(example{page: page, marker: prompt}.block(t).text, prompt),
	})
	r.start()
	clustertest.Eventually(t, poll.Timeout, "the program works", func() bool {
		_, err := os.Stat(working)
		return err == nil
	})
	cluster.MustRun(t, "release", "demo-of-a-loss", "--force", "--reason", "maintenance")
	r.want(outcome{succeeded: false})
}
