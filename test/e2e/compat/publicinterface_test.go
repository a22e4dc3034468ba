//go:build linux

package compat

import (
	"bufio"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A publicInterface is the part of a member that programs rely on: its REST API and its metrics.
type publicInterface struct {
	api     *openapi3.T
	metrics map[string]metric // by name
}

// A metric has the properties of a metric that queries rely on.
type metric struct {
	kind   string // such as counter
	labels []string
}

func readInterface(t *testing.T, m *clustertest.Member) publicInterface {
	t.Helper()
	api, err := openapi3.NewLoader().LoadFromData([]byte(m.Get(t, "/openapi.yaml")))
	if err != nil {
		t.Fatal(err)
	}
	return publicInterface{api, parseMetrics(m.Get(t, "/metrics"))}
}

// checkKept reports everything in p that is missing or different in now.
func (p publicInterface) checkKept(t *testing.T, now publicInterface) {
	t.Helper()
	if len(p.metrics) < 50 || p.api.Paths.Len() < 20 {
		t.Errorf("the release has %d metrics and %d routes; want at least 50 and 20", len(p.metrics), p.api.Paths.Len())
	}
	for name, old := range p.metrics {
		m, ok := now.metrics[name]
		switch {
		case !ok:
			t.Errorf("the metric %s is missing", name)
		case m.kind != old.kind:
			t.Errorf("the metric %s is a %s; want a %s", name, m.kind, old.kind)
		case len(m.labels) > 0 && !slices.Equal(m.labels, old.labels):
			t.Errorf("the metric %s has the labels %v; want %v", name, m.labels, old.labels)
		}
	}
	for path, old := range p.api.Paths.Map() {
		item := now.api.Paths.Value(path)
		if item == nil {
			t.Errorf("the route %s is missing", path)
			continue
		}
		for method, operation := range old.Operations() {
			current := item.GetOperation(method)
			if current == nil {
				t.Errorf("the route %s %s is missing", method, path)
				continue
			}
			if strings.HasSuffix(path, "/acquire") || strings.HasSuffix(path, "/campaign") {
				operation.Responses.Delete("202") // the release describes this status, but never sends it
			}
			for _, problem := range operationProblems(operation, current) {
				t.Errorf("%s %s: %s", method, path, problem)
			}
		}
	}
}

func operationProblems(old, now *openapi3.Operation) (problems []string) {
	for _, p := range old.Parameters {
		if now.Parameters.GetByInAndName(p.Value.In, p.Value.Name) == nil {
			problems = append(problems, "the parameter "+p.Value.Name+" is missing")
		}
	}
	for _, p := range now.Parameters {
		if p.Value.Required && old.Parameters.GetByInAndName(p.Value.In, p.Value.Name) == nil {
			problems = append(problems, "the parameter "+p.Value.Name+" is new and required")
		}
	}
	if old.RequestBody != nil {
		if now.RequestBody == nil {
			return append(problems, "it no longer takes a body")
		}
		problems = append(problems, contentProblems("the request", old.RequestBody.Value.Content, now.RequestBody.Value.Content)...)
	}
	for status, response := range old.Responses.Map() {
		if !strings.HasPrefix(status, "2") {
			continue
		}
		current := now.Responses.Value(status)
		if current == nil {
			problems = append(problems, "the status "+status+" is missing")
			continue
		}
		problems = append(problems, contentProblems("the response", response.Value.Content, current.Value.Content)...)
	}
	return problems
}

func contentProblems(at string, old, now openapi3.Content) (problems []string) {
	for kind, media := range old {
		current := now[kind]
		if current == nil {
			problems = append(problems, at+" no longer has the type "+kind)
			continue
		}
		seen := map[*openapi3.Schema]bool{}
		problems = append(problems, schemaProblems(at, media.Schema, current.Schema, seen)...)
	}
	return problems
}

// schemaProblems reports fields and values of an old schema that are missing or have another type in a new
// one.
func schemaProblems(at string, old, now *openapi3.SchemaRef, seen map[*openapi3.Schema]bool) (problems []string) {
	if old == nil || old.Value == nil || seen[old.Value] {
		return nil
	}
	seen[old.Value] = true
	if now == nil || now.Value == nil {
		return []string{at + " no longer has a type"}
	}
	if kind := old.Value.Type; kind != nil && now.Value.Type != nil {
		for _, name := range *kind {
			if !slices.Contains(*now.Value.Type, name) {
				problems = append(problems, at+" has the type "+strings.Join(*now.Value.Type, " or ")+"; want "+name)
			}
		}
	}
	for _, value := range old.Value.Enum {
		if len(now.Value.Enum) > 0 && !slices.Contains(now.Value.Enum, value) {
			problems = append(problems, at+" can no longer be "+toJSON(value))
		}
	}
	current := properties(now)
	for name, property := range properties(old) {
		if current[name] == nil && property.Value.Deprecated { // the next release may remove such a field
			continue
		}
		if current[name] == nil {
			problems = append(problems, at+" no longer has the field "+name)
			continue
		}
		problems = append(problems, schemaProblems(at+"."+name, property, current[name], seen)...)
	}
	if old.Value.Items != nil {
		problems = append(problems, schemaProblems(at+"[]", old.Value.Items, now.Value.Items, seen)...)
	}
	return problems
}

// properties returns the fields of an object, including those of the schemas that it combines.
func properties(s *openapi3.SchemaRef) openapi3.Schemas {
	all := openapi3.Schemas{}
	if s == nil || s.Value == nil {
		return all
	}
	for _, part := range slices.Concat(s.Value.AllOf, s.Value.OneOf, s.Value.AnyOf) {
		for name, property := range properties(part) {
			all[name] = property
		}
	}
	for name, property := range s.Value.Properties {
		all[name] = property
	}
	return all
}

var labelPattern = regexp.MustCompile(`([a-z_]+)="`)

// parseMetrics parses Prometheus' text format. A metric has the labels of its first series.
func parseMetrics(exposition string) map[string]metric {
	all := map[string]metric{}
	current := ""
	for lines := bufio.NewScanner(strings.NewReader(exposition)); lines.Scan(); {
		line := lines.Text()
		if rest, ok := strings.CutPrefix(line, "# TYPE "); ok {
			name, kind, _ := strings.Cut(rest, " ")
			all[name], current = metric{kind: kind}, name
			continue
		}
		if m, ok := all[current]; ok && !strings.HasPrefix(line, "#") && m.labels == nil {
			m.labels = []string{}
			name, _, _ := strings.Cut(line, "} ")
			for _, found := range labelPattern.FindAllStringSubmatch(name, -1) {
				m.labels = append(m.labels, found[1])
			}
			all[current] = m
		}
	}
	return all
}
