package notice

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"
)

var noon = time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC)

func late(session, text string) Notice {
	return Notice{Kind: KeepAliveLate, Member: "b", Session: session, Text: text, Fix: "look", subject: "host a1"}
}

// shown returns the texts of the notices, with the time since their begin and since their end.
func shown(s *Set, now time.Time) (list []string) {
	for _, n := range s.Notices() {
		text := fmt.Sprintf("%v %s", now.Sub(n.Since), n.Text)
		if !n.Ended.IsZero() {
			text += fmt.Sprintf(" ended %v", now.Sub(n.Ended))
		}
		list = append(list, text)
	}
	return list
}

func TestNoticeFromItsBeginToItsEnd(t *testing.T) {
	var s Set
	for _, step := range []struct {
		at           time.Duration
		found        []Notice
		begun, ended int
		want         []string
	}{
		{0, []Notice{late("1", "for 10s")}, 1, 0, []string{"0s for 10s"}},
		{time.Second, []Notice{late("1", "for 11s")}, 0, 0, []string{"1s for 10s"}}, // no new text, which all members would store
		{time.Minute, []Notice{late("1", "for 70s")}, 0, 0, []string{"1m0s for 70s"}},
		{61 * time.Second, []Notice{late("1", "for 71s")}, 0, 0, []string{"1m1s for 70s"}},
		{62 * time.Second, nil, 0, 1, []string{"1m2s for 71s ended 0s"}},
		{2 * time.Minute, []Notice{late("1", "again")}, 0, 0, []string{"2m0s again"}}, // the log has it already
		{3 * time.Minute, []Notice{late("2", "other client")}, 0, 0, []string{"3m0s other client"}},
		{4 * time.Minute, nil, 0, 0, []string{"4m0s other client ended 0s"}},
		{14 * time.Minute, nil, 0, 0, []string{"14m0s other client ended 10m0s"}},
		{14*time.Minute + 1, nil, 0, 0, nil},
	} {
		now := noon.Add(step.at)
		begun, ended := s.Update(now, step.found)
		if len(begun) != step.begun || len(ended) != step.ended || !slices.Equal(shown(&s, now), step.want) {
			t.Errorf("after %v: %d begun, %d ended, %q; want %d, %d, %q", step.at, len(begun), len(ended), shown(&s, now), step.begun, step.ended, step.want)
		}
	}
}

func TestAnEventLastsForFiveMinutes(t *testing.T) {
	var s Set
	m := quietCluster()
	m.Paused = time.Minute
	s.Update(noon, Find(m))
	for _, step := range []struct {
		at     time.Duration
		active int
	}{{time.Second, 1}, {eventNoticeTTL - 1, 1}, {eventNoticeTTL, 0}} {
		s.Update(noon.Add(step.at), nil)
		if n := s.Active(MemberPaused); n != step.active {
			t.Errorf("after %v, %d notices are active; want %d", step.at, n, step.active)
		}
	}
}

func TestCauseOfLateKeepAlives(t *testing.T) {
	pause := Pause{Session: "1", Duration: 9 * time.Second, Time: noon.Add(3 * time.Second)}
	for _, tt := range []struct {
		name   string
		pauses []Pause
		after  Aftermath
		want   string
	}{
		{"not known yet", nil, Aftermath{}, "for 10s"},
		{"the process was paused", []Pause{{Session: "2", Duration: time.Hour, Time: pause.Time}, pause}, Aftermath{}, "for 10s The client's process was paused for 9s."},
		{"an earlier pause", []Pause{{Session: "1", Duration: time.Second, Time: noon.Add(-time.Minute)}}, Aftermath{}, "for 10s"},
		{"the process ran", nil, Aftermath{ReportsPauses: true}, "for 10s The client's process reports no pause."},
		{"the session has expired", []Pause{pause}, Aftermath{Expired: true}, "for 10s The session 1 then expired. The client's process was paused for 9s."},
	} {
		var s Set
		s.Update(noon, []Notice{late("1", "for 10s")})
		s.Update(noon.Add(2*time.Second), nil)
		for range 2 { // the second time changes nothing
			s.Explain(tt.pauses, func(*Notice) Aftermath { return tt.after })
		}
		if got := s.Notices()[0].Text; got != tt.want {
			t.Errorf("%s: %q; want %q", tt.name, got, tt.want)
		}
	}
}

