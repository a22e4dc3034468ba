package membertest

import (
	"context"
	"errors"
	"flag"
	"os"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// WaitForever is the wait time that lets a request wait without a limit.
const WaitForever = -1

// UseFewerRapidChecks lowers the default number of cases of the package's property tests from 100 to 25, because a case
// with real members is slow. Call it in TestMain. The flag -rapid.checks, which "make soak" sets, and the variable
// RAPID_CHECKS take precedence.
func UseFewerRapidChecks() {
	if checks := flag.Lookup("rapid.checks"); checks != nil && os.Getenv("RAPID_CHECKS") == "" {
		_ = checks.Value.Set("25") // any number is valid
	}
}

// StepContext returns a context for one step of a test, with enough time for a slow machine.
func StepContext(tb testing.TB) context.Context {
	tb.Helper()
	return Context(tb, quorumtest.WaitTimeout)
}

// OpenSession opens a session with a TTL of one minute, longer than a test needs it.
func OpenSession(tb testing.TB, m *Member) lease.ID {
	tb.Helper()
	s, err := m.Sessions.Open(StepContext(tb), lease.Options{TTL: time.Minute})
	if err != nil {
		tb.Fatalf("open a session at %s: %v", m.Name(), err)
	}
	return s.Session.ID
}

// SubmitAsZooKeeper submits operations on znodes directly to the store, as the ZooKeeper API does, and
// returns the result of each.
func SubmitAsZooKeeper(tb testing.TB, m *Member, id lease.ID, ops ...znode.Op) []znode.Result {
	tb.Helper()
	out, err := m.Store.Do(StepContext(tb), &znode.Request{Session: id, Ops: ops})
	if err != nil || out.Code != znode.OK {
		tb.Fatalf("submit %+v: code %v, error %v", ops, out.Code, err)
	}
	return out.Results
}

// CheckError fails the test unless errors.Is(err, want). The failure message begins with the action.
func CheckError(tb testing.TB, action string, err, want error) {
	tb.Helper()
	if !errors.Is(err, want) {
		tb.Errorf("%s: error = %v; want %v", action, err, want)
	}
}

// CheckInputError fails the test unless err is a [lease.InputError] about the field, with a suggested fix.
func CheckInputError(tb testing.TB, err error, field string) {
	tb.Helper()
	if e, ok := errors.AsType[*lease.InputError](err); !ok || e.Field != field || e.Fix == "" {
		tb.Errorf("error = %v; want an input error about %s with a fix", err, field)
	}
}

// Receive returns the next value from a channel, and fails the test if none arrives in time.
func Receive[T any](tb testing.TB, name string, from <-chan T) (v T) {
	tb.Helper()
	select {
	case v = <-from:
	case <-time.After(quorumtest.WaitTimeout):
		tb.Fatalf("timed out waiting for %s", name)
	}
	return v
}
