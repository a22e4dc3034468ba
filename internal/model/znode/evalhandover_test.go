package znode

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// Ids of queue entries.
var someIDs = []string{someID, "1" + someID[1:], "2" + someID[1:]}

// campaign returns the create of an election candidate. infix is the text after the id in its name.
func campaign(infix, id string) Op {
	op := sequential("/l/_c_" + id + infix)
	op.Node, op.Parents, op.Protected, op.Data = Ephemeral, true, id, []byte(id[:1])
	return op
}

func campaignWithAlias(id string) Op {
	op := campaign("-lock-", id)
	op.KazooAlias = true
	return op
}

func handOver(head, successor int64) Op {
	return Op{Kind: OpHandOver, Path: "/l", Czxid: head, Successor: successor}
}

// startCampaigns sends each operation in a session of its own, from 1 on, and returns the tokens.
func startCampaigns(w testTree, ops ...Op) []int64 {
	w.t.Helper()
	var tokens []int64
	for i, op := range ops {
		w.open(SessionID(i + 1))
		tokens = append(tokens, w.mustAs(SessionID(i+1), op).Stat.Czxid)
	}
	return tokens
}

func (w testTree) queue(dir string) []string {
	w.t.Helper()
	var names []string
	n, _ := w.tree.Get(dir)
	for name := range queueEntries(n) {
		names = append(names, name)
	}
	return names
}

func TestHandOverPassesTheLockToTheSuccessor(t *testing.T) {
	for _, infix := range []string{"-lock-", "-latch-"} {
		t.Run(infix, func(t *testing.T) {
			w := newTestTree(t)
			tokens := startCampaigns(w, campaign(infix, someIDs[0]), campaign(infix, someIDs[1]), campaign(infix, someIDs[2]))
			made := w.mustAs(1, handOver(tokens[0], tokens[2]))
			path := "/l/_c_" + someIDs[2] + infix + "0000000000"
			if made.Path != path || made.Stat.EphemeralOwner != 3 || made.Stat.Czxid <= tokens[2] {
				t.Errorf("created %+v; want %q of session 3 with a new token", made, path)
			}
			n, _ := w.tree.Get(path)
			if string(n.Data()) != "2" {
				t.Errorf("its data is %q; want that of the successor", n.Data())
			}
			want := []string{"_c_" + someIDs[2] + infix + "0000000000", "_c_" + someIDs[1] + infix + "0000000001"}
			if diff := cmp.Diff(want, w.queue("/l")); diff != "" {
				t.Errorf("queue (-want +got):\n%s", diff)
			}
			w.mustReject(ErrNotHolder, Request{Session: 1, Ops: []Op{handOver(tokens[0], tokens[1])}})
			w.mustReject(ErrNotHolder, Request{Session: 3, Ops: []Op{handOver(tokens[2], tokens[1])}})
			second := w.stat("/l/" + want[1])
			if second.Czxid <= made.Stat.Czxid || second.EphemeralOwner != 2 {
				t.Errorf("the other waiter has %+v; want a token above %d", second, made.Stat.Czxid)
			}
			w.mustAs(3, handOver(made.Stat.Czxid, second.Czxid))
			w.must(Op{Kind: OpCloseSession, Session: Session{ID: 2}})
			if left := w.queue("/l"); len(left) != 0 {
				t.Errorf("left in the queue: %q", left)
			}
		})
	}
}

