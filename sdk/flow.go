package sdk

import (
	"math"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/network/restframe"
)

// A rank says how urgent a request is. A stream that is full sends the lower ranks first.
type rank int

const (
	rankRenewal rank = iota // keeps sessions alive
	rankRelease             // other clients may wait for it: a release, or an AWAIT whose lock may be granted
	rankOther
	ranks
)

func rankOf(kind wire.Kind) rank {
	switch {
	case hasAny(kind, renews):
		return rankRenewal
	case hasAny(kind, releases|awaitsGrant):
		return rankRelease
	}
	return rankOther
}

// forwardedRanks has the rank on the stream for each rank of a sidecar's request.
var forwardedRanks = [...]rank{restframe.RankKeepAlive: rankRenewal, restframe.RankRelease: rankRelease, restframe.RankOther: rankOther}

func (k *call) rank() rank {
	if k.forwards != nil {
		return forwardedRanks[k.forwards.Rank]
	}
	return rankOf(k.kind())
}

const (
	// maxBytesInFlight limits the data ahead of a keepalive in the buffers of the connection, where the client cannot
	// reorder it.
	maxBytesInFlight = 512 << 10

	// answersPerSlot is the number of answers that grow the window by one. So an overloaded member rejects about one
	// request in that many, however many goroutines use the client.
	answersPerSlot = 16
)

// A flow limits the requests in flight on a stream. It keeps room for renewals within the member's limit, and sends
// fewer requests while the member answers too_many_requests. Client.mu guards it.
type flow struct {
	inFlight      int // sent requests without an answer, except those that wait in a queue at the member
	bytesInFlight int // their size
	maxBytes      int // limit of bytesInFlight for requests other than renewals and releases

	slots    int // limit of inFlight for releases
	reserve  int // further slots for requests that open or attach sessions
	window   int // limit of inFlight for other requests, at most slots; 0: they pause until resumeAt
	answers  int // since the window last grew
	resumeAt time.Duration

	backlog [ranks][]*call // calls that wait for room, in their order
}

// newFlow returns the flow for a member that accepts limit requests in flight; 0 means no limit. It sets a sixteenth of
// them aside for renewals, at least one unless limit is 1. Keepalives alone can use all of that.
func newFlow(limit int) flow {
	if limit <= 0 {
		limit = math.MaxInt32
	}
	slots := max(1, limit-max(1, limit/16))
	return flow{maxBytes: maxBytesInFlight, slots: slots, reserve: (limit - slots) / 2, window: slots}
}

func (f *flow) hasRoom(r rank) bool {
	switch r {
	case rankRenewal:
		return f.inFlight < f.slots+f.reserve
	case rankRelease:
		return f.inFlight < f.slots
	}
	return f.inFlight < f.window && f.bytesInFlight < f.maxBytes
}

func (f *flow) occupy(k *call) { f.inFlight, f.bytesInFlight = f.inFlight+1, f.bytesInFlight+k.size }

func (f *flow) vacate(k *call) { f.inFlight, f.bytesInFlight = f.inFlight-1, f.bytesInFlight-k.size }

// speedUp counts an answer other than too_many_requests.
func (f *flow) speedUp() {
	if f.window == f.slots {
		return
	}
	if f.answers++; f.answers == answersPerSlot {
		f.window, f.answers = f.window+1, 0
	}
}

// slowDownLocked takes one slot from the window for a call that was answered too_many_requests. Otherwise the next call
// of the backlog would take the slot at once, and be rejected, too. The window thus settles at the number of requests
// that the member has room for. A client with few requests does not notice it.
func (c *Client) slowDownLocked(k *call, answer *wire.Frame) {
	if f := &c.stream.flow; f.window > 0 && !k.renewal {
		if f.window--; f.window == 0 {
			f.resumeAt = c.cfg.clock() + retryDelay(answer, k)
			c.wakeKeepAliveLoop()
		}
	}
}

// resumeLocked ends the pause of a stream whose window is closed, with a single request.
func (c *Client) resumeLocked(now time.Duration, next *time.Duration) {
	switch f := &c.stream.flow; {
	case f.window > 0:
	case now < f.resumeAt:
		*next = min(*next, f.resumeAt-now)
	default:
		f.window = 1
		c.sendBacklogLocked()
	}
}

// sendOrBacklogLocked sends a call if the stream has room, and otherwise adds it to the backlog. A keepalive is always
// sent at once.
func (c *Client) sendOrBacklogLocked(k *call) {
	f, r := &c.stream.flow, k.rank()
	if k.frame.Kind == wire.Touch || f.hasRoom(r) {
		c.sendLocked(k)
	} else {
		f.backlog[r] = append(f.backlog[r], k)
	}
}

func (c *Client) sendBacklogLocked() {
	f := &c.stream.flow
	for r := range ranks {
		for len(f.backlog[r]) > 0 && f.hasRoom(r) {
			next := f.backlog[r][0]
			f.backlog[r][0] = nil
			f.backlog[r] = f.backlog[r][1:]
			c.routeLocked(next)
		}
	}
}
