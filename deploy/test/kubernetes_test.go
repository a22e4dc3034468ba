//go:build linux

package deploy

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/yaml"

	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// manifests has decoded objects by kind and name, for example "Service/lockkeeper".
type manifests map[string]any

// add decodes all documents of a file. Unknown and repeated fields are errors.
func (m manifests) add(t *testing.T, file string, text []byte) {
	t.Helper()
	for doc := range bytes.SplitSeq(append([]byte("\n"), text...), []byte("\n---\n")) {
		var header struct {
			APIVersion string `json:"apiVersion"`
			Kind       string
			Metadata   struct{ Name string }
		}
		if err := yaml.Unmarshal(doc, &header); err != nil {
			t.Fatalf("%s: %v\n%s", file, err, doc)
		}
		var object any
		switch header.APIVersion + "/" + header.Kind {
		case "/":
			continue // only comments
		case "monitoring.coreos.com/v1/ServiceMonitor", "monitoring.coreos.com/v1/PrometheusRule":
			object = &unstructured.Unstructured{}
		case "v1/ServiceAccount":
			object = &corev1.ServiceAccount{}
		case "v1/Service":
			object = &corev1.Service{}
		case "apps/v1/StatefulSet":
			object = &appsv1.StatefulSet{}
		case "apps/v1/Deployment":
			object = &appsv1.Deployment{}
		case "batch/v1/Job":
			object = &batchv1.Job{}
		case "policy/v1/PodDisruptionBudget":
			object = &policyv1.PodDisruptionBudget{}
		case "networking.k8s.io/v1/NetworkPolicy":
			object = &networkingv1.NetworkPolicy{}
		default:
			t.Fatalf("%s: unexpected kind %s/%s; add it to manifests.add", file, header.APIVersion, header.Kind)
		}
		if err := yaml.UnmarshalStrict(doc, object); err != nil {
			t.Errorf("%s: %v", file, err)
		}
		name := header.Kind + "/" + header.Metadata.Name
		if m[name] != nil {
			t.Errorf("%s: %s is given twice", file, name)
		}
		m[name] = object
	}
}

// baseManifests returns the objects of deploy/kubernetes-insecure.
func baseManifests(t *testing.T) manifests {
	t.Helper()
	return renderKustomization(t, "kubernetes-insecure")
}

// renderKustomization returns the objects that "kubectl apply -k" creates from a directory in deploy.
func renderKustomization(t *testing.T, dir string) manifests {
	t.Helper()
	skiptest.RequirePrograms(t, "kubectl")
	m := manifests{}
	m.add(t, dir, []byte(runProgram(t, nil, "kubectl", "kustomize", filepath.Join("deploy", dir))))
	return m
}

// getObject returns an object by kind and name.
func getObject[T any](t *testing.T, m manifests, name string) T {
	t.Helper()
	object, ok := m[name].(T)
	if !ok {
		t.Fatalf("the manifests have no %s", name)
	}
	return object
}

// TestManifestsKeepTheQuorumSafe checks settings that a quorum needs and a schema cannot check.
func TestManifestsKeepTheQuorumSafe(t *testing.T) {
	t.Parallel()
	m := baseManifests(t)
	set := getObject[*appsv1.StatefulSet](t, m, "StatefulSet/lockkeeper")
	peers := getObject[*corev1.Service](t, m, "Service/lockkeeper-members")
	clients := getObject[*corev1.Service](t, m, "Service/lockkeeper")
	budget := getObject[*policyv1.PodDisruptionBudget](t, m, "PodDisruptionBudget/lockkeeper")

	if set.Spec.PodManagementPolicy != appsv1.ParallelPodManagement {
		t.Error("podManagementPolicy must be Parallel: the first member becomes ready only with a second one")
	}
	if peers.Spec.ClusterIP != corev1.ClusterIPNone || !peers.Spec.PublishNotReadyAddresses || set.Spec.ServiceName != peers.Name {
		t.Error("members cannot find each other before they are ready")
	}
	if clients.Spec.PublishNotReadyAddresses {
		t.Error("clients are sent to members that are not ready")
	}
	if retain := set.Spec.PersistentVolumeClaimRetentionPolicy; retain == nil || retain.WhenDeleted != appsv1.RetainPersistentVolumeClaimRetentionPolicyType || retain.WhenScaled != retain.WhenDeleted {
		t.Error("Kubernetes may delete a member's data")
	}
	if n := budget.Spec.MaxUnavailable; n == nil || n.IntValue() != 1 {
		t.Errorf("maxUnavailable is %v; want 1", n)
	}

	c := set.Spec.Template.Spec.Containers[0]
	for _, p := range []*corev1.Probe{c.StartupProbe, c.LivenessProbe} {
		if p == nil || p.HTTPGet.Path != "/healthz" {
			t.Errorf("the probe %v would restart members without a quorum; use /healthz", p)
		}
	}
	if c.ReadinessProbe.HTTPGet.Path != "/readyz" {
		t.Error("the readiness probe does not use /readyz")
	}
	if _, limited := c.Resources.Limits[corev1.ResourceCPU]; limited {
		t.Error("remove the CPU limit: throttled members miss heartbeats")
	}
	s := c.SecurityContext
	if !*s.ReadOnlyRootFilesystem || *s.AllowPrivilegeEscalation || s.Capabilities.Drop[0] != "ALL" || !*set.Spec.Template.Spec.SecurityContext.RunAsNonRoot {
		t.Errorf("the security context is too permissive: %+v", s)
	}
	founders := flagValue(t, c.Args, "--initial-cluster")
	if n := int32(strings.Count(founders, ",") + 1); n != *set.Spec.Replicas {
		t.Errorf("%d replicas, but --initial-cluster has %d members", *set.Spec.Replicas, n)
	}
}

