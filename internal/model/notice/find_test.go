package notice

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

const ms = time.Millisecond

// quietCluster returns measurements of the leader "a" of three members that give no notice.
func quietCluster() *Measurements {
	return &Measurements{
		Member: "a", Leads: true, Election: time.Second, Heartbeat: 100 * ms,
		RoundTrips: map[string]time.Duration{"b": 100 * ms, "c": ms},
		Fsync:      map[string]time.Duration{"a": 10 * ms, "b": ms, "c": ms},
		Leaders:    []string{"a", "b"}, Paused: time.Second, ClockMoved: -time.Second,
		Certificates: []CertificateFile{{File: "a.crt", Left: 14*24*time.Hour + 1}},
		Issuer:       Issuer{URL: "https://example.com", Problem: "502", Failures: 2, HasKeys: true},
		Sessions:     []MemberSessions{{Member: "b", Open: 91, Late: 9}},
		Shares: Shares{
			Accounts: []AccountUse{{"ann", 8<<20 - 1, 79, 4 << 20, 15 << 20}, {"bob", 1, 1, 0, 13 << 20}},
			Bytes:    10 << 20, Sessions: 100, Fences: 3,
		},
	}
}

// Each case changes one value of a quiet cluster.
func TestEachRuleAtItsLimit(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(m *Measurements)
		want   []string // kind, member and text
	}{
		{"every value is at its limit", func(*Measurements) {}, nil},
		{"third change of the leader", func(m *Measurements) { m.Leaders = []string{"b", "a", "b"} }, []string{
			"leader_changes a: The leader has changed 3 times within 10 minutes, among a, b. The slowest disk is that of a, with a median of up to 10ms for an fsync. The slowest connection is that to b, with a round trip of 100ms.",
		}},
		{"a follower does not report the same changes", func(m *Measurements) { m.Leads, m.Leaders = false, []string{"b", "a", "b"} }, nil},
		{"fsyncs above 10 ms", func(m *Measurements) { m.Fsync["a"] = 11 * ms }, []string{"disk_slow a: An fsync takes 11ms at a, and usually 1ms at the other members."}},
		{"four times the others' fsyncs", func(m *Measurements) { m.Fsync = map[string]time.Duration{"a": 16 * ms, "b": 4 * ms, "c": 4 * ms} }, nil},
		{"more than four times", func(m *Measurements) { m.Fsync = map[string]time.Duration{"a": 17 * ms, "b": 4 * ms, "c": 4 * ms} }, []string{"disk_slow a: An fsync takes 17ms at a, and usually 4ms at the other members."}},
		{"no other member to compare with", func(m *Measurements) { m.Fsync = map[string]time.Duration{"a": time.Second} }, nil},
		{"a round trip of more than a tenth of --election", func(m *Measurements) { m.RoundTrips["b"] = 101 * ms }, []string{
			"election_timeout b: A round trip between a and b takes 101ms, which is too long for --election 1s.",
		}},
		{"a timer more than a second late", func(m *Measurements) { m.Paused = time.Second + ms }, []string{"member_paused a: a did not run for 1s."}},
		{"a clock set back by more than a second", func(m *Measurements) { m.ClockMoved = -time.Minute }, []string{"clock_jump a: The clock of a was set back by 1m."}},
		{"a clock set forward", func(m *Measurements) { m.ClockMoved = time.Hour }, []string{"clock_jump a: The clock of a was set forward by 1h."}},
		{"a certificate with 14 days left", func(m *Measurements) { m.Certificates[0].Left-- }, []string{"certificate a: The certificate a.crt of a expires in 14 days."}},
		{"an expired certificate", func(m *Measurements) { m.Certificates[0].Left = 0 }, []string{"certificate a: The certificate a.crt of a has expired."}},
		{"a certificate that cannot be read", func(m *Measurements) { m.Certificates[0].Problem = "permission denied" }, []string{"certificate a: a cannot use its certificate file: permission denied."}},
		{"an issuer that has failed three times", func(m *Measurements) { m.Issuer.Failures++ }, []string{
			"issuer_failed a: a gets no keys from https://example.com, the issuer of JWTs: 502. " +
				"It keeps the keys that it knows, and learns of no new or withdrawn key.",
		}},
		{"an old member", func(m *Measurements) { m.OldMembers = []string{"b"} }, []string{
			"old_member b: b is older than version 0.12.0, so it must not run beside a.",
		}},
		{"no key of the issuer", func(m *Measurements) { m.Issuer.HasKeys = false }, []string{
			"issuer_failed a: a gets no keys from https://example.com, the issuer of JWTs: 502. It accepts no JWT.",
		}},
		{"recipes that ignore each other", func(m *Measurements) {
			m.Mismatches = []Mismatch{{
				Name: "jobs", Remedy: "Use one.",
				Client: RecipeUser{"a latch", "01", "", "192.0.2.1:5"}, Ignored: RecipeUser{"a mutex", "02", "ann", ""},
			}}
		}, []string{
			"recipe_mismatch a: Two clients can hold jobs at once: a client (session 01, at 192.0.2.1:5) with a latch does not wait for " +
				"ann (session 02) with a mutex.",
		}},
		{"an account at 80% of its storage", func(m *Measurements) { m.Shares.Accounts[0].Bytes++ }, []string{
			"account_share a: The account ann uses 80% of its share of the storage: 8.0 MiB of 10.0 MiB. Above its share, it gets no new locks or values.",
		}},
		{"an account at 80% of its sessions", func(m *Measurements) { m.Shares.Accounts[0].Sessions++ }, []string{
			"account_share a: The account ann uses 80% of its share of the sessions: 80 of 100. At its share, it cannot open another.",
		}},
		{"much common data, but no fences", func(m *Measurements) { m.Shares.Accounts[0].CommonBytes, m.Shares.Fences = 20<<20, 0 }, nil},
		{"little room for new fences", func(m *Measurements) { m.Shares.Accounts[0].CommonBytes += 1 << 10 }, []string{
			"account_share a: Fences and other data without an account take 4.0 MiB of the share of the account ann, " +
				"whose own data takes 8.0 MiB. That is 80% of the share. Above the share, its new fences are rejected.",
		}},
		{"a tenth of a member's sessions", func(m *Measurements) { m.Sessions[0].Late, m.Late = 10, lateSessions(10, "b") }, []string{
			"keepalive_late b: 10 of the 91 sessions with locks or ephemeral znodes at b have sent no keepalive for two thirds of their TTL.",
		}},
		{"fewer of a member's sessions, on one host", func(m *Measurements) { m.Late = lateSessions(9, "b") }, []string{
			"keepalive_late b: 9 sessions on the host h1 sent no keepalive for up to 12s. Their shortest TTL was 15s. They held l0, l1, l2, l3, l4 and 4 more at that time.",
		}},
	} {
		m := quietCluster()
		tt.change(m)
		var got []string
		for _, n := range Find(m) {
			got = append(got, fmt.Sprintf("%s %s: %s", n.Kind, n.Member, n.Text))
			if n.Fix == "" {
				t.Errorf("%s: no advice in %+v", tt.name, n)
			}
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s:\ngot  %q\nwant %q", tt.name, got, tt.want)
		}
	}
}

