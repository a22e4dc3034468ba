package httpapi

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"go.yaml.in/yaml/v3"

	"github.com/lockkeeper/lockkeeper/test/kit/spectest"
)

// A valid description can still mislead code generators. These tests check the known causes. The suite
// test/e2e/generated runs the generators themselves.

func TestSpecSuitsGenerators(t *testing.T) {
	var document yaml.Node
	if err := yaml.Unmarshal(openAPI(), &document); err != nil {
		t.Fatal(err)
	}
	spec := specNode{node: document.Content[0], root: document.Content[0]}
	checkForGenerators(t, "#", spec)

	schemas := spec.get("components", "schemas")
	for name := range schemas.entries() {
		if other, ok := strings.CutPrefix(name, "New"); ok && schemas.own(other).node != nil {
			t.Errorf("rename the schema %s: in Go, that is the constructor of %s", name, other)
		}
	}
	for kind, components := range spec.get("components").entries() {
		if client := components.own("Client"); client.node != nil && client.own("x-go-name").node == nil {
			t.Errorf("%s/Client needs x-go-name: oapi-codegen declares a type with that name", kind)
		}
	}
	usesAccount := func(n specNode) bool { return n.own("account").node != nil }
	if spec.text("components", "securitySchemes", "account", "scheme") != "bearer" ||
		!slices.ContainsFunc(spec.get("security").items(), usesAccount) {
		t.Error("the routes need the bearer scheme account, or a client has no option for its secret")
	}
}

// checkForGenerators checks a part of the description, and all parts below it.
func checkForGenerators(t *testing.T, at string, n specNode) {
	t.Helper()
	if n.node.Kind != yaml.MappingNode {
		for i, item := range n.items() {
			checkForGenerators(t, at+"/"+strconv.Itoa(i), item)
		}
		return
	}
	has := func(key string) bool { return n.own(key).node != nil }
	_, err := strconv.ParseInt(n.text("maximum"), 10, 32)
	fits32Bits := err == nil
	switch {
	case n.own("type").text() == "integer" && n.text("format") != "int64" && !fits32Bits:
		t.Errorf("%s needs format int64 or a maximum below 2^31: a client gives it 32 bits", at)
	case n.own("in").text() == "query" && n.get("schema", "default").node != nil:
		t.Errorf("%s must name its default only in its description: a client sends it, even together with a body", at)
	case has("const"), has("enum") && !has("type"):
		t.Errorf("%s needs a type, and enum instead of const: a client has no type for it", at)
	}
	for key, value := range n.entries() {
		if has("$ref") && key != "$ref" && key != "description" {
			t.Errorf("%s has %s next to $ref, so a client can lose the other fields; use x-constraints", at, key)
		}
		if !strings.HasPrefix(key, "x-") {
			checkForGenerators(t, at+"/"+key, value)
		}
	}
}

// A client that rejects a later version's field would take a lock, and never learn its session.
func TestSpecAllowsNewFieldsInResponses(t *testing.T) {
	doc, err := openapi3.NewLoader().LoadFromData(openAPI())
	if err != nil {
		t.Fatal(err)
	}
	for name, response := range doc.Components.Responses {
		for _, media := range response.Value.Content {
			for object := range spectest.ObjectsIn(media.Schema.Value) {
				if allowed := object.AdditionalProperties.Has; allowed != nil && !*allowed {
					t.Errorf("the response %s has an object with additionalProperties: false", name)
				}
			}
		}
	}
}
