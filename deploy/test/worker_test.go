//go:build linux

package deploy

import (
	"os"
	"path/filepath"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
)

// TestWorkerExample checks the manifest of examples/kubernetes, whose module runs its commands.
func TestWorkerExample(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(filepath.Join(repositoryRoot, "examples", "kubernetes", "worker.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	m := manifests{}
	m.add(t, "worker.yaml", text)
	worker := getObject[*appsv1.Deployment](t, m, "Deployment/worker")
	orders := getObject[*appsv1.Deployment](t, renderKustomization(t, "kubernetes/sidecar"), "Deployment/orders")
	pod := worker.Spec.Template
	for key, value := range worker.Spec.Selector.MatchLabels {
		if pod.Labels[key] != value {
			t.Errorf("the selector has %s=%s, but the pods have %q", key, value, pod.Labels[key])
		}
	}
	sidecar, want := pod.Spec.InitContainers[0], orders.Spec.Template.Spec.InitContainers[0]
	if got, want := flagValue(t, sidecar.Args, "--endpoints"), flagValue(t, want.Args, "--endpoints"); got != want {
		t.Errorf("the sidecar uses the members %s; want %s", got, want)
	}
	for _, c := range append(pod.Spec.Containers, sidecar) {
		if s := c.SecurityContext; s.RunAsUser != nil || !*s.ReadOnlyRootFilesystem || *s.AllowPrivilegeEscalation || s.Capabilities.Drop[0] != "ALL" {
			t.Errorf("the security context of %s is %+v; want a restricted one with the user of the pod", c.Name, s)
		}
	}
}