// lateSessions returns n late sessions of clients on one host, each with a lock.
func lateSessions(n int, member string) (list []LateSession) {
	for i := range n {
		list = append(list, LateSession{
			Session: fmt.Sprintf("%016x", i+1), Member: member, Host: "h1", Owner: "ann@h1", Names: []string{fmt.Sprintf("l%d", i)}, Locks: 1,
			Silent: 12 * time.Second, TTL: 15 * time.Second,
		})
	}
	return list
}

func TestLateSessionNamesOwnerAndLocks(t *testing.T) {
	m := quietCluster()
	m.Late = []LateSession{
		{Session: "3f0a6c1b52e9d704", Member: "b", Host: "a1", Owner: "billing@a1", Names: []string{"orders/42"}, Locks: 1, Silent: 10 * time.Second, TTL: 15 * time.Second},
		{Session: "0000000000000001", Silent: 41 * time.Second, TTL: time.Minute},
	}
	found := Find(m)
	if len(found) != 2 {
		t.Fatalf("found %+v; want a notice for each host", found)
	}
	n := found[0]
	if n.Text != "billing@a1 sent no keepalive for 10s, with a TTL of 15s. It held orders/42 at that time." || n.Member != "b" || n.Owner != "billing@a1" || !slices.Equal(n.Names, []string{"orders/42"}) ||
		n.Fix != "Look at the host a1. If such pauses are normal there, use a TTL of three times the longest pause." {
		t.Errorf("notice = %+v", n)
	}
	if n := found[1]; n.Text != "session 0000000000000001 sent no keepalive for 41s, with a TTL of 1m." || n.Member != "a" {
		t.Errorf("notice without an owner = %+v", n)
	}
}

