package record

import (
	"slices"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// A Batch is the value of [BatchKey]: the changes of one transaction, in order.
type Batch struct {
	Format     Format // the storage format; format 1 does not encode the changes' Data
	Checkpoint bool   // a checkpoint of the tree begins after this batch; see [Marker]
	Epoch      uint64 // of the leader that committed the batch
	Number     uint64 // within the epoch
	Zxid       int64  // the last zxid issued, by this batch or an earlier one
	Changes    []znode.Change
}

// AppendBatch appends the value of [BatchKey]. It cannot write storage format 1.
func AppendBatch(dst []byte, b *Batch) []byte {
	dst = appendBool(append(dst, byte(b.Format)), b.Checkpoint)
	dst = appendInt64(dst, int64(b.Epoch))
	dst = appendInt64(dst, int64(b.Number))
	dst = appendInt64(dst, b.Zxid)
	dst = appendCount(dst, len(b.Changes))
	prev := newChangeContext(b.Format, b.Zxid)
	for i := range b.Changes {
		dst = prev.append(dst, &b.Changes[i])
	}
	return dst
}

// DecodeBatch decodes the value of [BatchKey]. Strings that the tree keeps (paths of created znodes,
// fence names, ACLs and sessions) are separate copies. All other strings share one copy of the whole
// batch. A caller that keeps one of them for long should clone it.
//
// DecodeBatch uses the memory of spare for the changes if they fit. spare may be nil. All its elements, up to its
// capacity, must be zero.
func DecodeBatch(v []byte, spare []znode.Change) (Batch, error) {
	r, format := newFormatReader("batch", v)
	b := Batch{Format: format, Checkpoint: format >= Format2 && r.bool()}
	b.Epoch, b.Number, b.Zxid = r.uvarint(), r.uvarint(), r.int64()
	if n := r.count(minChange); n > 0 {
		if cap(spare) < n {
			spare = make([]znode.Change, n)
		}
		b.Changes = spare[:n]
		prev := newChangeContext(format, b.Zxid)
		r.readList(n, minChange, func(i int) { prev.decode(&r, &b.Changes[i]) })
	}
	return finished(&r, b)
}

// A changeContext holds values of a batch's earlier entries, its encoded changes, so that the next entry need not
// repeat them. The encoder and the decoder maintain equal contexts.
type changeContext struct {
	format      Format     // the storage format
	origins     [16]origin // of recent requests; slot 0 starts as the zero origin, for the leader's own changes
	usedSlots   int
	nextSlot    int // for the next new origin
	currentSlot int // of the previous entry
	session     znode.SessionID
	zxid        int64 // of the last entry with a zxid
	time        int64
	path        string
	pathShared  bool // decoder only: path is part of the copy of the whole batch
}

// An origin is one run of a member. incarnation identifies the run. number is that of its latest request in the batch.
type origin struct {
	member, incarnation, number uint64
}

// newChangeContext returns the context of the first entry. It starts with the batch's last zxid,
// because the first entry's zxid is close to it.
func newChangeContext(format Format, zxid int64) changeContext {
	return changeContext{format: format, usedSlots: 1, nextSlot: 1, zxid: zxid}
}

// find returns the slot of a request's origin, or -1.
func (prev *changeContext) find(id znode.RequestID) int {
	return slices.IndexFunc(prev.origins[:prev.usedSlots], func(o origin) bool {
		return o.member == id.Member && o.incarnation == id.Incarnation
	})
}

// add puts a new origin into the next slot, where it replaces an older one if all slots are used. It makes
// the slot the current one.
func (prev *changeContext) add(id znode.RequestID) {
	prev.currentSlot = prev.nextSlot
	prev.origins[prev.currentSlot] = origin{id.Member, id.Incarnation, id.Number}
	prev.usedSlots = max(prev.usedSlots, prev.currentSlot+1)
	prev.nextSlot = (prev.nextSlot + 1) % len(prev.origins)
}

// Encodings of an entry's request id. The entry's head has the encoding in two bits; see changeRequest.
const (
	requestSame  = iota // equal to the previous entry's
	requestNext         // the next number of the previous entry's origin
	requestKnown        // followed by the origin's slot and the distance from its last number
	requestNew          // followed by the full id, of an origin without a slot
)

// appendRequest appends the parts of a request id that the context does not have, and returns the encoding.
func (prev *changeContext) appendRequest(dst []byte, id znode.RequestID) (mode uint32, _ []byte) {
	o := &prev.origins[prev.currentSlot]
	if o.member != id.Member || o.incarnation != id.Incarnation {
		slot := prev.find(id)
		if slot < 0 {
			prev.add(id)
			dst = appendFixed64(dst, id.Member)
			dst = appendInt64(dst, int64(id.Incarnation))
			return requestNew, appendInt64(dst, int64(id.Number))
		}
		prev.currentSlot = slot
		o = &prev.origins[slot]
	} else {
		switch id.Number {
		case o.number:
			return requestSame, dst
		case o.number + 1:
			o.number++
			return requestNext, dst
		}
	}
	dst = append(dst, byte(prev.currentSlot))
	dst = appendDelta(dst, int64(id.Number-o.number))
	o.number = id.Number
	return requestKnown, dst
}

func (prev *changeContext) decodeRequest(r *reader, mode uint32) znode.RequestID {
	switch mode {
	case requestNext:
		prev.origins[prev.currentSlot].number++
	case requestKnown:
		slot, delta := int(r.byte()), r.delta()
		if slot >= prev.usedSlots {
			r.fail("request from an unknown member")
			return znode.RequestID{}
		}
		r.requireCanonical(slot != prev.currentSlot || delta != 0 && delta != 1)
		prev.currentSlot = slot
		prev.origins[slot].number += uint64(delta)
	case requestNew:
		id := znode.RequestID{Member: r.fixed64(), Incarnation: r.uvarint(), Number: r.uvarint()}
		r.requireCanonical(prev.find(id) < 0)
		prev.add(id)
	}
	o := &prev.origins[prev.currentSlot]
	return znode.RequestID{Member: o.member, Incarnation: o.incarnation, Number: o.number}
}
