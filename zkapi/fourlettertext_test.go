package zkapi

import (
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
)

func TestConfReportsThePort(t *testing.T) {
	for _, listen := range []string{"127.0.0.1:2181", "[::1]:2181", "[::]:2181", ":2181"} {
		srv := New(Config{Store: store.New(store.Config{}), Sessions: lease.New(lease.Config{}), Listen: listen, DataDir: t.TempDir()})
		if text := srv.conf(); !strings.HasPrefix(text, "clientPort=2181\n") {
			t.Errorf("listening on %s: conf answered %q", listen, text)
		}
		if port := srv.configuration()["client_port"]; port != "2181" {
			t.Errorf("listening on %s: the command configuration has client_port %q", listen, port)
		}
	}
}
