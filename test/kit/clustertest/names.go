//go:build linux

package clustertest

import (
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// Domain is the domain of the members' host names, as in "m1.lockkeeper.test".
const Domain = "lockkeeper.test"

// etcOfNamespaces has a directory for each namespace. "ip netns exec" mounts its files over those in /etc.
const etcOfNamespaces = "/etc/netns"

// NameOptions say how the programs in a [Network] resolve host names.
type NameOptions struct {
	Servers int  // number of name servers in resolv.conf, from 1 to 3
	InHosts bool // all names are also in /etc/hosts

	Delay time.Duration // of each answer of a name server
}

// Names are the host names of a [Network]. Only programs that [Namespace.Exec] starts can resolve them.
type Names struct {
	options NameOptions
	etc     []string      // the namespaces' directories in etcOfNamespaces
	silent  []atomic.Bool // by name server

	mu        sync.Mutex
	addresses map[string][]string // by host name
}

// UseNames starts name servers in the hub, which run until the test ends. Call it before [Start]: the members then know each
// other by name.
func (w *Network) UseNames(tb testing.TB, o NameOptions) *Names {
	tb.Helper()
	n := &Names{options: o, silent: make([]atomic.Bool, o.Servers), addresses: map[string][]string{}}
	for _, ns := range append([]*Namespace{w.Hub}, w.Members...) {
		dir := filepath.Join(etcOfNamespaces, ns.name)
		if err := os.MkdirAll(dir, 0o755); err != nil {
			tb.Fatal(err)
		}
		tb.Cleanup(func() { _ = os.RemoveAll(dir) })
		n.etc = append(n.etc, dir)
	}
	var servers strings.Builder
	for i := range o.Servers {
		address := fmt.Sprintf("10.77.0.%d", 251+i)
		ip(tb, "-n", w.Hub.name, "address", "add", address+"/24", "dev", w.Hub.device())
		n.serve(tb, w.Hub, address, &n.silent[i])
		fmt.Fprintln(&servers, "nameserver", address)
	}
	n.write(tb, "resolv.conf", servers.String())
	n.writeHosts(tb)
	w.names = n
	return n
}

// Set gives a host name its IPv4 addresses. Lookups return them in this order.
func (n *Names) Set(tb testing.TB, host string, addresses ...string) {
	tb.Helper()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.addresses[host] = addresses
	n.writeHosts(tb)
}

// SilenceFirst makes the first name server ignore all queries, until the returned function is called.
func (n *Names) SilenceFirst() (heal func()) {
	n.silent[0].Store(true)
	return func() { n.silent[0].Store(false) }
}

func (n *Names) writeHosts(tb testing.TB) {
	tb.Helper()
	self, _ := os.Hostname() // Java looks it up
	var text strings.Builder
	fmt.Fprintln(&text, "127.0.0.1 localhost", self)
	for host, addresses := range n.addresses {
		for _, address := range addresses {
			if n.options.InHosts {
				fmt.Fprintln(&text, address, host)
			}
		}
	}
	n.write(tb, "hosts", text.String())
}

// write replaces the content of a file in /etc, also for programs that already run.
func (n *Names) write(tb testing.TB, file, text string) {
	tb.Helper()
	for _, dir := range n.etc {
		if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o644); err != nil {
			tb.Fatal(err)
		}
	}
}

func (n *Names) serve(tb testing.TB, hub *Namespace, address string, silent *atomic.Bool) {
	tb.Helper()
	var conn net.PacketConn
	err := hub.inside(func() (err error) {
		conn, err = new(net.ListenConfig).ListenPacket(tb.Context(), "udp4", address+":53")
		return err
	})
	if err != nil {
		tb.Fatal(err)
	}
	var server sync.WaitGroup
	server.Go(func() {
		for query := make([]byte, 1500); ; {
			size, from, err := conn.ReadFrom(query)
			if err != nil {
				return
			}
			if answer := n.answer(query[:size]); answer != nil && !silent.Load() {
				server.Go(func() {
					Sleep(tb, n.options.Delay)
					_, _ = conn.WriteTo(answer, from) // the sender asks again
				})
			}
		}
	})
	tb.Cleanup(func() {
		_ = conn.Close()
		server.Wait()
	})
}

// answer returns the response to a DNS query (RFC 1035, section 4.1), or nil if the query is malformed.
func (n *Names) answer(query []byte) []byte {
	const headerSize, typeA, noSuchName = 12, 1, 3
	var labels []string
	at := headerSize
	for at < len(query) && query[at] != 0 {
		end := min(at+1+int(query[at]), len(query))
		labels, at = append(labels, string(query[at+1:end])), end
	}
	questionEnd := at + 5 // after the empty label, the type and the class
	if questionEnd > len(query) {
		return nil
	}
	n.mu.Lock()
	addresses, known := n.addresses[strings.ToLower(strings.Join(labels, "."))]
	n.mu.Unlock()
	if binary.BigEndian.Uint16(query[at+1:]) != typeA {
		addresses = nil
	}
	response := []byte{query[0], query[1], 0x85, 0x80, 0, 1, 0, byte(len(addresses)), 0, 0, 0, 0}
	if !known {
		response[3] |= noSuchName
	}
	response = append(response, query[headerSize:questionEnd]...)
	for _, address := range addresses { // the question's name, type A, class IN, a TTL of 5 s, four bytes
		response = append(response, 0xc0, headerSize, 0, typeA, 0, 1, 0, 0, 0, 5, 0, 4)
		response = append(response, netip.MustParseAddr(address).AsSlice()...)
	}
	return response
}
