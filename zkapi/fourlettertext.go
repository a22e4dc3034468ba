package zkapi

import (
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/watch"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/network/openfiles"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// version returns the version that the server reports to clients: that of the ZooKeeper protocol, then
// Lockkeeper's. The date is always the same. The client library go-zookeeper needs a date in this format.
func (srv *Server) version() string {
	return fmt.Sprintf("3.9.5-lockkeeper.%s, built on 11/01/2026 00:00 GMT", strings.Map(versionRune, srv.cfg.Version))
}

// versionRune replaces the characters that go-zookeeper does not accept in a version.
func versionRune(r rune) rune {
	if r == '.' || r == '-' || r >= '0' && r <= '9' || r >= 'A' && r <= 'Z' || r >= 'a' && r <= 'z' {
		return r
	}
	return '-'
}

// A summary has the statistics that several commands report. outstanding counts unanswered requests, paths
// counts watched paths, and watchers counts connections with watches. size is the length of all paths and
// data, in bytes.
type summary struct {
	connections, outstanding, nodes, ephemerals, watches, paths, watchers, sessions int
	size, zxid                                                                      int64
}

func (srv *Server) summary() (s summary) {
	for _, c := range srv.sortedConns() {
		s.connections++
		s.outstanding += c.outstanding()
	}
	srv.cfg.Store.Watches(func(t *znode.Tree, w *watch.Table, _ int64) {
		// One znode more, because ZooKeeper counts the root twice: as "" and as "/".
		s.nodes, s.ephemerals, s.size, s.zxid, s.sessions = t.Len()+1, t.EphemeralCount(), t.DataSize(), t.Zxid(), t.NumSessions()
		s.watches, s.paths, s.watchers = w.Len(), w.NumPaths(), w.NumWatchers()
	})
	return s
}

// sortedConns returns the connections, ordered by remote address.
func (srv *Server) sortedConns() []*conn {
	list := srv.allConns()
	slices.SortFunc(list, func(a, b *conn) int { return strings.Compare(a.remote(), b.remote()) })
	return list
}

func (c *conn) remote() string { return c.nc.RemoteAddr().String() }

// The methods that are named after a four-letter word return its answer.

func (srv *Server) srvr() string { return srv.serverText("") }

func (srv *Server) stat() string {
	var b strings.Builder
	b.WriteString("Clients:\n")
	for _, c := range srv.sortedConns() {
		fmt.Fprintf(&b, " %s\n", c.summaryText(""))
	}
	b.WriteString("\n")
	return srv.serverText(b.String())
}

// serverText returns the answer to srvr, with the list of clients that stat adds.
func (srv *Server) serverText(clients string) string {
	s, n := srv.summary(), &srv.counters
	least, average, most := n.latency()
	return fmt.Sprintf("Zookeeper version: %s\n%sLatency min/avg/max: %d/%.4f/%d\nReceived: %d\nSent: %d\nConnections: %d\nOutstanding: %d\nZxid: 0x%x\nMode: %s\nNode count: %d\n",
		srv.version(), clients, least, average, most, n.received.Load(), n.sent.Load(), s.connections, s.outstanding, s.zxid, srv.cfg.Ensemble().Mode, s.nodes)
}

// summaryText describes a connection on one line. The text more is added to the details in parentheses. The "[1]" is
// ZooKeeper's mark for a connection that the server reads from.
func (c *conn) summaryText(more string) string {
	return fmt.Sprintf("/%s[1](queued=%d,recved=%d,sent=%d%s)", c.remote(), c.outstanding(), c.counters.received.Load(), c.counters.sent.Load(), more)
}

// opAbbreviations are the names that cons gives to a connection's last operation.
var opAbbreviations = map[jute.Op]string{
	jute.OpCreate: "CREA", jute.OpCreate2: "CREA", jute.OpDelete: "DELE", jute.OpExists: "EXIS", jute.OpGetData: "GETD",
	jute.OpSetData: "SETD", jute.OpGetACL: "GETA", jute.OpSetACL: "SETA", jute.OpGetChildren: "GETC", jute.OpGetChildren2: "GETC",
	jute.OpSync: "SYNC", jute.OpPing: "PING", jute.OpMulti: "MULT", jute.OpMultiRead: "MLTR", jute.OpSetWatches: "SETW",
	jute.OpSetWatches2: "STW2", jute.OpAddWatch: "ADDW", jute.OpCheckWatches: "CHKW", jute.OpRemoveWatches: "REMW",
	jute.OpWhoAmI: "HOMI", jute.OpGetEphemerals: "GETE", jute.OpGetAllChildrenNumber: "GETACN", jute.OpCloseSession: "CLOS",
	jute.OpReconfig: "RECO",
}

func (srv *Server) cons() string {
	var b strings.Builder
	for _, c := range srv.sortedConns() {
		srv.mu.Lock()
		session, timeout := c.session, c.timeout
		srv.mu.Unlock()
		more := ""
		if session != 0 {
			n := &c.counters
			op := opAbbreviations[jute.Op(n.lastOp.Load())]
			if op == "" {
				op = "NA"
			}
			least, average, most := n.latency()
			more = fmt.Sprintf(",sid=0x%x,lop=%s,est=%d,to=%d,lcxid=0x%x,lzxid=0x%x,lresp=%d,llat=%d,minlat=%d,avglat=%.0f,maxlat=%d",
				int64(session), op, n.since.UnixMilli(), timeout.Milliseconds(), uint32(n.lastXid.Load()), uint64(n.lastZxid.Load()),
				time.Now().Add(time.Duration(c.lastMessageAt.Load())-clock.Boot()).UnixMilli(), n.lastLatency.Load()/1e6, least, average, most)
		}
		fmt.Fprintf(&b, " %s\n", c.summaryText(more))
	}
	return b.String() + "\n"
}

// A metric is a line of mntr, without the prefix zk_, or a line of envi.
type metric struct {
	key   string
	value any
}

func (srv *Server) mntr() string {
	var b strings.Builder
	for _, m := range srv.metrics() {
		fmt.Fprintf(&b, "zk_%s\t%v\n", m.key, m.value)
	}
	return b.String()
}

// peerStates maps a member's mode to its peer_state in an ensemble that has a leader.
var peerStates = map[string]string{
	ModeLeader: "leading - broadcast", ModeFollower: "following - broadcast", ModeObserver: "observing - broadcast",
}

func (srv *Server) metrics() []metric {
	s, n, e := srv.summary(), &srv.counters, srv.cfg.Ensemble()
	least, average, most := n.latency()
	list := []metric{
		{"version", srv.version()},
		{"server_state", e.Mode},
		{"avg_latency", fmt.Sprintf("%.4f", average)},
		{"max_latency", most},
		{"min_latency", least},
		{"packets_received", n.received.Load()},
		{"packets_sent", n.sent.Load()},
		{"num_alive_connections", s.connections},
		{"outstanding_requests", s.outstanding},
		{"uptime", time.Since(n.since).Milliseconds()},
		{"znode_count", s.nodes},
		{"watch_count", s.watches},
		{"ephemerals_count", s.ephemerals},
		{"approximate_data_size", s.size},
		{"global_sessions", s.sessions},
		{"local_sessions", 0},
		{"auth_failed_count", n.authFailed.Load()},
		{"connection_rejected", srv.limitCounts[limitConnections].Load()},
		{"connection_drop_probability", "0.0"},
		{"last_client_response_size", responseSize(&n.lastSize)},
		{"max_client_response_size", responseSize(&n.maxSize)},
		{"min_client_response_size", responseSize(&n.minSize)},
		{"outstanding_tls_handshake", 0},
		{"non_mtls_remote_conn_count", 0},
		{"non_mtls_local_conn_count", 0},
	}
	open, counted := openfiles.Count()
	if maxOpen, ok := openfiles.Limit(); ok && counted { // ZooKeeper omits both on other systems, too
		list = append(list, metric{"open_file_descriptor_count", open}, metric{"max_file_descriptor_count", maxOpen})
	}
	if e.Mode != ModeStandalone {
		list = append(list, metric{"peer_state", peerStates[e.Mode]}, metric{"quorum_size", e.Voters})
	}
	if e.Mode == ModeLeader {
		list = append(list,
			metric{"learners", e.Synced + e.Observers},
			metric{"followers", e.Followers}, // read by monitoring for ZooKeeper 3.4 and 3.5
			metric{"synced_followers", e.Synced},
			metric{"synced_observers", e.Observers},
			metric{"synced_non_voting_followers", 0},
			metric{"pending_syncs", 0},
		)
	}
	return list
}

// responseSize returns the size of a reply, or -1 if there was none.
func responseSize(n *atomic.Int64) int64 {
	if size := n.Load(); size > 0 {
		return size
	}
	return -1
}

func (srv *Server) port() string {
	_, port, _ := net.SplitHostPort(srv.cfg.Listen) // valid: it is the address of an open listener
	return port
}

// securePort returns the port for clients that use TLS, or -1 if there is none.
func (srv *Server) securePort() string {
	if srv.cfg.TLS == nil {
		return "-1"
	}
	return srv.port()
}

func (srv *Server) traceMask() string { return fmt.Sprint(srv.trace.Load()) }

// conf reports the lowest seven bits of the member's id as serverId, because ZooKeeper's ids are small.
func (srv *Server) conf() string {
	size := dirSize(srv.cfg.DataDir)
	return fmt.Sprintf("clientPort=%s\nsecureClientPort=%s\ndataDir=%s\ndataDirSize=%d\ndataLogDir=%s\ndataLogSize=%d\ntickTime=%d\nmaxClientCnxns=%d\nminSessionTimeout=%d\nmaxSessionTimeout=%d\nclientPortListenBacklog=-1\nserverId=%d\n",
		srv.port(), srv.securePort(), srv.cfg.DataDir, size, srv.cfg.DataDir, size, srv.cfg.TickTime.Milliseconds(), max(srv.cfg.MaxClientCnxns, 0),
		srv.cfg.MinSessionTimeout.Milliseconds(), srv.cfg.MaxSessionTimeout.Milliseconds(), srv.cfg.Store.Member()&0x7f)
}

func (srv *Server) dirs() string {
	size := dirSize(srv.cfg.DataDir)
	return fmt.Sprintf("datadir_size: %d\nlogdir_size: %d\n", size, size)
}

// dirSize returns the total size of the files below a directory, in bytes. It ignores files that disappear
// meanwhile.
func dirSize(dir string) (size int64) {
	_ = filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			if info, err := e.Info(); err == nil {
				size += info.Size()
			}
		}
		return nil
	})
	return size
}

