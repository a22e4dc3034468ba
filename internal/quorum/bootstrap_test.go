package quorum_test

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// wipe deletes a member's data directory.
func wipe(t *testing.T, cfg quorum.Config) {
	t.Helper()
	if err := os.RemoveAll(cfg.DataDir); err != nil {
		t.Fatal(err)
	}
}

// A pendingStart is a call to Start that waits for other members.
type pendingStart struct {
	cancel  context.CancelFunc
	awaited chan []quorum.AwaitedMember
	result  chan error
}

// startWaiting starts a member that must wait, and returns once it has reported the members that it
// waits for.
func startWaiting(t *testing.T, cfg quorum.Config) (*pendingStart, []quorum.AwaitedMember) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), quorumtest.WaitTimeout)
	w := &pendingStart{cancel: cancel, awaited: make(chan []quorum.AwaitedMember, 100), result: make(chan error, 1)}
	cfg.OnWaiting = func(list []quorum.AwaitedMember) { w.awaited <- list }
	go func() {
		m, err := quorum.Start(ctx, cfg)
		if m != nil {
			err = errors.Join(errors.New("the member has started"), m.Close(context.Background()))
		}
		w.result <- err
	}()
	t.Cleanup(cancel)
	select {
	case list := <-w.awaited:
		return w, list
	case err := <-w.result:
		t.Fatalf("Start of %s = %v; want it to report that it waits", cfg.Name, err)
		return nil, nil
	}
}

// stop cancels the start, and checks that it was still waiting.
func (w *pendingStart) stop(t *testing.T) {
	t.Helper()
	w.cancel()
	if err := <-w.result; !errors.Is(err, context.Canceled) {
		t.Errorf("Start = %v; want it to wait until its context ends", err)
	}
}

// TestFounderWithoutDataRejoinsOnlyAfterItsRemoval starts a founder without its data, with edited
// lists of founders and with unchanged settings. Start rejects it while the cluster still has the
// member. After the removal, it joins.
func TestFounderWithoutDataRejoinsOnlyAfterItsRemoval(t *testing.T) {
	t.Parallel()
	configs := quorumtest.Configs(t, 3)
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	gone := members[2]
	quorumtest.Close(t, gone)
	rev := put(t, quorumtest.WaitLeader(t, members[:2]...), "a", "1")
	wipe(t, configs[2])
	ctx, cancel := context.WithTimeout(t.Context(), quorumtest.WaitTimeout)
	defer cancel()

	m1, m2, m3, m4 := configs[0].PeerURL, configs[1].PeerURL, configs[2].PeerURL, quorumtest.Config(t, "m4").PeerURL
	for _, tc := range []struct {
		list     string
		founders map[string]string
	}{
		{"has one more member", map[string]string{"m1": m1, "m2": m2, "m3": m3, "m4": m4}},
		{"lacks a member", map[string]string{"m1": m1, "m3": m3}},
		{"replaces a member", map[string]string{"m1": m1, "m3": m3, "m4": m4}},
		{"renames the others", map[string]string{"a": m1, "b": m2, "m3": m3}},
		{"is unchanged", configs[2].InitialCluster},
	} {
		cfg := configs[2]
		cfg.InitialCluster = tc.founders
		if _, err := quorum.Start(ctx, cfg); !errors.Is(err, quorum.ErrDataLost) || !strings.Contains(err.Error(), "lockkeeper member remove m3") {
			t.Fatalf("Start with a list that %s = %v; want ErrDataLost and the command that solves it", tc.list, err)
		}
	}
	if err := removeWhenAllAnswer(t, members[0], gone.ID()); err != nil {
		t.Fatal(err)
	}
	again := quorumtest.Start(t, configs[2])
	quorumtest.WaitReady(t, again)
	if s := again.Status(); s.Learner || s.Revision < rev || s.ID == gone.ID() || again.ClusterID() != members[0].ClusterID() {
		t.Errorf("after it has joined again: %+v; want a voter with a new id in the same cluster", s)
	}

	// From now on, it restarts like any other member.
	quorumtest.Close(t, again)
	again = quorumtest.Start(t, configs[2])
	quorumtest.WaitReady(t, again)
	put(t, again, "b", "2")
}