func TestLongHoldsAndWaits(t *testing.T) {
	for _, tt := range []struct {
		usual      Usual
		hold, wait time.Duration // 0: never reported
	}{
		{Usual{Mean: time.Minute, Holds: 7}, 0, 10 * time.Minute},
		{Usual{Mean: time.Minute, Holds: 8}, 4 * time.Minute, 10 * time.Minute},
		{Usual{Mean: time.Second, Deviation: time.Second, Holds: 8}, 30 * time.Second, 10 * time.Minute},
		{Usual{Mean: 12 * time.Second, Deviation: 3 * time.Second, Holds: 100}, 96 * time.Second, 10 * time.Minute},
		{Usual{Mean: time.Hour, Deviation: time.Hour, Holds: 8}, 20 * time.Hour, 4 * time.Hour},
	} {
		hold, ok := tt.usual.LongHold()
		wait, waitOK := tt.usual.LongWait()
		if hold != tt.hold || wait != tt.wait || ok != (hold > 0) || waitOK != ok {
			t.Errorf("%+v: long are holds above %v, %t, and waits above %v, %t; want %v and %v", tt.usual, hold, ok, wait, waitOK, tt.hold, tt.wait)
		}
	}
	m := quietCluster()
	m.Holds = []Hold{{Name: "orders/42", Session: "7", Owner: "ann", Held: 9 * time.Minute, Usual: 12 * time.Second, Waiters: 31}}
	m.Waits = []Wait{
		{Name: "x", Session: "8", Owner: "bob", Waited: 12 * time.Minute, Blockers: []Blocker{{Session: "9", Owner: "cat", Holds: "x"}, {Session: "a", Holds: "y"}}},
		{Name: "z", Session: "b", Owner: "dan", Waited: time.Hour, Cycle: true, Blockers: []Blocker{{Owner: "eve", Holds: "z"}, {Owner: "dan", Holds: "v"}}},
		{Name: "zz", Session: "c", Owner: "fay", Waited: time.Hour, Blockers: []Blocker{{Owner: "gus", Holds: "zz", Queued: true}, {Owner: "hal", Holds: "zz"}}},
	}
	var texts []string
	for _, n := range Find(m) {
		texts = append(texts, n.Text)
	}
	want := []string{
		"ann has held orders/42 for 9m, usually it is held for 12s. 31 clients wait.",
		"bob has waited for x for 12m. cat holds x and waits for y. session a holds y.",
		"dan has waited for z for 1h. eve holds z and waits for v. dan holds v. They wait for each other.",
		"fay has waited for zz for 1h. gus is ahead in the queue of zz. hal holds zz.",
	}
	if !slices.Equal(texts, want) {
		t.Errorf("texts:\ngot  %q\nwant %q", texts, want)
	}
}

func TestLongWaitNamesTheHostOfTheLastBlocker(t *testing.T) {
	for host, want := range map[string]string{"a1": "of this chain on the host a1. ", "": "of this chain. "} {
		m := quietCluster()
		m.Waits = []Wait{{Name: "x", Session: "8", Waited: time.Hour, Blockers: []Blocker{{Session: "9", Holds: "x"}}, BlockerHost: host}}
		if found := Find(m); len(found) != 1 || !strings.Contains(found[0].Fix, want) {
			t.Errorf("notices for the host %q = %+v; want one that advises %q", host, found, want)
		}
	}
}

