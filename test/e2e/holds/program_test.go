//go:build linux

package holds

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// A program has everything that the SDK and the REST API have returned to a sequence. sequence.mu guards it.
type program struct {
	client   *sdk.Client
	sessions []*sdk.Session
	calls    []*call

	holds        []*hold
	tickets      []*ticket
	participants []*participant
	unwatched    []entry // acquired over REST, or orphaned: the program releases them over REST
	seen         []entry // all that an answer or a read has shown, also those that have ended or changed since
	lockers      []namedLocker

	shared    map[int64]bool  // the tokens that the program has acquired for reading, or has begun to downgrade
	reentrant map[string]bool // the names that have had a reentrant acquire over REST, which needs several releases
	disturbed map[string]bool // the names at which tickets and participants may have been removed without a report
	released  map[string]bool // the names that have had a release over REST, which is no loss of a hold acquired over REST

	freed map[holdKey]bool // the holds that the program has released explicitly
}

func newProgram() program {
	return program{
		shared: map[int64]bool{}, reentrant: map[string]bool{}, disturbed: map[string]bool{}, released: map[string]bool{},
		freed: map[holdKey]bool{},
	}
}

// A hold is a grant that a call has returned, or has passed to a function. The program believes in it while err returns
// nil. The other fields have the objects that the call has used or returned, if any.
type hold struct {
	entry
	err   func() error
	hold  *sdk.Hold
	rw    *sdk.RWMutex
	multi *sdk.MultiHold
	term  *sdk.Term

	believed time.Time // when the program got it
	checked  time.Time // before the last call of err that returned nil
}

type ticket struct {
	entry
	ticket  *sdk.Ticket
	session *sdk.Session
	over    bool // Wait has returned its hold, or Leave was called
}

type namedLocker struct {
	sync.Locker
	name string
}

type participant struct {
	barrier *sdk.DoubleBarrier
	session *sdk.Session // that of the first Enter
	entered bool
}

func (*participant) token() int64 { return 0 }

// A wait describes the entries of a call that may wait for other clients.
type wait struct {
	names     []string
	tag       string
	reentrant bool // the call may wait for the entry of another call
	working   bool // the call runs the program's function, or waits without an entry
}

// A holder is a Client or a Session.
type holder interface {
	Mutex(string, ...sdk.LockOption) *sdk.Mutex
	RWMutex(string, ...sdk.LockOption) *sdk.RWMutex
	MultiLock([]string, ...sdk.LockOption) *sdk.MultiLock
	Semaphore(string, ...sdk.LockOption) *sdk.Semaphore
	Election(string, ...sdk.LockOption) *sdk.Election
	DoubleBarrier(string, int) *sdk.DoubleBarrier
}

func (s *sequence) dial() error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	options := []sdk.Option{sdk.WithTTL(s.mode.ttl), sdk.WithOwner("program"), sdk.WithRedial(10*time.Millisecond, 200*time.Millisecond)}
	if s.grace.explicit {
		options = append(options, sdk.WithGrace(s.grace.length))
	}
	client, err := sdk.Dial(ctx, s.proxy.endpoints, options...)
	if err == nil {
		s.locked(func() { s.client = client })
	}
	return err
}

// stop ends all calls, and closes the client.
func (s *sequence) stop() {
	for idle := false; !idle; s.running.Wait() {
		var client *sdk.Client
		s.locked(func() {
			client, idle = s.client, len(s.calls) == 0 // a call may still replace the client
			for _, c := range s.calls {
				c.cancel()
			}
		})
		ctx, cancel := context.WithTimeout(context.Background(), s.mode.ttl)
		_ = client.Close(ctx) // the sequence has its result already
		cancel()
	}
}

// holder returns the client or one of its sessions, which may have ended, and the session that it uses now.
func (s *sequence) holder() (holder, *sdk.Session) {
	session := s.client.Session()
	if !slices.Contains(s.sessions, session) {
		s.sessions = append(s.sessions, session)
	}
	if s.chance(60) {
		return s.client, session
	}
	session = oneOf(s, s.sessions[max(len(s.sessions)-3, 0):]...)
	return session, session
}

// add records a hold of the SDK. h has the objects that belong to it.
func (s *sequence) add(granted *sdk.Hold, h hold) {
	h.hold, h.err = granted, granted.Err
	h.Name, h.Token, h.Permits, h.Session = granted.Name(), int64(granted.Token()), granted.Permits(), granted.Session().ID().String()
	s.believe(&h)
}

func (s *sequence) believe(h *hold) {
	h.State, h.returned, h.believed = held, true, time.Now()
	s.trace.add("    the program has %s", h.entry)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.holds = append(s.holds, h)
	s.beginSteps()
	s.shared[h.Token] = s.shared[h.Token] || h.Mode == readMode
	if h.hold != nil {
		s.see(h.entry)
		if session := h.hold.Session(); !slices.Contains(s.sessions, session) {
			s.sessions = append(s.sessions, session)
		}
	}
}

// work is the function that the program runs under a lock. It returns when ctx ends.
func (s *sequence) work(ctx context.Context, w *wait) error {
	s.locked(func() { w.working = true })
	<-ctx.Done()
	s.locked(func() { w.working = false })
	return nil
}

// see makes an entry a target of later steps.
func (s *sequence) see(e entry) {
	known := func(other entry) bool { return other.Name == e.Name && other.Token == e.Token && other.ID == e.ID }
	if e.returned || !slices.ContainsFunc(s.seen, known) {
		s.seen = append(s.seen, e)
	}
}

// giveUp ends everything that the program knows of, once. It cleans up nothing else, because that would hide a fault.
func (s *sequence) giveUp() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.action = "give up"
	s.beginSteps()
	end := func(what any, do func(context.Context) error) { s.launch(fmt.Sprint(what), nil, time.Hour, do) }
	for _, c := range s.calls {
		if c.wait != nil {
			c.cancel()
		}
	}
	for _, h := range s.holds {
		if h.hold != nil && h.err() == nil {
			s.freeHold(h)
			s.trace.add("release %s: %v", h.entry, h.hold.Release())
		}
	}
	for _, t := range where(s.tickets, func(t *ticket) bool { return !t.over }) {
		t.over = true
		s.free(t.Name, 0)
		end(t.entry, t.ticket.Leave)
	}
	for _, p := range where(s.participants, func(p *participant) bool { return p.entered }) {
		p.entered = false
		s.launch("a participant", nil, 0, p.barrier.Leave)
	}
	for _, e := range s.unwatched {
		end(e, func(ctx context.Context) error { return s.releaseUnwatched(ctx, e) })
	}
	s.unwatched = nil
	if s.app != nil {
		s.giveUpOrders()
	}
}