// TestFounderWithoutDataWaitsForAllOthers stops three members. One of them lacks a write that the
// other two have committed. Then one of those two loses its data. It must not found a new cluster
// with the member that lacks the write.
func TestFounderWithoutDataWaitsForAllOthers(t *testing.T) {
	t.Parallel()
	configs := quorumtest.Configs(t, 3)
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	quorumtest.Close(t, members[2])
	put(t, quorumtest.WaitLeader(t, members[:2]...), "a", "1")
	quorumtest.Close(t, members[0])
	quorumtest.Close(t, members[1])
	wipe(t, configs[1])

	w, list := startWaiting(t, configs[1])
	if len(list) != 2 || list[0].Name != "m1" || list[1].Name != "m3" || !strings.Contains(list[0].Problem, "refused") {
		t.Errorf("the founder waits for %+v; want m1 and m3 with refused connections", list)
	}
	behind := quorumtest.Start(t, configs[2])
	if err := <-w.result; !errors.Is(err, quorum.ErrDataLost) {
		t.Errorf("with a running member that has data, Start = %v; want ErrDataLost", err)
	}
	select {
	case <-behind.Ready():
		t.Error("the member that lacks a write is ready without a quorum")
	default:
	}
	first := quorumtest.Start(t, configs[0])
	quorumtest.WaitReady(t, first, behind)
	if got, _, err := contents(t.Context(), behind, "a", 0); err != nil || len(got) != 1 {
		t.Errorf("the committed write is read as %q, %v", got, err)
	}
}

// TestFoundersMayStartOneAfterAnother starts three founders, each when the one before waits. The first
// has already waited once and was stopped.
func TestFoundersMayStartOneAfterAnother(t *testing.T) {
	t.Parallel()
	configs := quorumtest.Configs(t, 3)
	w, _ := startWaiting(t, configs[0])
	w.stop(t)
	ctx, cancel := context.WithTimeout(t.Context(), quorumtest.WaitTimeout)
	defer cancel()
	members, errs := make([]*quorum.Member, len(configs)), make([]error, len(configs))
	var starts sync.WaitGroup
	for i, cfg := range configs {
		waiting, report := context.WithCancel(ctx)
		defer report()
		cfg.OnWaiting = func([]quorum.AwaitedMember) { report() }
		starts.Go(func() {
			members[i], errs[i] = quorum.Start(ctx, cfg)
			if errs[i] != nil {
				cancel()
				return
			}
			t.Cleanup(func() { quorumtest.Close(t, members[i]) })
		})
		if i < 2 {
			<-waiting.Done()
		}
	}
	starts.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	quorumtest.WaitReady(t, members...)
	put(t, members[0], "a", "1")
}

// TestFounderDoesNotJoinAnotherCluster starts a member with a list of founders, one of which
// already runs its own cluster.
func TestFounderDoesNotJoinAnotherCluster(t *testing.T) {
	t.Parallel()
	configs := quorumtest.Configs(t, 2)
	alone := configs[0]
	alone.InitialCluster = nil
	quorumtest.WaitReady(t, quorumtest.Start(t, alone))
	w, list := startWaiting(t, configs[1])
	for len(list) != 1 || !strings.Contains(list[0].Problem, "another cluster") {
		list = <-w.awaited // at first, m1 may not be ready to add members
	}
	w.stop(t)
	startAsAdvised(t, configs[1], list[0].Problem)
}

// startAsAdvised starts a member without data with the --join of a message, and without --initial-cluster, which it
// excludes.
func startAsAdvised(t *testing.T, cfg quorum.Config, message string) {
	t.Helper()
	advice := regexp.MustCompile(`--join (http://[^; ]+)`).FindStringSubmatch(message)
	if advice == nil || !strings.Contains(message, "without --initial-cluster") {
		t.Fatalf("the message is %q; want --join with an address, and without --initial-cluster", message)
	}
	cfg.InitialCluster, cfg.Join = nil, advice[1]
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	if n := len(m.Members()); n != 2 {
		t.Errorf("%s is in a cluster of %d members; want 2", cfg.Name, n)
	}
}

// TestFounderRejectsUntrustedCertificates starts two founders that do not trust each other's
// certificates.
func TestFounderRejectsUntrustedCertificates(t *testing.T) {
	t.Parallel()
	configs := quorumtest.Configs(t, 2)
	for i := range configs {
		configs[i].PeerTLS = certificate(t)
		configs[i].PeerURL = strings.Replace(configs[i].PeerURL, "http:", "https:", 1)
	}
	for i := range configs {
		configs[i].InitialCluster = map[string]string{"m1": configs[0].PeerURL, "m2": configs[1].PeerURL}
	}
	first, _ := startWaiting(t, configs[0])
	second, list := startWaiting(t, configs[1])
	if len(list) != 1 || !strings.Contains(list[0].Problem, "certificate") {
		t.Errorf("the reported problem is %+v; want it to mention the certificate", list)
	}
	first.stop(t)
	second.stop(t)
}