func TestInvalidHandOversAreRejected(t *testing.T) {
	w := newTestTree(t)
	tokens := startCampaigns(w, campaign("-lock-", someIDs[0]), campaign("-lock-", someIDs[1]))
	for _, test := range []struct {
		name string
		by   SessionID
		op   Op
		want Code
	}{
		{"request without a session", 0, handOver(tokens[0], tokens[1]), ErrNotHolder},
		{"request of another session", 2, handOver(tokens[0], tokens[1]), ErrNotHolder},
		{"request of an unknown session", 9, handOver(tokens[0], tokens[1]), ErrSessionExpired},
		{"request of a waiter", 2, handOver(tokens[1], tokens[0]), ErrNotHolder},
		{"unknown token", 1, handOver(tokens[0]+1000, tokens[1]), ErrNotHolder},
		{"unknown successor", 1, handOver(tokens[0], tokens[1]+1000), ErrNoNode},
		{"successor is the holder", 1, handOver(tokens[0], tokens[0]), ErrBadArguments},
		{"no token", 1, handOver(0, tokens[1]), ErrBadArguments},
		{"no successor", 1, handOver(tokens[0], 0), ErrBadArguments},
		{"nowhere", 1, Op{Kind: OpHandOver, Path: "/none", Czxid: 1, Successor: 2}, ErrNotHolder},
		{"invalid path", 1, Op{Kind: OpHandOver, Path: "l", Czxid: 1, Successor: 2}, ErrBadArguments},
		{"root", 1, Op{Kind: OpHandOver, Path: "/", Czxid: 1, Successor: 2}, ErrBadArguments},
	} {
		t.Run(test.name, func(t *testing.T) {
			before := w.queue("/l")
			code, _ := w.do(Request{Session: test.by, Ops: []Op{test.op}})
			if code != test.want {
				t.Errorf("code %v; want %v", code, test.want)
			}
			if diff := cmp.Diff(before, w.queue("/l")); diff != "" {
				t.Errorf("the queue has changed (-before +after):\n%s", diff)
			}
		})
	}
	w.must(Op{Kind: OpOpenSession, Session: Session{ID: 5, Labels: map[string]string{"door": "zookeeper"}}})
	for _, immovable := range []struct {
		name string
		by   SessionID
		op   Op
	}{
		{"kazoo's name", 2, func() Op { op := sequential("/l/x__lock__"); op.Node = Ephemeral; return op }()},
		{"an id that is no UUID", 2, func() Op { op := sequential("/l/_c_u-lock-"); op.Node = Ephemeral; return op }()},
		{"an entry without a session", 2, func() Op { op := ttl("/l/_c_"+someIDs[2]+"-lock-", 1000); op.Sequential = true; return op }()},
		{"an entry of a ZooKeeper client", 5, campaign("-lock-", someIDs[2])},
	} {
		t.Run(immovable.name, func(t *testing.T) {
			path := w.mustAs(immovable.by, immovable.op).Path
			w.mustReject(ErrImmovable, Request{Session: 1, Ops: []Op{handOver(tokens[0], tokens[1])}})
			w.mustReject(ErrImmovable, Request{Session: 1, Ops: []Op{handOver(tokens[0], w.stat(path).Czxid)}})
			w.must(remove(path))
		})
	}
	t.Run("two entries with the same number", func(t *testing.T) {
		path := "/l/_c_" + someIDs[2] + "-lock-0000000000"
		w.mustAs(2, ephemeral(path))
		w.mustReject(ErrBadArguments, Request{Session: 1, Ops: []Op{handOver(tokens[0], tokens[1])}})
		w.must(remove(path))
	})
	t.Run("no permission", func(t *testing.T) {
		w.must(setACL("/l", ACL{PermRead, "world", "anyone"}))
		w.mustReject(ErrNoAuth, Request{Session: 1, Ops: []Op{handOver(tokens[0], tokens[1])}})
	})
}

func TestHandOverMovesAliases(t *testing.T) {
	w := newTestTree(t)
	tokens := startCampaigns(w, campaignWithAlias(someIDs[0]), campaignWithAlias(someIDs[1]))
	made := w.mustAs(1, handOver(tokens[0], tokens[1]))
	dir, _ := w.tree.Get("/l")
	want := []string{"_c_" + someIDs[1] + "-lock-0000000000", nameGroups[0][1].stem(someIDs[1]) + "0000000001"}
	if diff := cmp.Diff(want, dir.ChildNames()); diff != "" {
		t.Errorf("children (-want +got):\n%s", diff)
	}
	w.mustAs(2, remove(made.Path))
	if len(dir.ChildNames()) != 0 {
		t.Errorf("left in the queue: %q", dir.ChildNames())
	}
}

