package server_test

import (
	"encoding/json"
	"log/slog"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// Log collectors drop an entry that has a key twice, or keep either value.
func TestLogEntriesHaveEachKeyOnce(t *testing.T) {
	t.Parallel()
	var log quorumtest.LogBuffer
	cfg := memberConfig(t, "m1")
	cfg.Logger = slog.New(slog.NewJSONHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	stop, stopped := runMember(t, cfg)
	quorumtest.Eventually(t, "the member is ready", func() bool { return readiness(cfg) == "ready" })
	stop()
	<-stopped

	for line := range strings.Lines(log.String()) {
		if key := repeatedKey(t, line); key != "" {
			t.Errorf("the key %s is repeated in %s", key, line)
		}
	}
	for _, want := range []string{`"component":"etcd"`, `"component":"quorum"`} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("no entry has %s", want)
		}
	}
}

// repeatedKey returns the first key that a JSON object has twice, or "".
func repeatedKey(t *testing.T, object string) string {
	t.Helper()
	d := json.NewDecoder(strings.NewReader(object))
	if _, err := d.Token(); err != nil {
		t.Fatal(err)
	}
	seen := map[json.Token]bool{}
	for d.More() {
		key, err := d.Token()
		if err != nil {
			t.Fatal(err)
		}
		if seen[key] {
			return key.(string)
		}
		seen[key] = true
		if err := d.Decode(new(json.RawMessage)); err != nil {
			t.Fatal(err)
		}
	}
	return ""
}
