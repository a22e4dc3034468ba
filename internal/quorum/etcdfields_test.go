package quorum_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestEtcdHasThePrivateFieldsThatWeRead(t *testing.T) {
	t.Parallel()
	var log quorumtest.LogBuffer
	cfg := quorumtest.Config(t, "m1")
	cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
	quorumtest.WaitReady(t, quorumtest.Start(t, cfg))
	if strings.Contains(log.String(), "build with the version of etcd") {
		t.Errorf("a field that etcdfields.go reads has moved:\n%s", &log)
	}
}
