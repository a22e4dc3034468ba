//go:build linux

package conformance

import (
	"context"
	"encoding/binary"
	"slices"
	"time"

	"github.com/coder/websocket"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// tokenOffset gives tokens the highest bit that they can have, and changes both halves.
const tokenOffset = 1<<52 + 1<<31

// newerMember lets the proxy behave like a member of a later version, in an old cluster.
func newerMember(s *scene, c client) {
	d := s.start(c, longTTL)
	d.proxy.filter(shiftTokens)
	d.proxy.mu.Lock()
	d.proxy.write = d.proxy.writeWithUnknowns
	d.proxy.mu.Unlock()
	held := func(k *call) *call {
		s.t.Helper()
		k.held()
		k.token -= tokenOffset
		k.stillHeld()
		return k
	}

	for _, l := range []command{lock(), semaphore(), election()} {
		r := s.rival(l)
		k := d.send(l)
		s.await(l, 1, 1)
		r.release()
		held(k)
		d.proxy.cut()
		d.roundTrip()
		k.stillHeld()
		k.release()
		s.awaitFree(l)
	}
	finish(held(d.send(job(time.Hour))))

	k := held(d.send(lock()))
	d.send(k.within(0)).fails("held")
	s.force(k.command, k.token)
	if e := k.lost("forced"); e.Reason != forceReason {
		s.t.Errorf("the loss is %s, want the reason %q", e, forceReason)
	}
}

func shiftTokens(k *packet) (withhold bool) {
	switch {
	case k.Token == 0:
	case k.toMember:
		k.Token -= tokenOffset
	default:
		k.Token += tokenOffset
	}
	for i := range k.Contenders {
		k.Contenders[i].Token += tokenOffset
	}
	return false
}

// writeWithUnknowns adds frames of unknown kinds, and unknown fields. It sends each frame in a message of its own, and
// splits that message into WebSocket fragments.
func (p *proxy) writeWithUnknowns(l *link, packets []*packet) {
	const unknownKind, fragmentSize = 127, 7
	for _, k := range packets {
		message := slices.Concat(
			unknownFields(),
			wire.AppendFrame(nil, &wire.Frame{Kind: unknownKind}),
			wire.AppendFrame(nil, &wire.Frame{Kind: unknownKind, ID: k.ID, Name: k.Name, Code: "unknown"}),
			frameWithUnknownFields(&k.Frame),
		)
		w, err := l.client.Writer(context.Background(), websocket.MessageBinary) // the end of the proxy closes the connection
		if err != nil {
			return // the connection has ended
		}
		for fragment := range slices.Chunk(message, fragmentSize) {
			_, _ = w.Write(fragment) // likewise
		}
		_ = w.Close()
	}
}

// frameWithUnknownFields encodes an element of a batch.
func frameWithUnknownFields(f *wire.Frame) []byte {
	element := wire.AppendFrame(nil, f)
	tag := element[0]
	_, lengthSize := binary.Uvarint(element[1:])
	fields := slices.Concat(unknownFields(), element[1+lengthSize:], unknownFields())
	return append(binary.AppendUvarint([]byte{tag}, uint64(len(fields))), fields...)
}

// unknownFields returns a field of each wire type.
func unknownFields() (fields []byte) {
	const number, varint, fixed64, bytes, fixed32 = 5000, 0, 1, 2, 5
	tag := func(wireType uint64) []byte { return binary.AppendUvarint(nil, (number+wireType)<<3|wireType) }
	ones := func(n int) []byte { return slices.Repeat([]byte{0xff}, n) }
	return slices.Concat(tag(varint), ones(9), []byte{1}, tag(fixed64), ones(8), tag(bytes), []byte{3}, ones(3), tag(fixed32), ones(4))
}
