package sdk

import (
	"context"
	"errors"
	"io"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// A fakeCluster simulates members without a network and a quorum. Tests of timeouts and broken streams run
// it in a synctest bubble. Its sessions do not expire: endSessions ends them.
type fakeCluster struct {
	mu         sync.Mutex
	sessions   map[uint64]*fakeStream // live sessions, with the stream that each is attached to
	queues     map[string][]*fakeWaiter
	done       map[string]int64 // tokens by request id
	fences     map[string]int64
	lastID     uint64
	token      int64
	ttl        time.Duration            // of new sessions
	raised     map[uint64]time.Duration // TTLs of sessions that have asked for a longer one
	streams    []*fakeStream
	keepAlives int
	messages   int
	attaches   map[uint64]int // number of attaches of each session, including the one that opened it

	delay   func(f *wire.Frame) bool // reports whether runDelayed executes the request later; nil: never
	delayed []func()

	maxInFlight, maxFrame int64         // limits in the answer to HELLO; 0: none
	writeTime             time.Duration // that each KiB of a message takes to arrive

	cutsHolds bool // answers to an attach count the session's holds, but have no room to list them

	down         map[string]bool                         // endpoints that reject connections
	silent       map[string]bool                         // endpoints that accept connections but do not answer
	reject       func(f *wire.Frame) *wire.Frame         // returns an error to send instead of executing the request, or nil; may be nil
	afterRequest func(s *fakeStream, f *wire.Frame) bool // called after a request; false drops its answer
}

// The endpoints of the fake members.
const (
	memberA = "http://a"
	memberB = "http://b"
)

// A fakeWaiter is a holder or waiter in a queue.
type fakeWaiter struct {
	token     int64
	session   uint64
	owner     string
	requestID string
	stream    *fakeStream // of the waiting request; nil: none
	waitID    uint64      // id of the waiting request
}

func newFakeCluster(ttl time.Duration) *fakeCluster {
	return &fakeCluster{
		sessions: map[uint64]*fakeStream{}, queues: map[string][]*fakeWaiter{}, done: map[string]int64{},
		fences: map[string]int64{}, attaches: map[uint64]int{}, ttl: ttl, raised: map[uint64]time.Duration{}, down: map[string]bool{}, silent: map[string]bool{},
	}
}

// client returns a client of memberA and memberB that uses the bubble's clock.
func (c *fakeCluster) client(t *testing.T, opts ...Option) *Client {
	t.Helper()
	opts = append([]Option{WithOwner("me"), WithGrace(0), c.option()}, opts...)
	client, err := Dial(t.Context(), []string{memberA, memberB}, opts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.stop)
	return client
}

func (c *fakeCluster) option() Option {
	start := time.Now()
	return func(cfg *config) {
		cfg.dial = c.dial
		cfg.clock = func() time.Duration { return time.Hour + time.Since(start) }
	}
}

func (c *fakeCluster) dial(_ context.Context, endpoint string) (transport, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.down[endpoint] {
		return nil, errors.New("connection refused")
	}
	s := &fakeStream{cluster: c, endpoint: endpoint, answers: make(chan []byte, 10000), closed: make(chan struct{})}
	c.streams = append(c.streams, s)
	return s, nil
}

func (c *fakeCluster) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *fakeCluster) cut() {
	c.locked(func() {
		for _, s := range c.streams {
			s.breakLocked()
		}
		c.streams = nil
	})
}

// queue returns the token of the holder and the length of the queue.
func (c *fakeCluster) queue(name string) (token int64, queued int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if q := c.queues[name]; len(q) > 0 {
		return q[0].token, len(q)
	}
	return 0, 0
}

// forceRelease takes a lock away from its holder. If notify is set, the holder gets a report.
func (c *fakeCluster) forceRelease(name string, notify bool) {
	c.locked(func() {
		p := c.queues[name][0]
		if s := c.sessions[p.session]; notify && s != nil {
			s.sendLocked(&wire.Frame{Kind: wire.HoldLost, Session: p.session, Name: name, Token: p.token, Cause: "forced", Reason: "maintenance"})
		}
		c.removeLocked(name, 0)
	})
}

