package sdk

import "time"

const (
	minAnswerTimeout     = 500 * time.Millisecond
	maxAnswerTimeout     = 5 * time.Second  // before it doubles
	maxKeepAliveInterval = 10 * time.Second // applies even with long TTLs, because members close silent streams
	maxKeepAlives        = 10               // in one TTL, unless maxKeepAliveInterval requires more
	timeoutsPerRenewal   = 4                // one at the first member, two at the second, and one at the third
)

// A patience has the times after which a client renews its sessions, and looks for another member. The clients for Python
// and TypeScript have the same type; see "Leaving a slow member" in decision 41 of docs/adr.
type patience struct {
	ttl     time.Duration // the shortest of the open sessions, or DefaultTTL without one
	doubled bool          // an answer was overdue, and no keepalive has been timely since: all members may be slow
}

// timely returns the time within which a healthy member answers.
func (p *patience) timely() time.Duration {
	return min(max(p.ttl/6, minAnswerTimeout), maxAnswerTimeout)
}

// timeout returns the time after which an answer is overdue.
func (p *patience) timeout() time.Duration {
	if p.doubled {
		return 2 * p.timely()
	}
	return p.timely()
}

// interval returns the time between two keepalives. It is a third of the TTL, or less if the timeouts need more than the rest.
func (p *patience) interval(eager bool) time.Duration {
	interval := p.ttl / maxKeepAlives
	if !eager {
		interval = max(interval, p.ttl-timeoutsPerRenewal*p.timely())
	}
	return min(interval, p.ttl/3, maxKeepAliveInterval)
}

func (p *patience) timedOut() { p.doubled = true }

// answered records the time from the sending of a keepalive to its answer.
func (p *patience) answered(latency time.Duration) {
	p.doubled = p.doubled && latency >= p.timely()
}