// TestDatabaseLimitFitsTheMemoryLimit checks that a member rejects new data before Kubernetes kills it. Small znodes
// need up to six times as much memory as space in the database.
func TestDatabaseLimitFitsTheMemoryLimit(t *testing.T) {
	t.Parallel()
	c := getObject[*appsv1.StatefulSet](t, baseManifests(t), "StatefulSet/lockkeeper").Spec.Template.Spec.Containers[0]
	size := flagValue(t, c.Args, "--max-database-bytes")
	database, err := resource.ParseQuantity(strings.TrimSuffix(size, "B")) // Kubernetes writes 512MiB as 512Mi
	if err != nil {
		t.Fatalf("--max-database-bytes=%s: %v", size, err)
	}
	if memory := c.Resources.Limits.Memory(); database.Value() > memory.Value()/8 {
		t.Errorf("--max-database-bytes is %s; want at most an eighth of the memory limit %v", size, memory)
	}
}

// TestSelectorsMatchThePods checks that each selector matches the pods, and that each named port exists.
func TestSelectorsMatchThePods(t *testing.T) {
	for _, dir := range []string{"kubernetes", "kubernetes-protected"} {
		t.Run(dir, func(t *testing.T) {
			t.Parallel()
			checkSelectors(t, renderKustomization(t, dir))
		})
	}
}

func checkSelectors(t *testing.T, m manifests) {
	set := getObject[*appsv1.StatefulSet](t, m, "StatefulSet/lockkeeper")
	pod := set.Spec.Template
	selectors := map[string]map[string]string{"set": set.Spec.Selector.MatchLabels}
	ports := map[string]bool{}
	for _, p := range pod.Spec.Containers[0].Ports {
		ports[p.Name] = true
	}
	for name, object := range m {
		switch o := object.(type) {
		case *corev1.Service:
			selectors[name] = o.Spec.Selector
			for _, p := range o.Spec.Ports {
				if !ports[p.TargetPort.String()] {
					t.Errorf("%s: the pods have no port %s", name, p.TargetPort.String())
				}
			}
		case *policyv1.PodDisruptionBudget:
			selectors[name] = o.Spec.Selector.MatchLabels
		case *networkingv1.NetworkPolicy:
			selectors[name] = o.Spec.PodSelector.MatchLabels
			for _, rule := range o.Spec.Ingress {
				for _, p := range rule.Ports {
					if !ports[p.Port.String()] {
						t.Errorf("%s: the pods have no port %s", name, p.Port.String())
					}
				}
			}
		}
	}
	for _, term := range pod.Spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution {
		selectors["affinity"] = term.LabelSelector.MatchLabels
	}
	selectors["spread"] = pod.Spec.TopologySpreadConstraints[0].LabelSelector.MatchLabels
	for name, selector := range selectors {
		if len(selector) == 0 {
			t.Errorf("%s has an empty selector, which matches all pods", name)
		}
		for key, value := range selector {
			if pod.Labels[key] != value {
				t.Errorf("%s selects %s=%s, but the pods have %q", name, key, value, pod.Labels[key])
			}
		}
	}
}

// TestExampleRollsOutWithoutAGap checks that Kubernetes can replace the pods of the example application
// without an outage: at least one pod always runs, and pods become ready even if they do not lead.
func TestExampleRollsOutWithoutAGap(t *testing.T) {
	t.Parallel()
	app := getObject[*appsv1.Deployment](t, renderKustomization(t, "kubernetes/sidecar"), "Deployment/orders")
	replicas := int(*app.Spec.Replicas)
	away, err := intstr.GetScaledValueFromIntOrPercent(app.Spec.Strategy.RollingUpdate.MaxUnavailable, replicas, false)
	if err != nil || away >= replicas {
		t.Errorf("a roll-out may stop %d of %d pods at the same time (%v)", away, replicas, err)
	}
	pod := app.Spec.Template.Spec
	probes := 0
	for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
		if c.ReadinessProbe == nil {
			continue
		}
		probes++
		if path := c.ReadinessProbe.HTTPGet.Path; path != "/healthz" && path != "/readyz" {
			t.Errorf("the readiness probe of %s uses %s, which succeeds only on the leader, so a roll-out never completes", c.Name, path)
		}
	}
	if probes == 0 {
		t.Error("the pods have no readiness probe")
	}
}

// flagValue returns the value of a flag in the form --name=value.
func flagValue(t *testing.T, args []string, name string) string {
	t.Helper()
	for _, arg := range args {
		if value, ok := strings.CutPrefix(arg, name+"="); ok {
			return value
		}
	}
	t.Fatalf("no %s in %q", name, args)
	return ""
}