// endSessions ends all sessions. If notify is set, their clients get a report.
func (c *fakeCluster) endSessions(notify bool) {
	c.locked(func() {
		clear(c.queues)
		for id, s := range c.sessions {
			if notify {
				s.sendLocked(&wire.Frame{Kind: wire.SessionLost, Session: id, Cause: "closed"})
			}
			c.endLocked(id)
		}
	})
}

// runDelayed executes the requests that delay has held back.
func (c *fakeCluster) runDelayed() {
	c.locked(func() {
		for _, do := range c.delayed {
			do()
		}
		c.delayed = nil
	})
}

// attachLocked attaches a session to a stream and notifies the stream that had it.
func (c *fakeCluster) attachLocked(id uint64, s *fakeStream) {
	if before := c.sessions[id]; before != nil && before != s {
		before.sendLocked(&wire.Frame{Kind: wire.Detached, Session: id})
	}
	c.sessions[id] = s
	c.attaches[id]++
}

func (c *fakeCluster) endLocked(id uint64) {
	delete(c.sessions, id)
	for name, q := range c.queues {
		for i := len(q) - 1; i >= 0; i-- {
			if q[i].session == id {
				c.removeLocked(name, i)
			}
		}
	}
}

// removeLocked removes an entry from a queue and grants the lock to the next one.
func (c *fakeCluster) removeLocked(name string, i int) {
	q := slices.Delete(c.queues[name], i, i+1)
	c.queues[name] = q
	if len(q) > 0 && q[0].stream != nil {
		c.grantLocked(q[0])
	}
}

func (c *fakeCluster) grantLocked(p *fakeWaiter) {
	s := p.stream
	p.stream = nil
	s.sendLocked(&wire.Frame{Kind: wire.OK, ID: p.waitID, State: wire.Held, Token: p.token})
}

// A fakeStream is a transport to a fake member.
type fakeStream struct {
	cluster  *fakeCluster
	endpoint string
	answers  chan []byte
	closed   chan struct{}
	once     sync.Once
}

func (s *fakeStream) Read() ([]byte, error) {
	select {
	case b := <-s.answers:
		return b, nil
	case <-s.closed:
		return nil, io.EOF
	}
}

func (s *fakeStream) Write(message []byte) error {
	time.Sleep(s.cluster.writeTime * time.Duration(len(message)>>10))
	s.cluster.mu.Lock()
	defer s.cluster.mu.Unlock()
	s.cluster.messages++
	var f wire.Frame
	for d := wire.NewDecoder(message); ; {
		if err := d.Next(&f); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if s.isClosed() {
			return io.ErrClosedPipe
		}
		if s.cluster.silent[s.endpoint] && f.Kind != wire.Hello {
			continue
		}
		s.handleLocked(&f)
	}
}

func (s *fakeStream) Limit(int64) {}

func (s *fakeStream) Close() error {
	s.once.Do(func() { close(s.closed) })
	return nil
}

func (s *fakeStream) isClosed() bool {
	select {
	case <-s.closed:
		return true
	default:
		return false
	}
}

// breakLocked breaks the stream. Its waits end, its sessions remain.
func (s *fakeStream) breakLocked() {
	_ = s.Close()
	for _, q := range s.cluster.queues {
		for _, p := range q {
			if p.stream == s {
				p.stream = nil
			}
		}
	}
}

func (s *fakeStream) sendLocked(f *wire.Frame) {
	select {
	case s.answers <- wire.AppendFrame(nil, f):
	case <-s.closed:
	}
}

// handleLocked executes a request and sends the answer.
func (s *fakeStream) handleLocked(f *wire.Frame) {
	c := s.cluster
	if c.reject != nil {
		if answer := c.reject(f); answer != nil {
			answer.Kind, answer.ID = wire.Error, f.ID
			s.sendLocked(answer)
			return
		}
	}
	if c.delay != nil && c.delay(f) {
		request := *f
		c.delayed = append(c.delayed, func() { s.executeLocked(&request) })
		return
	}
	answer := s.executeLocked(f)
	if c.afterRequest != nil && !c.afterRequest(s, f) || answer == nil {
		return
	}
	if answer.Kind == 0 {
		answer.Kind = wire.OK
	}
	if answer.Code != "" {
		answer.Kind = wire.Error
	}
	answer.ID = f.ID
	s.sendLocked(answer)
}