// A session that is being closed accepts no new znodes, so no member could apply a batch that recreates its waiter.
func TestHandOverRemovesAWaiterWhoseSessionIsClosing(t *testing.T) {
	w := newTestTree(t)
	w.batch.CloseLimit = 1
	tokens := startCampaigns(w, campaign("-lock-", idOf(1)), campaign("-lock-", idOf(2)), campaign("-lock-", idOf(3)))
	w.mustAs(2, Op{Kind: OpCloseSession}) // only begins to close it
	w.mustReject(ErrNoNode, Request{Session: 1, Ops: []Op{handOver(tokens[0], tokens[1])}})
	op := handOver(tokens[0], tokens[2])
	if leader := w.mustAs(1, op); leader.Stat.EphemeralOwner != 3 || len(w.queue(op.Path)) != 1 {
		t.Errorf("the queue is %q; want only the successor", w.queue(op.Path))
	}
}

// A hand-over uses several zxids, so it cannot share a request.
func TestHandOverMustBeTheOnlyOperation(t *testing.T) {
	w := newTestTree(t)
	tokens := startCampaigns(w, campaignWithAlias(someIDs[0]), campaignWithAlias(someIDs[1]))
	before := stateOf(w.tree, w.now)
	w.mustReject(ErrBadArguments, Request{Session: 1, Ops: []Op{handOver(tokens[0], tokens[1]), remove("/none")}})
	if diff := cmp.Diff(before, stateOf(w.tree, w.now)); diff != "" {
		t.Errorf("the tree has changed (-before +after):\n%s", diff)
	}
}

func TestHandOverMovesAtMostMaxMovedWaiters(t *testing.T) {
	w := newTestTree(t)
	w.open(1)
	head := w.mustAs(1, campaign("-lock-", someIDs[0])).Stat.Czxid
	last := int64(0)
	for i := range MaxMoved + 1 {
		last = w.zxid + 1
		w.evaluate(&Request{Session: 1, Ops: []Op{campaign("-lock-", fmt.Sprintf("%08d", i)+someID[8:])}})
	}
	w.commit(t)
	w.mustReject(ErrTooLarge, Request{Session: 1, Ops: []Op{handOver(head, last)}})
	w.mustAs(1, remove("/l/_c_"+fmt.Sprintf("%08d", 0)+someID[8:]+"-lock-0000000001"))
	made := w.mustAs(1, handOver(head, last))
	if n := len(w.queue("/l")); n != MaxMoved || w.zxid != made.Stat.Czxid+MaxMoved-1 {
		t.Errorf("%d entries in the queue, %d zxids used", n, w.zxid-made.Stat.Czxid+1)
	}
}

// drawHandOverRequest draws a request for a queue with hand-overs. tokens are those of its entries.
func drawHandOverRequest(t *rapid.T, tokens []int64) *Request {
	r := &Request{Session: SessionID(rapid.IntRange(1, 3).Draw(t, "session"))}
	token := func(label string) int64 {
		if len(tokens) == 0 || rapid.IntRange(0, 9).Draw(t, "any") == 0 {
			return rapid.Int64Range(0, 300).Draw(t, label)
		}
		return rapid.SampledFrom(tokens).Draw(t, label)
	}
	for range rapid.SampledFrom([]int{1, 1, 1, 1, 1, 2, 3}).Draw(t, "ops") {
		var op Op
		switch rapid.IntRange(0, 11).Draw(t, "action") {
		case 0, 1, 2, 10, 11:
			op = campaign(rapid.SampledFrom([]string{"-lock-", "-lock-", "-lock-", "-latch-"}).Draw(t, "infix"), rapid.SampledFrom(someIDs).Draw(t, "id"))
			op.KazooAlias = op.Path[len(op.Path)-6] == '-' && rapid.IntRange(0, 3).Draw(t, "aliases") == 0
		case 3:
			op = sequential("/l/x-lock-")
			op.Node = Ephemeral
		case 4:
			op = remove("/l/_c_" + rapid.SampledFrom(someIDs).Draw(t, "of") + "-lock-" + "000000000" + string(rune('0'+rapid.IntRange(0, 9).Draw(t, "number"))))
		case 5:
			op = set("/l/_c_"+rapid.SampledFrom(someIDs).Draw(t, "of")+"-lock-"+"000000000"+string(rune('0'+rapid.IntRange(0, 9).Draw(t, "number"))), "v")
		default:
			op = handOver(token("head"), token("successor"))
			if len(tokens) > 0 && rapid.Bool().Draw(t, "first") {
				op.Czxid = tokens[0]
			}
		}
		r.Ops = append(r.Ops, op)
	}
	return r
}

