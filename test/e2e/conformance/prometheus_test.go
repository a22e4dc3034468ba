//go:build linux

package conformance

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// alertTime replaces the ten minutes over which our rules compute a rate, and for which an alert is pending.
const alertTime = 2 * time.Second

const prometheusConfig = `global: {scrape_interval: 250ms, evaluation_interval: 250ms}
rule_files: [alerts.yaml]
scrape_configs: [{job_name: lockkeeper, static_configs: [{targets: [%q]}]}]
`

// A prometheus is a Prometheus server that scrapes the first member, and evaluates our rules.
type prometheus struct {
	scene   *scene
	address string
}

func (s *scene) startPrometheus() *prometheus {
	s.t.Helper()
	skiptest.RequirePrograms(s.t, "prometheus")
	rules, err := os.ReadFile(filepath.Join(repository, "deploy", "monitoring", "alerts.yaml"))
	s.require(err)
	dir := s.t.TempDir()
	for name, text := range map[string]string{
		"alerts.yaml":    strings.ReplaceAll(string(rules), "10m", alertTime.String()),
		"prometheus.yml": fmt.Sprintf(prometheusConfig, strings.TrimPrefix(s.cluster.Endpoints()[0], "http://")),
	} {
		s.require(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	p := &prometheus{scene: s, address: fmt.Sprint("127.0.0.1:", freeport.Ports(s.t, 1)[0])}
	s.launch(client{name: "prometheus", command: []string{
		"prometheus", "--config.file", filepath.Join(dir, "prometheus.yml"), "--storage.tsdb.path", filepath.Join(dir, "data"),
		"--web.listen-address", p.address,
	}}, newTrace(s.t, "prometheus"))
	s.eventually("Prometheus is ready", func() bool {
		resp, err := httpcall.Send(s.t.Context(), httpcall.Request{URL: "http://" + p.address + "/-/ready"})
		return err == nil && resp.StatusCode == http.StatusOK
	})
	return p
}

// query returns the labels of the series that an expression has now. Subtests may call it.
func (p *prometheus) query(expression string) (series []map[string]string) {
	t := p.scene.t
	t.Helper()
	var answer struct {
		Data struct {
			Result []struct{ Metric map[string]string }
		}
	}
	request := httpcall.Request{URL: "http://" + p.address + "/api/v1/query?query=" + url.QueryEscape(expression)}
	resp, err := httpcall.Send(t.Context(), request)
	if err != nil || resp.StatusCode != http.StatusOK || json.Unmarshal(resp.Body, &answer) != nil {
		t.Errorf("the query %s = %s, %v", expression, resp.Body, err)
	}
	for _, result := range answer.Data.Result {
		series = append(series, result.Metric)
	}
	return series
}

// alerts returns the names of the alerts that have fired since the start. It leaves out the alert about slow commits, which
// one slow fsync can raise in so short a test.
func (p *prometheus) alerts() (names []string) {
	p.scene.t.Helper()
	for _, labels := range p.query(`last_over_time(ALERTS{alertstate="firing",alertname!="LockkeeperSlowCommits"}[1h])`) {
		names = append(names, labels["alertname"])
	}
	return names
}
