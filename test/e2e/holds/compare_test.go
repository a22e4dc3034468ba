//go:build linux

package holds

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

const (
	held     = "held"
	waiting  = "waiting"
	readMode = "read"
	anyTag   = "*"
)

// An entry is a holder, a waiter or a participant, with the fields of the REST API.
type entry struct {
	Name, Session, State, Mode, Ticket, Znode string
	ID                                        string // of a participant
	Token                                     int64
	Permits                                   int
	Metadata                                  map[string]string

	returned  bool   // a call of the program has returned it, so no call will create it again
	overREST  bool   // the program has acquired it over REST
	requestID string // of that request
}

func (e entry) token() int64 { return e.Token }

func (e entry) tag() string { return e.Metadata["step"] }

func (e entry) String() string {
	text := fmt.Sprintf("%s %s %s token=%d session=%s", e.Name, e.ID, e.State, e.Token, e.Session)
	if e.tag() != "" {
		text += " from #" + e.tag()
	}
	return strings.Join(strings.Fields(text), " ")
}

// read returns the entries of all sessions that the program has opened. It also checks the safe times and the grace.
func (s *sequence) read(ctx context.Context, client *clustertest.Client) ([]entry, error) {
	get := func(path string, into any) error {
		return client.Do(ctx, http.MethodGet, "/v1/"+path+"?consistency=linearizable", nil, 0, into)
	}
	var entries []entry
	began := time.Now()
	for _, session := range s.proxy.openedSessions() {
		var answer struct{ Holds []entry }
		if err := get("sessions/"+session+"/holds", &answer); err != nil && clustertest.ErrorCode(err) != "session_lost" {
			return nil, err
		}
		entries = append(entries, answer.Holds...)
	}
	if s.app != nil {
		s.checkPromises(entries, began)
	}
	s.checkSteps(entries, began)
	if s.recipes&barriers == 0 {
		return entries, nil
	}
	var answer struct{ Participants []entry }
	err := get("double-barriers/"+s.name(barriers), &answer)
	for _, p := range answer.Participants {
		p.Name, p.State = s.name(barriers), waiting
		entries = append(entries, p)
	}
	return entries, err
}

// A belief describes an entry that the program expects. It has a token, or else a tag.
type belief struct {
	why       string
	names     []string // one of them
	token     int64
	tag       string // "": the request had no metadata
	state     string // "": any
	exclusive bool
}

func (b belief) fits(e entry) bool {
	identified := b.token == e.Token && b.token != 0 || b.token == 0 && (b.tag == e.tag() || b.tag == anyTag)
	return identified && slices.Contains(b.names, e.Name) && (b.state == "" || b.state == e.State) && (!b.exclusive || e.Mode != readMode)
}

