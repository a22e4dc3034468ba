package access

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// entries returns the entries in a file.
func entries(t *testing.T, file string) (list []map[string]any) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		var entry map[string]any
		if err := json.Unmarshal([]byte(line), &entry); err != nil {
			t.Fatalf("line %q: %v", line, err)
		}
		list = append(list, entry)
	}
	return list
}

// droppedBy returns the log's metric.
func droppedBy(t *testing.T, a *AuditLog) float64 {
	t.Helper()
	r := prometheus.NewRegistry()
	a.Register(r)
	families, err := r.Gather()
	if err != nil || len(families) != 1 || families[0].GetName() != "lockkeeper_access_audit_dropped_total" {
		t.Fatalf("the metrics are %v, %v", families, err)
	}
	return families[0].GetMetric()[0].GetCounter().GetValue()
}

func TestAuditEntriesAreLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "audit.json")
		a := StartAudit(AuditChanges, file, slog.New(slog.DiscardHandler))
		reason := "stuck\n{\"action\":\"forged\"}\x1b[2J"
		a.Report(&Client{Accounts: []string{"ops", "b"}, Proof: Secret}, Entry{
			Protocol: "rest", Address: "192.0.2.7:5", Action: ForceRelease, Names: []string{"orders/42"}, Reason: reason, Token: 7, Result: Succeeded, Revision: 9,
		})
		a.Report(nil, Entry{Action: SetLimit, Names: []string{strings.Repeat("x", 2*maxTextBytes)}, Reason: strings.Repeat("x", 2*maxTextBytes)})
		a.Close()
		list := entries(t, file)
		if len(list) != 2 {
			t.Fatalf("the file has the entries %v; want 2", list)
		}
		want := map[string]any{
			"time": time.Now().UTC().Format(time.RFC3339Nano), "account": "ops", "proof": "secret", "protocol": "rest", "address": "192.0.2.7:5",
			"action": "force_release", "names": []any{"orders/42"}, "reason": reason, "token": 7.0, "result": "ok", "revision": 9.0,
		}
		if got := list[0]; fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("the entry is\n%v; want\n%v", got, want)
		}
		if got := list[1]; fmt.Sprint(got["names"], got["reason"]) != "[…]…" {
			t.Errorf("an entry with long texts is %.200v", got)
		}
		if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("the file has the mode %v, %v", info.Mode(), err)
		}
	})
}

func TestAuditCovers(t *testing.T) {
	for covers, want := range map[string]string{AuditOff: "", AuditChanges: "force_release login", AuditAll: "acquire close_session force_release login"} {
		var log bytes.Buffer // safe: read only after Close
		a := StartAudit(covers, "", slog.New(slog.NewTextHandler(&log, nil)))
		var got []string
		for _, action := range []string{"", Acquire, CloseSession, ForceRelease, Login} {
			if a.Covers(action) {
				got = append(got, action)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("--audit %s covers %q; want %q", covers, got, want)
		}
		a.Report(nil, Entry{Action: Login})
		a.Reopen()
		a.Close()
		if strings.HasSuffix(log.String(), " level=INFO msg=audit action=login\n") != (covers != AuditOff) {
			t.Errorf("--audit %s logs %q", covers, log.String())
		}
		if n := droppedBy(t, a); n != 0 {
			t.Errorf("--audit %s dropped %v entries", covers, n)
		}
	}
}

// An account that is refused all the time, for example because of a wrong setting, must not fill the disk.
func TestAuditLimitsRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "audit.json")
		a := StartAudit(AuditChanges, file, slog.New(slog.DiscardHandler))
		client := func(name string) *Client { return &Client{Accounts: []string{name}} }
		refuse := func(account string, times int) {
			for i := range times {
				a.Report(client(account), Entry{Action: fmt.Sprint(i + 1), Refused: true})
			}
			synctest.Wait()
		}
		refuse("busy", maxRefusals+30)
		refuse("other", 1)
		for range maxRefusals + 1 {
			a.Report(client("busy"), Entry{Action: SetLimit}) // not limited
		}
		synctest.Wait()
		if list := entries(t, file); len(list) != 2*maxRefusals+2 {
			t.Errorf("in the first second, the file has %d entries", len(list))
		}
		time.Sleep(time.Second + time.Millisecond)
		synctest.Wait()
		list := entries(t, file)
		if last := list[len(list)-1]; len(list) != 2*maxRefusals+3 || last["account"] != "busy" || last["count"] != 30.0 || last["action"] != "40" {
			t.Errorf("after a second, the last of %d entries is %v", len(list), last)
		}
		refuse("busy", maxRefusals+1)
		a.Close()
		if list := entries(t, file); len(list) != 3*maxRefusals+4 {
			t.Errorf("after the next second, the file has %d entries", len(list))
		}
	})
}

