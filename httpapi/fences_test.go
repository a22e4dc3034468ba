package httpapi

import (
	"fmt"
	"testing"
)

func TestOperatorListsAndDeletesItsFences(t *testing.T) {
	s, _ := newAccountServer(t)
	user := s.newAccount("user", `{"role":"user","names":["*"]}`)
	operator := s.newAccount("operator", `{"role":"operator","names":["b","d"]}`)
	for _, name := range []string{"a", "b", "c", "d/1", "e"} {
		s.send(user, "POST", "/v1/fences/"+name+"/check?token=5", "")
	}
	for _, step := range []struct {
		secret, method, path string
		status               int
		field, want          string
	}{
		{operator, "GET", "?limit=1", 200, "next", "b"},
		{operator, "GET", "?limit=1&after=b", 200, "fences", "[map[highest:5 name:d/1]]"},
		{operator, "GET", "?limit=1&after=b", 200, "next", "<nil>"},
		{user, "GET", "?prefix=c", 200, "fences", "[map[highest:5 name:c]]"},
		{user, "DELETE", "/b", 403, "code", "not_permitted"},
		{operator, "DELETE", "/a", 403, "code", "not_permitted"},
		{operator, "DELETE", "/b?token=4", 412, "highest", "5"},
		{operator, "DELETE", "/b?token=5", 200, "highest", "5"},
		{operator, "DELETE", "/b", 200, "highest", "0"},
		{operator, "DELETE", "/d/1", 200, "highest", "5"},
		{operator, "GET", "", 200, "fences", "[]"},
		{user, "POST", "/b/check?token=1", 200, "highest", "1"},
	} {
		status, body := s.send(step.secret, step.method, "/v1/fences"+step.path, "")
		if status != step.status || fmt.Sprint(body[step.field]) != step.want {
			t.Errorf("%s %s: %d %v; want %d with %s %s", step.method, step.path, status, body, step.status, step.field, step.want)
		}
	}
}