func (s *fakeStream) executeLocked(f *wire.Frame) *wire.Frame {
	c := s.cluster
	needs := f.Kind == wire.Close && f.Attachment == "" || f.Kind == wire.Acquire || f.Kind == wire.Enqueue || f.Kind == wire.Release && !f.Force
	if at, alive := c.sessions[f.Session]; needs && (!alive || at != s) {
		if !alive {
			return &wire.Frame{Code: wire.CodeSessionLost, Cause: "expired", Session: f.Session}
		}
		return &wire.Frame{Code: wire.CodeSessionMoved}
	}
	switch f.Kind {
	case wire.Hello:
		return &wire.Frame{Member: s.endpoint, MaxInFlight: c.maxInFlight, MaxFrame: c.maxFrame, Endpoints: []string{memberA, memberB}}
	case wire.Open:
		c.lastID++
		c.attachLocked(c.lastID, s)
		return &wire.Frame{Session: c.lastID, TTLMS: c.ttl.Milliseconds(), Attachment: strconv.Itoa(c.attaches[c.lastID])}
	case wire.Attach:
		if _, alive := c.sessions[f.Session]; !alive {
			return &wire.Frame{Code: wire.CodeSessionLost, Cause: "expired", Session: f.Session}
		}
		c.attachLocked(f.Session, s)
		answer := &wire.Frame{Session: f.Session, TTLMS: max(c.ttl, c.raised[f.Session]).Milliseconds(), Attachment: strconv.Itoa(c.attaches[f.Session])}
		for name, q := range c.queues {
			for _, p := range q {
				if p.session == f.Session {
					answer.Names = append(answer.Names, name)
					answer.Contenders = append(answer.Contenders, wire.Contender{Token: p.token, Session: p.session, Znode: "/" + name + "/place"})
				}
			}
		}
		answer.Total = int64(len(answer.Contenders))
		if c.cutsHolds {
			answer.Names, answer.Contenders = nil, nil
		}
		return answer
	case wire.Queue:
		answer := &wire.Frame{}
		for i, p := range c.queues[f.Name] {
			state := wire.Held
			if i > 0 {
				state = wire.Waits
			}
			if f.Token == 0 || f.Token == p.token {
				answer.Contenders = append(answer.Contenders, wire.Contender{Token: p.token, Session: p.session, State: state})
			}
		}
		answer.Total = int64(len(answer.Contenders))
		return answer
	case wire.Close:
		if f.Attachment != "" && f.Attachment != strconv.Itoa(c.attaches[f.Session]) {
			return &wire.Frame{Code: wire.CodeSessionMoved}
		}
		c.endLocked(f.Session)
		return &wire.Frame{}
	case wire.Touch:
		c.keepAlives++
		if f.TTLMS > 0 {
			c.raised[f.Sessions[0]] = time.Duration(f.TTLMS) * time.Millisecond
		}
		ended := slices.DeleteFunc(slices.Clone(f.Holds), func(h wire.HoldID) bool {
			return slices.ContainsFunc(c.queues[h.Name], func(p *fakeWaiter) bool { return p.token == h.Token })
		})
		return &wire.Frame{TTLMS: f.TTLMS, Holds: ended}
	case wire.Acquire, wire.Enqueue:
		return s.acquireLocked(f)
	case wire.Await:
		return s.awaitLocked(f)
	case wire.Release:
		return s.releaseLocked(f)
	case wire.Leave:
		token, _ := strconv.ParseInt(f.Ticket, 10, 64)
		return s.releaseLocked(&wire.Frame{Session: f.Session, Name: f.Name, Token: token})
	case wire.Cancel:
		for name, q := range c.queues {
			for i, p := range q {
				if p.stream == s && p.waitID == f.Target {
					p.stream = nil
					c.removeLocked(name, i)
					s.sendLocked(&wire.Frame{Kind: wire.Error, ID: f.Target, Code: wire.CodeCancelled})
					return nil
				}
			}
		}
		return nil
	case wire.Enter, wire.Exit: // the other participants never come, and never leave
		if f.WaitMS < 0 && f.Count != 1 {
			return nil
		}
		return &wire.Frame{}
	case wire.Check:
		if f.Token < c.fences[f.Name] {
			return &wire.Frame{Code: wire.CodeStaleToken, Name: f.Name, Token: f.Token, Highest: c.fences[f.Name]}
		}
		c.fences[f.Name] = f.Token
		return &wire.Frame{Token: f.Token}
	}
	return &wire.Frame{Code: wire.CodeUnknownKind}
}

