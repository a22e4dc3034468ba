//go:build linux

package faults

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestTimedBadStreamsDoNotSlowDownOthers sends garbage, incomplete messages and 10,000 requests at once over
// streams to the leader. Meanwhile well-behaved streams at the same member and at another member must get
// their answers in time.
func TestTimedBadStreamsDoNotSlowDownOthers(t *testing.T) {
	runMeasured(t)
	c := clustertest.Start(t, 3, clustertest.Options{Flags: []string{"--header-timeout", "3s", "--stream-silence", "5s"}})
	disturb := func(name string, run func(t *testing.T, c *clustertest.Cluster, m *clustertest.Member)) {
		t.Run(name, func(t *testing.T) {
			m := c.WaitLeader(t)
			here, there := probeStream(t, m), probeStream(t, c.Others(m)[0])
			before := residentMemory(t, m)
			run(t, c, m)
			here.check(t, "at the disturbed member")
			there.check(t, "at another member")
			after := residentMemory(t, m)
			t.Logf("resident memory of the member: %d MiB before, %d MiB after, peak %d MiB", before.now>>20, after.now>>20, after.peak>>20)
		})
	}
	enterPhase(t, flooding)
	disturb("10000 requests at once", acquireManyAtOnce)
	disturb("10000 waiters at once", waitManyAtOnce)

	// The other two mostly wait until the member closes their streams.
	enterPhase(t, waiting)
	var wg sync.WaitGroup
	wg.Go(func() { disturb("garbage", sendGarbageFrames) })
	wg.Go(func() { disturb("incomplete messages", sendPartialFrames) })
	wg.Wait()
}

// sendGarbageFrames sends invalid messages, batches and requests, each over its own stream. The member must
// close every such stream.
func sendGarbageFrames(t *testing.T, _ *clustertest.Cluster, m *clustertest.Member) {
	hello := encodeFrames(wire.Frame{Kind: wire.Hello, ID: 1})
	invalid := []func(noise []byte) []byte{
		func(noise []byte) []byte { return noise },
		func(noise []byte) []byte { return wholeMessage(socketBinary, noise) },
		func(noise []byte) []byte { return wholeMessage(socketBinary, append(hello, noise...)) },
		func([]byte) []byte { return wholeMessage(socketText, []byte(`{"kind":"HELLO"}`)) },
		func([]byte) []byte { return wholeMessage(socketBinary, encodeFrames(wire.Frame{Kind: wire.Hello})) }, // no id
		func([]byte) []byte { // the same id twice while the first request is active
			twice := wire.Frame{Kind: wire.Subscribe, ID: 7, Name: "garbage/"}
			return wholeMessage(socketBinary, append(hello, encodeFrames(twice, twice)...))
		},
		func([]byte) []byte { return frameHeader(socketLast|socketBinary, 1<<40) },
		func(noise []byte) []byte { // a message that never ends, in many frames
			b := append(frameHeader(socketBinary, len(noise)), noise...)
			for range 100 {
				b = append(append(b, frameHeader(0, len(noise))...), noise...)
			}
			return b
		},
		func([]byte) []byte { return wholeMessage(socketBinary, []byte{0x0a, 0xff, 0xff, 0xff, 0xff, 0x0f}) }, // a frame of 4 GiB
		func([]byte) []byte { return wholeMessage(0xf, nil) },                                                 // an unknown kind of frame
	}
	n := repeatFor(t, disturbanceTime, 32, func(ctx context.Context, i int) error {
		s, err := dialRawStream(ctx, m)
		if err != nil {
			return err
		}
		defer s.conn.Close()
		noise := make([]byte, 8<<10)
		_, _ = rand.Read(noise)
		_, _ = s.conn.Write(invalid[i%len(invalid)](noise)) // the member may close the stream during the write
		if err := s.waitClosed(); err != nil {
			return fmt.Errorf("garbage of kind %d: %w", i%len(invalid), err)
		}
		return nil
	})
	t.Logf("%d streams with garbage", n)
}

