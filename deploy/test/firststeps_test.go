//go:build linux

package deploy

import (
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
