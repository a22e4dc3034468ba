//go:build linux

package clustertest

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

var tableCount atomic.Int64 // tables of nftables that this process has created

// Filter adds a chain of nftables to the namespace, such as "type filter hook input priority 0" with the rule
// "tcp dport 2380 drop". The returned function removes it.
func (ns *Namespace) Filter(tb testing.TB, chain string, rules ...string) (remove func()) {
	tb.Helper()
	skiptest.RequirePrograms(tb, "nft")
	nft := func(script string) {
		tb.Helper()
		cmd := exec.CommandContext(context.Background(), "ip", "netns", "exec", ns.name, "nft", "-f", "-")
		cmd.Stdin = strings.NewReader(script)
		if out, err := cmd.CombinedOutput(); err != nil {
			tb.Fatalf("nft: %v: %s", err, out)
		}
	}
	table := fmt.Sprintf("table ip test%d", tableCount.Add(1))
	nft(fmt.Sprintf("%s {\nchain rules {\n%s;\n%s\n}\n}\n", table, chain, strings.Join(rules, "\n")))
	return func() { nft("delete " + table + "\n") }
}

// largePacket is the size in bytes above which [Network.LoseLargePackets] drops a packet. A full packet has 1,500.
const largePacket = 1400

// LoseLargePackets drops the full-sized packets between a namespace and the other members, in both directions, as a link
// with a wrong MTU does. Heartbeats pass, but a connection hangs once it carries about 2 KB at a time. The clients'
// packets pass. With ports, only the connections to these lose packets. The returned function ends the loss.
func (w *Network) LoseLargePackets(tb testing.TB, ns *Namespace, ports ...int) (heal func()) {
	tb.Helper()
	var matches []string
	for _, port := range ports {
		matches = append(matches, fmt.Sprint("tcp sport ", port), fmt.Sprint("tcp dport ", port))
	}
	if matches == nil {
		matches = []string{""}
	}
	var undo []func()
	for _, receiver := range w.Members { // a sender would notice a drop of its own, and send again at once
		senders := ns.Address
		if receiver == ns {
			senders = fmt.Sprintf("!= { %s, %s, 127.0.0.1 }", w.Hub.Address, ns.Address)
		}
		var rules []string
		for _, match := range matches {
			rules = append(rules, fmt.Sprintf("ip saddr %s %s meta length > %d drop", senders, match, largePacket))
		}
		undo = append(undo, receiver.Filter(tb, "type filter hook input priority 0", rules...))
	}
	return func() {
		for _, remove := range undo {
			remove()
		}
	}
}
