//go:build linux

package clustertest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// A Network has a network namespace for each member. A bridge in another namespace, the hub, connects them.
// The clients are in the hub. The addresses exist only inside these namespaces.
type Network struct {
	Hub     *Namespace
	Members []*Namespace

	names *Names // nil: the members know each other by address
}

// A Namespace is a network namespace with its own loopback interface.
type Namespace struct {
	Address string // its only address besides loopback

	name string
	port string // port of the hub's bridge to this namespace; empty for the hub itself
}

// namespacePrefix is the prefix of our namespaces' names. The id of the process, the network's number in that
// process and the namespace's role follow, as in "lockkeeper-test-4711-1-hub".
const namespacePrefix = "lockkeeper-test-"

var networkCount atomic.Int64 // networks that this process has created

// NewNetwork creates a network for n members and removes it when the test ends. Without root rights or the
// command ip it skips the test, or fails it if CI is "true".
func NewNetwork(tb testing.TB, n int) *Network {
	tb.Helper()
	if reason := whyNoNamespaces(); reason != "" {
		skiptest.Skip(tb, "cannot create network namespaces: %s", reason)
	}
	removeStaleNamespaces(tb)
	w := &Network{}
	number := networkCount.Add(1)
	name := func(role string) string {
		return fmt.Sprintf("%s%d-%d-%s", namespacePrefix, os.Getpid(), number, role)
	}
	add := func(role, address string) *Namespace {
		ns := &Namespace{name: name(role), Address: address}
		ip(tb, "netns", "add", ns.name)
		tb.Cleanup(func() { ip(tb, "netns", "del", ns.name) })
		ip(tb, "-n", ns.name, "link", "set", "lo", "up")
		return ns
	}
	w.Hub = add("hub", "10.77.0.254")
	hub := w.Hub.name
	ip(tb, "-n", hub, "link", "add", "bridge0", "type", "bridge")
	ip(tb, "-n", hub, "address", "add", w.Hub.Address+"/24", "dev", "bridge0")
	ip(tb, "-n", hub, "link", "set", "bridge0", "up")
	for i := range n {
		ns := add(fmt.Sprintf("m%d", i+1), fmt.Sprintf("10.77.0.%d", i+1))
		ns.port = fmt.Sprintf("port%d", i+1)
		ip(tb, "-n", hub, "link", "add", ns.port, "type", "veth", "peer", "name", "eth0", "netns", ns.name)
		ip(tb, "-n", hub, "link", "set", ns.port, "master", "bridge0", "up")
		ip(tb, "-n", ns.name, "address", "add", ns.Address+"/24", "dev", "eth0")
		ip(tb, "-n", ns.name, "link", "set", "eth0", "up")
		w.Members = append(w.Members, ns)
	}
	return w
}

// whyNoNamespaces returns why this process cannot create network namespaces, or "" if it can.
func whyNoNamespaces() string {
	if os.Geteuid() != 0 {
		return "this needs root rights"
	}
	if _, err := exec.LookPath("ip"); err != nil {
		return "the command ip is not installed (package iproute2)"
	}
	return ""
}

// removeStaleNamespaces removes the namespaces of test processes that were killed before they could clean up.
func removeStaleNamespaces(tb testing.TB) {
	names, _ := filepath.Glob("/var/run/netns/" + namespacePrefix + "*") // the pattern is valid
	for _, path := range names {
		name := filepath.Base(path)
		number, _, _ := strings.Cut(strings.TrimPrefix(name, namespacePrefix), "-")
		pid, err := strconv.Atoi(number)
		if err == nil && errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) {
			_ = os.RemoveAll(filepath.Join(etcOfNamespaces, name))
			// Another test process may remove the namespace at the same time.
			if err := exec.CommandContext(tb.Context(), "ip", "netns", "del", name).Run(); err != nil {
				if _, statErr := os.Stat(path); statErr == nil { // it still exists
					tb.Logf("cannot remove the network namespace %s of an earlier test: %v", name, err)
				}
			}
		}
	}
}

// ip runs the command ip. It works during the cleanup too, when the test's context has ended.
func ip(tb testing.TB, args ...string) {
	tb.Helper()
	if out, err := exec.CommandContext(context.Background(), "ip", args...).CombinedOutput(); err != nil {
		tb.Fatalf("ip %s: %v: %s", strings.Join(args, " "), err, out)
	}
}

// Disconnect isolates a namespace: packets to and from it are dropped until Reconnect.
func (w *Network) Disconnect(tb testing.TB, ns *Namespace) {
	tb.Helper()
	ip(tb, "-n", w.Hub.name, "link", "set", ns.port, "down")
}

// Reconnect undoes Disconnect.
func (w *Network) Reconnect(tb testing.TB, ns *Namespace) {
	tb.Helper()
	ip(tb, "-n", w.Hub.name, "link", "set", ns.port, "up")
}

