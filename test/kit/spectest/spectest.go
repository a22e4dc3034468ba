// Package spectest checks responses against the OpenAPI description.
package spectest

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"sync"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"
)

// registerEventStreams changes a table of openapi3filter, which has no mutex.
var registerEventStreams = sync.OnceFunc(func() {
	text := func(body io.Reader, _ http.Header, _ *openapi3.SchemaRef, _ openapi3filter.EncodingFn) (any, error) {
		b, err := io.ReadAll(body)
		return string(b), err
	}
	openapi3filter.RegisterBodyDecoder("text/event-stream", text)
})

// Load parses the description, and makes its responses strict.
func Load(description []byte) (*openapi3.T, error) {
	registerEventStreams()
	doc, err := openapi3.NewLoader().LoadFromData(description)
	if err != nil {
		return nil, err
	}
	return doc, tightenResponses(doc)
}

// CheckResponse fails the test unless the route's description allows the response to req.
func CheckResponse(t testing.TB, route *routers.Route, req *http.Request, status int, header http.Header, body []byte) {
	t.Helper()
	response := &openapi3filter.ResponseValidationInput{
		RequestValidationInput: &openapi3filter.RequestValidationInput{Request: req, Route: route},
		Status:                 status, Header: header, Options: &openapi3filter.Options{IncludeResponseStatus: true},
	}
	response.SetBodyBytes(body)
	if err := openapi3filter.ValidateResponse(t.Context(), response); err != nil {
		t.Errorf("%s %s: response %d %s does not match the description: %v", req.Method, req.URL, status, body, err)
	}
}

// tightenResponses adds the rules that would hinder a generated client: a response has only the described fields, and
// matches its x-constraints.
func tightenResponses(doc *openapi3.T) error {
	for _, schema := range doc.Components.Schemas {
		forbidUnknownFields(schema.Value)
	}
	for name, response := range doc.Components.Responses {
		for _, media := range response.Value.Content {
			forbidUnknownFields(media.Schema.Value)
			constraints, ok := media.Extensions["x-constraints"]
			if !ok {
				continue
			}
			var extra openapi3.Schema
			text, err := json.Marshal(constraints)
			if err := errors.Join(err, json.Unmarshal(text, &extra)); err != nil {
				return fmt.Errorf("read x-constraints of %s: %w", name, err)
			}
			media.Schema = openapi3.NewAllOfSchema(media.Schema.Value, &extra).NewRef()
		}
	}
	return nil
}

func forbidUnknownFields(s *openapi3.Schema) {
	for object := range ObjectsIn(s) {
		if object.AdditionalProperties.Has == nil {
			object.WithoutAdditionalProperties()
		}
	}
}

// ObjectsIn returns the schemas with fields, among s and its parts.
func ObjectsIn(s *openapi3.Schema) map[*openapi3.Schema]bool {
	if s.Items != nil {
		return ObjectsIn(s.Items.Value)
	}
	found := map[*openapi3.Schema]bool{}
	for _, property := range s.Properties {
		found[s] = true
		maps.Copy(found, ObjectsIn(property.Value))
	}
	return found
}
