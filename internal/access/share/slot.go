package share

import "sync/atomic"

// A Pool is a limit that all clients have in common, with the accounts' shares of it. The zero Pool admits everything.
type Pool struct {
	Count   *atomic.Int64 // the slots in use; nil: only Shares applies
	Max     int64         // the limit of Count
	Shares  *Limit
	ErrFull error // the error when Count has reached Max

	Allowance int64 // further slots beyond Max, and beyond an account's share
}

// A Slot is one unit of a [Pool] or a [Limit]. The zero Slot is empty.
type Slot struct {
	count   *atomic.Int64
	limit   *Limit
	account string
}

// MoveTo takes a unit of p for an account, and then releases the unit that the slot had. If it fails, it changes nothing,
// and returns an [*Error] or p.ErrFull.
func (s *Slot) MoveTo(p Pool, account string) error {
	next, err := p.Shares.take(account, p.Allowance)
	if err != nil {
		return err
	}
	next.count = p.Count
	if p.Count != nil && p.Count.Add(1)-p.Allowance > p.Max {
		next.Release()
		return p.ErrFull
	}
	s.Release()
	*s = next
	return nil
}

// Release returns the unit and empties the slot.
func (s *Slot) Release() {
	if s.count != nil {
		s.count.Add(-1)
	}
	s.limit.Add(s.account, -1)
	*s = Slot{}
}
