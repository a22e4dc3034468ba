package jobindex_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/job"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/data"
	"github.com/lockkeeper/lockkeeper/lock/jobindex"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

const (
	gap = time.Hour
	day = 24 * time.Hour
)

// A scene is a member whose jobs a test writes as clients do. Its times count from start.
type scene struct {
	*membertest.Member
	t     *testing.T
	start time.Time
}

func newScene(t *testing.T) *scene {
	t.Parallel()
	return &scene{membertest.StartOne(t), t, time.Now()}
}

func (s *scene) put(name, value string) {
	s.t.Helper()
	if _, err := s.Data.Put(s.t.Context(), name, []byte(value), data.AnyVersion, data.Guard{}); err != nil {
		s.t.Fatal(err)
	}
}

func (s *scene) lock(name string) (token int64, release func()) {
	s.t.Helper()
	session := membertest.OpenSession(s.t, s.Member)
	h, err := s.Locks.Acquire(s.t.Context(), lock.Request{Name: name, Session: session}, 0)
	if err != nil {
		s.t.Fatal(err)
	}
	return int64(h.Token), func() {
		if _, err := s.Locks.Release(s.t.Context(), lock.Release{Name: name, Session: session}); err != nil {
			s.t.Fatal(err)
		}
	}
}

// begin starts a run, and returns the function that ends it. With the result job.Died, that records no end.
func (s *scene) begin(name string, forget bool) (end func(result string)) {
	token, release := s.lock(name)
	r := job.Record{Token: token, StartMS: time.Now().UnixMilli(), NotBeforeMS: s.start.Add(gap).UnixMilli(), Forget: forget}
	s.put(name+job.NotBefore, fmt.Sprint(r.NotBeforeMS))
	s.put(name+job.LastRun, string(r.Encode()))
	return func(result string) {
		if result != job.Died {
			r.Result, r.EndMS = result, time.Now().UnixMilli()
			if result == job.Succeeded {
				r.LastSuccessMS = r.EndMS
			}
			s.put(name+job.LastRun, string(r.Encode()))
		}
		release()
	}
}

// old stores a marked job whose gap ended an hour ago.
func (s *scene) old(name string) {
	end := s.start.Add(-time.Hour).UnixMilli()
	r := job.Record{Token: 7, StartMS: end - 1000, NotBeforeMS: end, Result: job.Succeeded, Forget: true}
	s.put(name+job.NotBefore, fmt.Sprint(end))
	s.put(name+job.LastRun, string(r.Encode()))
}

func (s *scene) list(at time.Duration) []*jobindex.Job {
	s.t.Helper()
	page, err := s.Jobs.List(s.t.Context(), &lock.Query{Limit: 100}, s.start.Add(at), store.Read{})
	if err != nil {
		s.t.Fatal(err)
	}
	return page.Jobs
}

// wantTroubles checks that the list and the notices agree on the troubled jobs.
func (s *scene) wantTroubles(at time.Duration, wantFailed, wantOverdue string) {
	s.t.Helper()
	now := s.start.Add(at)
	s.Jobs.Step(s.t.Context(), now)
	var failed, overdue []string
	for _, j := range s.list(at) {
		if j.Failure(now) != "" {
			failed = append(failed, j.Name)
		}
		if j.Overdue(now) {
			overdue = append(overdue, j.Name)
		}
	}
	f, o := s.Jobs.Troubles()
	want := fmt.Sprintf("[%s] [%s]", wantFailed, wantOverdue)
	if listed, noticed := fmt.Sprint(failed, overdue), fmt.Sprint(f.First, o.First); listed != want || noticed != want {
		s.t.Errorf("after %v, the failed and overdue jobs are %s in the list and %s in notices; want %s", at, listed, noticed, want)
	}
}

