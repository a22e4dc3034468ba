package sidecar

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestJSONEscapesControlCharacters(t *testing.T) {
	const text, want = "a\x7f\u009b\u2028b", `a\u007f\u009b\u2028b`
	response, problem := httptest.NewRecorder(), httptest.NewRecorder()
	writeJSON(response, http.StatusOK, text)
	refuse(problem, http.StatusBadRequest, "bad_request", text, "")
	for _, got := range []string{string((&Event{Why: text}).json()), response.Body.String(), problem.Body.String()} {
		if !strings.Contains(got, want) {
			t.Errorf("the JSON is %q; want it to contain %s", got, want)
		}
	}
}
