package zkapi_test

import (
	"runtime"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// TestAnsweredLargeFramesFreeTheirMemory sends more data in large frames than all connections together may
// have in flight. Each frame must release its share when it is answered.
func TestAnsweredLargeFramesFreeTheirMemory(t *testing.T) {
	const frames = 80 // of one MiB each
	c := connect(t)
	path := "/" + strings.Repeat("x", 1_000_000)
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		for i := range int32(frames) {
			q := jute.Request{Xid: i + 1, Operation: syncOp(path)}
			if _, err := c.nc.Write(q.Append(nil)); err != nil {
				t.Errorf("cannot send request %d: %v", i, err)
				return
			}
		}
	}()
	for i := range int32(frames) {
		if r := c.nextReply(jute.OpSync); r.Xid != i+1 || r.Code != znode.OK || r.Path != path {
			t.Fatalf("reply %d: xid %d, code %v, path of %d bytes", i, r.Xid, r.Code, len(r.Path))
		}
	}
	<-sent
}

// TestLargeRepliesDoNotFillMemory requests hundreds of megabytes with a few kilobytes. The member must
// produce replies only as fast as the client reads, and no reply larger than the limit for unread data.
func TestLargeRepliesDoNotFillMemory(t *testing.T) {
	const size, reads = 1_000_000, 150
	c := connect(t)
	large := create("/large", 0)
	large.Data = make([]byte, size)
	c.do(large, znode.OK)
	defer func() { connect(t).do(remove("/large"), znode.OK) }()

	one := get(jute.OpGetData, "/large", false)
	few := jute.Request{Operation: jute.Operation{Op: jute.OpMultiRead}, Ops: []jute.Operation{one, one, one, one}}
	if r := c.call(few); r.Code != znode.OK || len(r.Results) != 4 || len(r.Results[3].Data) != size {
		t.Fatalf("a multiRead of four large znodes returned %v with %d results", r.Code, len(r.Results))
	}
	many := jute.Request{Operation: jute.Operation{Op: jute.OpMultiRead}}
	for range reads {
		many.Ops = append(many.Ops, one)
	}
	before := heapInUse()
	if r := c.call(many); r.Code != znode.ErrBadArguments {
		t.Fatalf("a multiRead of %d large znodes returned %v, want BadArguments", reads, r.Code)
	}

	// The writer's goroutine answers reads that wait behind a write; the reader's answers the others.
	var b []byte
	for i := range int32(reads) {
		q := jute.Request{Xid: 100 + i, Operation: one}
		if i%10 == 0 {
			q.Operation = set("/other", "")
		}
		b = q.Append(b)
	}
	go func() { _, _ = c.nc.Write(b) }()
	var most uint64
	for i := range int32(reads) {
		op := jute.OpGetData
		if i%10 == 0 {
			op = jute.OpSetData
			most = max(most, heapInUse())
		}
		if r := c.nextReply(op); r.Xid != 100+i {
			t.Fatalf("reply has xid %d, want %d", r.Xid, 100+i)
		}
	}
	if most > before+64<<20 {
		t.Errorf("heap grew from %d to %d MiB", before>>20, most>>20)
	}
}

// Only reads are sent, so no result of a write wakes the goroutine that sends the replies.
func TestPipelinedLargeReadsAreAllAnswered(t *testing.T) {
	const size, reads = 600_000, 30
	c := connect(t)
	large := create("/pipelined", 0)
	large.Data = make([]byte, size)
	c.do(large, znode.OK)
	defer func() { connect(t).do(remove("/pipelined"), znode.OK) }()

	var b []byte
	for i := range int32(reads) {
		q := jute.Request{Xid: 100 + i, Operation: get(jute.OpGetData, "/pipelined", false)}
		b = q.Append(b)
	}
	c.write(b)
	for i := range int32(reads) {
		if r := c.nextReply(jute.OpGetData); r.Xid != 100+i || len(r.Data) != size {
			t.Fatalf("reply has xid %d and %d bytes, want %d and %d", r.Xid, len(r.Data), 100+i, size)
		}
	}
}

// heapInUse returns the number of bytes in use on the heap.
func heapInUse() uint64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}
