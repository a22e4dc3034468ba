//go:build linux

package deploy

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

var monitoringDir = filepath.Join(repositoryRoot, "deploy", "monitoring")

// An alertFile lists the fields that alerts.yaml may use.
type alertFile struct {
	Groups []struct {
		Name  string `json:"name"`
		Rules []struct {
			Alert       string            `json:"alert"`
			Expr        string            `json:"expr"`
			For         string            `json:"for"`
			Labels      map[string]string `json:"labels"`
			Annotations map[string]string `json:"annotations"`
		} `json:"rules"`
	} `json:"groups"`
}

// TestMonitoringUsesExportedMetrics checks that a real member exports every metric in the alerts, in the
// dashboard and in the documents for operators, and that the runbook describes exactly the alerts that
// exist.
func TestMonitoringUsesExportedMetrics(t *testing.T) {
	t.Parallel()
	expressions := map[string]string{}
	text, err := os.ReadFile(filepath.Join(monitoringDir, "alerts.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	var alerts alertFile
	if err := yaml.UnmarshalStrict(text, &alerts); err != nil {
		t.Fatal(err)
	}
	runbook, err := os.ReadFile(filepath.Join(repositoryRoot, "docs", "runbook.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, rule := range alerts.Groups[0].Rules {
		expressions[rule.Alert] = rule.Expr
		if !strings.Contains(string(runbook), "\n### "+rule.Alert+"\n") {
			t.Errorf("docs/runbook.md has no section about %s", rule.Alert)
		}
		if got, want := rule.Annotations["runbook"], "docs/runbook.md#"+strings.ToLower(rule.Alert); got != want {
			t.Errorf("%s has the runbook %q; want %q", rule.Alert, got, want)
		}
	}
	for _, name := range regexp.MustCompile(`\bLockkeeper[A-Z]\w+`).FindAllString(string(runbook), -1) {
		if expressions[name] == "" {
			t.Errorf("docs/runbook.md mentions the alert %s, which alerts.yaml does not have", name)
		}
	}

	metrics := exportedMetrics(t)
	label := regexp.MustCompile(`by \(([\w, ]+)\)|\{\{(\w+)\}\}`)
	name := regexp.MustCompile(`\b(lockkeeper|etcd)_[a-z_]+`)
	for _, q := range dashboardQueries(t) {
		expressions[q.panel] += " " + q.Expr
		metric := name.FindString(q.Expr)
		for _, found := range label.FindAllStringSubmatch(q.Expr+q.LegendFormat, -1) {
			for l := range strings.SplitSeq(found[1]+found[2], ", ") {
				if l != "instance" && !metrics[metric+"{"+l] { // Prometheus adds instance
					t.Errorf("%s uses the label %s, which %s does not have", q.panel, l, metric)
				}
			}
		}
	}
	for _, doc := range []string{
		"runbook.md", "cluster/operations.md", "cluster/capacity.md", "cluster/monitoring.md", "cluster/audit-log.md",
		"reference/capacity-reference.md", "reference/monitoring-reference.md",
	} {
		text, err := os.ReadFile(filepath.Join(repositoryRoot, "docs", doc))
		if err != nil {
			t.Fatal(err)
		}
		for _, metric := range name.FindAllString(string(text), -1) {
			// The documents use the name of a histogram, or a prefix that ends with an underscore.
			if !metrics[metric] && !metrics[metric+"_count"] && !strings.HasSuffix(metric, "_") {
				t.Errorf("docs/%s names %s, which no member exports", doc, metric)
			}
		}
	}
	for where, expr := range expressions {
		names := name.FindAllString(expr, -1)
		for _, metric := range names {
			if !metrics[metric] {
				t.Errorf("%s uses %s, which no member exports", where, metric)
			}
		}
		if len(names) == 0 && !strings.Contains(expr, "up{") {
			t.Errorf("%s uses no metric of Lockkeeper: %s", where, expr)
		}
	}
}

// A query is one query of the dashboard.
type query struct {
	panel              string
	Expr, LegendFormat string
}

func dashboardQueries(t *testing.T) (list []query) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(monitoringDir, "dashboard.json"))
	if err != nil {
		t.Fatal(err)
	}
	var board struct {
		Panels []struct {
			Title   string
			Targets []query
		}
	}
	if err := json.Unmarshal(text, &board); err != nil {
		t.Fatal(err)
	}
	for _, panel := range board.Panels {
		for _, q := range panel.Targets {
			q.panel = panel.Title
			list = append(list, q)
		}
	}
	return list
}

// TestDashboardQueriesAreValid lets promtool parse the queries, as the rules of a file.
func TestDashboardQueriesAreValid(t *testing.T) {
	t.Parallel()
	skiptest.RequirePrograms(t, "promtool")
	rules := "groups:\n- name: dashboard\n  rules:\n"
	for i, q := range dashboardQueries(t) {
		rules += fmt.Sprintf("  - {record: query%d, expr: %q}\n", i, strings.ReplaceAll(q.Expr, "$__rate_interval", "1m"))
	}
	file := filepath.Join(t.TempDir(), "rules.yaml")
	if err := os.WriteFile(file, []byte(rules), 0o600); err != nil {
		t.Fatal(err)
	}
	runProgram(t, nil, "promtool", "check", "rules", file)
}

// exportedMetrics runs a member and returns the names of the exported samples, and their labels as "name{label".
func exportedMetrics(t *testing.T) map[string]bool {
	t.Helper()
	ports := freeport.Ports(t, 4)
	address := func(i int) string { return fmt.Sprintf("127.0.0.1:%d", ports[i]) }
	member := exec.Command(lockkeeperBinary(t), "serve", "--data-dir", filepath.Join(t.TempDir(), "m"), "--zookeeper-listen", address(3),
		"--http-listen", address(0), "--client-listen", address(1), "--peer-listen", address(2), "--metrics-prefixes", "orders/")
	member.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := member.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = member.Process.Signal(syscall.SIGTERM)
		_ = member.Wait()
	})
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	call := func(args ...string) error {
		cmd := exec.CommandContext(ctx, lockkeeperBinary(t), args...)
		cmd.Env = append(os.Environ(), "LOCKKEEPER_ENDPOINTS="+address(0))
		return cmd.Run()
	}
	if !clustertest.Poll(ctx, paced(func() bool { return call("health", "--ready") == nil })) {
		t.Fatal("the member is not ready")
	}
	resp, err := httpcall.Send(ctx, httpcall.Request{URL: "http://" + address(0) + "/metrics"})
	if err != nil {
		t.Fatal(err)
	}
	checkFewSeries(t, string(resp.Body))
	known, label := map[string]bool{}, regexp.MustCompile(`[{,](\w+)="`)
	for line := range strings.SplitSeq(string(resp.Body), "\n") {
		if sample, _, _ := strings.Cut(line, " "); !strings.HasPrefix(line, "#") {
			sample, _, _ = strings.Cut(sample, "{")
			known[sample] = true
			for _, found := range label.FindAllStringSubmatch(line, -1) {
				known[sample+"{"+found[1]] = true
			}
		}
	}
	return known
}

