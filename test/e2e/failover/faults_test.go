//go:build linux

package failover

import (
	"time"

	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

const (
	ttl = 15 * time.Second // the clients' default, and the session timeout in docs/programs/java.md

	// forcedLimit is how long a holder may take to notice a forced release; see docs/concepts/guarantees.md.
	forcedLimit = ttl + store.DefaultStallLimit

	resolverTimeout = 5 * time.Second // after which a resolver asks the next name server

	// A follower that loses large packets only at this port still forwards keepalives, although its tree is old.
	raftPort = 2380
)

// A fault is something that happens to one member's machine, and lasts until the row ends.
type fault struct {
	name, text string // for -run, and for the table
	inject     func(*row)

	// watch is the time after the fault in which it could cost a hold. Zero: one TTL.
	watch time.Duration

	// eachPause limits each pause of a row that has several. Zero: their sum is limited.
	eachPause time.Duration

	names      clustertest.NameOptions
	silentDNS  bool // the first name server falls silent together with the member
	refuses    bool // its machine refuses connections, so that clients lose no time there
	hitsAll    bool // the other members follow, one at a time
	largeWrite bool // meanwhile, 2 KB values are written and locks are released by force
	ordinary   bool // nothing fails, so only a restart may change the leader or close a connection
	moves      bool // the members restart with other addresses
	onlyLeader bool // it has no row for a follower
}

func faults() []fault {
	killed := fault{name: "killed", text: "killed", refuses: true, inject: func(r *row) { r.victim.Kill(r.t) }}
	vanished := fault{name: "vanished", text: "vanishes", inject: func(r *row) {
		r.network.CutSending(r.t, r.machine()) // after Disconnect, the others would soon get "no route to host"
		r.network.CutReceiving(r.t, r.machine())
	}}
	all := []fault{
		killed,
		vanished,
		{name: "frozen", text: "frozen", inject: func(r *row) { r.victim.Pause(r.t) }},
		{name: "cut-off", text: "cut off from the members", inject: func(r *row) { r.network.CutFromMembers(r.t, r.machine()) }},
		{name: "slow-disk", text: "fsync takes 800 ms", watch: 2 * ttl, inject: slowDisk},
		{
			name: "large-packets", text: "loses large packets", watch: forcedLimit, largeWrite: true,
			inject: func(r *row) { r.network.LoseLargePackets(r.t, r.machine()) },
		},
		{
			name: "large-entries", text: "loses only raft's large packets", watch: forcedLimit, largeWrite: true,
			inject: func(r *row) { r.network.LoseLargePackets(r.t, r.machine(), raftPort) },
		},
		{name: "restart", text: "restarts, then the others", hitsAll: true, refuses: true, inject: restartAll},
	}
	for _, f := range []fault{killed, vanished} {
		all = append(all,
			f.withSilentDNS("-silent-dns", ", name server silent", clustertest.NameOptions{Servers: 1, InHosts: true}),
			f.withSilentDNS("-first-dns-down", ", first name server down", clustertest.NameOptions{Servers: 2}))
	}
	return append(all, days()...)
}

func slowDisk(r *row) { r.victim.DelayFsync(r.t, 800*time.Millisecond) }

func (f fault) withSilentDNS(name, text string, names clustertest.NameOptions) fault {
	f.name, f.text, f.names, f.silentDNS = f.name+name, f.text+text, names, true
	return f
}

// lookupTime returns how long it takes to resolve a host name during the fault.
func (f fault) lookupTime() time.Duration {
	if f.silentDNS && !f.names.InHosts {
		return resolverTimeout
	}
	return 0
}

// restartAll follows the procedure in docs/cluster/upgrading.md, without a pause.
func restartAll(r *row) {
	for _, m := range append([]*clustertest.Member{r.victim}, r.others...) {
		r.log.add(byTest, "%s stops", m.Name)
		m.Stop(r.t)
		m.Restart(r.t)
		r.cluster.WaitReady(r.t, m)
	}
}
