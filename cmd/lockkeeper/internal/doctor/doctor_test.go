package doctor

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/restclient"
	"github.com/lockkeeper/lockkeeper/httpapi"
	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
	"github.com/lockkeeper/lockkeeper/test/kit/fakemember"
)

// healthyMembers returns the measurements of three healthy members.
func healthyMembers() []*diagnosis {
	names := []string{"a", "b", "c"}
	var all []*diagnosis
	for _, name := range names {
		d := &diagnosis{roundTrip: time.Millisecond, Diagnosis: httpapi.Diagnosis{
			Member: name, MemberID: name, Version: "v1", Leader: "b", Heartbeat: httpapi.Duration(100 * time.Millisecond), Election: httpapi.Duration(time.Second),
			FsyncMedian: httpapi.Duration(time.Millisecond), FsyncWorst: httpapi.Duration(5 * time.Millisecond), FreeDisk: 10 << 30, MinFreeDisk: 512 << 20,
			DatabaseBytes: 30 << 20, DatabaseInUse: 20 << 20, MaxDatabaseBytes: 8 << 30,
		}}
		for _, peer := range names {
			if peer != name {
				d.Peers = append(d.Peers, httpapi.Peer{Name: peer, ID: peer, Answers: true, RoundTrip: httpapi.Duration(300 * time.Microsecond)})
			}
		}
		all = append(all, d)
	}
	return all
}

// Each case changes one thing in a healthy cluster. want has the checks that are not
// ok, with member and level.
func TestDoctorFindsEachProblem(t *testing.T) {
	for _, tc := range []struct {
		name   string
		change func(all []*diagnosis) []*diagnosis
		want   []string
	}{
		{"healthy", nil, nil},
		{"one member", func(all []*diagnosis) []*diagnosis { all[0].Peers, all[0].Leader = nil, "a"; return all[:1] }, nil},
		{"one member is not in --endpoints", func(all []*diagnosis) []*diagnosis { return all[:2] }, []string{"reach c note"}},
		{"one member does not answer", func(all []*diagnosis) []*diagnosis {
			all[0].Peers[1].Answers, all[1].Peers[1].Answers = false, false
			return all[:2]
		}, []string{"quorum a problem", "quorum b problem"}},
		{"two members do not answer", func(all []*diagnosis) []*diagnosis {
			all[0].Peers[0].Answers, all[0].Peers[1].Answers, all[0].Leader = false, false, ""
			return all[:1]
		}, []string{"leader a problem", "quorum a problem"}},
		{"a member is not ready", func(all []*diagnosis) []*diagnosis { all[0].unready = "no_quorum"; return all }, []string{"ready a problem"}},
		{"a former leader is slow", func(all []*diagnosis) []*diagnosis { all[0].slowDisk = true; return all }, []string{"ready a note"}},
		{"raft's link fails", func(all []*diagnosis) []*diagnosis { all[0].Peers[0].LinkProblem = "x"; return all }, []string{"link a problem"}},
		{"members report two leaders", func(all []*diagnosis) []*diagnosis { all[0].Leader = "a"; return all }, []string{"leader  problem"}},
		{"a learner", func(all []*diagnosis) []*diagnosis { all[0].Peers[1].Learner = true; return all }, []string{"quorum c note"}},
		{"one clock is late", func(all []*diagnosis) []*diagnosis { all[1].clockOffset = -3 * time.Second; return all }, []string{"clocks  problem"}},
		{"the clock of this machine is late", func(all []*diagnosis) []*diagnosis {
			for _, d := range all {
				d.clockOffset = time.Hour
			}
			return all
		}, nil},
		{"one member has an older version", func(all []*diagnosis) []*diagnosis { all[1].Version = "v0"; return all }, []string{"versions  problem"}},
		{"a slow disk", func(all []*diagnosis) []*diagnosis {
			all[1].FsyncMedian = httpapi.Duration(20 * time.Millisecond)
			return all
		}, []string{"disk b note"}},
		{"a very slow disk", func(all []*diagnosis) []*diagnosis { all[1].FsyncWorst = httpapi.Duration(time.Second); return all }, []string{"disk b problem"}},
		{"a full disk", func(all []*diagnosis) []*diagnosis { all[2].FreeDisk = 1 << 20; return all }, []string{"free disk c problem"}},
		{"a failed write", func(all []*diagnosis) []*diagnosis { all[2].DiskProblem = "x"; return all }, []string{"disk c problem"}},
		{"a nearly full disk", func(all []*diagnosis) []*diagnosis { all[2].FreeDisk = 600 << 20; return all }, []string{"free disk c note"}},
		{"free disk is unknown", func(all []*diagnosis) []*diagnosis { all[2].FreeDisk = -1; return all }, []string{"free disk c note"}},
		{"a full database", func(all []*diagnosis) []*diagnosis { all[0].DataBytes = 9 << 30; return all }, []string{"database a problem"}},
		{"a long history", func(all []*diagnosis) []*diagnosis { all[0].DatabaseInUse = 9 << 30; return all }, nil},
		{"a nearly full database", func(all []*diagnosis) []*diagnosis { all[0].DataBytes = 7 << 30; return all }, []string{"database a note"}},
		{"a database with much unused space", func(all []*diagnosis) []*diagnosis { all[0].DatabaseBytes = 1 << 30; return all }, []string{"database a note"}},
		{"long round trips", func(all []*diagnosis) []*diagnosis {
			all[0].Peers[1].RoundTrip = httpapi.Duration(110 * time.Millisecond)
			return all
		}, []string{"time-outs a problem"}},
		{"different time-outs", func(all []*diagnosis) []*diagnosis { all[2].Election = httpapi.Duration(2 * time.Second); return all }, []string{"time-outs  problem"}},
		{"a member lags", func(all []*diagnosis) []*diagnosis { all[2].Lag = 6000; return all }, []string{"lag c problem"}},
		{"other machines reach a listener", func(all []*diagnosis) []*diagnosis {
			all[1].UnprotectedListeners = []string{"http", "zookeeper"}
			return all
		}, []string{"listeners b note"}},
		{"every client needs an account", func(all []*diagnosis) []*diagnosis { all[1].UnprotectedListeners = []string{}; return all }, nil},
		{"no member answers", func([]*diagnosis) []*diagnosis { return nil }, nil},
	} {
		t.Run(tc.name, func(t *testing.T) {
			all := healthyMembers()
			if tc.change != nil {
				all = tc.change(all)
			}
			var got []string
			for _, f := range evaluate(all) {
				if f.Level == LevelOK {
					continue
				}
				got = append(got, f.Check+" "+f.Member+" "+f.Level)
				if f.Do == "" && f.Text != "unknown on this system" {
					t.Errorf("the finding has no remedy: %+v", f)
				}
			}
			slices.Sort(got)
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("findings (-want +got):\n%s", diff)
			}
		})
	}
}

