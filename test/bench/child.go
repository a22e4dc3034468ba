package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/server"
)

// Most servers run in a process of their own, so that the callers share neither their heap nor their CPU time. For a
// server without a binary, and for a member that must answer the commands below, bench starts itself again with -child.
// The parent writes commands to the child's standard input, one a line, and the child answers each with a line on its
// standard output. The child stops when its input ends.

// A childConfig is the value of -child, as JSON.
type childConfig struct {
	// Kind is "member", "etcd", "echo" for a TCP server that sends everything back, "sessions" for a client that
	// keeps sessions alive, or "bystanders".
	Kind string

	Name           string   // of a member or an etcd server; empty: a member is called memberName
	Dir            string   // data directory
	Ports          ports    // listen ports
	Cluster        string   // value of --initial-cluster, name=peer URL separated by commas; empty: a single member
	PeerHost       string   // for etcd: the host at which the other servers reach it; empty: nearHost
	Args           []string // more flags of the lockkeeper binary; child processes ignore them
	ServeZooKeeper bool     // for members: whether to listen for ZooKeeper clients

	MinZooKeeperTimeout time.Duration // for members: minimum session timeout of ZooKeeper clients; 0: the default

	Members []endpoint // for "bystanders": the members to connect to

	Endpoint string // for "sessions": the member to connect to
	Streams  int    // for "sessions": how many streams to open
	Sessions int    // for "sessions": how many sessions to open on all streams together
}

// The commands of the parent. The child answers commandUsage with a processUsage as JSON, the others with
// "ok" or an error.
const (
	commandUsage        = "usage"
	commandStartProfile = "profile " // followed by the path of the files, without extension
	commandStopProfile  = "stop profile"
	commandFreeMemory   = "free memory" // collect garbage and return free memory to the system
)

// A processUsage is the CPU time that a process has used since its start, and its memory now.
type processUsage struct {
	CPU      int64 // nanoseconds
	Resident int64 // bytes of resident memory
	Mapped   int64 // bytes of Resident that belong to mapped files
	Heap     int64 // bytes of Go's heap objects, including garbage
}

// runChild runs the server or client that text, the value of -child, describes. It returns when that has stopped.
func runChild(ctx context.Context, text string, stdin io.Reader, stdout io.Writer) error {
	var cfg childConfig
	if err := json.Unmarshal([]byte(text), &cfg); err != nil {
		return fmt.Errorf("-child: %w", err)
	}
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	ready := func(address string) { fmt.Fprintln(stdout, "ready", address) }
	wg.Go(func() {
		defer cancel()
		serveCommands(stdin, stdout)
	})
	var err error
	switch cfg.Kind {
	case "member":
		err = runMember(ctx, cfg, ready)
	case "etcd":
		err = runEtcd(ctx, cfg, ready)
	case "sessions":
		err = runSessionHolder(ctx, cfg, ready)
	case "bystanders":
		err = runBystanders(ctx, cfg, ready, stdout)
	case "echo":
		err = runEcho(ctx, ready)
	default:
		err = fmt.Errorf("-child: unknown kind %q", cfg.Kind)
	}
	if ctx.Err() == nil {
		return err // do not wait for serveCommands: the parent may not have closed the input yet
	}
	wg.Wait()
	return err
}

// runMember runs `lockkeeper serve` in this process, without log output.
func runMember(ctx context.Context, cfg childConfig, ready func(string)) error {
	c := server.DefaultConfig()
	c.Name, c.DataDir = cmp.Or(cfg.Name, memberName), cfg.Dir
	c.InitialCluster = cfg.initialCluster()
	c.HTTPListen, c.ZooKeeperListen = "127.0.0.1:0", cfg.zooKeeper()
	c.ZooKeeper.MaxClientCnxns = 0
	c.ZooKeeper.MinSessionTimeout = cmp.Or(cfg.MinZooKeeperTimeout, c.ZooKeeper.MinSessionTimeout)
	c.ClientListen = fmt.Sprintf("127.0.0.1:%d", cfg.Ports.Client)
	c.PeerListen = fmt.Sprintf("127.0.0.1:%d", cfg.Ports.Peer)
	return server.Run(ctx, c, func(at server.Addresses) { ready(at.HTTP) })
}

// zooKeeper returns the value of --zookeeper-listen.
func (c *childConfig) zooKeeper() string {
	if !c.ServeZooKeeper {
		return server.Off
	}
	return fmt.Sprintf("127.0.0.1:%d", c.Ports.ZooKeeper)
}

// initialCluster returns the peer URLs in Cluster by member name, or nil.
func (c *childConfig) initialCluster() map[string]string {
	var m map[string]string
	for _, entry := range strings.FieldsFunc(c.Cluster, func(r rune) bool { return r == ',' }) {
		if m == nil {
			m = map[string]string{}
		}
		name, url, _ := strings.Cut(entry, "=")
		m[name] = url
	}
	return m
}

// serveCommands answers the parent's commands until stdin ends.
func serveCommands(stdin io.Reader, stdout io.Writer) {
	stop := func() error { return nil }
	for lines := bufio.NewScanner(stdin); lines.Scan(); {
		line := lines.Text()
		path, profile := strings.CutPrefix(line, commandStartProfile)
		var err error
		switch {
		case line == commandUsage:
			text, _ := json.Marshal(ownUsage()) // numbers only, so it cannot fail
			fmt.Fprintln(stdout, string(text))
			continue
		case profile:
			runtime.GC()
			stop, err = profileTo(path)
		case line == commandStopProfile:
			err = stop()
		case line == commandFreeMemory:
			debug.FreeOSMemory()
		default:
			err = fmt.Errorf("unknown command %q", line)
		}
		if err != nil {
			fmt.Fprintln(stdout, "error:", err)
		} else {
			fmt.Fprintln(stdout, "ok")
		}
	}
}
