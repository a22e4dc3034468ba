package notice

import (
	"slices"
	"time"
)

const (
	keepEnded  = 10 * time.Minute // how long a notice stays after its end
	maxEnded   = 1000             // maximum number of ended notices; further ones replace the oldest
	rewordEach = time.Minute      // the text of an active notice gets the latest figures after this time
)

// A Set has the notices of one member, from their start until ten minutes after their end. The zero value is empty.
// It is not safe for concurrent use.
type Set struct {
	active map[string]*active // by kind and subject
	ended  []endedNotice      // oldest first
}

// An active is a notice that has not ended.
type active struct {
	Notice
	latest   Notice    // with the latest figures
	worded   time.Time // when Notice got its text
	until    time.Time // of a notice about a single moment, such as a pause: when it ends unless that happens again
	loggedAt time.Time // when Update has last returned it
	logged   string    // its text at that time
	repeated bool      // an earlier occurrence was logged
}

type endedNotice struct {
	Notice
	key     string
	expired bool // the text already says that the session has expired
}

// Update takes the result of [Find] at the time now. It returns the notices that have begun and those that have
// ended, for the log. If a notice begins again within ten minutes after its end, it continues, and Update does not
// return it again. But a notice about jobs counts as begun whenever it has other jobs, at most once a minute.
func (s *Set) Update(now time.Time, found []Notice) (begun, ended []Notice) {
	if s.active == nil {
		s.active = map[string]*active{}
	}
	s.ended = slices.DeleteFunc(s.ended, func(n endedNotice) bool { return now.Sub(n.Ended) > keepEnded })
	seen := make(map[string]bool, len(found))
	for _, n := range found {
		key := string(n.Kind) + "\x00" + n.subject
		seen[key] = true
		a := s.active[key]
		if a == nil {
			a = s.begin(now, key, n)
			if !a.repeated {
				begun, a.logged, a.loggedAt = append(begun, a.Notice), a.Text, now
			}
		}
		a.latest, a.until = n, now.Add(n.lasts)
		aboutJobs := n.Kind == JobFailed || n.Kind == JobOverdue
		if aboutJobs && !slices.Equal(n.Names, a.Names) || n.lasts > 0 || n.Session != a.Session || now.Sub(a.worded) >= rewordEach {
			a.reword(now)
		}
		if aboutJobs && a.Text != a.logged && now.Sub(a.loggedAt) >= rewordEach {
			begun, a.logged, a.loggedAt, a.repeated = append(begun, a.Notice), a.Text, now, false
		}
	}
	for key, a := range s.active {
		if seen[key] || now.Before(a.until) {
			continue
		}
		delete(s.active, key)
		a.reword(now)
		a.Ended = now
		s.ended = append(s.ended, endedNotice{Notice: a.Notice, key: key})
		if !a.repeated {
			ended = append(ended, a.Notice)
		}
	}
	if extra := len(s.ended) - maxEnded; extra > 0 {
		s.ended = slices.Delete(s.ended, 0, extra)
	}
	sortNotices(ended)
	return begun, ended
}

// begin adds a notice, or continues one that has ended.
func (s *Set) begin(now time.Time, key string, n Notice) *active {
	a := &active{Notice: n, worded: now}
	a.Since = now
	i := slices.IndexFunc(s.ended, func(e endedNotice) bool { return e.key == key && e.Session == n.Session })
	if i >= 0 {
		a.Since, a.repeated = s.ended[i].Since, true
		a.logged, a.loggedAt = s.ended[i].Text, s.ended[i].Ended
		s.ended = slices.Delete(s.ended, i, i+1)
	}
	s.active[key] = a
	return a
}

// reword replaces the text with the one that has the latest figures.
func (a *active) reword(now time.Time) {
	since := a.Since
	a.Notice, a.worded = a.latest, now
	a.Since = since
}

// An Aftermath says what has happened to a session since its client was late.
type Aftermath struct {
	Expired       bool // the session has expired
	ReportsPauses bool // its client would have reported a pause of its process by now
}

// Explain adds the causes and effects of late keepalives to their ended notices. look is called for the session of each
// notice whose cause is not known.
func (s *Set) Explain(pauses []Pause, look func(n *Notice) Aftermath) {
	bySession := map[string][]Pause{}
	for _, p := range pauses {
		bySession[p.Session] = append(bySession[p.Session], p)
	}
	for i := range s.ended {
		n := &s.ended[i]
		if n.Kind != KeepAliveLate || n.Session == "" || n.Cause != "" {
			continue
		}
		after := look(&n.Notice)
		if after.Expired && !n.expired {
			n.expired = true
			n.Text += " The session " + n.Session + " then expired."
		}
		if n.explain(bySession[n.Session]); n.Cause == "" && after.ReportsPauses {
			n.markNotPaused()
		}
	}
}

// leaderKinds are the kinds that only the leader evaluates.
var leaderKinds = []Kind{KeepAliveLate, HoldLong, WaitLong, LeaderChanges, ElectionTimeout, AccountShare, JobFailed, JobOverdue}

// LoseLeadership removes the active notices that only the leader evaluates, and returns them for the log. The next
// leader finds its own notices.
func (s *Set) LoseLeadership() (removed []Notice) {
	for key, a := range s.active {
		if slices.Contains(leaderKinds, a.Kind) {
			removed = append(removed, a.Notice)
			delete(s.active, key)
		}
	}
	sortNotices(removed)
	return removed
}

// Notices returns all notices: the active ones first, then by severity.
func (s *Set) Notices() []Notice {
	list := make([]Notice, 0, len(s.active)+len(s.ended))
	for _, a := range s.active {
		list = append(list, a.Notice)
	}
	for i := range s.ended {
		list = append(list, s.ended[i].Notice)
	}
	sortNotices(list)
	return list
}

// Active returns the number of notices of a kind that have not ended.
func (s *Set) Active(kind Kind) (n int) {
	for _, a := range s.active {
		if a.Kind == kind {
			n++
		}
	}
	return n
}