// fakeDiagnosis is the diagnosis of member a, with the time and whether b answers.
const fakeDiagnosis = `{"member":"a","member_id":"1","version":"v1","leader":"a","heartbeat":"100ms","election":"1s",
	"fsync_median":"1ms","fsync_worst":"2ms","free_disk":-1,"max_database_bytes":1000,"time":%q,
	"peers":[{"name":"b","id":"2","answers":%t,"round_trip":"1ms"}]}`

func TestDoctorReportsWhyAMemberWaits(t *testing.T) {
	endpoint, _ := fakemember.Start(t, httpapi.StartingHandler("b", "v1", nil, func() []httpapi.AwaitedMember {
		return []httpapi.AwaitedMember{{Address: "192.0.2.1:2379", Problem: "it closes the connection"}}
	}).ServeHTTP)
	const want = "has no data yet, and waits for a member at 192.0.2.1:2379: it closes the connection"
	found := checkMembers(t.Context(), newTestClient(t, endpoint))
	if len(found) != 1 || found[0].Text != want || found[0].Level != LevelProblem {
		t.Errorf("findings %+v; want the problem %q", found, want)
	}
}

func TestDoctorDoesNotCountALearnerAsAVoter(t *testing.T) {
	endpoint, _ := fakemember.Start(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/diagnosis" {
			fmt.Fprint(w, `{"member":"a","member_id":"1","members":[{"id":"1","learner":true},{"id":"2"}]}`)
			return
		}
		fmt.Fprintf(w, fakeDiagnosis, time.Now().Format(time.RFC3339Nano), true)
	})
	var got []string
	for _, f := range checkMembers(t.Context(), newTestClient(t, endpoint)) {
		if f.Check == "quorum" {
			got = append(got, f.Member+" "+f.Level+": "+f.Text)
		}
	}
	want := []string{"a ok: reaches the only voter, which must not fail", "a note: is a learner: it catches up and has no vote yet"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("findings about a learner and a voter (-want +got):\n%s", diff)
	}
}

// The member does not reach a peer at the first check, because the peer has just started.
func TestDoctorChecksAgainBeforeItReportsALostMember(t *testing.T) {
	var diagnoses atomic.Int64
	endpoint, _ := fakemember.Start(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/diagnosis" {
			fmt.Fprint(w, `{}`)
			return
		}
		fmt.Fprintf(w, fakeDiagnosis, time.Now().Format(time.RFC3339Nano), diagnoses.Add(1) > 1)
	})
	for _, f := range checkMembersTwice(t.Context(), newTestClient(t, endpoint), time.Millisecond) {
		if f.Level == LevelProblem {
			t.Errorf("doctor reports the problem %+v", f)
		}
	}
	if n := diagnoses.Load(); n != 2 {
		t.Errorf("the member was asked %d times; want 2", n)
	}
	checkMembersTwice(t.Context(), newTestClient(t, endpoint), time.Millisecond)
	if n := diagnoses.Load(); n != 3 {
		t.Errorf("a healthy member was asked %d times; want 1", n-2)
	}
}

