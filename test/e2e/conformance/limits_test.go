//go:build linux

package conformance

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A crowdedClient is a driver whose waits and observation meet the limits of a member.
type crowdedClient struct {
	*driver
	waiters  []waiter // for a lock, permits, several locks, and two elections
	observer *call
}

const waitsPerClient = 5

// fullMember lets other clients use up a member's limits while the drivers are disconnected.
func fullMember(s *scene) {
	waits, observers := waitsPerClient*len(s.clients), len(s.clients)
	flags := []string{fmt.Sprint("--max-waiting=", waits), fmt.Sprint("--max-event-streams=", observers)}
	s = s.withOwnCluster(1, clustertest.Options{Flags: flags})
	var clients []crowdedClient
	for _, c := range s.clients {
		d := s.start(c, longTTL)
		d.proxy.filter(func(k *packet) bool { // the client is away for longer than withdrawAfter
			k.Transient = false
			return false
		})
		waiters := []waiter{d.wait(lock()), d.wait(semaphore().within(time.Hour)), d.wait(several()), d.wait(election()), d.wait(election())}
		observer := d.send(observation(election()))
		observer.sees("none", reported{})
		d.roundTrip()
		clients = append(clients, crowdedClient{d, waiters, observer})
	}
	for _, c := range clients {
		c.failsNewCalls()
	}

	for _, c := range clients {
		c.proxy.disconnect()
	}
	makeRoom := s.occupy(waits, observers)
	began := time.Now()
	for _, c := range clients {
		c.proxy.admit(nil)
	}
	for _, c := range clients {
		c.keepsWaiting(began)
	}

	for _, c := range clients {
		ticket, cancelled := c.waiters[0], c.waiters[4]
		cancelled.do("cancel").done()
		cancelled.fails("cancelled")
		ticket.keepsPlace() // a grant needs no room
		s.request(http.MethodDelete, "/v1/sessions/"+s.queue(ticket.command).holders[0].Session, nil, new(struct{}))
		ticket.lost("closed", "unknown")
	}
	began = time.Now()
	for _, c := range clients { // in a new session
		for _, w := range c.waiters[1:4] {
			c.awaitRefusals(w, began)
		}
	}

	makeRoom()
	for _, c := range clients {
		c.observer.sees("none", reported{})
		for _, w := range c.waiters[1:] {
			w.rival.release()
		}
		for _, w := range c.waiters[1:4] {
			w.held()
			w.stillHeld()
		}
		s.awaitFree(c.waiters[4].command)
	}
}

// fullStream gives each client more waits than its stream may have.
func fullStream(s *scene) {
	s.run("rejected waits are retried", retriedWaits)
	s.run("waits without a ticket keep their places", waitsWithoutTickets)
}

// waitsWithoutTickets lets a multi-lock and a campaign wait beside a crowd that never makes room.
func waitsWithoutTickets(s *scene) {
	const limit = 16 // the smallest with an allowance
	s = s.withOwnCluster(1, clustertest.Options{Flags: []string{fmt.Sprint("--max-stream-waiting=", limit)}})
	for _, c := range s.clients {
		d := s.start(c, longTTL)
		d.lineUp(lock(), limit+1)
		d.eventually("the stream is full", func() bool {
			return len(d.proxy.seen(func(k *packet) bool { return k.Code == wire.CodeTooManyWaits })) > 0
		})
		for _, l := range []command{several(), election()} {
			w := d.wait(l)
			w.keepsPlace()
		}
	}
}

func retriedWaits(s *scene) {
	s = s.withOwnCluster(1, clustertest.Options{Flags: []string{"--max-stream-waiting=1"}})
	for _, client := range s.clients {
		c := crowdedClient{driver: s.start(client, longTTL)}
		c.waiters = []waiter{c.wait(lock())}
		for _, l := range []command{lock(), semaphore().within(time.Hour), several(), election()} {
			c.waiters = append(c.waiters, waiter{rival: c.rival(l), call: c.send(l)})
			c.eventually("the request has been sent", func() bool { return len(c.proxy.seen(acquires(l))) > 0 })
		}
		for _, w := range c.waiters[1:] {
			c.awaitRefusals(w, time.Time{})
		}
		for _, w := range c.waiters {
			w.rival.release()
		}
		for _, w := range c.waiters {
			w.held()
		}
	}
}

