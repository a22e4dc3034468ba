//go:build linux

package deploy

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

func (r *reader) testTrial(t *testing.T) {
	const section = "#try-it-on-one-node"
	out := r.follow(t, section)
	for line := range strings.Lines(r.block(t, section, 1)) {
		label, _, _ := strings.Cut(line, ":")
		wantText(t, out, label)
	}
	r.runTwice(t, r.block(t, section, 2))
}

// waitForContenders waits until a lock has this number of holders and waiters.
func (r *reader) waitForContenders(t *testing.T, name string, want int) {
	t.Helper()
	waitFor(t, fmt.Sprintf("%s has %d contenders", name, want), func() bool {
		var lock struct{ Contenders int }
		out, _ := r.try(t.Context(), inFirstPod+"inspect --json "+name) // an error is no JSON
		return json.Unmarshal([]byte(out), &lock) == nil && lock.Contenders == want
	})
}

// lockStepParts returns the commands that create the recipe's pod, and those that wait for its output.
func (r *reader) lockStepParts(t *testing.T) (create, wait string) {
	t.Helper()
	create, wait, _ = strings.Cut(r.block(t, lockStep, 0), "\nEOF\n")
	return create + "\nEOF\n", wait
}

// testTakenLock checks that the recipe's program runs only after another holder has released the lock.
func (r *reader) testTakenLock(t *testing.T) {
	other := r.acquire(t, "orders/42")
	create, wait := r.lockStepParts(t)
	r.run(t, create)
	r.waitForContenders(t, "orders/42", 2)
	if out := r.run(t, "kubectl -n billing logs first-lock"); strings.Contains(out, "state:") {
		t.Fatalf("the program has run without the lock:\n%s", out)
	}
	r.run(t, fmt.Sprint(inFirstPod, "release orders/42 --force --token ", other))
	var token int64
	out := r.run(t, wait)
	_, rest, _ := strings.Cut(out, "\ntoken:")
	if _, err := fmt.Sscan(rest, &token); err != nil || token <= other {
		t.Errorf("the program must show a token above %d:\n%s", other, out)
	}
	r.run(t, inFirstPod+"inspect orders/42 && exit 1 || [ $? = 3 ]") // 3: the pod has released the lock
}

// testLostLock takes the lock from the recipe's pod. Its program waits for the lock "orders", so that lock's queue shows
// whether the program runs.
func (r *reader) testLostLock(t *testing.T) {
	create, _ := r.lockStepParts(t)
	r.run(t, strings.Replace(create, "inspect, orders/42", "lock, orders, --, /lockkeeper, version", 1))
	r.waitForContenders(t, "orders", 2)
	r.run(t, inFirstPod+"release orders/42 --force")
	r.run(t, "kubectl -n billing wait pod first-lock --for=jsonpath='{.status.phase}'=Failed --timeout=2m")
	r.podman.wantExit(t, "billing_first-lock", "113")
	r.waitForContenders(t, "orders", 1)
}

// testSidecar runs the page's two pods, and kills the application of the one that leads.
func (r *reader) testSidecar(t *testing.T) {
	r.follow(t, sidecarStep)
	var pods corev1.PodList
	r.read(t, "/api/v1/namespaces/billing/pods?labelSelector=app=first-sidecar", &pods)
	leader, standby := &pods.Items[0], &pods.Items[1]
	if !slices.Contains(admittedPorts(t, r.policy(t), leader.Namespace, leader.Labels), "http") {
		t.Error("the NetworkPolicy does not admit the sidecar")
	}
	token := func(pod *corev1.Pod) int64 {
		body, _ := r.podman.try("exec", containerName(pod), "/busybox", "wget", "-qO-", "http://127.0.0.1:7071/leader/token")
		token, _ := strconv.ParseInt(body, 10, 64) // 0: the pod does not lead
		return token
	}
	var first int64
	waitFor(t, "a pod leads", func() bool {
		leader, standby = standby, leader
		first = token(leader)
		return first > 0
	})
	r.podman.run(t, "kill", containerName(leader))
	waitFor(t, "the other pod leads", func() bool { return token(standby) > first })
	wantText(t, r.run(t, r.block(t, sidecarStep, 1)), standby.Name)
	r.run(t, "kubectl -n billing scale deployment first-sidecar --replicas=0")

	// This kubelet cannot run the patched pods. TestPods does.
	writeFile(t, r.dir+"/patch.yaml", r.block(t, noShellSection, 0))
	r.run(t, "kubectl -n billing patch deployment first-sidecar --patch-file patch.yaml --warnings-as-errors")
}

// testConsole sends a browser's requests to the member that port-forward could choose.
func (r *reader) testConsole(t *testing.T) {
	const section = "#open-the-console"
	secret := r.runTwice(t, "exec 2>/dev/null\n"+r.block(t, section, 0))
	r.run(t, r.block(t, section, 1))
	curl := fmt.Sprintf("curl -fsSL --cacert tls/http/http-ca.crt --connect-to ::%s: https://localhost:7070", r.nodes[0].Address)
	wantText(t, r.run(t, curl+"/ -H 'Accept: text/html'"), "<html")
	wantText(t, r.run(t, curl+"/v1/locks -H 'Sec-Fetch-Site: same-origin' --oauth2-bearer "+secret), "orders")
}

// testMeshValues checks that the page's values exclude exactly the ports between members.
func (r *reader) testMeshValues(t *testing.T) {
	m := renderValues(t, r.block(t, "#in-a-service-mesh", 0))
	ports := getObject[*corev1.Service](t, m, "Service/lockkeeper-members").Spec.Ports
	annotations := getObject[*appsv1.StatefulSet](t, m, "StatefulSet/lockkeeper").Spec.Template.Annotations
	for _, name := range []string{"excludeInboundPorts", "excludeOutboundPorts"} {
		if got, want := annotations["traffic.sidecar.istio.io/"+name], fmt.Sprintf("%d,%d", ports[0].Port, ports[1].Port); got != want {
			t.Errorf("%s is %q; want %q", name, got, want)
		}
	}
}

func (r *reader) testUninstallKeepsTheData(t *testing.T) {
	r.run(t, r.block(t, "#uninstall", 0))
	waitFor(t, "the pods are gone", func() bool { return r.run(t, "kubectl -n locks get pods -o name") == "" })
	r.run(t, r.block(t, membersStep, 0))
}

// uninstallWithData follows the whole section, which must leave nothing behind.
func (r *reader) uninstallWithData(t *testing.T) {
	t.Helper()
	r.run(t, strings.Repeat(r.block(t, "#uninstall", 0)+r.block(t, "#uninstall", 1), 2))
	waitFor(t, "all objects are gone", func() bool {
		return r.run(t, "kubectl get statefulset,deployment,pod,pvc,secret,pdb,networkpolicy --all-namespaces -o name") == ""
	})
}
