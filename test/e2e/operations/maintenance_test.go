//go:build linux

package operations

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// doctorProblems runs the command doctor, which must end with the given exit code. It returns the problems by
// check.
func doctorProblems(t *testing.T, c *clustertest.Cluster, code int, args ...string) map[string][]string {
	t.Helper()
	result := c.Run(t, append([]string{"doctor", "--json"}, args...)...)
	if result.Code != code {
		t.Errorf("doctor ends with code %d; want %d: %s%s", result.Code, code, result.Out, result.Err)
	}
	var output struct {
		Findings []struct{ Check, Member, Level, Text, Do string }
	}
	if err := json.Unmarshal([]byte(result.Out), &output); err != nil {
		t.Fatalf("doctor prints %s: %v", result.Out, err)
	}
	problems := map[string][]string{}
	for _, f := range output.Findings {
		if f.Level == "problem" {
			problems[f.Check] = append(problems[f.Check], f.Member+" "+f.Text)
			if f.Do == "" {
				t.Errorf("doctor does not suggest an action for %s: %s", f.Check, f.Text)
			}
		}
	}
	return problems
}

// TestDefragAndDoctor defragments the databases of three members, the leader's last, while clients continue
// to work. The command doctor finds no problem until a member dies.
func TestDefragAndDoctor(t *testing.T) {
	t.Parallel()
	// A disk sync may take longer than the default heartbeat here.
	c := clustertest.Start(t, 3, clustertest.Options{Flags: []string{"--heartbeat", "1s", "--election", "5s"}})
	leader := c.WaitLeader(t)
	load := startLoad(t, c, c.Endpoints())
	load.waitRounds(t, 50)
	result := c.Run(t, "defrag")
	lines := strings.Split(strings.TrimSpace(result.Out), "\n")
	if result.Code != 0 || len(lines) != 3 || !strings.HasPrefix(lines[2], leader.Name+": from ") || result.Err != "" {
		t.Errorf("defrag ends with code %d and prints %s%s; want the leader last, and no warning", result.Code, result.Out, result.Err)
	}
	leader = c.WaitLeader(t, leader) // the old leader has handed over
	load.waitRounds(t, 50)
	if problems := doctorProblems(t, c, 0); len(problems) != 0 {
		t.Errorf("doctor reports problems of a healthy cluster: %v", problems)
	}
	load.stop()

	dead := c.Others(leader)[0]
	dead.Kill(t)
	if problems := doctorProblems(t, c, 1); len(problems["quorum"]) != 2 || !strings.Contains(problems["quorum"][0], dead.Name) {
		t.Errorf("after a member's death, doctor reports %v; want two problems of the quorum", problems)
	}
	if problems := doctorProblems(t, c, 1, "--endpoints", dead.URL()+","+leader.URL()); len(problems["reach"]) != 1 {
		t.Errorf("with an endpoint that does not respond, doctor reports %v; want one problem of the check reach", problems)
	}
}

func TestDoctorNamesAFullDisk(t *testing.T) {
	t.Parallel()
	disk := clustertest.MountSmallDisk(t, "100m")
	c := clustertest.Start(t, 1, clustertest.Options{DataDir: disk, Flags: []string{"--min-free-disk", "16MiB"}})
	clustertest.FillDisk(t, filepath.Join(disk, "filler"), 0)
	problems := doctorProblems(t, c, 1, "--timeout", "1m")
	if !strings.Contains(strings.Join(problems["disk"], ""), "no space left") || problems["free disk"] == nil || problems["reach"] != nil {
		t.Errorf("doctor reports %v; want problems of the disk, and none of the network", problems)
	}
}