func (c crowdedClient) failsNewCalls() {
	for _, l := range []command{lock(), lock().within(time.Hour), semaphore(), several(), election()} {
		r := c.rival(l)
		c.send(l).failsWith(wire.CodeTooManyWaits)
		c.await(l, 1, 0)
		r.release()
		c.awaitFree(l)
	}
	c.send(observation(election())).failsWith(wire.CodeTooManyStreams)
}

func (c crowdedClient) keepsWaiting(since time.Time) {
	for _, w := range c.waiters {
		c.awaitRefusals(w, since)
	}
	c.observer.sees("unknown", reported{})
	for _, code := range []string{wire.CodeTooManyWaits, wire.CodeTooManyStreams} {
		c.eventually("the client has logged "+code, func() bool { return c.trace.logged(code) })
	}
	const burst, perSecond = 10 * waitsPerClient, 4 * waitsPerClient
	refusals := len(c.proxy.seen(func(k *packet) bool { return k.Kind == wire.Error && k.arrived.After(since) }))
	if took := time.Since(since); float64(refusals) > burst+perSecond*took.Seconds() {
		c.t.Errorf("%s was refused %d times in %v", c.name, refusals, took)
	}
}

// awaitRefusals waits until the client has repeated a refused wait.
func (c crowdedClient) awaitRefusals(w waiter, since time.Time) {
	c.t.Helper()
	c.eventually("the member has refused "+w.Name+" twice", func() bool {
		w.quiet()
		requests := c.proxy.seen(acquires(w.command))
		id := requests[len(requests)-1].RequestID
		return len(c.proxy.seen(func(k *packet) bool {
			return k.Code == wire.CodeTooManyWaits && k.request.RequestID == id && k.arrived.After(since)
		})) >= 2
	})
}

// occupy starts waits and observations as soon as the member has room for them. They last until end is called.
func (s *scene) occupy(waits, observers int) (end func()) {
	client, err := sdk.Dial(s.t.Context(), s.cluster.Endpoints(), sdk.WithTTL(longTTL))
	s.require(err)
	var wg sync.WaitGroup
	end = func() {
		_ = client.Close(context.Background()) // the end of its stream makes room in any case
		wg.Wait()
	}
	s.t.Cleanup(end)
	l := lock()
	s.rival(l)
	for range waits {
		s.eventually("the member accepts a wait", func() bool {
			accepted := make(chan bool, 2)
			onWait := sync.OnceFunc(func() { accepted <- true })
			wg.Go(func() {
				_, _ = client.Mutex(l.Name, sdk.OnWait(func(sdk.Wait) { onWait() })).Lock(s.t.Context()) // it can only fail
				accepted <- false
			})
			return receive(s.t, accepted, "the member answers")
		})
	}
	for range observers {
		s.eventually("the member accepts an observer", func() bool {
			_, err := client.Election(l.Name).Observe(s.t.Context())
			return err == nil
		})
	}
	return end
}

// failsWith waits for an error with a code of the member.
func (k *call) failsWith(code string) {
	k.t.Helper()
	if e := k.fails("other"); e.Code != code {
		k.t.Fatalf("%s: got %s, want the code %s for %s", k.driver.name, e, code, k.command)
	}
}

// finalLimits refuses a new place in a queue and a new session, which ends any call. Then a wait times out at a limit.
func finalLimits(s *scene, c client) {
	d := s.start(c, longTTL)
	refuseAll := func(requests filter, code string) (remove func()) {
		return d.proxy.filter(func(k *packet) bool {
			if answerTo(requests)(k) {
				k.Frame = wire.Frame{Kind: wire.Error, ID: k.ID, Code: code, Message: "injected", RetryMS: 50}
			}
			return false
		})
	}
	for _, limit := range []struct {
		code     string
		requests filter
	}{{wire.CodeTooManyWaiters, frames(wire.Enqueue)}, {wire.CodeTooManySessions, frames(wire.Open)}} {
		w := d.wait(lock())
		d.roundTrip()
		remove := refuseAll(limit.requests, limit.code)
		s.request(http.MethodDelete, "/v1/sessions/"+s.queue(w.command).waiters[0].Session, nil, new(struct{}))
		w.failsWith(limit.code)
		d.send(lock()).failsWith(limit.code)
		remove()
	}

	w := d.wait(lock().within(shortTTL))
	d.roundTrip()
	d.proxy.filter(func(k *packet) bool {
		if k.Kind == wire.Await {
			k.WaitMS = 0 // the member answers at once
		}
		return false
	})
	refuseAll(frames(wire.Await), wire.CodeTooManyWaits)
	d.proxy.cut()
	w.fails("held", "unavailable")
	s.await(w.command, 1, 0)
}