// TestFounderReportsAnAnswerWithoutText starts a founder whose list has the address of another HTTP server.
func TestFounderReportsAnAnswerWithoutText(t *testing.T) {
	t.Parallel()
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer other.Close()
	cfg := quorumtest.Config(t, "m1")
	cfg.InitialCluster = map[string]string{"m1": cfg.PeerURL, "m2": other.URL}
	w, list := startWaiting(t, cfg)
	if len(list) != 1 || !strings.Contains(list[0].Problem, "503") {
		t.Errorf("the reported problem is %+v; want it to mention the status", list)
	}
	w.stop(t)
}

// TestFoundersReportDifferentLists starts two founders with different lists.
func TestFoundersReportDifferentLists(t *testing.T) {
	t.Parallel()
	configs := quorumtest.Configs(t, 3)
	configs[1].InitialCluster = map[string]string{"m1": configs[0].PeerURL, "m2": configs[1].PeerURL}
	first, _ := startWaiting(t, configs[0])
	second, list := startWaiting(t, configs[1])
	if len(list) != 1 || !strings.Contains(list[0].Problem, "another --initial-cluster") {
		t.Errorf("the reported problem is %+v; want it to mention the other list", list)
	}
	first.stop(t)
	second.stop(t)
}

// TestFoundAnyway founds a cluster although another founder is lost. The third founder, which has
// no data either, then joins by itself.
func TestFoundAnyway(t *testing.T) {
	t.Parallel()
	configs := quorumtest.Configs(t, 3)
	configs[0].FoundAnyway = true
	first := quorumtest.Start(t, configs[0])
	quorumtest.WaitReady(t, first)
	put(t, first, "a", "1")
	third := quorumtest.Start(t, configs[2])
	quorumtest.WaitReady(t, third)
	if n := len(third.Members()); n != 2 {
		t.Errorf("the cluster has %d members; want 2", n)
	}
	quorumtest.Close(t, first)
	again := quorumtest.Start(t, configs[0]) // FoundAnyway has no effect with data
	quorumtest.WaitReady(t, again)
	if again.ID() != first.ID() {
		t.Error("the restarted member has founded another cluster")
	}
}

// TestFewerFoundersNeedFoundAnyway starts a member without data, which waits for others, and then omits them.
func TestFewerFoundersNeedFoundAnyway(t *testing.T) {
	t.Parallel()
	for name, nameOthers := range map[string]func(cfg *quorum.Config, other quorum.Config){
		"after --initial-cluster": func(*quorum.Config, quorum.Config) {},
		"after --join":            func(cfg *quorum.Config, other quorum.Config) { cfg.InitialCluster, cfg.Join = nil, other.ClientURL },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			configs := quorumtest.Configs(t, 2)
			cfg, first := configs[0], configs[0]
			nameOthers(&first, configs[1])
			w, _ := startWaiting(t, first)
			w.stop(t)
			for _, cfg.InitialCluster = range []map[string]string{{cfg.Name: cfg.PeerURL}, nil} {
				if _, err := quorum.Start(t.Context(), cfg); !errors.Is(err, quorum.ErrFewerFounders) || !strings.Contains(err.Error(), "--found-anyway") {
					t.Fatalf("Start with the founders %v = %v; want ErrFewerFounders and the flag", cfg.InitialCluster, err)
				}
			}
			for _, cfg.FoundAnyway = range []bool{true, false} { // only the first start needs the flag
				m := quorumtest.Start(t, cfg)
				quorumtest.WaitReady(t, m)
				quorumtest.Close(t, m)
			}
		})
	}
}

// TestTwoOfThreeFoundersDoNotFoundACluster starts two founders, which wait for the third, and then omits the third.
func TestTwoOfThreeFoundersDoNotFoundACluster(t *testing.T) {
	t.Parallel()
	configs := quorumtest.Configs(t, 3)[:2]
	for i := range configs {
		w, _ := startWaiting(t, configs[i])
		w.stop(t)
		configs[i].InitialCluster = map[string]string{"m1": configs[0].PeerURL, "m2": configs[1].PeerURL}
	}
	ctx, cancel := context.WithTimeout(t.Context(), quorumtest.WaitTimeout)
	defer cancel()
	results := make(chan error)
	for _, cfg := range configs {
		go func() {
			_, err := quorum.Start(ctx, cfg)
			results <- err
		}()
	}
	if err := <-results; !errors.Is(err, quorum.ErrFewerFounders) {
		t.Errorf("Start = %v; want ErrFewerFounders", err)
	}
	cancel() // the other founder may wait for the one that has given up
	if err := <-results; err == nil {
		t.Error("the other founder has started")
	}
}

