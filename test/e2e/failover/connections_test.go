//go:build linux

package failover

import (
	"regexp"
	"slices"
	"strconv"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A connection is a TCP connection from a client to a member, the balancer or a proxy.
type connection struct {
	owner    *contender          // in the shared JVM: its first contender
	from, to string              // an address with its port, and one without
	member   *clustertest.Member // nil: the balancer or a proxy has picked it
}

// socketLine matches the local address, the peer's address and the process in the output of ss.
var socketLine = regexp.MustCompile(`(\S+) +(?:\[::ffff:)?([\d.]+)\]?:(?:7070|2181|443) .*?pid=(\d+)`)

// connections returns the open connections of the clients, without the newcomers that have their own process.
func (r *row) connections() map[connection]bool {
	owners := slices.Collect(r.with(holder, waiter, observer))
	open := map[connection]bool{}
	for _, match := range socketLine.FindAllStringSubmatch(r.runIn(r.network.Hub, "ss", "-Htnp", "state", "established"), -1) {
		if i := slices.IndexFunc(owners, func(c *contender) bool { return strconv.Itoa(c.pid) == match[3] }); i >= 0 {
			open[connection{owners[i], match[1], match[2], r.memberAt(match[2])}] = true
		}
	}
	if len(open) == 0 {
		r.t.Fatal("ss shows no connection of a client")
	}
	return open
}

// checkConnections checks that the recorded connections are still open. If a member has restarted, it forgets the closed
// ones that may have led to this member.
func (r *row) checkConnections(restarted *clustertest.Member) {
	open := r.connections()
	for c := range r.day.connections {
		if open[c] {
			continue
		}
		delete(r.day.connections, c)
		if restarted == nil || c.member != nil && c.member != restarted {
			r.find(c.owner, closedConnection, "from %s to %s", c.from, c.to)
		}
	}
}
