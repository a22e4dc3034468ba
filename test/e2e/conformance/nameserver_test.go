//go:build linux

package conformance

import (
	"encoding/binary"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// A nameServer is the only one of a driver. It answers with IPv4 addresses, always in the same order.
type nameServer struct {
	socket net.PacketConn

	mu      sync.Mutex
	names   map[string][]netip.Addr
	delay   time.Duration // of each answer
	queries map[string]int
}

// never is a delay that outlasts each test.
const never = time.Hour

// The networks 127.b.c.0 are used in turn, so that two tests of a process never share one. Each process begins at a random one.
var (
	firstNetwork = rand.N[uint32](1 << 16)
	usedNetworks atomic.Uint32
)

// newLoopback returns n consecutive loopback addresses that no other test uses.
func newLoopback(n int) (addresses []netip.Addr) {
	network := firstNetwork + usedNetworks.Add(1)
	b, c := byte(1+network/256%254), byte(network%256)
	for i := range n {
		addresses = append(addresses, netip.AddrFrom4([4]byte{127, b, c, byte(1 + i)}))
	}
	return addresses
}

// withNameServer starts a name server, and returns a client whose driver uses it, in a mount namespace of its own.
func (s *scene) withNameServer(c client) (client, *nameServer) {
	s.t.Helper()
	skiptest.RequirePrograms(s.t, "unshare", "mount")
	if os.Geteuid() != 0 {
		skiptest.Skip(s.t, "only root can give a driver its own name server")
	}
	address := newLoopback(1)[0].String()
	socket, err := new(net.ListenConfig).ListenPacket(s.t.Context(), "udp", address+":53")
	s.require(err)
	n := &nameServer{socket: socket, names: map[string][]netip.Addr{}, queries: map[string]int{}}
	var serving sync.WaitGroup
	serving.Go(n.serve)
	s.t.Cleanup(func() {
		_ = socket.Close() // ends serve
		serving.Wait()
	})
	const script = `mount --bind "$1" /etc/resolv.conf && mount --bind "$2" /etc/nsswitch.conf && shift 2 && exec "$@"`
	resolver, sources := s.file([]byte("nameserver "+address+"\noptions timeout:30 attempts:5\n")), s.file([]byte("hosts: dns\n"))
	c.command = slices.Concat([]string{"unshare", "--mount", "sh", "-c", script, "sh", resolver, sources}, c.command)
	return c, n
}

// set gives a name its addresses. Without any, its lookups fail.
func (n *nameServer) set(name string, addresses ...netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.names[name] = addresses
}

func (n *nameServer) answerAfter(delay time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.delay = delay
}

func (n *nameServer) wasAsked(name string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.queries[name] > 0
}

func (n *nameServer) serve() {
	for {
		query := make([]byte, 1500)
		_, from, err := n.socket.ReadFrom(query)
		if err != nil {
			return
		}
		if answer, delay := n.answer(query); delay != never {
			time.AfterFunc(delay, func() { _, _ = n.socket.WriteTo(answer, from) }) // the test may have ended
		}
	}
}

// answer returns the answer to a query with one question, as in RFC 1035, and its delay.
func (n *nameServer) answer(query []byte) ([]byte, time.Duration) {
	const headerBytes, typeA, serverFailure = 12, 1, 2
	var labels []string
	end := headerBytes
	for ; query[end] != 0; end += 1 + int(query[end]) {
		labels = append(labels, string(query[end+1:][:query[end]]))
	}
	name := strings.Join(labels, ".")
	n.mu.Lock()
	defer n.mu.Unlock()
	n.queries[name]++
	answer := slices.Concat(query[:2], []byte{0x81, 0x80, 0, 1, 0, 0, 0, 0, 0, 0}, query[headerBytes:end+5])
	if len(n.names[name]) == 0 {
		answer[3] |= serverFailure
	} else if binary.BigEndian.Uint16(query[end+1:]) == typeA {
		answer[7] = byte(len(n.names[name]))
		for _, address := range n.names[name] {
			answer = slices.Concat(answer, []byte{0xc0, headerBytes, 0, typeA, 0, 1, 0, 0, 0, 0, 0, 4}, address.AsSlice())
		}
	}
	return answer, n.delay
}
