package httpapi

import (
	"context"
	"fmt"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/health"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

const (
	// streamDelay is how long a member that is late, has no quorum or has a slow disk delays a new stream. The client's parallel attempt
	// then picks another member. The lack of a quorum causes no refusal: clients connect during an outage, and wait for its end.
	streamDelay = time.Second
	healthPoll  = 25 * time.Millisecond

	// movingTime is how long a member with a slow disk admits no stream after it has sent its streams away. Their clients
	// connect at once, so even a balancer that takes the members in turn can pick this one for all attempts of some.
	movingTime = 3 * time.Second
)

var errClientsAreMoving = fmt.Errorf("%w: its disk is slow; connect to another member, or try again", health.ErrStalled)

// SendStreamsAway is DisconnectStreams for a member with a slow disk, whose clients should not come back at once.
func (a *API) SendStreamsAway() {
	a.streamsSentAway.Store(new(time.Now()))
	a.DisconnectStreams()
}

// yieldToBetterMembers makes a new stream wait for at most streamDelay while this member knows that another would serve the
// client better. An error refuses the stream, so that the client makes further attempts.
func (a *API) yieldToBetterMembers(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, streamDelay)
	defer cancel()
	for ctx.Err() == nil {
		if h := a.cfg.Health(); h.Quorum && !h.Late && !h.SlowDisk || a.shutdown.Err() != nil {
			return nil
		}
		clock.Sleep(ctx, healthPoll)
	}
	if sent := a.streamsSentAway.Load(); sent != nil && time.Since(*sent) < movingTime && a.cfg.Health().SlowDisk {
		return errClientsAreMoving
	}
	return nil
}
