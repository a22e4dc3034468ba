package stream

import (
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/lock/barrier"
)

func fillBarrier(j *job, s barrier.State) {
	a := &j.answer
	a.Name, a.Closed, a.Owner, a.SinceMS = s.Name, s.Closed, s.Owner, unixMillis(s.Since)
	a.Revision, a.RepeatedRequest = s.Revision, s.Repeated
}

func fillParticipant(j *job, p barrier.ParticipantState) {
	a := &j.answer
	a.Name, a.Participant, a.Count, a.Total = p.Name, p.ID, int64(p.Count), int64(p.Participants)
	a.Revision, a.RepeatedRequest = p.Revision, p.Repeated
}

// fillDoubleBarrier fills in the state of a double barrier, and puts the participants into the field Contenders, each
// with its id in Znode.
func fillDoubleBarrier(j *job, g barrier.DoubleBarrierState) {
	a := &j.answer
	a.Name, a.Closed, a.Count, a.Total, a.Revision = g.Name, !g.Open, int64(g.Count), int64(g.Total), g.Revision
	room := j.stream.contentLimit()
	for i := range g.Participants {
		p := &g.Participants[i]
		if room -= 60 + len(p.ID) + len(p.Owner) + len(p.Protocol); room < 0 && i > 0 { // 60: numbers, tags and lengths
			break
		}
		a.Contenders = append(a.Contenders, wire.Contender{
			Session: uint64(p.Session), Owner: p.Owner, Door: p.Protocol, EnqueuedMS: unixMillis(p.Since), Znode: p.ID,
		})
	}
}
