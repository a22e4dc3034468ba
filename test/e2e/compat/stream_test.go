//go:build linux

package compat

import (
	"path/filepath"
	"testing"

	"github.com/bufbuild/protocompile"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
)

// TestStreamMessagesRemain compares the protocol buffers of the stream with those of the last release. Each
// message, field and enum value must still exist with the same number and type.
func TestStreamMessagesRemain(t *testing.T) {
	t.Parallel()
	r := buildtest.Release(t)
	old, now := parseStream(t, r.Tree), parseStream(t, sourceTree)
	for i := range old.Enums().Len() {
		enum := old.Enums().Get(i)
		current := now.Enums().ByName(enum.Name())
		for j := range enum.Values().Len() {
			value := enum.Values().Get(j)
			if current == nil || current.Values().ByNumber(value.Number()) == nil {
				t.Errorf("the value %s = %d of %s is missing", value.Name(), value.Number(), enum.Name())
			}
		}
	}
	for i := range old.Messages().Len() {
		message := old.Messages().Get(i)
		current := now.Messages().ByName(message.Name())
		if current == nil {
			t.Errorf("the message %s is missing", message.Name())
			continue
		}
		for j := range message.Fields().Len() {
			field := message.Fields().Get(j)
			same := current.Fields().ByNumber(field.Number())
			if same == nil || same.Kind() != field.Kind() || same.Cardinality() != field.Cardinality() {
				t.Errorf("the field %s = %d of %s is missing or has another type", field.Name(), field.Number(), message.Name())
			}
		}
	}
}

// parseStream parses stream.proto in a source tree.
func parseStream(t *testing.T, tree string) protoreflect.FileDescriptor {
	t.Helper()
	c := protocompile.Compiler{Resolver: &protocompile.SourceResolver{ImportPaths: []string{filepath.Join(tree, "httpapi", "wire")}}}
	files, err := c.Compile(t.Context(), "stream.proto")
	if err != nil {
		t.Fatal(err)
	}
	return files[0]
}
