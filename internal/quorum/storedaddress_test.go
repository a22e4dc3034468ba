package quorum_test

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
	"github.com/lockkeeper/lockkeeper/test/kit/relaytest"
)

// moved returns cfg with other ports.
func moved(t *testing.T, cfg quorum.Config) quorum.Config {
	t.Helper()
	other := quorumtest.Config(t, cfg.Name)
	cfg.PeerURL, cfg.ClientURL, cfg.AdvertisePeerURL = other.PeerURL, other.ClientURL, ""
	return cfg
}

// withTLS returns cfg with TLS on both listeners.
func withTLS(cfg quorum.Config, files quorum.TLS) quorum.Config {
	cfg.PeerTLS, cfg.ClientTLS = files, files
	cfg.PeerURL, cfg.ClientURL = strings.Replace(cfg.PeerURL, "http:", "https:", 1), strings.Replace(cfg.ClientURL, "http:", "https:", 1)
	return cfg
}

// startReady starts a member that must not wait for its address, and returns when it is ready.
func startReady(t *testing.T, cfg quorum.Config) *quorum.Member {
	t.Helper()
	cfg.OnWaiting = func(list []quorum.AwaitedMember) {
		if len(list) > 0 && list[0].Fix != "" {
			t.Errorf("%s waits: %+v", cfg.Name, list)
		}
	}
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	return m
}

// startJoined starts cfg as a new member of the cluster of first, and returns it with its configuration.
func startJoined(t *testing.T, cfg, first quorum.Config) (*quorum.Member, quorum.Config) {
	t.Helper()
	cfg.Join = first.ClientURL
	return startReady(t, cfg), cfg
}

// storedAddress returns the peer address that the cluster has for m.
func storedAddress(m *quorum.Member) string {
	members := m.Members()
	return members[slices.IndexFunc(members, func(info quorum.MemberInfo) bool { return info.Self })].PeerURLs[0]
}

// forgetAddress makes the founding record that of an earlier version.
func forgetAddress(t *testing.T, cfg quorum.Config) {
	t.Helper()
	path := filepath.Join(cfg.DataDir, "member", "founding.json")
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	without := regexp.MustCompile(`,"peer_address":"[^"]+"`).ReplaceAll(text, nil)
	if len(without) == len(text) {
		t.Fatalf("the record has no address: %s", text)
	}
	if err := os.WriteFile(path, without, 0o600); err != nil {
		t.Fatal(err)
	}
}

func deleteDatabase(t *testing.T, cfg quorum.Config) {
	t.Helper()
	if err := os.Remove(filepath.Join(cfg.DataDir, "member", "snap", "db")); err != nil {
		t.Fatal(err)
	}
}

// startSwitch starts a relay to the peer URL in target. While that is empty, the relay closes all connections.
func startSwitch(t *testing.T, target *atomic.Value) (url string) {
	t.Helper()
	return "http://" + relaytest.StartFunc(t, func(ctx context.Context) (net.Conn, error) {
		address, ok := strings.CutPrefix(target.Load().(string), "http://")
		if !ok {
			return nil, net.ErrClosed
		}
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}).Address
}

func TestOnlyVoterStoresItsNewAddress(t *testing.T) {
	t.Parallel()
	files := certificate(t)
	for name, change := range map[string]func(*testing.T, quorum.Config) quorum.Config{
		"another port": moved,
		"TLS":          func(_ *testing.T, cfg quorum.Config) quorum.Config { return withTLS(cfg, files) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			old := quorumtest.Config(t, "m1")
			m := startReady(t, old)
			revision := put(t, m, "a", "1")
			quorumtest.Close(t, m)

			var log quorumtest.LogBuffer
			cfg := change(t, old)
			cfg.Name, cfg.Logger = "renamed", slog.New(slog.NewTextHandler(&log, nil))
			m = startReady(t, cfg)
			if got := storedAddress(m); got != cfg.PeerURL || !strings.Contains(log.String(), "before="+old.PeerURL+" now="+cfg.PeerURL) {
				t.Errorf("the ready member has stored %s; want %s, and both addresses in its log:\n%s", got, cfg.PeerURL, &log)
			}
			second, _ := startJoined(t, change(t, quorumtest.Config(t, "m2")), cfg)
			if second.Revision() < revision {
				t.Errorf("the new member has revision %d; want at least %d", second.Revision(), revision)
			}

			quorumtest.Close(t, m)
			w, _ := startWaiting(t, old) // with a second voter, the way back is a change too
			w.stop(t)
			startReady(t, cfg)
		})
	}
}