func (s *fakeStream) acquireLocked(f *wire.Frame) *wire.Frame {
	c := s.cluster
	q := c.queues[f.Name]
	i := slices.IndexFunc(q, func(p *fakeWaiter) bool { return p.requestID == f.RequestID })
	if i < 0 {
		if f.WaitMS == 0 && f.Kind == wire.Acquire && len(q) > 0 {
			return &wire.Frame{Code: wire.CodeLockHeld, Name: f.Name, Position: int64(len(q)), Contenders: []wire.Contender{{
				Token: q[0].token, Session: q[0].session, State: wire.Held, Owner: q[0].owner, SinceMS: 946684800000, Reason: "backup",
			}}}
		}
		c.token++
		i = len(q)
		c.queues[f.Name] = append(q, &fakeWaiter{token: c.token, session: f.Session, owner: f.Owner, requestID: f.RequestID})
	}
	if p := c.queues[f.Name][i]; i > 0 && f.Kind == wire.Enqueue {
		return &wire.Frame{State: wire.Waits, Token: p.token, Position: int64(i), Ticket: strconv.FormatInt(p.token, 10)}
	}
	answer := s.waitLocked(f, c.queues[f.Name], i)
	if f.Kind == wire.Enqueue {
		answer.Ticket = strconv.FormatInt(answer.Token, 10)
	}
	return answer
}

func (s *fakeStream) awaitLocked(f *wire.Frame) *wire.Frame {
	for _, q := range s.cluster.queues {
		if i := slices.IndexFunc(q, func(p *fakeWaiter) bool { return strconv.FormatInt(p.token, 10) == f.Ticket }); i >= 0 {
			return s.waitLocked(f, q, i)
		}
	}
	return &wire.Frame{Code: wire.CodeNoTicket}
}

// waitLocked lets a request wait for entry i of a queue.
func (s *fakeStream) waitLocked(f *wire.Frame, q []*fakeWaiter, i int) *wire.Frame {
	if i == 0 {
		return &wire.Frame{State: wire.Held, Token: q[0].token}
	}
	if q[i].stream, q[i].waitID = s, f.ID; f.WaitMS != 0 {
		s.sendLocked(&wire.Frame{Kind: wire.Waiting, ID: f.ID, Position: int64(i), Contenders: []wire.Contender{{
			Token: q[0].token, State: wire.Held, Owner: q[0].owner,
		}}})
	}
	return nil
}

func (s *fakeStream) releaseLocked(f *wire.Frame) *wire.Frame {
	c := s.cluster
	for i, p := range c.queues[f.Name] {
		if f.Force && (f.Token == 0 || f.Token == p.token) || p.session == f.Session && (f.Token == p.token || f.RequestID != "" && f.RequestID == p.requestID) {
			c.removeLocked(f.Name, i)
			return &wire.Frame{Name: f.Name, Token: p.token}
		}
	}
	return &wire.Frame{Code: wire.CodeNotHeld}
}

const fakeTTL = 9 * time.Second

func lock(t *testing.T, m *Mutex) *Hold {
	t.Helper()
	h, err := m.Lock(t.Context())
	if err != nil {
		t.Fatalf("Lock(%q) = %v", m.Name(), err)
	}
	return h
}

func wantState(t *testing.T, h *Hold, want State) {
	t.Helper()
	if got := h.State(); got != want {
		t.Errorf("State() = %v; want %v (%v)", got, want, h.Err())
	}
}

func wantError(t *testing.T, call string, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("%s = %v; want %v", call, err, want)
	}
}
