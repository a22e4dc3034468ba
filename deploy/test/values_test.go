//go:build linux

package deploy

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"

	"github.com/lockkeeper/lockkeeper/internal/system/version"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

func parseYAML[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := yaml.UnmarshalStrict([]byte(text), &value); err != nil {
		t.Fatal(err)
	}
	return value
}

// renderValues renders the release "lockkeeper" with a file of values.
func renderValues(t *testing.T, values string) manifests {
	t.Helper()
	m, err := renderChart(t, "lockkeeper", parseYAML[map[string]any](t, values))
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// selects reports whether a selector matches labels. No selector matches nothing.
func selects(t *testing.T, selector *metav1.LabelSelector, set map[string]string) bool {
	t.Helper()
	s, err := metav1.LabelSelectorAsSelector(selector)
	if err != nil {
		t.Fatal(err)
	}
	return s.Matches(labels.Set(set))
}

// admittedPorts returns the sorted ports that a policy in the namespace "locks" opens to a pod.
func admittedPorts(t *testing.T, policy *networkingv1.NetworkPolicy, namespace string, pod map[string]string) (ports []string) {
	t.Helper()
	admits := func(peer networkingv1.NetworkPolicyPeer) bool {
		inNamespace := peer.NamespaceSelector == nil && namespace == "locks" ||
			selects(t, peer.NamespaceSelector, map[string]string{corev1.LabelMetadataName: namespace})
		return inNamespace && (peer.PodSelector == nil || selects(t, peer.PodSelector, pod))
	}
	for _, rule := range policy.Spec.Ingress {
		if len(rule.From) == 0 || slices.ContainsFunc(rule.From, admits) {
			for _, p := range rule.Ports {
				ports = append(ports, p.Port.String())
			}
		}
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}

func TestChartAdmitsOnlyTheNamedNamespaces(t *testing.T) {
	t.Parallel()
	const named = "networkPolicy: {clientNamespaces: [billing], monitoringNamespaces: [monitoring]}"
	client := map[string]string{"lockkeeper-client": "true"}
	member := map[string]string{"app.kubernetes.io/name": "lockkeeper", "app.kubernetes.io/instance": "lockkeeper"}
	for name, c := range map[string]struct {
		values, namespace string
		labels            map[string]string
		ports             string
	}{
		"accounts alone admit no other namespace":    {"security: {enabled: true}", "billing", client, ""},
		"a ServiceMonitor alone admits no namespace": {"serviceMonitor: {enabled: true}", "monitoring", nil, ""},
		"a client in a named namespace connects":     {named, "billing", client, "http zookeeper"},
		"a tenant cannot read the accounts' names":   {named + "\nsecurity: {enabled: true}", "billing", client, "http zookeeper"},
		"Prometheus may run beside the members":      {"security: {enabled: true}", "locks", client, "http status zookeeper"},
		"a client beside the members still connects": {named, "locks", client, "http status zookeeper"},
		"a client needs its label":                   {named, "billing", nil, ""},
		"a client needs its namespace":               {named, "other", client, ""},
		"a member's labels do not help elsewhere":    {named, "billing", member, ""},
		"Prometheus reaches only the metrics":        {named, "monitoring", client, "status"},
	} {
		m := renderValues(t, c.values)
		checkSelectors(t, m)
		policy := getObject[*networkingv1.NetworkPolicy](t, m, "NetworkPolicy/lockkeeper")
		if got := strings.Join(admittedPorts(t, policy, c.namespace, c.labels), " "); got != c.ports {
			t.Errorf("%s: the pod reaches the ports %q; want %q", name, got, c.ports)
		}
	}
}

func TestChartHasTheUsualValues(t *testing.T) {
	t.Parallel()
	digest := "sha256:" + strings.Repeat("0", 64)
	m := renderValues(t, `
commonLabels: {team: locks, app.kubernetes.io/name: other}
commonAnnotations: {owner: ops}
podLabels: {tier: data, app.kubernetes.io/instance: other}
service: {annotations: {internal: "true"}}
serviceAccount: {create: true, annotations: {role: locks}}
image: {digest: "`+digest+`"}
extraEnv: [{name: GOMEMLIMIT, value: 3GiB}]
extraEnvFrom: [{configMapRef: {name: settings}}]
podSecurityContext: {runAsUser: null, runAsGroup: null, fsGroup: null}
securityContext: {readOnlyRootFilesystem: false}
topologySpreadConstraints: [{maxSkew: 2, topologyKey: rack, whenUnsatisfiable: DoNotSchedule}]
serviceMonitor: {enabled: true}
prometheusRule: {enabled: true}`)
	checkSelectors(t, m)
	for name := range m {
		if o := getObject[metav1.Object](t, m, name); o.GetLabels()["team"] != "locks" || o.GetAnnotations()["owner"] != "ops" {
			t.Errorf("%s has the labels %v and the annotations %v", name, o.GetLabels(), o.GetAnnotations())
		}
	}
	for name, key := range map[string]string{"Service/lockkeeper": "internal", "ServiceAccount/lockkeeper": "role"} {
		if getObject[metav1.Object](t, m, name).GetAnnotations()[key] == "" {
			t.Errorf("%s lacks its annotation", name)
		}
	}

	want := getObject[*appsv1.StatefulSet](t, renderValues(t, "serviceMonitor: {enabled: true}"), "StatefulSet/lockkeeper").Spec
	pod, c := &want.Template, &want.Template.Spec.Containers[0]
	pod.Labels["team"], pod.Labels["tier"], pod.Annotations = "locks", "data", map[string]string{"owner": "ops"}
	pod.Spec.ServiceAccountName = "lockkeeper"
	user, spread := pod.Spec.SecurityContext, &pod.Spec.TopologySpreadConstraints[0]
	user.RunAsUser, user.RunAsGroup, user.FSGroup = nil, nil, nil
	spread.MaxSkew, spread.TopologyKey, spread.WhenUnsatisfiable = 2, "rack", corev1.DoNotSchedule
	c.Image, *c.SecurityContext.ReadOnlyRootFilesystem = "lockkeeper@"+digest, false
	c.Env = append(c.Env, corev1.EnvVar{Name: "GOMEMLIMIT", Value: "3GiB"})
	c.EnvFrom = parseYAML[[]corev1.EnvFromSource](t, "[{configMapRef: {name: settings}}]")
	// This includes the selector and the templates of claims, which Kubernetes cannot change.
	if diff := cmp.Diff(want, getObject[*appsv1.StatefulSet](t, m, "StatefulSet/lockkeeper").Spec); diff != "" {
		t.Errorf("the StatefulSet (+) does not match the values (-):\n%s", diff)
	}
}

const noAccounts = "--set=security.insecureNoAccounts=true"

// Helm reads a number in --set as an integer, and one in a file or in an earlier release as a float.
func TestChartAcceptsANumberAsTag(t *testing.T) {
	t.Parallel()
	skiptest.RequirePrograms(t, "helm")
	for flag, tag := range map[string]string{
		"--set=image.tag=20261231": "20261231", "--set-json=image.tag=20261231235959": "20261231235959",
		"--set=image.tag=0": "0", "--set=image.tag=1.10": "1.10", "--set=image.tag=null": version.Number,
	} {
		wantText(t, runProgram(t, nil, "helm", "template", "deploy/helm", noAccounts, flag), `image: "lockkeeper:`+tag+`"`)
	}
}

func TestChartExposesOnlyTheServiceForClients(t *testing.T) {
	t.Parallel()
	want := baseManifests(t)
	service := &getObject[*corev1.Service](t, want, "Service/lockkeeper").Spec
	service.Type, service.Ports[0].AppProtocol = corev1.ServiceTypeLoadBalancer, new("https")
	if diff := cmp.Diff(want, renderValues(t, "service: {type: LoadBalancer, appProtocol: https}")); diff != "" {
		t.Errorf("the objects (+) do not match the values (-):\n%s", diff)
	}
}

func TestChartWorksAsADependency(t *testing.T) {
	t.Parallel()
	skiptest.RequirePrograms(t, "helm")
	parent := t.TempDir()
	if err := os.CopyFS(parent+"/charts/lockkeeper", os.DirFS(repositoryRoot+"/deploy/helm")); err != nil {
		t.Fatal(err)
	}
	chart := "apiVersion: v2\nname: shop\nversion: 1.0.0\ndependencies:\n"
	for _, alias := range []string{"plain", "short", "full", "unused"} {
		chart += "- {name: lockkeeper, version: '*', alias: " + alias + ", condition: " + alias + ".enabled}\n"
	}
	writeFile(t, parent+"/Chart.yaml", chart)
	writeFile(t, parent+"/values.yaml", `
global: {region: north}
plain: {enabled: true, security: {enabled: true}}
short: {nameOverride: locks, security: {enabled: true}}
full: {security: {insecureNoAccounts: true}, fullnameOverride: quorum, prometheusRule: {enabled: true}, openShift: true}
unused: {enabled: false}`)
	m := manifests{}
	m.add(t, "shop", []byte(runProgram(t, nil, "helm", "template", "shop", parent)))
	if getObject[*appsv1.StatefulSet](t, m, "StatefulSet/quorum").Spec.Template.Spec.SecurityContext.RunAsUser != nil {
		t.Error("with openShift, the pods still have a fixed user")
	}
	names := []string{"shop", "shop-locks", "quorum"}
	for _, name := range names {
		set := getObject[*appsv1.StatefulSet](t, m, "StatefulSet/"+name).Spec
		wantText(t, flagValue(t, set.Template.Spec.Containers[0].Args, "--initial-cluster"), "//"+name+"-2."+set.ServiceName+".")
		for _, other := range names {
			selector := &metav1.LabelSelector{MatchLabels: getObject[*corev1.Service](t, m, "Service/"+other+"-members").Spec.Selector}
			if got := selects(t, selector, set.Template.Labels); got != (other == name) {
				t.Errorf("the Service of %s selects the pods of %s: %t", other, name, got)
			}
		}
	}
	want := map[string]string{"app.kubernetes.io/name": "lockkeeper", "app.kubernetes.io/instance": "shop"}
	if diff := cmp.Diff(want, getObject[*appsv1.StatefulSet](t, m, "StatefulSet/shop").Spec.Selector.MatchLabels); diff != "" {
		t.Errorf("an alias changes the selector, so existing releases cannot upgrade:\n%s", diff)
	}
}

func TestChartMonitorsEachMember(t *testing.T) {
	t.Parallel()
	skiptest.RequirePrograms(t, "promtool")
	alerts := readText(t, monitoringDir, "alerts.yaml")
	if readText(t, repositoryRoot, "deploy/helm/generated/alerts.yaml") != alerts {
		t.Fatal(`the chart's alerts are outdated; run "go generate" in deploy/test`)
	}
	m := renderValues(t, "{serviceMonitor: {enabled: true}, prometheusRule: {enabled: true}}")
	spec := func(name string) string {
		text, _ := yaml.Marshal(getObject[*unstructured.Unstructured](t, m, name).Object["spec"]) // it was YAML before
		return string(text)
	}
	monitor := parseYAML[struct {
		Selector  metav1.LabelSelector
		Endpoints []map[string]any
	}](t, spec("ServiceMonitor/lockkeeper"))
	for name, want := range map[string]bool{"Service/lockkeeper-members": true, "Service/lockkeeper": false} {
		service := getObject[*corev1.Service](t, m, name)
		hasPort := slices.ContainsFunc(service.Spec.Ports, func(p corev1.ServicePort) bool { return p.Name == monitor.Endpoints[0]["port"] })
		if got := hasPort && selects(t, &monitor.Selector, service.Labels); got != want {
			t.Errorf("Prometheus scrapes %s: %t", name, got)
		}
	}

	file := filepath.Join(t.TempDir(), "rules.yaml")
	writeFile(t, file, spec("PrometheusRule/lockkeeper"))
	runProgram(t, nil, "promtool", "check", "rules", file)
	rules := parseYAML[alertFile](t, readText(t, file)).Groups[0].Rules
	if want := len(parseYAML[alertFile](t, alerts).Groups[0].Rules); len(rules) != want {
		t.Errorf("the chart has %d alerts; want %d", len(rules), want)
	}
	for _, rule := range rules {
		if strings.Count(rule.Expr, "{") != strings.Count(rule.Expr, `{job="lockkeeper",namespace="locks",service="lockkeeper-members"`) {
			t.Errorf("%s also reads the metrics of other clusters: %s", rule.Alert, rule.Expr)
		}
	}
}