func TestMemberThatBecomesTheOnlyVoterStoresItsAddressBeforeAJoin(t *testing.T) {
	t.Parallel()
	cfg := quorumtest.Config(t, "m1")
	m := startReady(t, cfg)
	second, _ := startJoined(t, quorumtest.Config(t, "m2"), cfg)
	quorumtest.Close(t, m)
	cfg.AdvertisePeerURL = strings.Replace(cfg.PeerURL, "127.0.0.1", "localhost", 1)
	m = startReady(t, cfg)
	if got := storedAddress(m); got != cfg.PeerURL {
		t.Errorf("one of two voters has stored %s; want it to keep %s", got, cfg.PeerURL)
	}
	if err := removeWhenAllAnswer(t, m, second.ID()); err != nil {
		t.Fatal(err)
	}
	startJoined(t, quorumtest.Config(t, "m3"), cfg)
	if got := storedAddress(m); got != cfg.AdvertisePeerURL {
		t.Errorf("the member has stored %s; want %s", got, cfg.AdvertisePeerURL)
	}
}

func TestOnlyVoterBecomesReadyAtTheAddressOfALearner(t *testing.T) {
	t.Parallel()
	old := quorumtest.Config(t, "m1")
	m, cfg := startReady(t, old), moved(t, old)
	learner, err := m.AddMember(t.Context(), cfg.PeerURL)
	if err != nil {
		t.Fatal(err)
	}
	quorumtest.Close(t, m)
	m = startReady(t, cfg)
	if err := m.RemoveMember(t.Context(), learner, false); err != nil {
		t.Fatal(err)
	}
	quorumtest.Close(t, m)
	if got := storedAddress(startReady(t, cfg)); got != cfg.PeerURL {
		t.Errorf("without the learner, the member has stored %s; want %s", got, cfg.PeerURL)
	}
}

func TestMovedMemberWaitsUntilItsStoredAddressLeadsToIt(t *testing.T) {
	t.Parallel()
	first, cfg := quorumtest.Config(t, "m1"), quorumtest.Config(t, "m2")
	var target atomic.Value
	target.Store(cfg.PeerURL)
	stored := startSwitch(t, &target)
	cfg.AdvertisePeerURL = stored
	startReady(t, first)
	m, cfg := startJoined(t, cfg, first)
	quorumtest.Close(t, m)

	cfg = moved(t, cfg)
	cfg.Name = "renamed"
	target.Store("")
	w, list := startWaiting(t, cfg)
	if a := list[0]; a.Address != stored || !strings.Contains(a.Problem, cfg.PeerURL) || !strings.Contains(a.Fix, "member remove m2") {
		t.Errorf("the member reports %+v; want %s, %s, and the name that the cluster knows", list, stored, cfg.PeerURL)
	}

	target.Store(first.PeerURL)
	for len(list) == 0 || !strings.Contains(list[0].Problem, "another process") {
		select {
		case list = <-w.awaited:
		case err := <-w.result:
			t.Fatalf("Start = %v; want it to report the other process", err)
		}
	}
	if strings.Contains(list[0].Fix, "remove") {
		t.Errorf("a possible copy advises: %s", list[0].Fix)
	}

	target.Store(cfg.PeerURL)
	if err := <-w.result; !strings.Contains(err.Error(), "the member has started") {
		t.Fatalf("Start = %v; want it to continue by itself", err)
	}

	target.Store("") // an address that has passed is not tried again
	quorumtest.Close(t, quorumtest.Start(t, cfg))
}

// TestMovedMemberWaitsAlthoughItsDatabaseIsEmpty starts members with only their logs, as after a kill during the first start.
func TestMovedMemberWaitsAlthoughItsDatabaseIsEmpty(t *testing.T) {
	t.Parallel()
	first, single := quorumtest.Config(t, "m1"), quorumtest.Config(t, "single")
	startReady(t, first)
	m, joined := startJoined(t, quorumtest.Config(t, "m2"), first)
	quorumtest.Close(t, m)
	quorumtest.Close(t, startReady(t, single))
	deleteDatabase(t, joined)
	deleteDatabase(t, single)

	w, list := startWaiting(t, moved(t, joined))
	if list[0].Address != joined.PeerURL {
		t.Errorf("the member waits for %+v; want %s", list, joined.PeerURL)
	}
	w.stop(t)
	startReady(t, joined)
	startReady(t, moved(t, single))
}

func TestMemberThatKnowsItsRemovalDoesNotWaitAtAnotherAddress(t *testing.T) {
	t.Parallel()
	first := quorumtest.Config(t, "m1")
	leader := startReady(t, first)
	var cfg quorum.Config
	// A rejected message can stop the member before it has applied its removal.
	quorumtest.Eventually(t, "a member has applied its removal", func() bool {
		var m *quorum.Member
		m, cfg = startJoined(t, quorumtest.Config(t, "m2"), first)
		if err := removeWhenAllAnswer(t, leader, m.ID()); err != nil {
			t.Fatal(err)
		}
		quorumtest.Eventually(t, "the removed member stops", func() bool { return m.Err() != nil })
		quorumtest.Close(t, m)
		return len(m.Members()) == 1
	})
	ctx, cancel := context.WithTimeout(t.Context(), quorumtest.WaitTimeout)
	defer cancel()
	m, err := quorum.Start(ctx, moved(t, cfg))
	if err == nil {
		defer quorumtest.Close(t, m)
		quorumtest.Eventually(t, "the member stops again", func() bool { return m.Err() != nil })
		err = m.Err()
	}
	if !errors.Is(err, quorum.ErrRemoved) {
		t.Errorf("the member stops with %v; want ErrRemoved", err)
	}
}

