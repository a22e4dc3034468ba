package quorum

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	etcderrors "go.etcd.io/etcd/server/v3/etcdserver/errors"
)

var (
	// ErrLosesQuorum matches every [QuorumError].
	ErrLosesQuorum = errors.New("the cluster would lose its quorum")

	// ErrInvalidAddress is returned by [Member.AddMember] for an invalid peer URL.
	ErrInvalidAddress = errors.New("not a valid member address")

	// ErrMemberExists is returned if the cluster already has a member with this address.
	ErrMemberExists = errors.New("the cluster already has a member with this address")

	// ErrLearnerExists is returned while the cluster has another learner. Only one at a time can
	// catch up.
	ErrLearnerExists = errors.New("another learner is still catching up")

	// ErrLearnerBehind is returned for the promotion of a learner that has not started, has not
	// caught up, or cannot read the data.
	ErrLearnerBehind = errors.New("the learner has not caught up yet")

	// ErrNotLearner is returned for the promotion of a voter.
	ErrNotLearner = errors.New("the member is already a voter")

	// ErrCannotLead is returned if a member cannot become the leader: it is a learner, does not answer, or cannot
	// read the data. [Member.TransferLeadership] returns it if no other voter has taken over.
	ErrCannotLead = errors.New("the member cannot lead")
)

// A MemberInfo describes one member of the cluster, as this member's copy of the log has it.
type MemberInfo struct {
	ID         uint64
	Name       string // empty until the member has started once
	PeerURLs   []string
	ClientURLs []string // empty until the member has started once
	Learner    bool     // has no vote yet
	Started    bool     // has started at least once
	Leader     bool
	Self       bool
}

// Members returns the members of the cluster, ordered by id.
func (m *Member) Members() []MemberInfo {
	leader, self := m.Leader(), m.ID()
	all := m.server.Cluster().Members()
	list := make([]MemberInfo, len(all))
	for i, e := range all {
		id := uint64(e.ID)
		list[i] = MemberInfo{
			ID:         id,
			Name:       e.Name,
			PeerURLs:   append([]string(nil), e.PeerURLs...),
			ClientURLs: append([]string(nil), e.ClientURLs...),
			Learner:    e.IsLearner,
			Started:    e.IsStarted(),
			Leader:     id == leader,
			Self:       id == self,
		}
	}
	return list
}

// A QuorumError is returned for a membership change that would lose the quorum. It matches
// [ErrLosesQuorum].
type QuorumError struct {
	Change    string   // the rejected change, such as "removing m2"
	Voters    int      // number of voters after the change
	Need      int      // number of voters that must answer
	Answering []string // names of the voters that answer
	Silent    []string // names of the voters that do not
}

// Error describes how the change would lose the quorum, in one line.
func (e *QuorumError) Error() string {
	if e.Voters == 0 {
		return e.Change + " would leave a cluster without voters"
	}
	silent := ""
	if len(e.Silent) > 0 {
		silent = fmt.Sprintf("; no answer from %s", strings.Join(e.Silent, ", "))
	}
	return fmt.Sprintf("after %s, %d of %d voters must answer, but only %d would%s", e.Change, e.Need, e.Voters, len(e.Answering), silent)
}

// Is reports whether target is [ErrLosesQuorum].
func (e *QuorumError) Is(target error) bool { return target == ErrLosesQuorum }

// AddMember adds a member with the peer URL peer as a learner, and returns its id. Then start that member
// with Config.Join; it catches up and promotes itself. A learner has no vote, so adding one is always safe.
// AddMember returns ErrInvalidAddress, ErrMemberExists, ErrLearnerExists, ErrDropped or ErrUnknown.
func (m *Member) AddMember(ctx context.Context, peer string) (uint64, error) {
	u, err := parseAddress("peer", peer, m.cfg.PeerTLS)
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrInvalidAddress, err)
	}
	for _, e := range m.server.Cluster().Members() {
		if slices.Contains(e.PeerURLs, u.String()) {
			return 0, fmt.Errorf("add %v: %w: %s", u, ErrMemberExists, memberLabel(e.ID, e.Name))
		}
	}
	urls, err := types.NewURLs([]string{u.String()})
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrInvalidAddress, err)
	}
	now := time.Now()
	id, _, err := m.addLearner(ctx, membership.NewMemberAsLearner("", urls, "", &now))
	if err != nil {
		return 0, fmt.Errorf("add %v: %w", u, changeError(ctx, err))
	}
	m.log.Info("learner was added", "id", hexID(id), "peer", u.String())
	return uint64(id), nil
}