// nowhere is a hardware address that no interface has.
const nowhere = "02:00:00:00:00:01"

// CutSending drops the packets that a namespace sends to the others. It still receives theirs. The returned
// function ends the cut.
func (w *Network) CutSending(tb testing.TB, ns *Namespace) (heal func()) {
	tb.Helper()
	var links []link
	for _, o := range w.others(ns) {
		links = append(links, link{ns, o})
	}
	return cut(tb, links)
}

// CutReceiving drops the packets that the others send to a namespace. They still receive its packets. The
// returned function ends the cut.
func (w *Network) CutReceiving(tb testing.TB, ns *Namespace) (heal func()) {
	tb.Helper()
	var links []link
	for _, o := range w.others(ns) {
		links = append(links, link{o, ns})
	}
	return cut(tb, links)
}

// CutFromMembers drops the packets between a namespace and the other members. The clients still reach it. The returned
// function ends the cut.
func (w *Network) CutFromMembers(tb testing.TB, ns *Namespace) (heal func()) {
	tb.Helper()
	var links []link
	for _, o := range w.Members {
		if o != ns {
			links = append(links, link{ns, o}, link{o, ns})
		}
	}
	return cut(tb, links)
}

// others returns all namespaces except ns, with the hub.
func (w *Network) others(ns *Namespace) []*Namespace {
	return slices.DeleteFunc(append([]*Namespace{w.Hub}, w.Members...), func(o *Namespace) bool { return o == ns })
}

// A link is one direction between two namespaces.
type link struct{ from, to *Namespace }

// cut sends the packets of the links to a hardware address that no interface has.
func cut(tb testing.TB, links []link) (heal func()) {
	tb.Helper()
	for _, l := range links {
		ip(tb, "-n", l.from.name, "neighbor", "replace", l.to.Address, "dev", l.from.device(), "lladdr", nowhere, "nud", "permanent")
	}
	return func() {
		for _, l := range links { // another cut may have had the same link, so the entry may be missing
			ip(tb, "-n", l.from.name, "neighbor", "flush", "to", l.to.Address, "dev", l.from.device(), "nud", "permanent")
		}
	}
}

// device returns the name of the interface that connects the namespace to the others.
func (ns *Namespace) device() string {
	if ns.port == "" {
		return "bridge0"
	}
	return "eth0"
}

// SlowDown limits each direction of a namespace's traffic to a rate such as "500kbit". Packets wait for up to
// the given time, and are dropped if they would wait longer. The returned function ends the limit.
func (w *Network) SlowDown(tb testing.TB, ns *Namespace, rate string, longest time.Duration) (heal func()) {
	tb.Helper()
	ends := []struct{ namespace, device string }{{ns.name, ns.device()}, {w.Hub.name, ns.port}}
	tc := func(args ...string) {
		tb.Helper()
		if out, err := exec.CommandContext(context.Background(), "tc", args...).CombinedOutput(); err != nil {
			tb.Fatalf("tc %s: %v: %s", strings.Join(args, " "), err, out)
		}
	}
	for _, e := range ends {
		tc("-n", e.namespace, "qdisc", "add", "dev", e.device, "root", "tbf", "rate", rate, "burst", "5kb", "latency", fmt.Sprintf("%dms", longest.Milliseconds()))
	}
	return func() {
		for _, e := range ends {
			tc("-n", e.namespace, "qdisc", "delete", "dev", e.device, "root")
		}
	}
}

// Exec returns the start of a command line that runs a program in the namespace. The program replaces the
// command ip, so it keeps the process id.
func (ns *Namespace) Exec() []string { return []string{"ip", "netns", "exec", ns.name} }

// Dial opens a connection from inside the namespace. The address must have an IP address, not a host name: a
// lookup could run on another thread, outside the namespace.
func (ns *Namespace) Dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	err = ns.inside(func() (err error) {
		conn, err = (&net.Dialer{}).DialContext(ctx, network, address)
		return err
	})
	if err != nil && conn != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, err
}

// inside calls open in the namespace. Its sockets stay there.
func (ns *Namespace) inside(open func() error) error {
	runtime.LockOSThread()
	here, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		runtime.UnlockOSThread()
		return err
	}
	defer here.Close()
	there, err := os.Open("/var/run/netns/" + ns.name)
	if err != nil {
		runtime.UnlockOSThread()
		return err
	}
	defer there.Close()
	if err := unix.Setns(int(there.Fd()), unix.CLONE_NEWNET); err != nil {
		runtime.UnlockOSThread()
		return fmt.Errorf("enter %s: %w", ns.name, err)
	}
	err = open()
	if backErr := unix.Setns(int(here.Fd()), unix.CLONE_NEWNET); backErr != nil {
		// Do not unlock the thread. It is in the wrong namespace and ends with this goroutine.
		return fmt.Errorf("leave %s: %w", ns.name, backErr)
	}
	runtime.UnlockOSThread()
	return err
}
