package zkapi_test

import (
	"errors"
	"net"
	"runtime"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/watch"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// maxHeapGrowth is how much larger the heap may be after an input than before the first one. It is far more
// than the largest frame, and far less than the lengths that an input can claim.
const maxHeapGrowth = 256 << 20

// FuzzConnection sends arbitrary bytes to a member, on a new connection or after a valid handshake. The
// member must then still serve a correct client on another connection.
func FuzzConnection(f *testing.F) {
	hello := jute.ConnectRequest{Timeout: 10_000, HasReadOnly: true}
	for _, q := range []jute.Request{
		{Xid: 1, Operation: create("/fuzz", jute.FlagEphemeral)},
		{Xid: 2, Operation: get(jute.OpGetData, "/fuzz", true)},
		{Xid: 3, Operation: jute.Operation{Op: jute.OpMulti}, Ops: []jute.Operation{set("/fuzz", "a"), remove("/fuzz")}},
		{Xid: jute.XidSetWatches, Operation: jute.Operation{Op: jute.OpSetWatches2}, Watches: watch.Lists{Data: []string{"/fuzz"}}},
		{Xid: jute.XidPing, Operation: jute.Operation{Op: jute.OpPing}},
		{Xid: 4, Operation: jute.Operation{Op: 999}},
		{Xid: 5, Operation: jute.Operation{Op: jute.OpCloseSession}},
	} {
		f.Add(true, q.Append(nil))
		f.Add(false, q.Append(hello.Append(nil)))
	}
	f.Add(false, []byte("ruok"))
	f.Add(false, []byte{0xff, 0xff, 0xff, 0xff})
	f.Add(true, []byte{0x00, 0x0f, 0xff, 0xff, 0x00})                                     // the largest frame, truncated
	f.Add(true, []byte{0, 0, 0, 12, 0, 0, 0, 1, 0, 0, 0, 1, 0x7f, 0xff, 0xff, 0xff})      // a path of 2 GiB
	f.Add(true, []byte{0, 0, 0, 16, 0, 0, 0, 1, 0, 0, 0, 101, 0, 0, 0, 0, 0, 0, 0, 0, 1}) // setWatches, truncated
	var before runtime.MemStats
	runtime.ReadMemStats(&before)
	f.Fuzz(func(t *testing.T, session bool, input []byte) {
		c := dial(t)
		if session && c.handshake(hello) == nil {
			t.Fatal("could not open a session")
		}
		// The member may close the connection before it has read all input, so Write may fail.
		if _, err := c.nc.Write(input); err == nil {
			_ = c.nc.(*net.TCPConn).CloseWrite()
		}
		if _, err := c.readAll(); err != nil {
			if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
				t.Fatalf("connection still open %v after the client closed its side", testTimeout)
			}
		}
		var after runtime.MemStats
		runtime.ReadMemStats(&after)
		if after.HeapAlloc > before.HeapAlloc+maxHeapGrowth {
			t.Fatalf("heap grew from %d to %d bytes", before.HeapAlloc, after.HeapAlloc)
		}
		good := connect(t)
		good.do(get(jute.OpExists, "/", false), znode.OK)
		good.do(jute.Operation{Op: jute.OpCloseSession}, znode.OK)
	})
}