// PromoteMember makes the learner with that id a voter. A running learner does this by itself once it has
// caught up. PromoteMember returns a [QuorumError] if too few of the voters, the new one included, answer;
// force skips this check. Other errors: ErrNoMember, ErrNotLearner, ErrLearnerBehind, ErrDropped, ErrUnknown.
func (m *Member) PromoteMember(ctx context.Context, id uint64, force bool) error {
	learner, voters, err := m.findMember(id)
	if err != nil {
		return err
	}
	if !learner.Learner {
		return fmt.Errorf("promote %s: %w", learner.label(), ErrNotLearner)
	}
	if _, err := m.checkQuorum(ctx, "promoting "+learner.label(), append(voters, learner), force); err != nil {
		return err
	}
	err = m.awaitEarlierChanges(ctx)
	if err == nil {
		_, err = m.server.PromoteMember(ctx, id)
	}
	if err != nil {
		return fmt.Errorf("promote %s: %w", learner.label(), changeError(ctx, err))
	}
	m.log.Info("learner was promoted to a voter", "id", hexID(id))
	return nil
}

// RemoveMember permanently removes the member with that id. Its id and its data directory cannot be
// used again. If that member leads, RemoveMember transfers leadership first. It returns a [QuorumError] if
// too few of the other voters answer to form a quorum; force skips this check. The last voter
// cannot be removed. Other errors: ErrNoMember, ErrDropped, ErrUnknown.
func (m *Member) RemoveMember(ctx context.Context, id uint64, force bool) error {
	target, voters, err := m.findMember(id)
	if err != nil {
		return err
	}
	if !target.Learner {
		rest := slices.DeleteFunc(voters, func(v MemberInfo) bool { return v.ID == id })
		alive, err := m.checkQuorum(ctx, "removing "+target.label(), rest, force)
		if err != nil {
			return err
		}
		if m.Leader() == id {
			if err := m.moveLeaderToAny(ctx, alive); err != nil {
				return fmt.Errorf("remove the leader %s: %w", target.label(), err)
			}
		}
	}
	if err := m.removeNow(ctx, id); err != nil {
		return fmt.Errorf("remove %s: %w", target.label(), changeError(ctx, err))
	}
	m.log.Info("member was removed", "name", target.Name, "id", hexID(id))
	return nil
}

// findMember returns the member with that id, and all voters.
func (m *Member) findMember(id uint64) (found MemberInfo, voters []MemberInfo, err error) {
	for _, info := range m.Members() {
		if info.ID == id {
			found = info
		}
		if !info.Learner {
			voters = append(voters, info)
		}
	}
	if found.ID == 0 {
		return found, nil, fmt.Errorf("member %s: %w", hexID(id), ErrNoMember)
	}
	return found, voters, nil
}

// checkQuorum pings voters, which are those that the cluster would have after a change, and returns
// the ones that answer. It returns a QuorumError if they are too few. With force, any number is enough,
// but there must be voters.
func (m *Member) checkQuorum(ctx context.Context, change string, voters []MemberInfo, force bool) ([]MemberInfo, error) {
	need := len(voters)/2 + 1
	alive, silent := m.pingAll(ctx, voters, need)
	if len(voters) > 0 && (len(alive) >= need || force) {
		return alive, nil
	}
	e := &QuorumError{Change: change, Voters: len(voters), Need: need}
	for _, v := range alive {
		e.Answering = append(e.Answering, v.label())
	}
	for _, v := range silent {
		e.Silent = append(e.Silent, v.label())
	}
	return nil, e
}

