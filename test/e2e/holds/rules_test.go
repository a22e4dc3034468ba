//go:build linux

package holds

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
)

// rulesVariable makes TestQuickReplacementsFitTheSources also run the changed builds, which takes some minutes.
const rulesVariable = "HOLDS_RULES"

const repository = "../../.."

// epochFiles have the rules of the SDK that only a sidecar needs.
var epochFiles = []string{"sdk/adopt.go", "sdk/attach.go", "sdk/loss.go"}

// missingRules each replace text that occurs once in a file of the member, the SDK or the sidecar.
var missingRules = []struct{ rule, file, old, new, failure string }{
	{
		rule: "a member reports an end unless it knows that the holder has asked for it",
		file: "lock/acquire/caller.go",
		old:  "return slices.ContainsFunc(n.Attempts(),", new: "return true || slices.ContainsFunc(n.Attempts(),",
		failure: "but the cluster has no such entry",
	},
	{
		rule: "keepalives confirm holds",
		file: "sdk/confirm.go",
		old:  "due = append(due, h)", new: "_ = h",
		failure: "more than a TTL after the loss",
	},
	{
		rule: "no call returns a hold whose release has begun",
		file: "sdk/grant.go",
		old:  "case old != nil, slices.Contains(", new: "case false && slices.Contains(",
		failure: "but the cluster has no such entry",
	},
	{
		rule: "a failed call cleans up",
		file: "sdk/cleanup.go",
		old:  "case k.acquires() && (", new: "case false && (",
		failure: "which the program does not know",
	},
	{
		rule: "interrupted work keeps its lock for the grace",
		file: "sdk/grace.go",
		old:  "time.Now().Add(grace)", new: "time.Now()",
		failure: "before the end of its grace",
	},
	{
		rule: "the sidecar watches each hold that it hands out",
		file: "sidecar/holds.go",
		old:  "if full {", new: "if true || full {",
		failure: "but the cluster has no such entry",
	},
	{
		rule:    "the sidecar hands out no hold of a session that it has given up",
		file:    "sidecar/sessions.go",
		old:     "former, id):\n\t\treturn nil, errSessionLost",
		new:     "former, id):\n\t\th.inherited = map[string]bool{id: false}", // or the check after a restart would refuse it
		failure: "in a session that it had given up",
	},
	{
		rule: "the sidecar hands out no hold after the caller has left",
		file: "sidecar/undo.go",
		old:  "run.approveGrant(ctx,", new: "run.approveGrant(context.WithoutCancel(ctx),",
		failure: "after the caller had left",
	},
	{
		rule: "the sidecar asks the leader about a grant that a release has overlapped",
		file: "sidecar/pendinggrant.go",
		old:  "!isNew || g.overlapped", new: "!isNew",
		failure: "after the answer to its release",
	},
	{
		rule: "the leader confirms a grant from an earlier epoch",
		file: "sdk/adopt.go",
		old:  "sent == c.epoch", new: "sent != restframe.Epoch{}",
		failure: "but the cluster has no such entry",
	},
	{
		rule: "the leader confirms a grant that arrives during an attach",
		file: "sdk/adopt.go",
		old:  " && s.phase == sessionAttached", new: "",
		failure: "although nothing was lost",
	},
	{
		rule: "the report of a loss begins an epoch",
		file: "sdk/loss.go",
		old:  "c.epoch.Advance()", new: "",
		failure: "but the cluster has no such entry",
	},
	{
		rule: "an attach begins an epoch",
		file: "sdk/attach.go",
		old:  "c.epoch.Advance()", new: "if k.frame.Kind == wire.Open { c.epoch.Advance() }", // or the zero epoch would match
		failure: "but the cluster has no such entry",
	},
	{
		rule: "the sidecar undoes a grant that it withholds",
		file: "sidecar/undo.go",
		old:  "if !result.succeeded() && p.mayHaveAcquired(result) {", new: "if false {",
		failure: "which the program does not know",
	},
	{
		rule: "the sidecar undoes only request ids of its own",
		file: "sidecar/proxyrequest.go",
		old:  `p.generateID("request_id")`,
		new: `p.generateID("request_id") } else { ` +
			`p.undo = newUndo(p.withAction(p.route.undo), p.session, "request_id", p.text("request_id"))`,
		failure: "but the cluster has no such entry",
	},
	{
		rule: "the sidecar hands out holds beyond its limit",
		file: "sidecar/holds.go",
		old:  "Limits.MaxHolds)\n\t\treturn nil, nil", new: "Limits.MaxHolds)\n\t\treturn nil, sdk.ErrReleased",
		failure: "although nothing was lost",
	},
	{
		rule: "the sidecar passes on grants in the application's own session",
		file: "sidecar/grant.go",
		old:  "p.undo == nil {\n\t\t\treturn nil", new: "p.undo == nil {\n\t\t\treturn errSessionLost",
		failure: "although nothing was lost",
	},
	{
		rule: "a draining sidecar reports the application's holds as lost",
		file: "sidecar/drain.go",
		old:  "t.event(Lost,", new: "t.event(Held,",
		failure: "but the cluster has no such entry",
	},
	{
		rule: "a draining sidecar closes no session whose holds may be in use",
		file: "sidecar/drain.go",
		old:  "session != nil && mayClose", new: "session != nil && (true || mayClose)",
		failure: "before its safe time",
	},
	{
		rule: "a draining sidecar closes no empty session",
		file: "sidecar/drain.go",
		old:  "run.awaitEmpty(unexpired, session)",
		new: `for ; unexpired.Err() == nil; clock.Sleep(unexpired, listInterval) { ` +
			`if isEmpty, err := run.isEmpty(unexpired, session); isEmpty || err != nil { return isEmpty, true } }`,
		failure: "which a member has confirmed",
	},
	{
		rule: "a draining sidecar withdraws no ticket",
		file: "sidecar/draintickets.go",
		old:  "for _, r := range list {",
		new: `for _, r := range list { if r.State == "waiting" { ` +
			`run.exchangeRelease(ctx, newTokenRelease(session.ID().String(), holdKey{r.Name, r.Token}, r.Permits)) }`,
		failure: "which a member has confirmed",
	},
	{
		rule: "a sidecar in doubt drains",
		file: "sidecar/drain.go",
		old:  "session != nil && !run.isAppGone()", new: "session != nil && stop.Err() != nil",
		failure: "before its safe time",
	},
	{
		rule: "no response promises more than max_hold leaves",
		file: "sidecar/maxhold.go",
		old:  "if len(p.limits) == 0 {", new: "if true {",
		failure: "more than max_hold leaves",
	},
	{
		rule: "a draining sidecar forwards releases",
		file: "sidecar/proxy.go",
		old:  "lifetime = run.releasing", new: "lifetime = run.ctx",
		failure: "has not forwarded the release",
	},
	{
		rule: "a release keeps the other holds of a one-shot session",
		file: "internal/model/znode/evalsession.go",
		old:  "case b.Rules.Off(rule.KeepOtherHolds):", new: "default:",
		failure: "want the other lock",
	},
}

