package wire_test

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"go/format"
	"os"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
)

var update = flag.Bool("update", false, "write messages.go")

// TestGeneratedCodeIsCurrent compares messages.go with the code that stream.proto yields. "go generate" runs it with
// -update.
func TestGeneratedCodeIsCurrent(t *testing.T) {
	want, err := format.Source(generate(t, compileProto(t)))
	if err != nil {
		t.Fatal(err)
	}
	if *update {
		if err := os.WriteFile("messages.go", want, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile("messages.go"); err != nil || !bytes.Equal(got, want) {
		t.Errorf("messages.go does not match stream.proto (%v); run: go generate ./httpapi/wire", err)
	}
}

// A goField is the Go code for one type of field. In encode and decode, FIELD stands for the field of the struct,
// and NUMBER for its number.
type goField struct{ goType, wireType, encode, decode string }

// goFields has the types that fields in stream.proto may have.
var goFields = map[string]goField{
	"int64":   {"int64", "typeVarint", "appendVarint(b, NUMBER, uint64(FIELD))", "FIELD = int64(v)"},
	"uint64":  {"uint64", "typeVarint", "appendVarint(b, NUMBER, FIELD)", "FIELD = v"},
	"bool":    {"bool", "typeVarint", "appendBool(b, NUMBER, FIELD)", "FIELD = v != 0"},
	"fixed64": {"uint64", "typeFixed64", "appendFixed64(b, NUMBER, FIELD)", "FIELD = binary.LittleEndian.Uint64(data)"},
	"string":  {"string", "typeBytes", "appendText(b, NUMBER, FIELD)", "FIELD, err = decodeText(data)"},
	"bytes":   {"[]byte", "typeBytes", "appendBytes(b, NUMBER, FIELD)", "FIELD = bytes.Clone(data)"},
	"Kind":    enum("Kind"),
	"State":   enum("State"),
	"Known":   enum("Known"),

	"map":             {"map[string]string", "typeBytes", "appendMap(b, NUMBER, FIELD)", "err = decodePair(data, &FIELD)"},
	"repeated string": {"[]string", "typeBytes", "appendTexts(b, NUMBER, FIELD)", "err = decodeTexts(data, &FIELD)"},
	// Protocol buffers require readers to accept lists of numbers both packed and unpacked.
	"repeated fixed64":   {"[]uint64", "typeBytes typeFixed64", "appendFixed64s(b, NUMBER, FIELD)", "err = decodeFixed64s(data, &FIELD)"},
	"repeated Contender": listOf("Contender", "MaxContenders"),
	"repeated HoldID":    listOf("HoldID", "MaxHolds"),
	"repeated Link":      listOf("Link", "MaxLinks"),
	"repeated Lost":      listOf("Lost", "MaxLost"),
}

func enum(name string) goField {
	return goField{name, "typeVarint", "appendVarint(b, NUMBER, uint64(FIELD))", "FIELD = " + name + "(v)"}
}

func listOf(name, limit string) goField {
	return goField{
		"[]" + name, "typeBytes",
		"appendList(b, NUMBER, FIELD, (*" + name + ").append)",
		"err = decodeElement(data, &FIELD, " + limit + ", (*" + name + ").decodeField)",
	}
}

// goFieldOf returns the code for a field, with FIELD and NUMBER replaced.
func goFieldOf(t *testing.T, field protoreflect.FieldDescriptor) goField {
	t.Helper()
	key := field.Kind().String()
	switch {
	case field.IsMap():
		key = "map"
	case field.Enum() != nil:
		key = string(field.Enum().Name())
	case field.Message() != nil:
		key = string(field.Message().Name())
	}
	if field.IsList() {
		key = "repeated " + key
	}
	f, ok := goFields[key]
	if !ok {
		t.Fatalf("%s has the type %q, which is missing in goFields", field.FullName(), key)
	}
	r := strings.NewReplacer("FIELD", "m."+goName(field), "NUMBER", fmt.Sprint(field.Number()))
	f.encode, f.decode = r.Replace(f.encode), r.Replace(f.decode)
	return f
}

// goName returns the name of a field in Go, such as "RequestID" for "request_id".
func goName(field protoreflect.FieldDescriptor) (name string) {
	if field.Name() == "expected_wait_ms" {
		return "ExpectedMS"
	}
	for word := range strings.SplitSeq(string(field.Name()), "_") {
		if word == "id" || word == "ms" || word == "ttl" || word == "uri" || word == "rest" {
			word = strings.ToUpper(word)
		}
		name += strings.ToUpper(word[:1]) + word[1:]
	}
	return name
}

// generate returns a struct, an encoder and a decoder for each message except Batch.
func generate(t *testing.T, file protoreflect.FileDescriptor) []byte {
	t.Helper()
	var b bytes.Buffer
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	line("// Code generated from stream.proto by \"go generate\". DO NOT EDIT.\n\npackage wire\n\nimport (\n\"bytes\"\n\"encoding/binary\"\n)")
	for i := range file.Messages().Len() {
		message := file.Messages().Get(i)
		if message.Name() == "Batch" {
			continue
		}
		fields := make([]protoreflect.FieldDescriptor, message.Fields().Len())
		line("\n%s\ntype %s struct {", comment(file.SourceLocations().ByDescriptor(message).LeadingComments), message.Name())
		for k := range fields {
			f := message.Fields().Get(k)
			fields[k] = f
			line("%s %s %s", goName(f), goFieldOf(t, f).goType, comment(file.SourceLocations().ByDescriptor(f).TrailingComments))
		}
		slices.SortFunc(fields, func(a, b protoreflect.FieldDescriptor) int { return cmp.Compare(a.Number(), b.Number()) })

		line("}\n\nfunc (m *%s) append(b []byte, number int) []byte {\nb, start := beginMessage(b, number)", message.Name())
		for _, f := range fields {
			line("b = %s", goFieldOf(t, f).encode)
		}
		line("return endMessage(b, start)\n}")

		line("\nfunc (m *%s) decodeField(tag int, v uint64, data []byte) (err error) {\nswitch tag {", message.Name())
		for _, f := range fields {
			var tags []string
			for wireType := range strings.FieldsSeq(goFieldOf(t, f).wireType) {
				tags = append(tags, fmt.Sprintf("%d<<3 | %s", f.Number(), wireType))
			}
			line("case %s:\n%s", strings.Join(tags, ", "), goFieldOf(t, f).decode)
		}
		line("}\nreturn err\n}")
	}
	return b.Bytes()
}

// comment returns the text of a comment in stream.proto as a Go comment.
func comment(text string) string {
	if text == "" {
		return ""
	}
	return "//" + strings.ReplaceAll(strings.TrimSuffix(text, "\n"), "\n", "\n//")
}