// The member that leads has the notice, and another one has the report of the client.
func TestMergeExplainsNoticesOfOtherMembers(t *testing.T) {
	var s Set
	s.Update(noon, []Notice{late("1", "for 10s"), {Kind: DiskSlow, Member: "a", Text: "slow"}})
	s.Update(noon.Add(time.Second), []Notice{late("1", "for 11s")})
	leader := NewReport(s.Notices())
	pauses := []Pause{{Session: "1", Duration: 9 * time.Second, Time: noon}, {Session: "1", Duration: 2 * time.Second, Time: noon}, {Session: "3", Duration: time.Hour, Time: noon}}
	other := Report{Pauses: Explaining(pauses, []Report{leader}), Omitted: 2}
	if len(other.Pauses) != 1 || other.Pauses[0].Duration != 9*time.Second {
		t.Errorf("pauses that explain a notice: %+v; want the longest of session 1", other.Pauses)
	}
	text, err := json.Marshal([]Report{leader, other})
	if err != nil {
		t.Fatal(err)
	}
	var reports []Report
	if err := json.Unmarshal(text, &reports); err != nil {
		t.Fatal(err)
	}
	list, omitted := Merge(reports)
	if len(list) != 2 || omitted != 2 || list[0].Cause != Paused || list[0].Text != "for 10s The client's process was paused for 9s." || list[1].Kind != DiskSlow {
		t.Errorf("Merge = %+v, %d; want the active notice with its cause, then the other", list, omitted)
	}
}

func TestReportHasTheMostSeriousNotices(t *testing.T) {
	var list []Notice
	for i := range 40 {
		list = append(list, Notice{Kind: ClockJump, Since: noon.Add(time.Duration(i))})
	}
	list = append(list, Notice{Kind: DiskSlow, Since: noon.Add(time.Hour)}, Notice{Kind: LeaderChanges, Since: noon, Ended: noon})
	r := NewReport(list)
	if len(r.Notices) != MaxReported || r.Omitted != 10 || r.Notices[0].Kind != DiskSlow {
		t.Errorf("%d notices, %d omitted, the first is %v; want %d, 10 and disk_slow", len(r.Notices), r.Omitted, r.Notices[0].Kind, MaxReported)
	}
}

func TestOldestEndedNoticesAreForgotten(t *testing.T) {
	var s Set
	for i := range maxEnded + 5 {
		n := late(fmt.Sprint(i), "late")
		n.subject = n.Session
		s.Update(noon.Add(time.Duration(i)), []Notice{n})
	}
	s.Update(noon.Add(time.Second), nil)
	list := s.Notices()
	if len(list) != maxEnded || list[0].Session != "5" {
		t.Errorf("%d notices are left, the oldest of session %s; want %d and 5", len(list), list[0].Session, maxEnded)
	}
}

func TestLeaderNoticesEndWithTheLeadership(t *testing.T) {
	var s Set
	s.Update(noon, []Notice{late("1", "for 10s"), {Kind: DiskSlow, Member: "a", Text: "slow"}})
	if removed := s.LoseLeadership(); len(removed) != 1 || removed[0].Kind != KeepAliveLate || len(s.Notices()) != 1 {
		t.Errorf("LoseLeadership = %+v; %+v are left", removed, s.Notices())
	}
}

// docs/runbook.md has a section for each kind. No other heading begins with a lower-case letter.
func TestRunbookExplainsEachKind(t *testing.T) {
	text, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", "runbook.md"))
	if err != nil {
		t.Fatal(err)
	}
	var documented, want []string
	for _, m := range regexp.MustCompile(`(?m)^### ([a-z].*)$`).FindAllSubmatch(text, -1) {
		documented = append(documented, string(m[1]))
	}
	for _, kind := range Kinds() {
		want = append(want, string(kind))
	}
	slices.Sort(documented)
	slices.Sort(want)
	if !slices.Equal(documented, want) {
		t.Errorf("docs/runbook.md explains the notices %q; the code has %q", documented, want)
	}
}