// TestQuickReplacementsFitTheSources checks that each text of missingRules occurs once. Only with rulesVariable does it take the
// rules out of the product, one at a time, and expect TestProgramAndClusterAgree to fail for that reason.
func TestQuickReplacementsFitTheSources(t *testing.T) {
	for _, missing := range missingRules {
		t.Run(missing.rule, func(t *testing.T) {
			source, err := os.ReadFile(filepath.Join(repository, missing.file))
			if err != nil {
				t.Fatal(err)
			}
			if n := strings.Count(string(source), missing.old); n != 1 {
				t.Fatalf("%s contains %q %d times; adapt the replacement to the code", missing.file, missing.old, n)
			}
			if os.Getenv(rulesVariable) == "" {
				return
			}
			out, err := runChanged(t, missing.file, strings.Replace(string(source), missing.old, missing.new, 1), missing.failure)
			found := regexp.MustCompile(`seed \d+, sequence .*\n(.*\S.*\n)*?.*`+missing.failure+`.*`).FindAllString(out, -1)
			if err == nil || len(found) == 0 {
				t.Fatalf("without the rule, the test ends with %v; want the failure %q\n%s", err, missing.failure, out)
			}
			t.Logf("found in %d sequences, first in %s", len(found), found[0])
		})
	}
}

// runChanged runs TestProgramAndClusterAgree with a product in which a file has other content, until it has the failure.
func runChanged(t *testing.T, file, content, failure string) (output string, err error) {
	t.Helper()
	overlay := buildtest.Overlay(t, repository, map[string]string{file: content})
	program := filepath.Join(t.TempDir(), "lockkeeper")
	if err := buildtest.Run(repository, "go", "build", overlay, "-o", program, "./cmd/lockkeeper"); err != nil {
		t.Fatal(err)
	}
	test := exec.CommandContext(t.Context(), "go", "test", overlay, "-vet=off", "-count=1", "-run", "^TestProgramAndClusterAgree$", ".")
	test.Env = append(os.Environ(), "LK_TEST_PROGRAM="+program, stopVariable+"="+failure,
		fmt.Sprint(sidecarVariable, "=", strings.HasPrefix(file, "sidecar/") || slices.Contains(epochFiles, file)))
	out, err := test.CombinedOutput()
	return string(out), err
}