func TestDoctorShowsNoticesAsNotes(t *testing.T) {
	endpoint, _ := fakemember.Start(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/v1/diagnosis":
			fmt.Fprintf(w, fakeDiagnosis, time.Now().Format(time.RFC3339Nano), true)
		case "/v1/notices":
			fmt.Fprint(w, `{"notices":[{"kind":"disk_slow","member":"b","since":"2026-03-04T12:00:10Z","text":"slow.","fix":"move"},
				{"kind":"keepalive_late","member":"c","since":"2026-03-04T12:00:10Z","ended":"2026-03-04T12:00:13Z","text":"late.","fix":"look"}],"revision":9}`)
		default:
			fmt.Fprint(w, `{}`)
		}
	})
	var got []Finding
	for _, f := range checkMembers(t.Context(), newTestClient(t, endpoint)) {
		if f.Check == "disk_slow" || f.Check == "keepalive_late" {
			got = append(got, f)
		}
	}
	ended := time.Date(2026, 3, 4, 12, 0, 13, 0, time.UTC).Local().Format(time.TimeOnly)
	want := []Finding{{"disk_slow", "b", LevelNote, "slow.", "move"}, {"keepalive_late", "c", LevelNote, "late. This ended at " + ended + ".", "look"}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("findings (-want +got):\n%s", diff)
	}
}

func TestDoctorNamesAStalledMemberAndAsksItNothingElse(t *testing.T) {
	stalled, _ := fakemember.Start(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/readyz" {
			t.Errorf("the stalled member was asked for %s", r.URL.Path)
		}
		w.WriteHeader(http.StatusServiceUnavailable)
		fmt.Fprint(w, `{"status":"unavailable","reason":"stalled","member":"b"}`)
	})
	sound, _ := fakemember.Start(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/diagnosis" {
			fmt.Fprint(w, `{}`)
			return
		}
		fmt.Fprintf(w, fakeDiagnosis, time.Now().Format(time.RFC3339Nano), true)
	})
	var got []string
	for _, f := range checkMembers(t.Context(), newTestClient(t, stalled, sound)) {
		if f.Level == LevelProblem || f.Check == "reach" {
			got = append(got, f.Check+" "+f.Member+" "+f.Level)
		}
	}
	if diff := cmp.Diff([]string{"progress b problem"}, got); diff != "" {
		t.Errorf("findings (-want +got):\n%s", diff)
	}
}

// newTestClient returns a client that uses no proxy.
func newTestClient(t *testing.T, endpoints ...string) *restclient.Client {
	t.Helper()
	c, err := restclient.New(endpoints, memberhttp.Files{}, http.ProxyURL(nil))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// In each case, member a reaches no other.
func TestDoctorAdvisesARestoreOnlyWithoutAMajority(t *testing.T) {
	for _, tc := range []struct {
		name    string
		asked   int
		leader  string // that the members know
		stalled []string
		restore bool
	}{
		{"no other member runs", 1, "", nil, true},
		{"the member has a quorum all the same", 1, "b", nil, false},
		{"another member answers doctor", 2, "", nil, false},
		{"another member is stalled", 1, "", []string{"c"}, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			all := healthyMembers()[:tc.asked]
			for _, d := range all {
				d.Leader, d.Peers[0].Answers, d.Peers[1].Answers = tc.leader, false, false
			}
			found := evaluate(all, tc.stalled...)
			if got := slices.ContainsFunc(found, func(f Finding) bool { return strings.Contains(f.Do, "restore a snapshot") }); got != tc.restore {
				t.Errorf("advises a restore = %v; want %v: %+v", got, tc.restore, found)
			}
		})
	}
}

// In each case, member c reaches no other, while a and b serve.
func TestDoctorBlamesTheNetworkOnlyWithinOneCluster(t *testing.T) {
	for _, tc := range []struct {
		name   string
		change func(c *diagnosis)
		want   string
	}{
		{"c is cut off", func(*diagnosis) {}, "repair this member's network"},
		{"another cluster has the addresses", func(c *diagnosis) { c.Peers[0].OtherCluster = true }, otherClusterRemedy},
		{"a and b do not list c", func(c *diagnosis) { c.MemberID = "before the restore" }, otherClusterRemedy},
		{"c was removed while it was cut off", func(c *diagnosis) { c.MemberID = "removed" }, "if this member was removed"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			all := healthyMembers()
			c := all[2]
			c.Leader, c.unready, c.Peers[0].Answers, c.Peers[1].Answers = "", "no_quorum", false, false
			tc.change(c)
			found := slices.DeleteFunc(evaluate(all), func(f Finding) bool { return f.Check != "quorum" || f.Level == LevelOK })
			if len(found) != 1 || found[0].Member != "c" || !strings.Contains(found[0].Do, tc.want) {
				t.Errorf("findings %+v; want one about c, with the remedy %q", found, tc.want)
			}
		})
	}
}

func TestDoctorDoesNotBlameTheNetworkForAMembersError(t *testing.T) {
	endpoint, _ := fakemember.Start(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusInternalServerError)
		fmt.Fprint(w, `{"status":500,"code":"internal","title":"internal error"}`)
	})
	found := checkMembers(t.Context(), newTestClient(t, endpoint))
	if len(found) != 1 || found[0].Level != LevelProblem || !strings.Contains(found[0].Do, "its disk") {
		t.Errorf("findings %+v; want a problem with the advice to check the disk", found)
	}
}