// queueTokens returns the tokens of the queue entries in order, and the session of the first one.
func queueTokens(b *Batch) (tokens []int64, head SessionID) {
	dir := b.find("/l")
	if dir == nil {
		return nil, 0
	}
	for n := range b.queue(dir) {
		if len(tokens) == 0 {
			head = n.Owner
		}
		tokens = append(tokens, n.Czxid)
	}
	return tokens, head
}

// The test evaluates the same requests on a tree that shows the previous batch, and on one that may not
// show it yet. It also checks each hand-over: the old holder requested it, the successor holds the lock,
// and the tokens grow along the queue.
func TestUnappliedPreviousBatchDoesNotChangeHandOvers(t *testing.T) {
	done := 0
	rapid.Check(t, func(t *rapid.T) {
		plain := newReplica()
		pipelined := &pipelinedReplica{replica: newReplica()}
		pipelined.previous = NewBatch(pipelined.tree)
		evaluate := func(req *Request) {
			before, head := queueTokens(plain.batch)
			last := plain.zxid
			want, got := plain.evaluate(req), pipelined.evaluate(req)
			if got != want {
				t.Fatalf("%+v: %v with the previous batch applied, %v without", req, want, got)
			}
			if len(req.Ops) != 1 || req.Ops[0].Kind != OpHandOver || want != OK {
				return
			}
			done++
			op := &req.Ops[0]
			after, _ := queueTokens(plain.batch)
			if head != req.Session || before[0] != op.Czxid || len(after) != len(before)-1 || after[0] <= last || after[len(after)-1] != plain.zxid {
				t.Fatalf("%+v of session %d, with the holder %d: tokens from %d to %d", op, req.Session, head, before, after)
			}
			for i := range after[1:] {
				if after[i+1] != after[i]+1 {
					t.Fatalf("%+v leaves the tokens %d; want consecutive ones", op, after)
				}
			}
		}
		for id := range SessionID(3) {
			evaluate(&Request{Ops: []Op{{Kind: OpOpenSession, Session: Session{ID: id + 1, Owner: Owner{Member: 1}}}}})
		}
		for range rapid.IntRange(1, 6).Draw(t, "batches") {
			for range rapid.IntRange(1, 10).Draw(t, "requests") {
				if rapid.IntRange(0, 3).Draw(t, "show") == 0 {
					pipelined.applyPrevious(t)
				}
				id := SessionID(rapid.IntRange(1, 3).Draw(t, "opened"))
				switch rapid.IntRange(0, 19).Draw(t, "kind") {
				case 0:
					if want, got := plain.batch.Expire(id, plain.zxid+1, plain.now), pipelined.batch.Expire(id, pipelined.zxid+1, pipelined.now); got != want {
						t.Fatalf("Expire(%d): %v with the previous batch applied, %v without", id, want, got)
					} else if want {
						plain.zxid++
						pipelined.zxid++
					}
				case 1, 2:
					evaluate(&Request{Ops: []Op{{Kind: OpOpenSession, Session: Session{ID: id, Owner: Owner{Member: 1}}}}})
				default:
					tokens, head := queueTokens(plain.batch)
					req := drawHandOverRequest(t, tokens)
					if head != 0 && rapid.Bool().Draw(t, "by the holder") {
						req.Session = head
					}
					evaluate(req)
				}
			}
			want := append([]Change(nil), plain.batch.Changes()...)
			plain.commit(t)
			plain.compare(t)
			if diff := cmp.Diff(want, pipelined.commitLater(t)); diff != "" {
				t.Fatalf("change lists with the previous batch applied (-) and without (+):\n%s", diff)
			}
			if diff := cmp.Diff(plain.nodes, pipelined.nodes); diff != "" {
				t.Fatalf("keys of znodes with the previous batch applied (-) and without (+):\n%s", diff)
			}
		}
		pipelined.applyPrevious(t)
		pipelined.compare(t)
		if diff := cmp.Diff(stateOf(plain.tree, plain.now), stateOf(pipelined.tree, pipelined.now)); diff != "" {
			t.Fatalf("trees with the previous batch applied (-) and without (+):\n%s", diff)
		}
	})
	if done == 0 {
		t.Error("no hand-over succeeded")
	}
}
