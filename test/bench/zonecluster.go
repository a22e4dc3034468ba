package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// The systems of the scenario zones.
const (
	lockkeeperName = "Lockkeeper"
	etcdName       = "etcd"
	zooKeeperName  = "ZooKeeper"
)

const (
	statusTimeout  = time.Second
	statusInterval = 50 * time.Millisecond
)

// A zoneCluster is a system of three members that reach each other at farHost.
type zoneCluster struct {
	system
	*network
	configs []childConfig
	binary  string // of Lockkeeper's members

	startServer starter
	clientPort  func(ports) int
	connect     func(ctx context.Context, addresses []string) (*zoneClient, error) // connects to the first address

	// leads reports whether a member is the leader. It fails if the member does not serve clients.
	leads func(ctx context.Context, address string) (bool, error)
}

// zoneClusters returns the three systems, which do not run yet.
func (b *bench) zoneClusters(n *network) (ours, etcd, apache *zoneCluster) {
	etcd = &zoneCluster{network: n, connect: connectEtcd, leads: etcdLeads, startServer: startChildServer}
	etcd.clientPort = func(p ports) int { return p.Client }

	apache = &zoneCluster{network: n, connect: connectZooKeeper, leads: zooKeeperLeads}
	apache.clientPort = func(p ports) int { return p.ZooKeeper }
	apache.startServer = func(ctx context.Context, cfg childConfig) (runningServer, string, error) {
		return startFarZooKeeper(ctx, cfg, apache.configs)
	}
	etcd.name, apache.name = etcdName, zooKeeperName
	return lockkeeperInZones(n, b.binary), etcd, apache
}

// lockkeeperInZones returns a cluster of one binary, which does not run yet.
func lockkeeperInZones(n *network, binary string) *zoneCluster {
	ours := &zoneCluster{network: n, binary: binary, connect: connectLockkeeper, leads: lockkeeperLeads}
	ours.clientPort = func(p ports) int { return p.ZooKeeper } // for HTTP, which must keep its port in a restart
	ours.startServer = func(ctx context.Context, cfg childConfig) (runningServer, string, error) {
		cfg.Args = []string{
			"--http-listen", hostPort(nearHost, ours.clientPort(cfg.Ports)),
			"--advertise-peer", hostPort(farHost, cfg.Ports.Peer), "--advertise-client", hostPort(farHost, cfg.Ports.Client),
		}
		return startMember(ctx, binary, cfg)
	}
	ours.name = lockkeeperName
	return ours
}

// startFarZooKeeper starts one server of an ensemble. In its configuration, only its own address is near.
func startFarZooKeeper(ctx context.Context, cfg childConfig, all []childConfig) (runningServer, string, error) {
	id, ensemble := 0, ""
	for i, other := range all {
		host := farHost
		if other.Name == cfg.Name {
			id, host = i+1, nearHost
		}
		ensemble += fmt.Sprintf("server.%d=%s:%d:%d\n", i+1, host, other.Ports.Client, other.Ports.Peer)
	}
	server, err := startApacheServer(ctx, cfg, id, ensemble)
	if err != nil {
		return nil, "", err
	}
	address := hostPort(nearHost, cfg.Ports.ZooKeeper)
	return server, address, waitForZooKeeper(ctx, address)
}

// startAll starts a new cluster. The caller must call close, also after an error.
func (c *zoneCluster) startAll(ctx context.Context, b *bench) (err error) {
	kind := strings.ToLower(c.name)
	if c.configs, err = memberConfigs(kind, b.newDir(kind), clusterSize); err != nil {
		return err
	}
	for i := range c.configs {
		c.configs[i].PeerHost, c.configs[i].Cluster = farHost, strings.ReplaceAll(c.configs[i].Cluster, nearHost, farHost)
	}
	_, err = c.start(ctx, c.configs, c.startLinked)
	return err
}

// restart starts a member again that has been stopped.
func (c *zoneCluster) restart(ctx context.Context, member int) error {
	var one system
	_, err := one.start(ctx, c.configs[member:member+1], c.startLinked)
	copy(c.servers[member:], one.servers)
	return err
}

// A linkedServer is a server with its link. Its stop is a crash, and may be repeated.
type linkedServer struct {
	runningServer
	crash func() error
}

func (s linkedServer) stop() error { return s.crash() }

// startLinked is a starter of a linkedServer.
func (c *zoneCluster) startLinked(ctx context.Context, cfg childConfig) (runningServer, string, error) {
	l, err := c.openLink(ctx, c.name == zooKeeperName, cfg.Ports.Client, cfg.Ports.Peer, cfg.Ports.ZooKeeper)
	if err != nil {
		return nil, "", err
	}
	server, address, err := c.startServer(ctx, cfg)
	if server == nil {
		l.close()
		return nil, "", err
	}
	return linkedServer{server, sync.OnceValue(func() error {
		defer l.close()
		return server.(interface{ kill() error }).kill()
	})}, address, err
}

// endpoints returns the addresses of all members for a client in the zone of one. That member's address is the first.
func (c *zoneCluster) endpoints(member int) []string {
	list := []string{hostPort(nearHost, c.clientPort(c.configs[member].Ports))}
	for i := 1; i < clusterSize; i++ {
		list = append(list, hostPort(farHost, c.clientPort(c.configs[(member+i)%clusterSize].Ports)))
	}
	return list
}

// leader waits until all members serve clients and one leads, and returns its index.
func (c *zoneCluster) leader(ctx context.Context) (int, error) {
	for {
		var leaders []int
		var failed error
		for i := range c.configs {
			probe, cancel := context.WithTimeout(ctx, statusTimeout)
			leads, err := c.leads(probe, c.endpoints(i)[0])
			cancel()
			failed = errors.Join(failed, err)
			if leads {
				leaders = append(leaders, i)
			}
		}
		if failed == nil && len(leaders) == 1 {
			return leaders[0], nil
		}
		if err := sleep(ctx, statusInterval); err != nil {
			return 0, fmt.Errorf("wait for one leader, of %d: %w", len(leaders), errors.Join(err, failed))
		}
	}
}

func lockkeeperLeads(ctx context.Context, address string) (bool, error) {
	conn := newRESTConn(address)
	defer conn.close()
	var status struct{ Member, Leader string }
	err := errors.Join(conn.call(ctx, http.MethodGet, "/readyz", "", nil), conn.call(ctx, http.MethodGet, "/v1/status", "", &status))
	return err == nil && status.Leader == status.Member, err
}

func etcdLeads(ctx context.Context, address string) (bool, error) {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{address}, Logger: zap.NewNop()})
	if err != nil {
		return false, err
	}
	defer func() { _ = client.Close() }()
	status, err := client.Status(ctx, address)
	return err == nil && status.Leader == status.Header.MemberId, err
}

func zooKeeperLeads(ctx context.Context, address string) (bool, error) {
	text, err := fourLetterWord(ctx, address, "srvr")
	if err == nil && !strings.Contains(text, "Mode:") {
		err = fmt.Errorf("srvr returned %q", text)
	}
	return strings.Contains(text, "Mode: leader"), err
}