// A blockedWriter does not return before it is closed.
type blockedWriter struct{ called, closed chan struct{} }

func (w *blockedWriter) Write(p []byte) (int, error) {
	select {
	case w.called <- struct{}{}:
	default:
	}
	<-w.closed
	return len(p), nil
}

func TestAuditDropsEntriesIfItIsTooSlow(t *testing.T) {
	w := &blockedWriter{make(chan struct{}, 1), make(chan struct{})}
	var log strings.Builder
	a := StartAudit(AuditChanges, "", slog.New(slog.NewTextHandler(io.MultiWriter(w, &log), nil)))
	a.Report(nil, Entry{})
	<-w.called
	for range maxWaitingEntries + 3 {
		a.Report(nil, Entry{})
	}
	if n := droppedBy(t, a); n != 3 {
		t.Errorf("%v entries were dropped; want 3", n)
	}
	close(w.closed)
	a.Close()
	<-a.closed
	if !strings.Contains(log.String(), `could not be written in time" entries=3`) {
		t.Error("the log does not say how many entries were dropped")
	}
}

func TestAuditFileCannotBeWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer // safe: read only after synctest.Wait
		file := filepath.Join(t.TempDir(), "audit.json")
		if err := os.Symlink("/dev/full", file); err != nil { // a device of Linux
			t.Fatal(err)
		}
		a := StartAudit(AuditChanges, file, slog.New(slog.NewTextHandler(&log, nil)))
		for range 3 {
			a.Report(nil, Entry{})
			synctest.Wait()
		}
		if n, text := droppedBy(t, a), log.String(); n != 3 || strings.Count(text, "level=ERROR") != 1 || !strings.Contains(text, "no space left") {
			t.Errorf("with a full disk, %v entries were dropped, and the log is %q", n, text)
		}
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
		a.Report(nil, Entry{})
		a.Close()
		if len(entries(t, file)) != 1 || strings.Count(log.String(), "level=INFO") != 1 {
			t.Errorf("when the disk has space again, the log is %q", log.String())
		}
	})
}

func TestAuditFileCannotBeOpened(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		a := StartAudit(AuditChanges, t.TempDir(), slog.New(slog.NewTextHandler(&log, nil)))
		synctest.Wait()
		if !strings.Contains(log.String(), "correct --audit-file") {
			t.Errorf("at the start, the log is %q", log.String())
		}
		a.Report(nil, Entry{})
		a.Close()
		if n := droppedBy(t, a); n != 1 || strings.Count(log.String(), "\n") != 1 {
			t.Errorf("%v entries were dropped, and the log is %q", n, log.String())
		}
	})
}

func TestAuditFileIsRotated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "audit.json")
		a := StartAudit(AuditChanges, file, slog.New(slog.DiscardHandler))
		a.Report(nil, Entry{Action: "first"})
		synctest.Wait()
		if err := os.Rename(file, file+".1"); err != nil {
			t.Fatal(err)
		}
		a.Report(nil, Entry{Action: "second"})
		synctest.Wait()
		a.Reopen()
		synctest.Wait()
		a.Report(nil, Entry{Action: "third"})
		a.Close()
		if before, after := entries(t, file+".1"), entries(t, file); len(before) != 2 || len(after) != 1 || after[0]["action"] != "third" {
			t.Errorf("the files have the entries %v and %v", before, after)
		}
	})
}
