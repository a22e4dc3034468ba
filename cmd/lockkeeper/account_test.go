package main

import (
	"net/http"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/fakemember"
)

func TestAccountCreateStopsIfTheAccountCannotBeRead(t *testing.T) {
	endpoint, requests := fakemember.Start(t, fakemember.Problem(http.StatusInternalServerError, `{"status":500,"code":"internal","title":"Internal error"}`))
	_, err := command(t, endpoint, "account", "create", "billing", "--role", "user", "--names", "orders")
	if err == nil || !strings.Contains(err.Error(), "Internal error") || requests.Load() != 1 {
		t.Errorf("after %d requests, the error is %v; want the one of the first request", requests.Load(), err)
	}
}
