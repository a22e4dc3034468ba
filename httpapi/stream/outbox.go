package stream

import (
	"context"
	"errors"
	"os"
	"runtime"
	"time"

	"github.com/coder/websocket"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// An outbox has the encoded frames that a stream still has to send, combined into WebSocket messages. The
// stream's mutex guards it.
type outbox struct {
	complete    [][]byte      // complete messages, the oldest first
	current     []byte        // the message that frames are appended to
	spare       []byte        // buffer of the last sent message, for the next one
	unsentBytes int           // bytes in complete, in current and in the message being sent
	hasSender   bool          // the writer (writeLoop) or a worker is sending or about to; a worker sends only one message
	roomFreed   chan struct{} // closed when a message has been sent; nil if no goroutine waits for it
}

// maxReusedMessage is the size up to which the buffer of a sent or received message is reused.
const maxReusedMessage = 64 << 10

// sendLocked queues an encoded frame, if it is not empty and the stream still sends. It never blocks. If more
// than MaxUnsentBytes are then unsent, because the client reads too slowly, sendLocked closes the stream.
func (s *stream) sendLocked(frame []byte) {
	o := &s.out
	if len(frame) == 0 || s.ended || s.closing != nil && s.closing.flushed {
		return
	}
	if len(o.current) > 0 && len(o.current)+len(frame) > s.server.limits.MaxFrameBytes {
		o.complete = append(o.complete, o.current)
		o.current = nil
	}
	o.current = append(o.current, frame...)
	if o.unsentBytes += len(frame); o.unsentBytes > s.server.limits.MaxUnsentBytes {
		s.closeLocked(wire.CloseSlowReader, "the client reads too slowly")
		if s.netConn != nil {
			_ = s.netConn.SetWriteDeadline(time.Now()) // abort the write in progress
		}
	}
	s.wakeWriterLocked()
}

func (s *stream) sendFrameLocked(f *wire.Frame) {
	s.encodeBuf = wire.AppendFrame(s.encodeBuf[:0], f)
	s.sendLocked(s.encodeBuf)
}

// waitForRoom waits until at most half of MaxUnsentBytes are unsent.
func (s *stream) waitForRoom(ctx context.Context) error {
	for {
		s.mu.Lock()
		var room chan struct{}
		if s.out.unsentBytes > s.server.limits.MaxUnsentBytes/2 {
			if s.out.roomFreed == nil {
				s.out.roomFreed = make(chan struct{})
			}
			room = s.out.roomFreed
		}
		s.mu.Unlock()
		if room == nil {
			return nil
		}
		select {
		case <-room:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// wakeWriterLocked makes the writer send what is queued, unless another goroutine is about to do so.
func (s *stream) wakeWriterLocked() {
	if !s.out.hasSender {
		s.out.hasSender = true
		s.wake <- struct{}{} // does not block: wake is empty while hasSender is false
	}
}

// becomeSenderLocked lets a worker send its answer itself, which saves waking the writer. It returns false if
// another goroutine is sending, the stream is closing, or other requests are in flight. In the last case, the writer
// can combine several answers into one message.
func (s *stream) becomeSenderLocked() bool {
	if len(s.inFlight) > 1 || s.out.hasSender || s.closing != nil || s.ended {
		return false
	}
	s.out.hasSender = true
	return true
}

// sendAsWorkerLocked sends the next message, after becomeSenderLocked has returned true. The writer sends the rest.
func (s *stream) sendAsWorkerLocked() {
	if s.out.isEmpty() || s.sendNextLocked() {
		s.stopSendingLocked()
	}
}

// stopSendingLocked ends a turn of the writer or a worker, and wakes the writer if there is more to do.
func (s *stream) stopSendingLocked() {
	s.out.hasSender = false
	if !s.out.isEmpty() || len(s.committed) > 0 || s.closing != nil && !s.closing.flushed {
		s.wakeWriterLocked()
	}
}

func (o *outbox) isEmpty() bool { return len(o.complete) == 0 && len(o.current) == 0 }

// next removes and returns the next message, or returns nil.
func (o *outbox) next() (message []byte) {
	switch {
	case len(o.complete) > 0:
		message = o.complete[0]
		o.complete[0] = nil
		if o.complete = o.complete[1:]; len(o.complete) == 0 {
			o.complete = nil
		}
	case len(o.current) > 0:
		message, o.current, o.spare = o.current, o.spare, nil
	}
	return message
}

// writeLoop sends the stream's messages and runs checkTimeouts. It returns when it has closed the connection,
// or after readLoop, all workers and all subscriptions have returned.
func (s *stream) writeLoop() {
	tick := time.NewTimer(s.untilNextTick(time.Now()))
	for {
		select {
		case <-s.wake:
			if !s.flush() {
				return
			}
		case <-tick.C:
			tick.Reset(s.untilNextTick(time.Now()))
			s.checkTimeouts()
		case <-s.workDone:
			return
		}
	}
}

// untilNextTick counts the ticks from the last multiple of tickAlignment before the stream's start. Otherwise each idle stream
// would wake the process at its own time, which costs more than its keepalives.
func (s *stream) untilNextTick(now time.Time) time.Duration {
	offset := s.started.Sub(s.started.Truncate(tickAlignment))
	return tickInterval - (now.Sub(s.started)+offset)%tickInterval
}

// flush sends all queued messages, and then closes the connection if that was requested. It reports whether
// the connection is still open.
func (s *stream) flush() bool {
	s.mu.Lock()
	if len(s.committed) == 0 { // let workers that are about to answer run first: then their answers leave in the same message
		s.mu.Unlock()
		runtime.Gosched()
		s.mu.Lock()
	}
	s.answerCommittedLocked()
	for !s.out.isEmpty() {
		if !s.sendNextLocked() {
			s.mu.Unlock()
			return false
		}
	}
	closing := s.closing
	if closing != nil {
		closing.flushed = true
	}
	s.stopSendingLocked()
	s.mu.Unlock()
	if closing != nil {
		s.closeHandshake(closing)
	}
	return closing == nil
}

// sendNextLocked sends the next message. Meanwhile it unlocks the mutex. If sending fails, it aborts the connection
// and returns false.
func (s *stream) sendNextLocked() bool {
	message := s.out.next()
	s.mu.Unlock()
	err := s.writeMessage(message)
	s.mu.Lock()
	s.out.unsentBytes -= len(message)
	if cap(message) <= maxReusedMessage {
		s.out.spare = message[:0]
	}
	if s.out.roomFreed != nil {
		close(s.out.roomFreed)
		s.out.roomFreed = nil
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		s.closeLocked(wire.CloseSlowReader, "the client reads too slowly") // only for the metrics: the abort follows
	}
	if err != nil {
		s.abortLocked()
	}
	return err == nil
}

func (s *stream) writeMessage(message []byte) error {
	_ = s.netConn.SetWriteDeadline(time.Now().Add(s.server.limits.WriteTimeout))
	err := s.conn.Write(context.Background(), websocket.MessageBinary, message)
	// Clear the deadline: a pong may be written much later.
	_ = s.netConn.SetWriteDeadline(time.Time{})
	s.server.metrics.countMessage(len(message))
	return err
}