// TestStartRejectsDataOfAnotherCluster takes members that have each founded their own cluster, and
// starts them as one cluster, with InitialCluster and with Join.
func TestStartRejectsDataOfAnotherCluster(t *testing.T) {
	t.Parallel()
	configs := quorumtest.Configs(t, 3)
	for _, cfg := range configs {
		cfg.InitialCluster = nil
		m := quorumtest.Start(t, cfg)
		quorumtest.WaitReady(t, m)
		quorumtest.Close(t, m)
	}
	var advice []string
	for _, cfg := range configs {
		_, err := quorum.Start(t.Context(), cfg)
		if !warnsOfSplit(err) {
			t.Fatalf("with --initial-cluster, Start of %s = %v; want ErrOtherCluster with a warning", cfg.Name, err)
		}
		advice = append(advice, err.Error())
	}
	running, joining := configs[0], configs[1]
	running.InitialCluster, joining.InitialCluster, joining.Join = nil, nil, running.ClientURL
	if _, err := quorum.Start(t.Context(), joining); !errors.Is(err, quorum.ErrOtherCluster) {
		t.Fatalf("with --join of a member that is down, Start = %v; want ErrOtherCluster", err)
	}
	quorumtest.WaitReady(t, quorumtest.Start(t, running))
	if _, err := quorum.Start(t.Context(), joining); !warnsOfSplit(err) {
		t.Errorf("with --join, Start = %v; want ErrOtherCluster with a warning", err)
	}
	wipe(t, configs[2])
	startAsAdvised(t, configs[2], advice[0])
}

// warnsOfSplit reports whether err is an ErrOtherCluster that warns of a second cluster, and does not advise starting one.
func warnsOfSplit(err error) bool {
	return errors.Is(err, quorum.ErrOtherCluster) &&
		strings.Contains(err.Error(), "grant the same locks") && !strings.Contains(err.Error(), "without --join")
}

// TestStartRejectsDataOfAMemberKilledOnceReady copies the data directory at the moment in which the member is
// ready, as a kill would leave it.
func TestStartRejectsDataOfAMemberKilledOnceReady(t *testing.T) {
	t.Parallel()
	cfg := quorumtest.Configs(t, 3)[0]
	alone := cfg
	alone.InitialCluster = nil
	m := quorumtest.Start(t, alone)
	<-m.Ready()
	cfg.DataDir = t.TempDir()
	if err := os.CopyFS(filepath.Join(cfg.DataDir, "member"), os.DirFS(filepath.Join(alone.DataDir, "member"))); err != nil {
		t.Fatal(err)
	}
	quorumtest.Close(t, m)
	if _, err := quorum.Start(t.Context(), cfg); !errors.Is(err, quorum.ErrOtherCluster) {
		t.Errorf("Start = %v; want ErrOtherCluster", err)
	}
}

func TestStartFindsDataInADirectoryWithBrackets(t *testing.T) {
	t.Parallel()
	cfg := quorumtest.Configs(t, 2)[0]
	cfg.DataDir = filepath.Join(t.TempDir(), "data[1]")
	alone := cfg
	alone.InitialCluster = nil
	m := quorumtest.Start(t, alone)
	quorumtest.WaitReady(t, m)
	quorumtest.Close(t, m)
	ctx, cancel := context.WithTimeout(t.Context(), quorumtest.WaitTimeout) // without data, Start would wait for the other founder
	defer cancel()
	if _, err := quorum.Start(ctx, cfg); !errors.Is(err, quorum.ErrOtherCluster) {
		t.Errorf("Start = %v; want ErrOtherCluster", err)
	}
}

// TestStartRejectsJoinAddressOfAnotherCluster restarts a member of one cluster with the address of
// another one, behind an address that accepts connections but never answers.
func TestStartRejectsJoinAddressOfAnotherCluster(t *testing.T) {
	t.Parallel()
	ours, theirs, cfg := quorumtest.Config(t, "m1"), quorumtest.Config(t, "x1"), quorumtest.Config(t, "m2")
	quorumtest.WaitReady(t, quorumtest.Start(t, ours), quorumtest.Start(t, theirs))
	cfg.Join = ours.ClientURL
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	quorumtest.Close(t, m)
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	cfg.Join = silent.Addr().String() + "," + theirs.ClientURL
	if _, err := quorum.Start(t.Context(), cfg); !warnsOfSplit(err) {
		t.Errorf("Start = %v; want ErrOtherCluster with a warning", err)
	}
	cfg.Join = ours.ClientURL
	quorumtest.WaitReady(t, quorumtest.Start(t, cfg))
}