func (s *scene) wantTree(want string) {
	s.t.Helper()
	var paths []string
	s.Store.View(func(t *znode.Tree, _ int64) {
		for n := range t.All() {
			if path := n.Path(); path != "/" && !strings.HasPrefix(path, "/zookeeper") {
				paths = append(paths, path[1:])
			}
		}
	})
	slices.Sort(paths)
	if got := strings.Join(paths, " "); got != want {
		s.t.Errorf("the tree has %q; want %q", got, want)
	}
}

func TestAFailureCountsForADayWithoutAnExpectation(t *testing.T) {
	s := newScene(t)
	for _, result := range []string{job.Succeeded, job.Failed, job.Hung, job.Died, job.Lost, job.NotStarted, job.Unknown} {
		s.begin(result, false)(result)
	}
	s.put("unrecorded"+job.NotBefore, "5")
	s.put("expected"+job.Expect, string(job.EncodeExpect(100*day)))
	s.begin("expected", false)(job.Failed)
	const all = "died expected failed hung lost"
	s.wantTroubles(0, all, "")
	s.wantTroubles(day-time.Minute, all, "")
	s.wantTroubles(day+time.Hour, "expected", "")
	s.wantTroubles(time.Hour, all, "") // the clock is set back
	s.Restart()
	membertest.WaitLeader(t, s.Member)
	if err := s.Store.Sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.wantTroubles(time.Hour, all, "")
}

func TestAFailureCountsUntilARunSucceeds(t *testing.T) {
	s := newScene(t)
	end := s.begin("a", false)
	s.wantTroubles(0, "", "")
	end(job.Died)
	s.wantTroubles(0, "a", "")
	end = s.begin("a", false)
	s.wantTroubles(0, "a", "")
	end(job.NotStarted)
	s.put("a"+job.LastCheck, "")                                       // a skip
	s.put("a"+job.NotBefore, fmt.Sprint(s.start.Add(day).UnixMilli())) // a run without a record
	s.wantTroubles(0, "a", "")
	s.begin("a", false)(job.Succeeded)
	s.wantTroubles(0, "", "")
	s.begin("a", false)(job.Died)
	s.begin("a", false)(job.Unknown) // ShedLock
	s.wantTroubles(0, "", "")
}

func TestAJobBecomesOverdue(t *testing.T) {
	s := newScene(t)
	for _, name := range []string{"good", "never", "retired", "wrong-clock"} {
		s.put(name+job.Expect, string(job.EncodeExpect(day)))
	}
	succeed := func(name string, at time.Duration) {
		r := job.Record{Token: 7, StartMS: 1, Result: job.Succeeded, LastSuccessMS: s.start.Add(at).UnixMilli()}
		s.put(name+job.LastRun, string(r.Encode()))
	}
	succeed("good", 12*time.Hour)
	succeed("retired", -10*day) // before the expectation
	succeed("wrong-clock", 365*day)
	s.wantTroubles(day-time.Minute, "", "wrong-clock")
	s.wantTroubles(day+time.Hour, "", "never retired wrong-clock")
	if _, err := s.Data.Delete(t.Context(), "retired"+job.Expect, data.AnyVersion, data.Guard{}); err != nil {
		t.Fatal(err)
	}
	s.wantTroubles(2*day, "", "good never wrong-clock")
}

func TestOnlyMarkedJobsAreForgotten(t *testing.T) {
	s := newScene(t)
	for _, name := range []string{"gone", "expected", "foreign", "nested", "rewritten", "superseded", "value"} {
		s.old(name)
	}
	s.put("gone"+job.LastCheck, "")
	s.put("expected"+job.Expect, string(job.EncodeExpect(day)))
	s.put("foreign"+job.LastCheck, "monday")
	s.put("nested/x", "1")
	s.put("rewritten"+job.LastRun, `{"token":8,"start_ms":1,"result":"succeeded"}`)
	s.put("superseded"+job.NotBefore, fmt.Sprint(s.start.Add(-time.Minute*30).UnixMilli()))
	s.put("value", "1")
	s.put("no-job"+job.LastCheck, "")
	const kept = "expected expected/expect expected/last-run expected/not-before " +
		"foreign foreign/last-check nested nested/x no-job no-job/last-check rewritten rewritten/last-run rewritten/not-before " +
		"superseded superseded/last-run superseded/not-before value"
	if n := s.Jobs.Step(t.Context(), s.start.Add(-51*time.Minute)); n != 0 {
		t.Errorf("%d jobs are due nine minutes after their gaps", n)
	}
	s.Jobs.Step(t.Context(), s.start.Add(-50*time.Minute))
	s.wantTree(kept)

	s.put("gone"+job.LastCheck, "") // a late write of an older client
	s.Jobs.Step(t.Context(), time.Now())
	s.wantTree(kept)
	if n := s.Jobs.Step(t.Context(), s.start.Add(day)); n != 0 || s.Jobs.Len() != 3 {
		t.Errorf("a day later, %d jobs are due and %d are in memory; want 0 and 3", n, s.Jobs.Len())
	}
}

