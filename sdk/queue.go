package sdk

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// QueueLimit is the maximum number of holders and waiters that [Client.Queue] and similar methods return.
const QueueLimit = 1000

// Queue returns the holder and the waiters of the lock called name, as of a moment during the call. It
// returns no contenders if the lock is free.
func (c *Client) Queue(ctx context.Context, name string) (Queue, error) {
	return c.queueOf(ctx, c.cfg.prefix.fullName(name))
}

func (c *Client) queueOf(ctx context.Context, fullName string) (Queue, error) {
	answer, err := c.query(ctx, wire.Frame{Kind: wire.Queue, Name: fullName, Limit: QueueLimit})
	if err != nil {
		return Queue{}, annotate("read the queue of", fullName, err)
	}
	return queueFromWire(fullName, answer), nil
}

func queueFromWire(name string, answer *wire.Frame) Queue {
	q := Queue{Name: name, Total: int(answer.Total), Revision: answer.Revision}
	for i := range answer.Contenders {
		q.Contenders = append(q.Contenders, contenderFromWire(&answer.Contenders[i]))
	}
	return q
}

// A Contender is a holder or a waiter in a lock's queue, from any kind of client.
type Contender struct {
	Token    Token // fencing token of its hold; also identifies a waiter, for example in [Term.HandOver]
	Session  SessionID
	Holds    bool // false: it waits, or its session has expired and the time of [WithLockDelay] has not passed yet
	Position int  // number of clients ahead; all holders of a semaphore count as one; 0: it does not wait
	Owner    string
	Reason   string
	Metadata map[string]string
	Protocol string    // "rest", "stream" or "zookeeper"; "" if unknown
	Enqueued time.Time // when it joined the queue, by the service's clock
	Since    time.Time // when it got the lock, by the service's clock; zero: it waits
	Znode    string    // path in the tree
	Permits  int       // of a semaphore: how many it holds or requests; 0: the queue is a lock's

	SinceUnknown bool          // the member does not know the time of the grant, as after its restart: Since may be too early
	ExpectedWait time.Duration // estimated from the lock's recent holds; 0: not known, or it holds the lock
	Value        string        // of a candidate in an election
	Priority     int           // of a candidate in an election
}

// Who returns the contender's owner. If that is empty, it returns Value, and if both are empty, the session.
func (c *Contender) Who() string {
	return cmp.Or(c.Owner, c.Value, "session "+c.Session.String())
}

// A Queue contains the holder and the waiters of a lock at one moment, in their order.
type Queue struct {
	Name       string
	Contenders []Contender // begins with the holder, or with the readers that share the lock
	Total      int         // number of contenders; Contenders has at most [QueueLimit]
	Revision   int64       // of the service's tree; grows with every change
}

// Holder returns the first holder of the lock, or false if no client holds it.
func (q *Queue) Holder() (Contender, bool) {
	i := slices.IndexFunc(q.Contenders, func(c Contender) bool { return c.Holds }) // a reader in its lock-delay may be ahead
	if i < 0 {
		return Contender{}, false
	}
	return q.Contenders[i], true
}

// A Wait describes a wait for a lock.
type Wait struct {
	Name     string
	Position int       // number of clients ahead, including the holder; all holders of a semaphore count as one
	Holder   Contender // zero if not known

	ExpectedWait time.Duration // estimated from the lock's recent holds; 0: not known
}

// String returns a description such as "waiting for orders/42, held by host-7 since …".
func (w Wait) String() string {
	text := "waiting for " + w.Name
	if w.Holder.Token != 0 {
		text += ", " + describeHolder(&w.Holder)
	}
	if w.Position > 1 {
		text += fmt.Sprintf(", %d ahead besides the holder", w.Position-1)
	}
	if w.ExpectedWait > 0 {
		text += fmt.Sprintf(", expected wait %v", w.ExpectedWait)
	}
	return text
}

func contenderFromWire(c *wire.Contender) Contender {
	return Contender{
		Token: Token(c.Token), Session: SessionID(c.Session), Holds: c.State == wire.Held, Position: int(c.Position),
		Owner: c.Owner, Reason: c.Reason, Metadata: c.Metadata, Protocol: c.Door,
		Enqueued: timeFromMillis(c.EnqueuedMS), Since: timeFromMillis(c.SinceMS), Znode: c.Znode, Permits: int(c.Permits),
		SinceUnknown: c.SinceUnknown, ExpectedWait: time.Duration(c.ExpectedMS) * time.Millisecond,
		Value: c.Value, Priority: int(c.Priority),
	}
}

// firstContender returns the first contender of a frame, or the zero value if there is none.
func firstContender(f *wire.Frame) (c Contender) {
	if len(f.Contenders) > 0 {
		c = contenderFromWire(&f.Contenders[0])
	}
	return c
}

// timeFromMillis converts a time of a frame. 0 means none.
func timeFromMillis(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}
