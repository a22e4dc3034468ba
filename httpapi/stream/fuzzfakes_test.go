package stream

import (
	"context"
	"errors"
	"time"

	"github.com/lockkeeper/lockkeeper/election"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/barrier"
	"github.com/lockkeeper/lockkeeper/lock/data"
)

// These services of the fuzz test reject every request with errRejected.
type (
	fakeElections struct{}
	fakeBarriers  struct{}
	fakeValues    struct{}
)

var errRejected = errors.New("rejected by a fake")

func (fakeElections) AddSubscriber(election.Subscriber) {}

func (fakeElections) HandOverRequests(lease.ID, int) []election.HandOverRequest { return nil }

func (fakeElections) Campaign(context.Context, lock.Request, time.Duration) (lock.Hold, error) {
	return lock.Hold{}, errRejected
}

func (fakeElections) Enqueue(context.Context, lock.Request) (lock.Hold, error) {
	return lock.Hold{}, errRejected
}

func (fakeElections) Proclaim(context.Context, election.Proclamation) (lock.ReleaseResult, error) {
	return lock.ReleaseResult{}, errRejected
}

func (fakeElections) HandOver(context.Context, election.HandOver) (lock.ReleaseResult, error) {
	return lock.ReleaseResult{}, errRejected
}

func (fakeElections) Candidates(context.Context, string, int, lock.Read) (lock.Queue, error) {
	return lock.Queue{}, errRejected
}

func (fakeElections) Observe(string) (*election.Observer, error) {
	return nil, errRejected
}

func (fakeBarriers) Set(context.Context, string, string, string) (barrier.State, error) {
	return barrier.State{}, errRejected
}

func (fakeBarriers) Remove(context.Context, string) (barrier.State, error) {
	return barrier.State{}, errRejected
}

func (fakeBarriers) Wait(context.Context, string, time.Duration, func()) (barrier.State, error) {
	return barrier.State{}, errRejected
}

func (fakeBarriers) Get(context.Context, string, lock.Read) (barrier.State, error) {
	return barrier.State{}, errRejected
}

func (fakeBarriers) Enter(context.Context, barrier.Entry, time.Duration) (barrier.ParticipantState, error) {
	return barrier.ParticipantState{}, errRejected
}

func (fakeBarriers) Leave(context.Context, barrier.Exit, time.Duration) (barrier.ParticipantState, error) {
	return barrier.ParticipantState{}, errRejected
}

func (fakeBarriers) DoubleBarrier(context.Context, string, int, lock.Read) (barrier.DoubleBarrierState, error) {
	return barrier.DoubleBarrierState{}, errRejected
}

func (fakeValues) Get(context.Context, string, lock.Read) (data.Value, error) {
	return data.Value{}, errRejected
}

func (fakeValues) Put(context.Context, string, []byte, int32, data.Guard) (data.Value, error) {
	return data.Value{}, errRejected
}

func (fakeValues) Delete(context.Context, string, int32, data.Guard) (int64, error) {
	return 0, errRejected
}
