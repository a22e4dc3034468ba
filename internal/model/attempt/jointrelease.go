package attempt

import "github.com/lockkeeper/lockkeeper/internal/model/znode"

// A JointRelease is one attempt to release several locks of a session in one commit. Set Parts. Then call Next, and do
// what it returns, until it returns Done or Separately.
//
// It sends at most one request, which joins the first steps of its parts. So the leader releases all locks or none.
type JointRelease struct {
	Parts []Release // one for each lock, without Force; they never change, so they can still run separately

	Tokens   []int64 // for Done: the token of each part
	Revision int64   // of the release

	current bool  // the tree is newer than the attempt
	verdict State // 0: there is none yet
}

// Synced reports that the tree has caught up after the step Sync.
func (r *JointRelease) Synced() { r.current = true }

// Next returns the next step. t is the member's tree.
func (r *JointRelease) Next(t *znode.Tree) Step {
	if r.verdict != 0 {
		return Step{State: r.verdict}
	}
	joint := Step{State: Write, Session: r.Parts[0].Session}
	r.Tokens = r.Tokens[:0]
	for _, part := range r.Parts {
		ops := part.Next(t).Ops
		switch {
		case part.Path == "" && !r.current:
			return Step{State: Sync}
		case len(ops) == 0, ops[0].Kind != znode.OpDelete, part.Foreign:
			// Only a Release reports a loss, and counts the acquires of a reentrant hold.
			return Step{State: Separately}
		}
		joint.Ops = append(joint.Ops, ops...)
		r.Tokens = append(r.Tokens, part.Token)
	}
	return joint
}

// Outcome passes the outcome of the last step's operations.
func (r *JointRelease) Outcome(out *znode.Outcome) {
	r.verdict = Separately
	if out.Code == znode.OK {
		r.verdict, r.Revision = Done, out.Revision
	}
}