// sendPartialFrames sends a part of a message over each of 500 streams and then nothing more. The member must
// close them all.
func sendPartialFrames(t *testing.T, _ *clustertest.Cluster, m *clustertest.Member) {
	acquire := encodeFrames(wire.Frame{Kind: wire.Acquire, ID: 3, Name: "half"})
	parts := [][]byte{
		frameHeader(socketLast|socketBinary, 100)[:1],
		frameHeader(socketLast|socketBinary, 100)[:5],
		wholeMessage(socketBinary, acquire)[:16],
		append(frameHeader(socketBinary, len(acquire)), acquire...), // the last frame of the message is missing
	}
	start := time.Now()
	var last atomic.Int64
	forEach(t, 500, 500, func(ctx context.Context, i int) error {
		s, err := openStream(ctx, m, i%2 == 0)
		if err != nil {
			return err
		}
		defer s.conn.Close()
		if _, err := s.conn.Write(parts[i/2%len(parts)]); err != nil {
			return err
		}
		if err := s.waitClosed(); err != nil {
			return err
		}
		last.Store(max(last.Load(), int64(time.Since(start))))
		return nil
	})
	t.Logf("the last stream with an incomplete message was closed after %v", time.Duration(last.Load()))
}

// openStream opens a stream. Without a session it does not even send HELLO.
func openStream(ctx context.Context, m *clustertest.Member, withSession bool) (*rawStream, error) {
	if !withSession {
		return dialRawStream(ctx, m)
	}
	s, _, err := openRawSession(ctx, m, 2*time.Second)
	return s, err
}

// requestsAtOnce is the number of requests that a client sends at once over one stream.
const requestsAtOnce = 10_000

