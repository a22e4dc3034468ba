package zkapi

import (
	"encoding/json"
	"fmt"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/text/safejson"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// fields are the fields of a command's answer, except for command and error.
type fields map[string]any

// A command is a command of the AdminServer, ZooKeeper's HTTP interface for operators.
type command struct {
	names         []string // an answer has names[0] in its field command
	withoutQuorum bool     // answered even if the quorum is unavailable
	run           func(srv *Server) fields
}

// commands are the AdminServer commands that apply to Lockkeeper.
var commands = []command{
	{names: []string{"ruok"}, withoutQuorum: true, run: func(*Server) fields { return fields{} }},
	{names: []string{"server_stats", "srvr"}, run: (*Server).serverStats},
	{names: []string{"stats", "stat"}, run: (*Server).stats},
	{names: []string{"monitor", "mntr"}, run: func(srv *Server) fields { return fieldsOf(srv.metrics()) }},
	{names: []string{"configuration", "conf", "config"}, withoutQuorum: true, run: (*Server).configuration},
	{names: []string{"connections", "cons"}, run: func(srv *Server) fields {
		return fields{"connections": srv.connections(), "secure_connections": []fields{}}
	}},
	{names: []string{"dump"}, run: (*Server).dumpFields},
	{names: []string{"environment", "env", "envi"}, withoutQuorum: true, run: func(srv *Server) fields { return fieldsOf(srv.environment()) }},
	{names: []string{"is_read_only", "isro"}, run: func(*Server) fields { return fields{"read_only": false} }},
	{names: []string{"leader", "lead"}, run: func(srv *Server) fields {
		mode := srv.cfg.Ensemble().Mode
		return fields{"is_leader": mode == ModeLeader || mode == ModeStandalone}
	}},
	{names: []string{"dirs"}, run: func(srv *Server) fields {
		size := dirSize(srv.cfg.DataDir)
		return fields{"datadir_size": size, "logdir_size": size}
	}},
	{names: []string{"hash"}, run: func(*Server) fields { return fields{"digests": []fields{}} }},
	{names: []string{"watches", "wchc"}, run: func(srv *Server) fields {
		return fields{"session_id_to_watched_paths": srv.groupWatches(bySession)}
	}},
	{names: []string{"watches_by_path", "wchp"}, run: func(srv *Server) fields {
		return fields{"path_to_session_ids": srv.groupWatches(byPath)}
	}},
	{names: []string{"watch_summary", "wchs"}, run: func(srv *Server) fields {
		s := srv.summary()
		return fields{"num_connections": s.watchers, "num_paths": s.paths, "num_total_watches": s.watches}
	}},
	{names: []string{"stat_reset", "srst"}, run: func(srv *Server) fields { srv.srst(); return fields{} }},
	{names: []string{"connection_stat_reset", "crst"}, run: func(srv *Server) fields { srv.crst(); return fields{} }},
	{names: []string{"system_properties", "sysp"}, withoutQuorum: true, run: func(*Server) fields { return fields{"go.version": runtime.Version()} }},
}

// commandsPath is the URL path of the list of commands.
const commandsPath = "/commands"

// ServeHTTP answers the JSON commands of ZooKeeper's AdminServer, at /commands/NAME. Like ZooKeeper, it
// reports an unknown command and a missing quorum in the field error, with the status 200. It is safe for
// concurrent use.
func (srv *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := strings.Trim(strings.TrimPrefix(r.URL.Path, commandsPath), "/")
	if name == "" {
		srv.listCommands(w)
		return
	}
	answer := fields{}
	answer["command"], answer["error"] = name, nil
	i := slices.IndexFunc(commands, func(c command) bool { return slices.Contains(c.names, name) })
	switch {
	case i < 0:
		answer["error"] = "Unknown command: " + name
	case !commands[i].withoutQuorum && !srv.cfg.Serving():
		answer["command"], answer["error"] = commands[i].names[0], "This ZooKeeper instance is not currently serving requests"
	default:
		answer = commands[i].run(srv)
		answer["command"], answer["error"] = commands[i].names[0], nil
	}
	w.Header().Set("Content-Type", "application/json")
	encoder := json.NewEncoder(safejson.Writer{W: w})
	encoder.SetIndent("", "  ")
	_ = encoder.Encode(answer) // fails if the client has disconnected
}

// listCommands answers with a list of links to all commands.
func (srv *Server) listCommands(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	for i := range commands {
		name := commands[i].names[0]
		_, _ = fmt.Fprintf(w, "<a href=\"%s/%s\">%s</a><br/>\n", commandsPath, name, name)
	}
}

func (srv *Server) serverStats() fields {
	s, n := srv.summary(), &srv.counters
	least, average, most := n.latency()
	size := dirSize(srv.cfg.DataDir)
	return fields{
		"version": srv.version(), "read_only": false, "node_count": s.nodes,
		"server_stats": fields{
			"packets_sent": n.sent.Load(), "packets_received": n.received.Load(),
			"min_latency": least, "avg_latency": average, "max_latency": most,
			"last_processed_zxid": s.zxid, "outstanding_requests": s.outstanding, "num_alive_client_connections": s.connections,
			"server_state": srv.cfg.Ensemble().Mode, "auth_failed_count": n.authFailed.Load(), "data_dir_size": size, "log_dir_size": size,
			"uptime": time.Since(n.since).Milliseconds(), "provider_null": false,
		},
	}
}

func (srv *Server) stats() fields {
	f := srv.serverStats()
	f["connections"], f["secure_connections"] = srv.connections(), []fields{}
	return f
}

func fieldsOf(list []metric) fields {
	f := fields{}
	for _, m := range list {
		f[m.key] = m.value
	}
	return f
}

// configuration reports the lowest seven bits of the member's id as server_id, like the four-letter word conf.
func (srv *Server) configuration() fields {
	return fields{
		"client_port": srv.port(), "data_dir": srv.cfg.DataDir, "data_log_dir": srv.cfg.DataDir, "tick_time": srv.cfg.TickTime.Milliseconds(),
		"max_client_cnxns": max(srv.cfg.MaxClientCnxns, 0), "min_session_timeout": srv.cfg.MinSessionTimeout.Milliseconds(),
		"max_session_timeout": srv.cfg.MaxSessionTimeout.Milliseconds(), "server_id": srv.cfg.Store.Member() & 0x7f,
	}
}

func (srv *Server) connections() []fields {
	list := []fields{}
	for _, c := range srv.sortedConns() {
		srv.mu.Lock()
		session, timeout := c.session, c.timeout
		srv.mu.Unlock()
		n := &c.counters
		f := fields{
			"remote_socket_address": c.remote(), "outstanding_requests": c.outstanding(),
			"packets_received": n.received.Load(), "packets_sent": n.sent.Load(),
		}
		if session != 0 {
			least, average, most := n.latency()
			f["session_id"], f["session_timeout"] = int64(session), timeout.Milliseconds()
			f["established"], f["last_operation"] = n.since.UTC().Format(time.RFC3339Nano), jute.Op(n.lastOp.Load()).String()
			f["last_cxid"], f["last_zxid"] = n.lastXid.Load(), n.lastZxid.Load()
			f["last_latency"], f["min_latency"], f["avg_latency"], f["max_latency"] = n.lastLatency.Load()/int64(time.Millisecond), least, average, most
		}
		list = append(list, f)
	}
	return list
}

// dumpFields lists the sessions and their ephemeral znodes.
func (srv *Server) dumpFields() fields {
	expiry, ephemerals := map[string][]string{}, map[string][]string{}
	srv.cfg.Store.View(func(t *znode.Tree, _ int64) {
		for s := range t.Sessions() {
			id := fmt.Sprintf("0x%x", int64(s.ID))
			ttl := fmt.Sprint(s.TTL.Milliseconds())
			expiry[ttl] = append(expiry[ttl], id)
			for path := range t.Ephemerals(s.ID) {
				ephemerals[id] = append(ephemerals[id], path)
			}
		}
	})
	return fields{"timeout_to_session_ids": expiry, "session_id_to_ephemeral_paths": ephemerals}
}
