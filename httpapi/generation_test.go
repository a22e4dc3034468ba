package httpapi

import (
	"fmt"
	"testing"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

func TestKeepAliveOfAnotherGenerationIsRejected(t *testing.T) {
	s, _ := newAccountServer(t)
	secret := s.newAccount("a", `{"role":"user","names":["orders"]}`)
	_, hold := s.send(secret, "POST", "/v1/locks/orders/enqueue", `{"ttl":"10m"}`)
	path := fmt.Sprintf("/v1/sessions/%s/keepalive", hold["session"])
	if status, body := s.send(secret, "POST", path, `{"generation":5}`); body["code"] != wire.CodeSessionMoved {
		t.Errorf("got %d %v; want %s", status, body, wire.CodeSessionMoved)
	}
}
