package sidecar

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

// The test of imports cannot see a reference within this package.
func TestUpstreamHasNoPointerBack(t *testing.T) {
	own := []reflect.Type{reflect.TypeFor[Limits]()}
	for field := range reflect.TypeFor[upstream]().Fields() {
		if strings.Contains(field.Type.String(), "sidecar.") && !slices.Contains(own, field.Type) {
			t.Errorf("upstream.%s has the type %v; pass it the values that it needs instead", field.Name, field.Type)
		}
	}
}