// beliefs returns the entries that the cluster must have, and those that it may have.
func (s *sequence) beliefs() (must, may []belief) {
	var session string
	if s.app != nil {
		session = s.app.state().Session
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.app != nil {
		must, may = s.applicationBeliefs(session)
	}
	for _, h := range where(s.holds, func(h *hold) bool { return h.err() == nil }) {
		b := belief{why: "the program believes in " + h.String(), names: []string{h.Name}, token: h.Token, state: held}
		b.exclusive = !h.overREST && !s.shared[h.Token]
		if may = append(may, b); !h.overREST || !s.released[h.Name] {
			must = append(must, b)
		}
	}
	for _, c := range s.calls {
		callMust, callMay := c.beliefs()
		must, may = append(must, callMust...), append(may, callMay...)
	}
	for _, t := range where(s.tickets, func(t *ticket) bool { return !t.over }) {
		b := belief{why: "the program has the ticket " + t.String(), names: []string{t.Name}, tag: t.tag()}
		if may = append(may, b); !s.disturbed[t.Name] && t.session.Err() == nil {
			must = append(must, b)
		}
	}
	for _, p := range where(s.participants, func(p *participant) bool { return p.entered }) {
		b := belief{why: "the program has entered the barrier", names: []string{s.name(barriers)}}
		if may = append(may, b); !s.disturbed[s.name(barriers)] && p.session.Err() == nil {
			must = append(must, b)
		}
	}
	for _, e := range s.unwatched {
		if e.overREST { // a grant or a hand-over may change its token
			may = append(may, belief{names: []string{e.Name}, tag: e.tag()})
		} else {
			may = slices.Insert(may, 0, belief{names: []string{e.Name}, token: e.Token})
		}
	}
	return must, may
}

// beliefs returns the entries of a call. At rest, a call is either over, or it waits for another client.
func (c *call) beliefs() (must, may []belief) {
	w := c.wait
	if w == nil {
		w = &wait{}
	}
	waits := belief{why: c.text + " has not returned", names: w.names, tag: w.tag, state: waiting}
	for _, name := range w.names {
		b := belief{names: []string{name}, tag: w.tag, state: waiting}
		if len(w.names) > 1 {
			b.state = "" // it holds some of the locks, and waits for the others
		}
		may = append(may, b)
	}
	if w.reentrant {
		waits.tag = anyTag
	}
	if w.working {
		return nil, may
	}
	return []belief{waits}, may
}

// differences returns the beliefs without an entry, and the entries without a belief.
func differences(must, may []belief, entries []entry) (missing []belief, unknown []entry) {
	missing = where(must, func(b belief) bool { return !slices.ContainsFunc(entries, b.fits) })
	unknown = slices.Clone(entries)
	for _, b := range may { // each explains one entry; the more exact ones come first
		if i := slices.IndexFunc(unknown, b.fits); i >= 0 {
			unknown = slices.Delete(unknown, i, i+1)
		}
	}
	return missing, unknown
}

// A comparison fails after this many reads, which take about 50 s. That is enough for a lost session to expire. It
// counts reads, and not time, because the machine may be slow.
const (
	maxReads     = 200
	maxReadPause = 250 * time.Millisecond
	readTimeout  = 3 * time.Minute // without one successful read
)

// compare waits until the program and the cluster agree. It calls prepare before each attempt.
func (s *sequence) compare(prepare func()) error {
	s.compared.Add(1)
	began, lastRead, disputed := time.Now(), time.Now(), false
	defer func() {
		if disputed {
			s.disputes.Add(-1)
		}
	}()
	missingSince := map[string]time.Time{}
	for reads, pause := 0, time.Millisecond; !s.found.Load(); pause = min(2*pause, maxReadPause) {
		time.Sleep(pause)
		prepare()
		stream := s.proxy.current()
		must, may := s.beliefs()
		// After a read at the client's member, that member's tree has every loss that the read shows.
		entries, err := s.read(context.Background(), s.readers[stream.member])
		if err != nil && time.Since(lastRead) > readTimeout {
			return fmt.Errorf("read the cluster's entries: %w", err)
		} else if err != nil {
			continue
		}
		reads, lastRead = reads+1, time.Now()
		missing, unknown := differences(must, may, entries)
		if err := s.takeIn(entries); err != nil || len(missing)+len(unknown) == 0 {
			s.trace.add("compared: %v", entries)
			return err
		}
		if reads == maxReads {
			return describe(missing, unknown, entries)
		}
		lost, took := where(missing, func(b belief) bool { return b.state == held }), time.Since(began)
		if err := s.checkConfirmed(lost, missingSince, stream); err != nil {
			return err
		}
		if took > time.Second {
			s.yield()
		}
		if !disputed && (len(lost) > 0 && took > s.mode.patience || took > s.mode.ttl+s.grace.length+3*time.Second) {
			disputed = true
			s.disputes.Add(1)
		}
	}
	return nil
}

// checkConfirmed checks that keepalives end a lost hold within one TTL. It compares the times at which they were sent, so
// the speed of the machine does not matter. since has the time at which a read has first lacked each hold.
// An application learns of a loss later than its sidecar, so the limit does not apply to it.
func (s *sequence) checkConfirmed(lost []belief, since map[string]time.Time, stream progress) error {
	for _, b := range lost {
		if !since[b.why].After(stream.opened) {
			since[b.why] = time.Now()
		} else if s.mode.dropsPushes && s.app == nil && stream.keptAlive.Sub(since[b.why]) > s.mode.ttl {
			return fmt.Errorf("%s, although it has had the answer to a keepalive from more than a TTL after the loss", b.why)
		}
	}
	return nil
}

// takeIn makes the entries of a read targets of later steps. It returns the answers that were not true.
func (s *sequence) takeIn(entries []entry) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range entries {
		s.see(e)
	}
	return s.wrong
}

func describe(missing []belief, unknown, entries []entry) error {
	var errs []error
	for _, b := range missing {
		errs = append(errs, fmt.Errorf("%s, but the cluster has no such entry", b.why))
	}
	for _, e := range unknown {
		errs = append(errs, fmt.Errorf("the cluster has %s, which the program does not know", e))
	}
	return fmt.Errorf("%w\nall entries: %v", errors.Join(errs...), entries)
}
