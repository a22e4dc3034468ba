package replication

import (
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/rule"
)

// ruleCases has a row for each rule of the protocol. Without the rule, the simulation must find an
// accident: a violated guarantee.
var ruleCases = []struct {
	name    string
	rules   rule.Set
	profile profile
	scene   scene
	want    string // part of the accident's text; empty: any accident
}{
	{name: "no guard", want: "decided twice", rules: rule.All.Without(rule.GuardBatches), profile: evenProfile},
	{name: "the guard is read from the tree", want: "decided twice", rules: rule.All.Without(rule.RememberGuard), profile: evenProfile},
	{name: "an unknown outcome counts as not committed", rules: rule.All.Without(rule.KeepUnknownOutcomes), profile: evenProfile},
	{name: "a rejection is sent before its batch is committed", rules: rule.All.Without(rule.CommitRejections), profile: evenProfile},
	{name: "a rejection is not committed", rules: rule.All.Without(rule.LogRejections), profile: evenProfile},
	{name: "a takeover happens only when leadership is gained", rules: rule.All.Without(rule.TakeOverWheneverNeeded), profile: evenProfile},
	{name: "the leader serves before its epoch is applied", rules: rule.All.Without(rule.ServeAfterApply), profile: evenProfile},
	{name: "the leader serves because the epoch has its name", rules: rule.All.Without(rule.ServeInNewEpoch), profile: evenProfile},
	{name: "a takeover keeps the queue", scene: queuedAtTakeover, want: "twice", rules: rule.All.Without(rule.DropQueueAtTakeover), profile: evenProfile},
	{name: "a stream is welcomed by a leader that does not serve, and a takeover ignores new batches", rules: rule.All.Without(rule.AcceptStreamsWhileServing, rule.GuardTakeovers), profile: evenProfile},
	{name: "a stream is welcomed while requests are in flight", rules: rule.All.Without(rule.AcceptStreamsAfterInflight), profile: evenProfile},
	{name: "messages of an older stream are accepted", rules: rule.All.Without(rule.IgnoreOldStreams), profile: evenProfile},
	{name: "an older stream's queue is kept", rules: rule.All.Without(rule.DropOldRequests), profile: evenProfile},
	{name: "an incarnation is reused", rules: rule.All.Without(rule.NewIncarnation), profile: evenProfile.with(map[int]int{stepCrash: 2})},
	{name: "the member does not wait for the welcome's revision", rules: rule.All.Without(rule.ResendAfterCatchUp), profile: evenProfile},
	{name: "the leader repeats requests too", rules: rule.All.Without(rule.ResendOnlyFromMember), profile: evenProfile},
	{name: "a batch is evaluated without the previous one", rules: rule.All.Without(rule.EvaluateAfterPreviousBatch), profile: evenProfile},
	{name: "requests that were not committed return to the tail", rules: rule.All.Without(rule.RequeueAtHead), profile: evenProfile.with(map[int]int{stepDrop: 5})},
	{name: "the session's owner is not checked", rules: rule.All.Without(rule.CheckOwner), profile: sessionProfile},
	{name: "a close does not see its own batch", rules: rule.All.Without(rule.CloseSeesOwnBatch), profile: sessionProfile},
	{name: "a session is used although its close is in the log", want: "is used after its close", rules: rule.All.Without(rule.RejectEndedSessions), profile: sessionProfile},
	{name: "an answer does not wait for the member's tree", rules: rule.All.Without(rule.AnswerAfterApply), profile: evenProfile},
	{name: "a takeover does not check semaphores", scene: grantsLeftOver, want: "never made", rules: rule.All.Without(rule.CheckSemaphores), profile: evenProfile},
	{name: "a member loads an unfinished checkpoint", want: "load", rules: rule.All.Without(rule.LoadWholeCheckpoint), profile: storageProfile},
	{name: "compaction removes batches that are not in the table", want: errGap.Error(), rules: rule.All.Without(rule.KeepLog), profile: storageProfile},
	{name: "a checkpoint counts as complete too early", want: "load", rules: rule.All.Without(rule.FinishCheckpointLast), profile: storageProfile},
	{name: "a checkpoint does not require its epoch", rules: rule.All.Without(rule.GuardCheckpoints), profile: storageProfile},
	{name: "a checkpoint's transaction can commit twice", rules: rule.All.Without(rule.GuardCheckpointProgress), profile: slowProfile},
	{name: "a checkpoint omits the keys of an unfinished one", want: "load", rules: rule.All.Without(rule.RepeatUnfinishedCheckpoint), profile: storageProfile},
	{name: "keepalives: the epoch is not checked", scene: deposedIdle, want: "two holders", rules: rule.All.Without(rule.CheckEpoch), profile: sessionProfile},
	{name: "keepalives: no read index", scene: deposed, want: "two holders", rules: rule.All.Without(rule.ConfirmKeepAlives), profile: sessionProfile},
	{name: "keepalives: confirmed by a running read index", scene: deposedReading, want: "two holders", rules: rule.All.Without(rule.ConfirmByLaterReadIndex), profile: sessionProfile},
	{name: "keepalives: confirmed before the tree has reached the read index", scene: deposedBehind, want: "two holders", rules: rule.All.Without(rule.ConfirmAfterApply), profile: sessionProfile},
	{name: "keepalives: confirmed from the log", scene: deposed, want: "two holders", rules: rule.All.Without(rule.ConfirmOnlyByLeader), profile: sessionProfile},
	{name: "keepalives: confirmed by an earlier batch", scene: deposedCommitting, want: "two holders", rules: rule.All.Without(rule.ConfirmByLaterBatch), profile: sessionProfile},
	{name: "a takeover keeps the last keepalives", scene: leadingAgain, want: "two holders", rules: rule.All.Without(rule.ResetKeepAlives), profile: sessionProfile},
	{name: "last keepalives become now before the epoch is committed", scene: slowTakeover, want: "two holders", rules: rule.All.Without(rule.ResetKeepAlivesAfterCommit), profile: sessionProfile},
	{name: "a takeover keeps closing marks", scene: closeNotCommitted, want: "two holders", rules: rule.All.Without(rule.ForgetClosingMarks), profile: sessionProfile},
	{name: "a takeover keeps unconfirmed keepalives", rules: rule.All.Without(rule.ForgetUnconfirmed), profile: sessionProfile},
	{name: "a takeover proposes closes again", scene: closeNotCommitted, want: "two holders", rules: rule.All.Without(rule.ForgetCloses), profile: sessionProfile},
	{name: "a closing session accepts keepalives", scene: closing, want: "two holders", rules: rule.All.Without(rule.IgnoreClosingSessions), profile: sessionProfile},
	{name: "expiry is reported before the close is committed", rules: rule.All.Without(rule.ReportExpiryAfterCommit), profile: sessionProfile},
	{name: "a deadline uses an old TTL", scene: longerTTL, want: "two holders", rules: rule.All.Without(rule.UseNewTTL), profile: sessionProfile},
	{name: "the deadlines of a batch's closed sessions are removed last", want: "deadlines", rules: rule.All.Without(rule.TrackSessionsInOrder), profile: reopenProfile},
	{name: "a session that is opened again inherits its deadline", scene: reopenedBeforeItsDeadline, want: "before its TTL", rules: rule.All.Without(rule.RenewReopenedSessions), profile: reopenProfile},
	{name: "a late request shortens the TTL", scene: lateRaise, want: "two holders", rules: rule.All.Without(rule.OnlyRaiseTTL), profile: sessionProfile},
	{name: "no grace", scene: lateReply, want: "two holders", rules: rule.All.Without(rule.AddGrace), profile: sessionProfile},
	{name: "ZooKeeper: replies are written without a recent keepalive", scene: zkDeposed, want: "two holders", rules: rule.All.Without(rule.HoldReplies), profile: sessionProfile},
	{name: "ZooKeeper: watch events are written without a recent keepalive", scene: zkDeposed, want: "two holders", rules: rule.All.Without(rule.HoldEvents), profile: sessionProfile},
	{name: "ZooKeeper: the age counts from the confirmation's arrival", scene: zkLateConfirm, want: "two holders", rules: rule.All.Without(rule.CountAgeFromSending), profile: sessionProfile},
	{name: "the client counts from the answer", scene: restLateConfirm, want: "two holders", rules: rule.All.Without(rule.CountTTLFromSending), profile: sessionProfile},
	{name: "the clock is read before the keepalive arrives", scene: silentHolder, want: "two holders", rules: rule.All.Without(rule.ReadClockAfterArrival), profile: sessionProfile},
}

// TestNoRaceRulesTakenOut disables one rule at a time and requires an accident. A load that stops at a batch out
// of order does not count, because it shows no violated guarantee.
func TestNoRaceRulesTakenOut(t *testing.T) {
	for _, c := range ruleCases {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			for i := range uint64(*simSearch) {
				seeds := seedsOf(*simSeed+i, simSteps)
				w := run(seeds, c.rules, c.profile, c.scene, false)
				if w.accident == "" || !strings.Contains(w.accident, c.want) || strings.Contains(w.accident, errBatchOrder.Error()) {
					continue
				}
				accident := w.accident
				if *simShrink {
					accident = describeAccident(seeds[:min(len(seeds), w.steps+2)], c.rules, c.profile, c.scene)
				}
				t.Logf("seed %d, %d runs: %s", *simSeed+i, i+1, accident)
				return
			}
			t.Errorf("no accident in %d runs: the rule is not needed, or the simulation cannot detect the accident", *simSearch)
		})
	}
}