func TestMemberWithAnotherSpellingOfItsAddressStartsWithTLS(t *testing.T) {
	t.Parallel()
	files := certificate(t)
	first := withTLS(quorumtest.Config(t, "m1"), files)
	startReady(t, first)
	m, cfg := startJoined(t, withTLS(quorumtest.Config(t, "m2"), files), first)
	quorumtest.Close(t, m)
	cfg.AdvertisePeerURL = strings.Replace(cfg.PeerURL, "127.0.0.1", "localhost", 1)
	quorumtest.WaitReady(t, quorumtest.Start(t, cfg))
}

// TestUnchangedMemberNeedsNoWayToItself starts a member that cannot reach its own address, as when DNS is down.
func TestUnchangedMemberNeedsNoWayToItself(t *testing.T) {
	t.Parallel()
	first, cfg := quorumtest.Config(t, "m1"), quorumtest.Config(t, "m2")
	var target atomic.Value
	target.Store(cfg.PeerURL)
	cfg.AdvertisePeerURL = startSwitch(t, &target)
	startReady(t, first)
	m, cfg := startJoined(t, cfg, first)
	quorumtest.Close(t, m)
	target.Store("")

	var log quorumtest.LogBuffer
	cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
	cfg.OnWaiting = func(list []quorum.AwaitedMember) { t.Errorf("the member waits: %+v", list) }
	record := filepath.Join(cfg.DataDir, "member", "founding.json")
	quorumtest.Close(t, quorumtest.Start(t, cfg))
	forgetAddress(t, cfg) // as after an upgrade
	quorumtest.Close(t, quorumtest.Start(t, cfg))
	if err := os.Remove(record); err != nil { // as after a restore or an import
		t.Fatal(err)
	}
	quorumtest.Close(t, quorumtest.Start(t, cfg))
	if strings.Contains(log.String(), "peer address") {
		t.Errorf("the member has logged:\n%s", &log)
	}

	forgetAddress(t, cfg)
	if err := os.Mkdir(record+".new", 0o700); err != nil { // so that the record cannot be written, as on a full disk
		t.Fatal(err)
	}
	quorumtest.Start(t, cfg)
}

func TestJoinRefusesTheDataOfAMemberThatWasAlwaysAlone(t *testing.T) {
	t.Parallel()
	old := quorumtest.Config(t, "m1")
	quorumtest.Close(t, startReady(t, old))
	cfg := moved(t, old)
	cfg.Name, cfg.Join = "renamed", quorumtest.Config(t, "down").ClientURL
	refuses := func(state string) {
		t.Helper()
		m, err := quorum.Start(t.Context(), cfg)
		if m != nil {
			quorumtest.Close(t, m)
		}
		if !errors.Is(err, quorum.ErrOtherCluster) {
			t.Errorf("%s: Start = %v; want ErrOtherCluster", state, err)
		}
	}
	refuses("at another address")
	deleteDatabase(t, cfg)
	refuses("with only the log, as after a kill during the first start")
}

func TestJoinRefusesARestoredSingleMemberAtAnotherAddress(t *testing.T) {
	t.Parallel()
	cfg := quorumtest.Config(t, "m1")
	if _, err := quorum.Restore(t.Context(), cfg, quorum.RestoreOptions{Snapshot: saveSnapshot(t, quorumtest.StartOne(t))}); err != nil {
		t.Fatal(err)
	}
	cfg = moved(t, cfg)
	cfg.Join = quorumtest.Config(t, "down").ClientURL
	if _, err := quorum.Start(t.Context(), cfg); !errors.Is(err, quorum.ErrOtherCluster) {
		t.Errorf("Start = %v; want ErrOtherCluster", err)
	}
}

func TestLastMemberOfAClusterStartsWithJoin(t *testing.T) {
	t.Parallel()
	cfg := quorumtest.Config(t, "m1")
	m := startReady(t, cfg)
	second, other := startJoined(t, quorumtest.Config(t, "m2"), cfg)
	if err := removeWhenAllAnswer(t, m, second.ID()); err != nil {
		t.Fatal(err)
	}
	_ = second.Close(t.Context()) // it may have stopped by itself
	quorumtest.Close(t, m)
	cfg = moved(t, cfg)
	cfg.Join = other.ClientURL
	if got := storedAddress(startReady(t, cfg)); got != cfg.PeerURL {
		t.Errorf("the member has stored %s; want %s", got, cfg.PeerURL)
	}
}
