package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"
)

// etcdTTL is the TTL of the leases of etcd's locks in seconds. It is the default of etcd's client.
const etcdTTL = 60

// runEtcd runs an etcd server with default settings, without log output.
func runEtcd(ctx context.Context, cfg childConfig, ready func(string)) error {
	c := embed.NewConfig()
	c.Name, c.Dir, c.LogLevel = cfg.Name, cfg.Dir, "fatal" // hides errors that it logs on every shutdown
	c.EnableGRPCGateway = true                             // as in the program etcd
	client, err := url.Parse(fmt.Sprintf("http://127.0.0.1:%d", cfg.Ports.Client))
	if err != nil {
		return err
	}
	peer, err := url.Parse(fmt.Sprintf("http://127.0.0.1:%d", cfg.Ports.Peer))
	if err != nil {
		return err
	}
	c.ListenClientUrls, c.AdvertiseClientUrls = []url.URL{*client}, []url.URL{*client}
	c.ListenPeerUrls, c.AdvertisePeerUrls = []url.URL{*peer}, []url.URL{*peer}
	c.AdvertisePeerUrls[0].Host = hostPort(cmp.Or(cfg.PeerHost, nearHost), cfg.Ports.Peer)
	if c.InitialCluster = cfg.Cluster; cfg.Cluster == "" {
		c.InitialCluster = c.InitialClusterFromName(c.Name)
	}
	e, err := embed.StartEtcd(c)
	if err != nil {
		return err
	}
	defer e.Close()
	select {
	case <-e.Server.ReadyNotify():
		ready(client.Host)
	case err := <-e.Err():
		return err
	case <-ctx.Done():
		return nil
	}
	select {
	case err := <-e.Err():
		return err
	case <-ctx.Done():
		return nil
	}
}

// startEtcd starts an etcd cluster. All workers share one client with one connection to each member; several
// clients were not faster.
func startEtcd(ctx context.Context, b *bench, members int) (_ *system, err error) {
	p := &system{series: series{name: "etcd's concurrency.Mutex"}, version: moduleVersion("go.etcd.io/etcd/server/v3")}
	defer func() {
		if err != nil {
			err = errors.Join(err, p.close())
		}
	}()
	configs, err := memberConfigs("etcd", b.newDir("etcd"), members)
	if err != nil {
		return nil, err
	}
	addresses, err := p.startChildren(ctx, configs)
	if err != nil {
		return nil, err
	}
	p.address = addresses[0]
	client, err := clientv3.New(clientv3.Config{Endpoints: addresses, DialTimeout: startTimeout, Logger: zap.NewNop()})
	if err != nil {
		return nil, err
	}
	p.closers = append(p.closers, client.Close)
	p.mutexes = func(ctx context.Context, names []string) ([]mutex, error) {
		return etcdMutexes(ctx, client, names)
	}
	return p, nil
}

// etcdMutexes returns a mutex for each name. The names must be all equal or all different. Mutexes with
// different names share a session, which is the fastest way. Mutexes with the same name each need their own
// session, because etcd's locks belong to sessions.
func etcdMutexes(ctx context.Context, client *clientv3.Client, names []string) ([]mutex, error) {
	sessions := make([]*concurrency.Session, len(names))
	if len(names) > 1 && names[0] != names[1] {
		sessions = sessions[:1]
	}
	errs := make([]error, len(sessions))
	var wg sync.WaitGroup
	for i := range sessions {
		wg.Go(func() {
			sessions[i], errs[i] = concurrency.NewSession(client, concurrency.WithTTL(etcdTTL), concurrency.WithContext(ctx))
		})
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	list := make([]mutex, len(names))
	for i, name := range names {
		list[i] = concurrency.NewMutex(sessions[i%len(sessions)], "/"+name)
	}
	return list, nil
}
