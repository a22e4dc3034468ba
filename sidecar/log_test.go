package sidecar

import (
	"log/slog"
	"strings"
	"testing"
)

func TestLogOmitsEmptyFields(t *testing.T) {
	for want, e := range map[string]Event{
		"msg=app_present":                       {Event: AppPresent},
		"msg=app_gone why=exited":               {Event: AppGone, Why: "exited"},
		"msg=gained kind=lock name=a/b token=7": {Event: Gained, Kind: Lock, Name: "a/b", Token: 7},
	} {
		var log strings.Builder
		n, err := newNotifier(&Config{Logger: slog.New(slog.NewTextHandler(&log, nil))}, func(Event) {})
		if err != nil {
			t.Fatal(err)
		}
		n.publish(e)
		n.cancel()
		if !strings.HasSuffix(log.String(), " "+want+"\n") {
			t.Errorf("the log is %q; want %s", &log, want)
		}
	}
}