func (srv *Server) envi() string {
	text := "Environment:\n"
	for _, m := range srv.environment() {
		text += fmt.Sprintf("%s=%v\n", m.key, m.value)
	}
	return text
}

func (srv *Server) environment() []metric {
	host, err := os.Hostname()
	if err != nil {
		host = "unknown"
	}
	return []metric{
		{"zookeeper.version", srv.version()},
		{"host.name", host},
		{"java.version", "none, " + runtime.Version()},
		{"os.name", runtime.GOOS},
		{"os.arch", runtime.GOARCH},
	}
}

func (srv *Server) dump() string {
	var sessions, ephemerals strings.Builder
	n, owners := 0, 0
	srv.cfg.Store.View(func(t *znode.Tree, _ int64) {
		for s := range t.Sessions() {
			n++
			fmt.Fprintf(&sessions, "0x%x\t%dms\n", int64(s.ID), s.TTL.Milliseconds())
			if t.NumEphemerals(s.ID) == 0 {
				continue
			}
			owners++
			fmt.Fprintf(&ephemerals, "0x%x:\n", int64(s.ID))
			for path := range t.Ephemerals(s.ID) {
				fmt.Fprintf(&ephemerals, "\t%s\n", path)
			}
		}
	})
	return fmt.Sprintf("SessionTracker dump:\nGlobal Sessions(%d):\n%sephemeral nodes dump:\nSessions with Ephemerals (%d):\n%sConnections dump:\n", n, sessions.String(), owners, ephemerals.String())
}