// checkFewSeries checks the size of an idle member's metrics.
func checkFewSeries(t *testing.T, metrics string) {
	t.Helper()
	n := len(regexp.MustCompile(`(?m)^[a-z]`).FindAllString(metrics, -1))
	t.Logf("an idle member exports %d series in %d bytes", n, len(metrics))
	if n >= 1000 || !strings.Contains(metrics, "\ngrpc_server_handled_total{") || !strings.Contains(metrics, "\netcd_disk_backend_defrag_duration_seconds_bucket{") {
		t.Error("want fewer than 1,000 series, and at least one of each unused metric")
	}
}

// TestAlertRules runs promtool, which checks the alert rules and runs alerts_test.yaml. Each alert must
// have a test.
func TestAlertRules(t *testing.T) {
	t.Parallel()
	skiptest.RequirePrograms(t, "promtool")
	runProgram(t, nil, "promtool", "check", "rules", filepath.Join("deploy", "monitoring", "alerts.yaml"))
	runProgram(t, nil, "promtool", "test", "rules", filepath.Join("deploy", "monitoring", "alerts_test.yaml"))
	text, err := os.ReadFile(filepath.Join(monitoringDir, "alerts.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	tests, err := os.ReadFile(filepath.Join(monitoringDir, "alerts_test.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	for _, found := range regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(string(text), -1) {
		if !strings.Contains(string(tests), "alertname: "+found[1]+"\n") {
			t.Errorf("alerts_test.yaml has no test of %s", found[1])
		}
	}
}
