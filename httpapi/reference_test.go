package httpapi

import (
	"cmp"
	"iter"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

func TestGeneratedReferenceIsCurrent(t *testing.T) {
	const page = "../docs/reference/http-api-reference.md"
	var document yaml.Node
	if err := yaml.Unmarshal(openAPI(), &document); err != nil {
		t.Fatal(err)
	}
	want := referenceOf(specNode{node: document.Content[0], root: document.Content[0]})
	if os.Getenv("LK_UPDATE_DOCS") == "1" {
		if err := os.WriteFile(page, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(page); err != nil || string(got) != want {
		t.Errorf("%s differs from the OpenAPI description (%v); run 'make docs'", page, err)
	}
}

// A specNode is a part of the OpenAPI description. Unlike the types of package openapi3, it keeps the order of routes and
// fields. The zero value is a missing part.
type specNode struct{ node, root *yaml.Node }

func (n specNode) items() (list []specNode) {
	if n.node != nil {
		for _, item := range n.node.Content {
			list = append(list, specNode{item, n.root})
		}
	}
	return list
}

func (n specNode) entries() iter.Seq2[string, specNode] {
	return func(yield func(string, specNode) bool) {
		for pair := range slices.Chunk(n.items(), 2) {
			if !yield(pair[0].text(), pair[1]) {
				return
			}
		}
	}
}

// own returns the value of a key, without following a $ref.
func (n specNode) own(key string) specNode {
	for name, value := range n.entries() {
		if name == key {
			return value
		}
	}
	return specNode{}
}

// target returns the part to which the node's $ref points.
func (n specNode) target() specNode {
	ref, ok := strings.CutPrefix(n.own("$ref").text(), "#/")
	if !ok {
		return specNode{}
	}
	return specNode{n.root, n.root}.get(strings.Split(ref, "/")...)
}

// get follows a path of keys, also through each $ref.
func (n specNode) get(keys ...string) specNode {
	if len(keys) == 0 || n.node == nil {
		return n
	}
	if value := n.own(keys[0]); value.node != nil {
		return value.get(keys[1:]...)
	}
	return n.target().get(keys...)
}

func (n specNode) text(keys ...string) string {
	if found := n.get(keys...).node; found != nil {
		return strings.TrimSpace(found.Value)
	}
	return ""
}

var (
	wrappedLine = regexp.MustCompile(`([^\n])\n *([^\n -]|--)`)
	// codeWord matches code and targets of links. Outside these, it matches flags, routes and names such as request_id.
	codeWord = regexp.MustCompile("`[^`]*`" + `|\]\([^)]*\)|--\w[\w-]*|/v1/[\w/{}-]+|\w*_[\w-]+`)
)

// description returns the node's description as Markdown, with one line for each paragraph.
func (n specNode) description() string {
	return codeWord.ReplaceAllStringFunc(wrappedLine.ReplaceAllString(n.text("description"), "$1 $2"), func(word string) string {
		if word[0] == '`' || word[0] == ']' {
			return word
		}
		return "`" + word + "`"
	})
}

func isObjectSchema(schema specNode) bool {
	return schema.own("type").text() == "object" && schema.own("properties").node != nil
}

// linkTo returns a link to a heading of the reference.
func linkTo(text, heading string) string {
	return "[" + text + "](#" + strings.NewReplacer(" ", "-", "'", "", ",", "").Replace(strings.ToLower(heading)) + ")"
}

// typeOfSchema describes the values of a schema in a few words.
func typeOfSchema(schema specNode) string {
	if target := schema.target(); target.node != nil {
		if name := path.Base(schema.text("$ref")); isObjectSchema(target) {
			return linkTo(name, name+" object")
		}
		return typeOfSchema(target)
	}
	var values []string
	for _, value := range slices.Concat(schema.get("enum").items(), schema.get("type").items(), []specNode{schema.get("const")}) {
		if value.text() != "" {
			values = append(values, "`"+value.text()+"`")
		}
	}
	switch {
	case len(values) > 10: // the error codes, which have their table
		return "string"
	case len(values) > 0:
		return strings.Join(values, " or ")
	case schema.text("type") == "array":
		return "list of " + typeOfSchema(schema.get("items"))
	case schema.text("format") == "date-time":
		return "time"
	case strings.Contains(schema.text("pattern"), "|ms|"):
		return "duration"
	case schema.text("additionalProperties", "type") == "string":
		return "object of strings"
	}
	return schema.text("type")
}

// A referenceField is a parameter, or a field of a request or a response.
type referenceField struct{ name, kind, description string }

func newReferenceField(name string, schema specNode) referenceField {
	f := referenceField{name, typeOfSchema(schema), schema.description()}
	if value := schema.text("default"); value != "" {
		f.kind += ", default `" + value + "`"
	}
	return f
}

// fieldsOfSchema returns the fields of an object, and those of the unnamed objects in its lists.
func fieldsOfSchema(prefix string, schema specNode) (list []referenceField) {
	for name, property := range schema.get("properties").entries() {
		list = append(list, newReferenceField(prefix+name, property))
		if item := property.own("items"); isObjectSchema(item) {
			list = append(list, fieldsOfSchema(prefix+name+"[].", item)...)
		}
	}
	return list
}

// fieldsOfRequest returns the fields of an operation's body, and its other parameters.
func fieldsOfRequest(route, operation specNode) []referenceField {
	body := operation.get("requestBody", "content", "application/json", "schema")
	list := fieldsOfSchema("", body)
	for i, f := range list {
		if slices.ContainsFunc(body.get("required").items(), func(n specNode) bool { return n.text() == f.name }) {
			list[i].kind += ", required"
		}
	}
	for _, p := range slices.Concat(route.get("parameters").items(), operation.get("parameters").items()) {
		f := newReferenceField(p.text("name"), p.get("schema"))
		f.description = cmp.Or(p.description(), f.description)
		switch in := p.text("in"); {
		case in == "path" && p.target().node != nil: // an ordinary name, session or ticket
			continue
		case in != "query":
			f.kind = "in the " + in
		case body.get("properties", f.name).node != nil:
			continue
		case p.text("required") == "true":
			f.kind += ", required"
		}
		list = append(list, f)
	}
	return list
}

// A referenceWriter writes the reference as Markdown.
type referenceWriter struct {
	paragraphs []string
	explained  map[referenceField]string // the heading under which a field has its description
}

func (w *referenceWriter) add(paragraphs ...string) {
	w.paragraphs = append(w.paragraphs, slices.DeleteFunc(paragraphs, func(p string) bool { return p == "" })...)
}

// addFields lists the fields under a heading. It prints each description once, and links to it afterwards.
func (w *referenceWriter) addFields(heading string, list []referenceField) {
	var lines, plain, places []string
	repeated := map[string][]string{}
	for _, f := range list {
		name := "`" + f.name + "`"
		switch place := w.explained[f]; {
		case f.description == "":
			plain = append(plain, name+" ("+f.kind+")")
		case place != "":
			if repeated[place] == nil {
				places = append(places, place)
			}
			repeated[place] = append(repeated[place], name)
		default:
			w.explained[f] = heading
			lines = append(lines, "- "+name+" ("+f.kind+"): "+f.description)
		}
	}
	if len(plain) > 0 {
		lines = slices.Insert(lines, 0, "- "+strings.Join(plain, ", "))
	}
	var links []string
	for _, place := range places {
		links = append(links, linkTo(strings.Join(repeated[place], ", "), place))
	}
	if len(links) > 0 {
		lines = append(lines, "- As above: "+strings.Join(links, ", "))
	}
	w.add(strings.Join(lines, "\n"))
}

func (w *referenceWriter) addOperation(request string, route, operation specNode) {
	heading := operation.text("summary")
	w.add("### "+heading, "`"+request+"`", operation.description())
	w.addFields(heading, fieldsOfRequest(route, operation))
	for status, response := range operation.get("responses").entries() {
		if response.get("content", "application/problem+json").node != nil {
			continue
		}
		schema := response.get("content", "application/json", "schema")
		var list []referenceField
		if schema.target().node != nil {
			status += " with " + typeOfSchema(schema)
		} else {
			list = fieldsOfSchema("", schema)
		}
		for name, header := range response.get("headers").entries() {
			if header.target().node == nil { // the conventions explain the shared headers
				list = append(list, referenceField{name, "header", header.description()})
			}
		}
		w.add("Status " + status + ": " + response.description())
		w.addFields(heading, list)
	}
}

func (w *referenceWriter) addErrors(codes specNode) {
	rows := []string{"| code | status | exit | meaning | remedy |", "| --- | --- | --- | --- | --- |"}
	for code, e := range codes.entries() {
		cells := []string{"`" + code + "`", e.text("status"), e.text("exit"), e.text("meaning"), e.text("remedy")}
		rows = append(rows, "| "+strings.Join(cells, " | ")+" |")
	}
	w.add("## Errors", "Every error is a [Problem](#problem-object) with one of these codes. "+
		"*Exit* is the [exit code](cli.md#exit-codes) of commands that run no program. "+
		"The runbook has the [errors of streams and the sidecar](../runbook.md#error-codes).", strings.Join(rows, "\n"))
}

func titleOfTag(tag specNode) string {
	name := tag.text("name")
	return strings.ToUpper(name[:1]) + name[1:]
}

// referenceOf returns the text of docs/reference/http-api-reference.md.
func referenceOf(spec specNode) string {
	w := referenceWriter{explained: map[referenceField]string{}}
	contents := []string{"[Conventions](#conventions)"}
	for _, tag := range spec.get("tags").items() {
		contents = append(contents, linkTo(titleOfTag(tag), titleOfTag(tag)))
	}
	w.add("# HTTP API reference", "<!-- Generated by `make docs` from httpapi/openapi. Do not edit. -->",
		"This page lists each route with the fields of its request. [The guide](../programs/http-api.md) shows how to hold a lock safely, and has the "+
			"rules for [names](../programs/http-api.md#names). `GET /openapi.yaml` returns the OpenAPI 3.1 description, "+
			"which also has the range of each field and the errors of each route.",
		strings.Join(append(contents, "[Errors](#errors)", "[Objects](#objects)"), " · "))
	_, conventions, _ := strings.Cut(spec.get("info").description(), "## Conventions\n\n")
	w.add("## Conventions", conventions)
	for _, tag := range spec.get("tags").items() {
		w.add("## "+titleOfTag(tag), tag.description())
		for pattern, route := range spec.get("paths").entries() {
			for method, operation := range route.entries() {
				if method != "parameters" && operation.get("tags").items()[0].text() == tag.text("name") {
					w.addOperation(strings.ToUpper(method)+" "+pattern, route, operation)
				}
			}
		}
	}
	w.addErrors(spec.get("x-errors"))
	w.add("## Objects", "A field that does not apply is absent.")
	for name, schema := range spec.get("components", "schemas").entries() {
		if isObjectSchema(schema) {
			w.add("### "+name+" object", schema.description())
			w.addFields(name+" object", fieldsOfSchema("", schema))
		}
	}
	return strings.Join(w.paragraphs, "\n\n") + "\n"
}