// acquireManyAtOnce repeatedly sends 10,000 acquires at once over one stream. Each must get exactly one
// answer: the lock or an error that allows a retry.
func acquireManyAtOnce(t *testing.T, _ *clustertest.Cluster, m *clustertest.Member) {
	s, session, err := openRawSession(t.Context(), m, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	defer s.conn.Close()
	answers := map[string]int{}
	start, rounds := time.Now(), 0
	for ; time.Since(start) < disturbanceTime; rounds++ {
		first := uint64(100 + rounds*requestsAtOnce)
		sent := s.sendAtOnce(first, func(i int) wire.Frame {
			return wire.Frame{Kind: wire.Acquire, Session: session, Name: fmt.Sprintf("many/%d", i)}
		})
		answered := make([]bool, requestsAtOnce)
		left := requestsAtOnce
		err := s.receive(func(f *wire.Frame) bool {
			i := f.ID - first
			if f.Kind != wire.OK && f.Kind != wire.Error || i >= requestsAtOnce {
				return false
			}
			if answered[i] {
				t.Errorf("request %d got two answers", f.ID)
			}
			answered[i] = true
			answers[f.Code]++
			left--
			return left == 0
		})
		if err := errors.Join(<-sent, err); err != nil {
			t.Fatalf("%d of %d requests got no answer: %v", left, requestsAtOnce, err)
		}
	}
	t.Logf("answers to %d times %d requests at once in %v: %v", rounds, requestsAtOnce, time.Since(start), answers)
	for code, n := range answers {
		switch code {
		case "", wire.CodeTooManyRequests, wire.CodeLockHeld, wire.CodeUnavailable:
		default:
			t.Errorf("%d requests were answered with %s", n, code)
		}
	}
	if answers[""] == 0 {
		t.Error("no request got its lock")
	}
	if err := s.send(encodeFrames(wire.Frame{Kind: wire.Close, ID: 1, Session: session})); err != nil {
		t.Error(err)
	}
	if err := s.receive(func(f *wire.Frame) bool { return f.ID == 1 }); err != nil {
		t.Errorf("the stream does not work afterwards: %v", err)
	}
}

// sendAtOnce sends requests with consecutive ids in few large messages. The channel returns the error of the
// write.
func (s *rawStream) sendAtOnce(first uint64, request func(i int) wire.Frame) <-chan error {
	const largest = 200 << 10 // just below the member's limit
	_ = s.conn.SetDeadline(time.Now().Add(clustertest.WaitTimeout))
	var messages []byte
	var b []byte
	for i := range requestsAtOnce {
		f := request(i)
		f.ID = first + uint64(i)
		if b = wire.AppendFrame(b, &f); len(b) >= largest || i == requestsAtOnce-1 {
			messages = append(messages, wholeMessage(socketBinary, b)...)
			b = b[:0]
		}
	}
	sent := make(chan error, 1)
	go func() { // ends at the latest when the connection closes
		_, err := s.conn.Write(messages)
		sent <- err
	}()
	return sent
}

// waitManyAtOnce sends 10,000 waiting acquires for one lock over one stream, and then closes the connection.
// The queue must then become empty.
func waitManyAtOnce(t *testing.T, c *clustertest.Cluster, m *clustertest.Member) {
	s, session, err := openRawSession(t.Context(), m, 2*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	defer s.conn.Close()
	const first = 100
	sent := s.sendAtOnce(first, func(int) wire.Frame {
		return wire.Frame{Kind: wire.Acquire, Session: session, Name: "waits", WaitMS: -1}
	})
	// The member answers each request, or reports that it waits.
	seen := map[uint64]string{}
	err = s.receive(func(f *wire.Frame) bool {
		switch {
		case f.ID < first:
		case f.Kind == wire.Waiting && seen[f.ID] == "":
			seen[f.ID] = "waits"
		case f.Kind == wire.OK:
			seen[f.ID] = "holds"
		case f.Kind == wire.Error:
			seen[f.ID] = f.Code
		}
		return len(seen) == requestsAtOnce
	})
	if err := errors.Join(<-sent, err); err != nil {
		t.Fatalf("only %d of %d requests were answered or reported as waiting: %v", len(seen), requestsAtOnce, err)
	}
	count := map[string]int{}
	for _, outcome := range seen {
		count[outcome]++
	}
	t.Logf("outcomes of %d waiting acquires at once: %v", requestsAtOnce, count)
	for outcome, n := range count {
		switch outcome {
		case "waits", "holds", wire.CodeTooManyRequests, wire.CodeTooManyWaits, wire.CodeTooManyWaiters:
		default:
			t.Errorf("%d waiting acquires were answered with %s", n, outcome)
		}
	}
	if count["holds"] != 1 {
		t.Errorf("%d requests hold the lock; want 1", count["holds"])
	}
	s.conn.Close()
	waitLockFree(t, c, "waits")
}

// TestTimedStreamsThatDoNotReadAreClosed requests large answers and events over streams that never read. The
// member must close these streams, and other streams must get their answers in time.
func TestTimedStreamsThatDoNotReadAreClosed(t *testing.T) {
	runMeasured(t)
	c := clustertest.Start(t, 3, clustertest.Options{})
	enterPhase(t, flooding)
	m := c.WaitLeader(t)
	s, session, err := openRawSession(t.Context(), m, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	defer s.conn.Close()
	reason := strings.Repeat("r", 1000)
	for i := range 500 { // the queue takes about 512 KiB, more than one message can hold
		id := uint64(10 + i)
		if err := s.send(encodeFrames(wire.Frame{Kind: wire.Enqueue, ID: id, Session: session, Name: "unread", Reason: reason})); err != nil {
			t.Fatal(err)
		}
		if err := s.receive(func(f *wire.Frame) bool { return f.ID == id }); err != nil {
			t.Fatal(err)
		}
	}
	here, there := probeStream(t, m), probeStream(t, c.Others(m)[0])
	before := residentMemory(t, m)
	start := time.Now()
	forEach(t, 20, 20, func(ctx context.Context, _ int) error { return floodStreamWithoutReading(ctx, m) })
	t.Logf("the last stream that does not read was closed after %v", time.Since(start))
	here.check(t, "at the disturbed member")
	there.check(t, "at another member")
	after := residentMemory(t, m)
	t.Logf("resident memory of the member: %d MiB before, %d MiB after, peak %d MiB", before.now>>20, after.now>>20, after.peak>>20)
	if err := s.send(encodeFrames(wire.Frame{Kind: wire.Close, ID: 1, Session: session})); err != nil {
		t.Error(err)
	}
}

// floodStreamWithoutReading sends requests over a stream without reading the answers, until the member closes
// it.
func floodStreamWithoutReading(ctx context.Context, m *clustertest.Member) error {
	d, err := dialRawStream(ctx, m)
	if err != nil {
		return err
	}
	defer d.conn.Close()
	_ = d.conn.(*net.TCPConn).SetReadBuffer(4 << 10)
	if err := d.send(encodeFrames(wire.Frame{Kind: wire.Hello, ID: 1}, wire.Frame{Kind: wire.Subscribe, ID: 2, Name: "probe/"})); err != nil {
		return err
	}
	id := uint64(10)
	for start := time.Now(); time.Since(start) < clustertest.WaitTimeout; {
		var message []wire.Frame
		for range unreadBatch {
			message = append(message, wire.Frame{Kind: wire.Queue, ID: id, Name: "unread"})
			id++
		}
		_ = d.conn.SetWriteDeadline(time.Now().Add(clustertest.WaitTimeout))
		err := d.send(encodeFrames(message...))
		if e, ok := errors.AsType[net.Error](err); ok && e.Timeout() {
			return errors.New("the member neither reads from nor closes a stream that does not read")
		}
		if err != nil {
			return nil // the member has closed the stream
		}
	}
	return fmt.Errorf("a stream that does not read is still open after %v and %d requests", clustertest.WaitTimeout, id)
}

// unreadBatch is the number of requests in a message of floodStreamWithoutReading.
const unreadBatch = 50