func TestRedactRemovesHostsAndAddresses(t *testing.T) {
	const host = "192.0.2.1"
	m := quietCluster()
	m.Late = []LateSession{{Session: "1", Host: host}, {Session: "2", Host: host + "0"}, {Session: "3", Host: host + "0"}}
	m.Holds = []Hold{{Name: "x", Session: "4", Owner: "ann", Held: time.Hour, Host: host}}
	m.Waits = []Wait{{Name: "x", Session: "5", Waited: time.Hour, Blockers: []Blocker{{Session: "4", Holds: "x"}}, BlockerHost: host}}
	m.Mismatches = []Mismatch{{Name: "y", Client: RecipeUser{"a", "6", "", host + ":5"}, Ignored: RecipeUser{"b", "7", "", host + ":55"}}}
	var received Report // by another member
	sent, _ := json.Marshal(NewReport(Find(m)))
	if err := json.Unmarshal(sent, &received); err != nil || len(received.Notices) != 5 {
		t.Fatalf("the report is %s, %v; want five notices", sent, err)
	}
	for _, n := range received.Notices {
		before := n.Text + n.Fix
		n.Redact()
		if !strings.Contains(before, host) || strings.Contains(n.Text+n.Fix, host) {
			t.Errorf("Redact turns %q into %q; want the host only before", before, n.Text+n.Fix)
		}
		const want = "(session 6) with a does not wait for a client (session 7) with b."
		if n.Kind == RecipeMismatch && !strings.HasSuffix(n.Text, want) {
			t.Errorf("the text is %q; want the end %q", n.Text, want)
		}
	}
}

func TestLeadersCountsChanges(t *testing.T) {
	var l Leaders
	for i, leader := range []string{"a", "", "a", "b", "b", "", "a", "c"} {
		l.Record(time.Duration(i)*time.Minute, leader)
	}
	if got := l.Recent(13 * time.Minute); !slices.Equal(got, []string{"b", "a", "c"}) {
		t.Errorf("changes within ten minutes: %q; want b, a and c", got)
	}
	if got := l.Recent(13*time.Minute + 1); !slices.Equal(got, []string{"a", "c"}) {
		t.Errorf("a moment later: %q; want a and c", got)
	}
}

func TestMovedIgnoresTheMonotonicClock(t *testing.T) {
	before := time.Now()
	after := before.Add(time.Second) // both clocks
	if moved := Moved(before, after, time.Second); moved != 0 {
		t.Errorf("Moved = %v; want 0", moved)
	}
	if moved := Moved(before, after.Round(0).Add(time.Hour), time.Second); moved != time.Hour {
		t.Errorf("Moved = %v; want 1h", moved)
	}
}

func TestRoundFsync(t *testing.T) {
	for d, want := range map[time.Duration]time.Duration{0: 0, 1: ms, ms: ms, ms + 1: 2 * ms, 3 * ms: 4 * ms, 16 * ms: 16 * ms, 17 * ms: 32 * ms} {
		if got := RoundFsync(d); got != want {
			t.Errorf("RoundFsync(%v) = %v; want %v", d, got, want)
		}
	}
}

func TestLongTextsAreCut(t *testing.T) {
	m := quietCluster()
	long := strings.Repeat("ä", 512)
	m.Late = []LateSession{{Session: "1", Owner: long, Names: []string{long, long}, Locks: 2, Silent: time.Minute, TTL: time.Minute}}
	n := Find(m)[0]
	if len(n.Text) > 400 || len(n.Owner) > 110 || !slices.Equal(n.Names, []string{long}) {
		t.Errorf("the notice has a text of %d bytes, an owner of %d bytes and %d names", len(n.Text), len(n.Owner), len(n.Names))
	}
}