func (srv *Server) wchs() string {
	s := srv.summary()
	return fmt.Sprintf("%d connections watching %d paths\nTotal watches:%d\n", s.watchers, s.paths, s.watches)
}

func (srv *Server) wchc() string { return srv.watchText(bySession) }

func (srv *Server) wchp() string { return srv.watchText(byPath) }

func bySession(path, session string) (group, entry string) { return session, path }

func byPath(path, session string) (group, entry string) { return path, session }

// watchText lists the watches in groups. The function key returns the group and the entry of a watch.
func (srv *Server) watchText(key func(path, session string) (group, entry string)) string {
	var b strings.Builder
	for group, entries := range srv.groupWatches(key) {
		fmt.Fprintf(&b, "%s\n", group)
		for _, entry := range entries {
			fmt.Fprintf(&b, "\t%s\n", entry)
		}
	}
	return b.String() + "\n"
}

func (srv *Server) groupWatches(key func(path, session string) (group, entry string)) map[string][]string {
	groups := map[string][]string{}
	srv.cfg.Store.Watches(func(_ *znode.Tree, w *watch.Table, _ int64) {
		for path, who := range w.All() {
			if c, ok := who.Watcher.(*conn); ok {
				group, entry := key(path, fmt.Sprintf("0x%x", int64(c.session)))
				groups[group] = append(groups[group], entry)
			}
		}
	})
	return groups
}

func (srv *Server) crst() string {
	for _, c := range srv.sortedConns() {
		c.counters.reset()
	}
	return "Connection stats reset.\n"
}

func (srv *Server) srst() string {
	srv.counters.reset()
	return "Server stats reset.\n"
}
