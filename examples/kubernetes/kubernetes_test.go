//go:build linux

// Package kubernetes tests a leader and a standby in Kubernetes.
package kubernetes

import (
	"os"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/lockkeeper/lockkeeper/examples/internal/exampletest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

func TestMain(m *testing.M) { clustertest.Main(m) }

// A deployment has the commands of worker.yaml. The module deploy/test checks its other fields.
type deployment struct {
	Spec struct {
		Template struct {
			Spec struct {
				InitContainers, Containers []struct {
					Command, Args []string
					LivenessProbe struct{ Exec struct{ Command []string } }
				}
			}
		}
	}
}

// A pod runs the commands of worker.yaml, as processes in its own network namespace.
type pod struct {
	name                string
	sidecar, app, probe []string
	running             []*exampletest.Process // the sidecar and the application
}

func newPod(t *testing.T, name string, endpoint string, namespace *clustertest.Namespace) *pod {
	t.Helper()
	text, err := os.ReadFile("worker.yaml")
	if err != nil {
		t.Fatal(err)
	}
	// Kubernetes, too, turns $$ into $.
	replacer := strings.NewReplacer("/pid/", t.TempDir()+"/", "$(POD_NAME)", name, "$$", "$")
	var d deployment
	if err := yaml.Unmarshal([]byte(replacer.Replace(string(text))), &d); err != nil {
		t.Fatal(err)
	}
	sidecar, app := d.Spec.Template.Spec.InitContainers[0], d.Spec.Template.Spec.Containers[0]
	for i, arg := range sidecar.Args {
		if strings.HasPrefix(arg, "--endpoints=") {
			sidecar.Args[i] = "--endpoints=" + endpoint
		}
	}
	busybox := []string{"env", "http_proxy=http://127.0.0.1:1", "no_proxy=", "busybox"} // the pod must bypass its proxy
	p := &pod{
		name:    name,
		sidecar: slices.Concat(namespace.Exec(), []string{clustertest.Binary(t)}, sidecar.Args),
		app:     slices.Concat(namespace.Exec(), busybox, app.Command, app.Args),
		probe:   slices.Concat(namespace.Exec(), busybox, app.LivenessProbe.Exec.Command),
	}
	p.running = []*exampletest.Process{exampletest.Start(t, name+"'s sidecar", exampletest.Command(p.sidecar[0], p.sidecar[1:]...)), nil}
	p.startApp(t)
	return p
}

// startApp starts the application's container, also again after it has ended, as Kubernetes does.
func (p *pod) startApp(t *testing.T) {
	t.Helper()
	p.running[1] = exampletest.Start(t, p.name+"'s application", exampletest.Command(p.app[0], p.app[1:]...))
}

// isAlive runs the liveness probe of the application's container.
func (p *pod) isAlive() bool { return exampletest.Command(p.probe[0], p.probe[1:]...).Run() == nil }

// TestKubernetes runs two pods. The leader's application is killed, and the standby leads. Then the new leader's pod
// is paused, and the first leads again. When the paused pod continues, its sidecar ends its application.
// Last, the leader's sidecar is killed, and the liveness probe fails.
func TestKubernetes(t *testing.T) {
	skiptest.RequirePrograms(t, "busybox")
	network := clustertest.NewNetwork(t, 3)
	member := clustertest.Start(t, 1, clustertest.Options{Network: network}).Members[0]
	alpha, beta := newPod(t, "alpha", member.URL(), network.Members[1]), newPod(t, "beta", member.URL(), network.Members[2])
	clustertest.Eventually(t, clustertest.WaitTimeout, "an application works", func() bool {
		return strings.Contains(alpha.running[1].Output()+beta.running[1].Output(), "working with token")
	})
	leader, standby := alpha, beta
	if strings.Contains(beta.running[1].Output(), "working") {
		leader, standby = beta, alpha
	}
	if output := standby.running[1].Output(); strings.Contains(output, "working") {
		t.Errorf("the application of the standby runs: %s", output)
	}

	leader.running[1].Kill(t)
	first := standby.running[1].WaitFor(t, `working with token (\d+)`)
	leader.startApp(t)

	for _, p := range standby.running {
		p.Pause(t)
	}
	second := leader.running[1].WaitFor(t, `working with token (\d+)`)
	if second <= first {
		t.Errorf("the next leader has token %s after %s; want a higher one", second, first)
	}
	for _, p := range standby.running {
		p.Resume(t)
	}
	if code := standby.running[1].Wait(t); code != -1 {
		t.Errorf("the former leader's application exits with %d; want the end by a signal", code)
	}

	standby.startApp(t)
	for _, p := range []*pod{leader, standby} {
		clustertest.Eventually(t, clustertest.WaitTimeout, p.name+" is alive", p.isAlive)
	}
	leader.running[0].Kill(t)
	if leader.isAlive() {
		t.Error("the liveness probe succeeds without the sidecar")
	}
}
