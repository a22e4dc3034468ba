package httpapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestMisplacedConditionIsRejected(t *testing.T) {
	const get, put, post, del = http.MethodGet, http.MethodPut, http.MethodPost, http.MethodDelete
	a := newFixture().start(t)
	for _, tt := range []struct {
		method, path, body string
		header             []string
		rejected           string // the field in the error; empty: the request succeeds
	}{
		{del, "data/a", `{"if_token": 9, "lock": "b"}`, nil, "if_token"},
		{del, "data/a", `{"reason": "x", "version": 3}`, nil, "version"},
		{del, "data/a", `lock=b&if_token=9`, nil, "lock"},
		{del, "data/a", `{"params": {"ifToken": 9}}`, nil, "if_token"},
		{del, "data/a", `{token: null}`, nil, "if_token"},
		{del, "data/a?lock=b&if_token=9", `{"version": 3}`, nil, "version"},
		{del, "data/a?version=4", `{"version": 3}`, nil, "version"},
		{get, "data/a", `{"consistency": "linearizable"}`, nil, "consistency"},
		{get, "locks/a", `min_revision=5`, nil, "min_revision"},
		{put, "data/a", "", []string{"If-None-Match", "*"}, "If-None-Match"},
		{put, "data/a", "", []string{"If-Match", `"3"`}, "If-Match"},
		{del, "data/a", "", []string{"If-Match", `"3"`}, "If-Match"},
		{post, "locks/a/release?force=true", "", []string{"If-Match", "9"}, "If-Match"},
		{del, "sessions/0000000000000007", "", []string{"Lockkeeper-Force-Close", "yes"}, "Lockkeeper-Force-Close"},

		{del, "data/a", `{}`, nil, ""},
		{del, "data/a", `any text`, nil, ""},
		{del, "data/a", `{"reason": "old version: 3", "csrf_token": "x"}`, nil, ""},
		{del, "data/a?lock=b/c&if_token=9", `{"lock": "b\/c", "if_token": 9}`, nil, ""},
		{del, "data/a", "", []string{"If-Match", "*"}, ""},
		{del, "sessions/0000000000000007", "", []string{"Lockkeeper-Force-Close", "True"}, ""},
		{get, "data/a", `{"version": 3}`, []string{"If-None-Match", `"3"`}, ""},
		{put, "data/a", `{"version": 3}`, []string{"Content-Type", "application/octet-stream"}, ""},
	} {
		t.Run(tt.method+" "+tt.path+" "+tt.body, func(t *testing.T) {
			request := httptest.NewRequestWithContext(t.Context(), tt.method, "/v1/"+tt.path, strings.NewReader(tt.body))
			if tt.header != nil {
				request.Header.Set(tt.header[0], tt.header[1])
			}
			answer := httptest.NewRecorder()
			a.Handler().ServeHTTP(answer, request) // do accepts only bodies that the OpenAPI description has
			if tt.rejected != "" {
				wantFields(t, answer, http.StatusBadRequest, map[string]any{"field": tt.rejected})
			} else if answer.Code != http.StatusOK {
				t.Errorf("status %d %s; want 200", answer.Code, answer.Body)
			}
		})
	}
}