// TestMemberStartsWithOldAndNewInitialCluster replaces a member by one with another address. The
// others must start with the old list and with the new one, even if a data directory has no
// founding record yet.
func TestMemberStartsWithOldAndNewInitialCluster(t *testing.T) {
	t.Parallel()
	configs := quorumtest.Configs(t, 3)
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	quorumtest.Close(t, members[2])
	if err := removeWhenAllAnswer(t, members[0], members[2].ID()); err != nil {
		t.Fatal(err)
	}
	fresh := quorumtest.Config(t, "m4")
	fresh.Join = configs[0].ClientURL
	fourth := quorumtest.Start(t, fresh)
	quorumtest.WaitReady(t, fourth)

	edited := map[string]string{"m1": configs[0].PeerURL, "m2": configs[1].PeerURL, "m4": fresh.PeerURL}
	grown := map[string]string{"m1": configs[0].PeerURL, "m2": configs[1].PeerURL, "m4": fresh.PeerURL, "m5": "http://127.0.0.1:1"}
	m := members[1]
	for _, list := range []map[string]string{configs[1].InitialCluster, edited, grown, nil, configs[1].InitialCluster} {
		quorumtest.Close(t, m)
		cfg := configs[1]
		cfg.InitialCluster = list
		m = quorumtest.Start(t, cfg)
		quorumtest.WaitReady(t, m)
	}
	quorumtest.Close(t, m)
	if err := os.Remove(filepath.Join(configs[1].DataDir, "member", "founding.json")); err != nil {
		t.Fatal(err)
	}
	quorumtest.WaitReady(t, quorumtest.Start(t, configs[1]))

	quorumtest.Close(t, fourth)
	fresh.Join, fresh.InitialCluster = "", edited
	quorumtest.WaitReady(t, quorumtest.Start(t, fresh))
}

// TestLearnerWithoutDataGetsANewID starts a learner without its data before it has a vote.
func TestLearnerWithoutDataGetsANewID(t *testing.T) {
	t.Parallel()
	first := quorumtest.StartOne(t)
	put(t, first, "a", "1")
	cfg := quorumtest.Config(t, "m2")
	cfg.Join = first.Members()[0].ClientURLs[0]
	id, err := first.AddMember(t.Context(), cfg.PeerURL)
	if err != nil {
		t.Fatal(err)
	}
	// A member with the data directory "lost" gets the learner's id, also when it repeats its request. Then
	// it loses its disk, before it has received the log. Its next start has another directory.
	if ids, err := quorum.AskToJoin(t.Context(), cfg, "lost"); err != nil || !ids[id] {
		t.Fatalf("the first join request returns the members %v, %v; want learner %x among them", ids, err, id)
	}
	if ids, err := quorum.AskToJoin(t.Context(), cfg, "lost"); err != nil || !ids[id] {
		t.Fatalf("the repeated join request returns the members %v, %v; want learner %x among them", ids, err, id)
	}
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	if m.ID() == id || len(first.Members()) != 2 {
		t.Errorf("the member has id %x in %+v; want a new id and two members", m.ID(), first.Members())
	}
}

// TestSingleFounderWithoutDataStartsAnotherCluster founds a cluster with one member, which two
// others join. Then the founder loses its disk and starts with unchanged settings. It founds
// another cluster, whose member the others must not accept as their own.
func TestSingleFounderWithoutDataStartsAnotherCluster(t *testing.T) {
	t.Parallel()
	cfg := quorumtest.Config(t, "m1")
	first := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, first)
	members := []*quorum.Member{first}
	for _, name := range []string{"m2", "m3"} {
		joining := quorumtest.Config(t, name)
		joining.Join = cfg.ClientURL
		m := quorumtest.Start(t, joining)
		quorumtest.WaitReady(t, m)
		members = append(members, m)
	}
	quorumtest.Close(t, first)
	rev := put(t, quorumtest.WaitLeader(t, members[1:]...), "a", "1")
	wipe(t, cfg)
	again := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, again)
	if again.ClusterID() == members[1].ClusterID() || again.ID() == first.ID() {
		t.Errorf("the founder without data is member %x of cluster %x again; want a new member and a new cluster", again.ID(), again.ClusterID())
	}
	if next := put(t, quorumtest.WaitLeader(t, members[1:]...), "b", "2"); next <= rev {
		t.Errorf("the others went back from revision %d to %d", rev, next)
	}
}