// changeError maps etcd's rejections of membership changes to our errors, and all other errors except
// ErrDropped and ErrLearnerExists to ErrUnknown.
func changeError(ctx context.Context, err error) error {
	if errors.Is(err, ErrDropped) || errors.Is(err, ErrLearnerExists) {
		return err
	}
	for theirs, ours := range map[error]error{
		membership.ErrIDNotFound:       ErrNoMember,
		membership.ErrIDRemoved:        ErrNoMember,
		membership.ErrPeerURLexists:    ErrMemberExists,
		membership.ErrMemberNotLearner: ErrNotLearner,
		etcderrors.ErrLearnerNotReady:  ErrLearnerBehind,
	} {
		if errors.Is(err, theirs) {
			return ours
		}
	}
	return unknownError(ctx, err)
}

// label returns the member's name for messages, or its id until the name is known.
func (i *MemberInfo) label() string { return memberLabel(types.ID(i.ID), i.Name) }

func memberLabel(id types.ID, name string) string {
	if name == "" {
		return "the member " + hexID(id)
	}
	return name
}

// hexID formats a member's id as the API does. The String method of [types.ID] omits leading zeros.
func hexID[ID ~uint64](id ID) string { return fmt.Sprintf("%016x", uint64(id)) }

// isLearner reports whether this member is a learner. It returns false for a removed member, for
// which etcd's own method panics.
func (m *Member) isLearner() bool {
	self := m.server.Cluster().Member(m.server.MemberID())
	return self != nil && self.IsLearner
}

// promoteSelf makes this member, a learner, a voter. It fails while the leader considers the member too far behind.
func (m *Member) promoteSelf() error {
	ctx, cancel := context.WithTimeout(m.ctx, 5*m.cfg.Election)
	defer cancel()
	if _, err := m.server.PromoteMember(ctx, m.ID()); err != nil {
		return fmt.Errorf("promote: %w", err)
	}
	m.log.Info("learner was promoted to a voter")
	return nil
}

// awaitEarlierChanges waits until this member has applied all earlier membership changes. Raft drops a change
// while the leader's raft has not applied the previous one, and etcd then waits for the dropped change until ctx
// ends. After awaitEarlierChanges a drop is unlikely, but possible: the leader's raft may apply a change slightly
// later than this member. An error wraps ErrDropped, because the caller has not proposed its own change yet.
func (m *Member) awaitEarlierChanges(ctx context.Context) error {
	if err := m.ReadIndex(ctx); err != nil {
		// Do not wrap err: it may wrap ErrUnknown, because ReadIndex can commit an entry of its own.
		return fmt.Errorf("%w: %v", ErrDropped, err)
	}
	return nil
}

// removeNow removes a member without a check of the quorum.
func (m *Member) removeNow(ctx context.Context, id uint64) error {
	if err := m.awaitEarlierChanges(ctx); err != nil {
		return err
	}
	_, err := m.server.RemoveMember(ctx, id)
	return err
}

// addLearner adds a learner and returns its id and all members.
func (m *Member) addLearner(ctx context.Context, add *membership.Member) (types.ID, []*membership.Member, error) {
	if err := m.awaitEarlierChanges(ctx); err != nil {
		return 0, nil, err
	}
	all, err := m.server.AddMember(ctx, *add)
	if errors.Is(err, membership.ErrTooManyLearners) {
		return 0, nil, m.learnerExists()
	}
	if err != nil {
		return 0, nil, fmt.Errorf("add learner: %w", err)
	}
	return add.ID, all, nil
}

// learnerExists returns ErrLearnerExists with the learner's address and the remedy.
func (m *Member) learnerExists() error {
	for _, info := range m.Members() {
		if !info.Learner {
			continue
		}
		state := "has no vote yet"
		if !info.Started {
			state = "has never started"
		}
		return fmt.Errorf("%w: %s at %s %s: wait for it, or run 'lockkeeper member remove %s'",
			ErrLearnerExists, info.label(), strings.Join(info.PeerURLs, ","), state, hexID(info.ID))
	}
	return ErrLearnerExists
}