func TestARunThatDiesLongAfterItsGapIsReportedBeforeItIsForgotten(t *testing.T) {
	s := newScene(t)
	token, die := s.lock("a")
	start := s.start.Add(-time.Hour).UnixMilli()
	r := job.Record{Token: token, StartMS: start, NotBeforeMS: start + 1000, Forget: true}
	s.put("a"+job.LastRun, string(r.Encode()))
	die()
	s.wantTroubles(9*time.Minute, "a", "")
	s.Jobs.Step(t.Context(), time.Now().Add(11*time.Minute))
	s.wantTree("")
}

func TestAJobInUseIsForgottenLater(t *testing.T) {
	s := newScene(t)
	s.old("a")
	_, release := s.lock("a")
	s.Jobs.Step(t.Context(), s.start)
	if n := s.Jobs.Step(t.Context(), s.start); n != 0 || len(s.list(0)) != 1 {
		t.Fatalf("%d jobs are tried again at once, and %d are left; want 0 and 1", n, len(s.list(0)))
	}
	release()
	s.Jobs.Step(t.Context(), s.start.Add(time.Minute))
	s.wantTree("")
}

func TestDeleteSparesAJob(t *testing.T) {
	for _, test := range []struct {
		name   string
		change func(s *scene) // after the job was read
		want   error
	}{
		{"whose lock is held", func(s *scene) { s.lock("a") }, jobindex.ErrInUse},
		{"with a name below a value", func(s *scene) { s.put("a"+job.LastRun+"/x", "") }, jobindex.ErrInUse},
		{"that has run meanwhile", func(s *scene) { s.begin("a", true)(job.Succeeded) }, jobindex.ErrChanged},
		{"that was deleted and has the same versions again", func(s *scene) {
			s.Jobs.Step(s.t.Context(), s.start)
			s.old("a")
		}, jobindex.ErrChanged},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := newScene(t)
			s.old("a")
			j := s.list(0)[0]
			test.change(s)
			membertest.CheckError(t, "Delete", s.Jobs.Delete(t.Context(), j), test.want)
			if len(s.list(0)) != 1 {
				t.Error("the job is gone")
			}
		})
	}
	t.Run("whose gap runs by the leader's clock", func(t *testing.T) {
		s := newScene(t)
		s.begin("a", true)(job.Succeeded)
		membertest.CheckError(t, "Delete", s.Jobs.Delete(t.Context(), s.list(0)[0]), jobindex.ErrGap)
	})
}

// A client takes the lock while the request is on its way from a follower.
func TestTheLeaderChecksTheLock(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	s := &scene{membertest.WaitLeader(t, members...), t, time.Now()}
	s.old("a")
	s.put("a/nested", "") // so the request does not remove the directory, which the holder would also prevent
	ops := s.Jobs.Deletion(s.list(0)[0])
	s.lock("a")
	out, err := membertest.WaitFollower(t, members...).Store.Do(t.Context(), &znode.Request{Ops: ops})
	if err != nil || out.Code != znode.ErrHeld {
		t.Errorf("the deletion ends with %v, %v; want %v", out.Code, err, znode.ErrHeld)
	}
}
