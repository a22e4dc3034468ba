package stream

import (
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/lock"
)

// Limits of one chain or cycle in an answer. Each link is an actor that waits for the next link. An actor is the pair
// of a session and the owner field of its requests.
const (
	maxLinks     = 256
	maxLinkBytes = 16 << 10
)

func fillDeadlocks(j *job, d lock.Deadlocks) {
	a := &j.answer
	a.Total, a.Limit, a.Revision = int64(d.Total), int64(d.Limit), d.Revision
	room := j.stream.contentLimit()
	for i := range d.Cycles {
		c := &d.Cycles[i]
		list := wireLinks(c.Links)
		for k := range list {
			list[k].Cycle, list[k].Actors = int64(i+1), int64(c.Actors)
			room -= linkSize(&list[k])
		}
		if room < 0 && i > 0 {
			break
		}
		a.Links = append(a.Links, list...)
	}
}

func fillChain(j *job, c lock.Chain) {
	a := &j.answer
	a.Name, a.Limit, a.Revision, a.Links = c.Name, int64(c.Limit), c.Revision, wireLinks(c.Links)
	switch n := len(a.Links); {
	case n < len(c.Links): // wireLinks has left some out
		a.Limit = int64(max(n, 1)) // a Limit above 0 marks the chain as incomplete
	case c.Cycle:
		a.Links[n-1].Closes = true
	}
}

// wireLinks converts the links of a chain or a cycle, as many as an answer may have. Door is the stream
// API's name for the client's protocol.
func wireLinks(list []lock.BlockedActor) []wire.Link {
	var made []wire.Link
	room := maxLinkBytes
	for i := range list[:min(len(list), maxLinks)] {
		k := &list[i]
		link := wire.Link{
			Session: uint64(k.Session), Owner: k.Owner, Door: k.Protocol,
			Holds: k.Holds.Name, HoldsToken: int64(k.Holds.Token), HoldsState: wireState(k.Holds.State), HoldsSinceMS: unixMillis(k.Holds.Since),
			Waits: k.Waits.Name, WaitsToken: int64(k.Waits.Token), WaitsSinceMS: unixMillis(k.Waits.Since),
		}
		if room -= linkSize(&link); room < 0 {
			break
		}
		made = append(made, link)
	}
	return made
}

// linkSize returns the approximate size of an encoded link in bytes.
func linkSize(k *wire.Link) int {
	return 100 + len(k.Owner) + len(k.Door) + len(k.Holds) + len(k.Waits)
}
