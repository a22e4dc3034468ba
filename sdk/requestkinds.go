package sdk

import "github.com/lockkeeper/lockkeeper/httpapi/wire"

// traits describe how the client treats a kind of request.
type traits uint8

const (
	renews      traits = 1 << iota // keeps sessions alive
	releases                       // releases something, so it continues after its caller has stopped waiting
	blocks                         // the member may answer late, because the request waits for other clients
	enqueues                       // the answer is a ticket, even if the lock is held at once
	awaitsGrant                    // waits for the hold of a ticket
	reads                          // changes nothing, so it can be repeated early
)

// requestKinds has an entry for each kind of request that needs more than being sent until it has an answer.
var requestKinds = [wire.MaxRequest + 1]struct {
	traits  traits
	undo    wire.Kind // removes the hold, waiter or participant that the request may create; 0: it creates none
	enqueue wire.Kind // replaces a request that may wait, so that it keeps its place (see step); 0: the stream has none
}{
	wire.Open:   {traits: renews},
	wire.Attach: {traits: renews},
	wire.Touch:  {traits: renews},
	wire.Close:  {traits: releases},

	wire.Acquire:  {traits: blocks, undo: wire.Release, enqueue: wire.Enqueue},
	wire.Enqueue:  {traits: enqueues, undo: wire.Release},
	wire.Campaign: {traits: blocks, undo: wire.Release},
	wire.Release:  {traits: releases},

	wire.AcquireAll: {traits: blocks, undo: wire.ReleaseAll},
	wire.ReleaseAll: {traits: releases},

	wire.AcquirePermits: {traits: blocks, undo: wire.ReleasePermits, enqueue: wire.EnqueuePermits},
	wire.EnqueuePermits: {traits: enqueues, undo: wire.ReleasePermits},
	wire.ReleasePermits: {traits: releases},

	wire.REST:  {traits: blocks},
	wire.Await: {traits: blocks | awaitsGrant},
	wire.Leave: {traits: releases},

	wire.AwaitBarrier: {traits: blocks},
	wire.Enter:        {traits: blocks, undo: wire.Exit},
	wire.Exit:         {traits: blocks | releases},

	wire.Queue:      {traits: reads},
	wire.Fence:      {traits: reads},
	wire.Semaphore:  {traits: reads},
	wire.Deadlocks:  {traits: reads},
	wire.Blockers:   {traits: reads},
	wire.Barrier:    {traits: reads},
	wire.GetValue:   {traits: reads},
	wire.Candidates: {traits: reads},
}

// hasAny reports whether a kind of request has one of the traits.
func hasAny(kind wire.Kind, t traits) bool { return requestKinds[kind].traits&t != 0 }

// acquires reports whether the call may create a waiter or a hold, which must not be left behind.
func (k *call) acquires() bool { return requestKinds[k.frame.Kind].undo != 0 }

func (k *call) mayReturnHold() bool { return k.acquires() || hasAny(k.frame.Kind, awaitsGrant) }

func (k *call) enqueues() bool { return hasAny(k.frame.Kind, enqueues) }

func (k *call) releases() bool { return hasAny(k.frame.Kind, releases) }

// mayBlock reports whether the call's current step may wait for other clients.
func (k *call) mayBlock() bool { return hasAny(k.kind(), blocks) }
