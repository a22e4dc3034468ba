package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// A system is a lock service in a comparison. Its clients run in this process, and its servers in processes of their
// own, except a localServer.
type system struct {
	series
	setup   string // name of the variant; empty for the original
	version string // versions of the server and the client library
	address string // host and port of the first server, if the system is Lockkeeper, etcd or Redis
	servers []runningServer
	closers []func() error // close the clients; called in reverse order
	client  *sdk.Client    // client of the last member, if the system is Lockkeeper

	addresses   []string // of all servers
	memberPorts []int    // at which the servers listen for each other

	// mutexes returns a mutex for each name, each for a different worker. Names may repeat.
	mutexes func(ctx context.Context, names []string) ([]mutex, error)

	// variants has replacements for mutexes with other client settings, by the name of the setting.
	variants map[string]func(ctx context.Context, names []string) ([]mutex, error)
}

// A runningServer is one server of a system.
type runningServer interface {
	cpu() time.Duration
	stop() error
}

// cpu returns the CPU time that all servers have used so far.
func (p *system) cpu() (sum time.Duration) {
	for _, s := range p.servers {
		sum += s.cpu()
	}
	return sum
}

// close closes the clients and stops the servers.
func (p *system) close() error {
	var errs []error
	for i := range p.closers {
		errs = append(errs, p.closers[len(p.closers)-1-i]())
	}
	stopped := make([]error, len(p.servers))
	var wg sync.WaitGroup // stop all at the same time: the last members of a cluster could not shut down without a quorum
	for i, s := range p.servers {
		wg.Go(func() { stopped[i] = s.stop() })
	}
	wg.Wait()
	return errors.Join(append(errs, stopped...)...)
}

// startChildren starts a child process for each of configs and returns their addresses. It starts them at
// once, because no member of a cluster becomes ready alone.
func (p *system) startChildren(ctx context.Context, configs []childConfig) ([]string, error) {
	return p.start(ctx, configs, startChildServer)
}

// startChildServer is the starter of a child process.
func startChildServer(ctx context.Context, cfg childConfig) (runningServer, string, error) {
	s, err := startChild(ctx, cfg)
	if err != nil {
		return nil, "", err
	}
	return s, s.address, nil
}

// A starter starts a server, waits until it is ready, and returns its address. The server stops when ctx ends.
type starter func(ctx context.Context, cfg childConfig) (runningServer, string, error)

// start calls one for each of configs, concurrently, and returns the addresses of the servers. The members of a new
// cluster wait for each other without a limit. So start stops all if one fails, or is not ready after startTimeout.
func (p *system) start(ctx context.Context, configs []childConfig, one starter) ([]string, error) {
	ctx, stopAll := context.WithCancelCause(ctx)
	limit := time.AfterFunc(startTimeout, func() { stopAll(fmt.Errorf("the servers are not ready after %v", startTimeout)) })
	defer limit.Stop()
	servers, addresses, errs := make([]runningServer, len(configs)), make([]string, len(configs)), make([]error, len(configs))
	var wg sync.WaitGroup
	for i, cfg := range configs {
		wg.Go(func() {
			if servers[i], addresses[i], errs[i] = one(ctx, cfg); errs[i] != nil {
				stopAll(fmt.Errorf("%s did not start", cfg.Name))
			}
		})
	}
	wg.Wait()
	for _, s := range servers {
		if s != nil {
			p.servers = append(p.servers, s)
		}
	}
	p.addresses = addresses
	for _, cfg := range configs {
		if p.memberPorts = append(p.memberPorts, cfg.Ports.Peer); cfg.Kind == "member" {
			p.memberPorts = append(p.memberPorts, cfg.Ports.Client) // etcd has its clients there
		}
	}
	return addresses, errors.Join(context.Cause(ctx), errors.Join(errs...))
}

// memberConfigs returns configurations for the members of a new cluster, or for a single member.
func memberConfigs(kind, dir string, members int) ([]childConfig, error) {
	list, cluster := make([]childConfig, members), make([]string, members)
	for i := range list {
		p, err := freePorts()
		if err != nil {
			return nil, err
		}
		name := fmt.Sprintf("%s%d", kind, i+1)
		list[i] = childConfig{Kind: kind, Name: name, Dir: filepath.Join(dir, name), Ports: p}
		cluster[i] = fmt.Sprintf("%s=http://127.0.0.1:%d", name, p.Peer)
	}
	if members > 1 {
		for i := range list {
			list[i].Cluster = strings.Join(cluster, ",")
		}
	}
	return list, nil
}

// variant returns the same system with other client settings. Close only the original system.
func (p *system) variant(setup string) *system {
	return &system{series: series{name: p.name + ", " + setup}, setup: setup, version: p.version, servers: p.servers, mutexes: p.variants[setup]}
}

// moduleVersion returns the path and the version of a module that is linked into this program.
func moduleVersion(path string) string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return path
	}
	for _, m := range info.Deps {
		if m.Path == path {
			return path + " " + m.Version
		}
	}
	return path
}
