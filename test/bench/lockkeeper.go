package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// Names of alternative client settings for Lockkeeper.
const (
	noWait         = "no wait for releases"  // Hold.Release instead of Unlock
	ownConnections = "a connection for each" // each worker has its own client
)

// startLockkeeper starts a Lockkeeper cluster, and one client for each member. The workers share the clients.
func startLockkeeper(ctx context.Context, b *bench, members int) (*system, error) {
	return startLockkeeperWith(ctx, b, members)
}

// startLockkeeperWith is startLockkeeper with more flags for the members.
func startLockkeeperWith(ctx context.Context, b *bench, members int, args ...string) (_ *system, err error) {
	p := &system{series: series{name: "Lockkeeper"}}
	defer func() {
		if err != nil {
			err = errors.Join(err, p.close())
		}
	}()
	configs, err := memberConfigs("member", b.newDir("lockkeeper"), members)
	if err != nil {
		return nil, err
	}
	for i := range configs {
		configs[i].Args = args
	}
	addresses, err := p.startMembers(ctx, b, configs)
	if err != nil {
		return nil, err
	}
	p.address = addresses[0]
	connect := func(n int) ([]*sdk.Client, error) {
		clients := make([]*sdk.Client, n)
		for i := range clients {
			c, err := dial(ctx, addresses[i%len(addresses)])
			if err != nil {
				return nil, err
			}
			clients[i] = c
			p.closers = append(p.closers, func() error { return closeClient(c) })
		}
		return clients, nil
	}
	clients, err := connect(members)
	if err != nil {
		return nil, err
	}
	p.client = clients[members-1]
	p.mutexes = sdkMutexes(clients, newSDKMutex)
	p.variants = map[string]func(context.Context, []string) ([]mutex, error){
		noWait: sdkMutexes(clients, newNoWaitMutex),
		ownConnections: func(ctx context.Context, names []string) ([]mutex, error) {
			own, err := connect(len(names))
			if err != nil {
				return nil, err
			}
			return sdkMutexes(own, newSDKMutex)(ctx, names)
		},
	}
	return p, nil
}

// sdkMutexes returns a function for system.mutexes, which spreads the mutexes over clients.
func sdkMutexes(clients []*sdk.Client, adapt func(*sdk.Mutex) mutex) func(context.Context, []string) ([]mutex, error) {
	return func(_ context.Context, names []string) ([]mutex, error) {
		list := make([]mutex, len(names))
		for i, name := range names {
			list[i] = adapt(clients[i%len(clients)].Mutex(name))
		}
		return list, nil
	}
}

// A sdkMutex makes an [sdk.Mutex] a mutex: it keeps the hold for Unlock.
type sdkMutex struct {
	mutex *sdk.Mutex
	hold  *sdk.Hold
}

func newSDKMutex(m *sdk.Mutex) mutex { return &sdkMutex{mutex: m} }

// Lock implements mutex.
func (m *sdkMutex) Lock(ctx context.Context) (err error) {
	m.hold, err = m.mutex.Lock(ctx)
	return err
}

// Unlock implements mutex.
func (m *sdkMutex) Unlock(ctx context.Context) error { return m.hold.Unlock(ctx) }

// A noWaitMutex is a mutex whose Unlock does not wait for the member.
type noWaitMutex struct{ sdkMutex }

func newNoWaitMutex(m *sdk.Mutex) mutex { return &noWaitMutex{sdkMutex{mutex: m}} }

// Unlock implements mutex.
func (m *noWaitMutex) Unlock(context.Context) error { return m.hold.Release() }

// dial connects a client to a running member.
func dial(ctx context.Context, address string, opts ...sdk.Option) (*sdk.Client, error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	return sdk.Dial(ctx, []string{address}, opts...)
}

// closeClient closes a client, also after the run's context has ended.
func closeClient(c *sdk.Client) error {
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	return c.Close(ctx)
}

// module is the module that contains the binary.
const module = "github.com/lockkeeper/lockkeeper"

// startMembers starts a member for each of configs, and returns the HTTP addresses.
func (p *system) startMembers(ctx context.Context, b *bench, configs []childConfig) ([]string, error) {
	if b.profilesMembers(configs) {
		return p.startChildren(ctx, configs)
	}
	if err := b.buildBinary(ctx); err != nil {
		return nil, err
	}
	return p.start(ctx, configs, func(ctx context.Context, cfg childConfig) (runningServer, string, error) {
		return startMember(ctx, b.binary, cfg)
	})
}

// profilesMembers reports whether members run as child processes instead of the lockkeeper binary, because these can
// write profiles. Members with more flags do not: child processes would ignore the flags, and the scenario would measure
// the wrong settings.
func (b *bench) profilesMembers(configs []childConfig) bool {
	return b.profile != "" && len(configs[0].Args) == 0
}

// startMember starts the binary and waits until it is ready. It returns its HTTP address.
func startMember(ctx context.Context, binary string, cfg childConfig) (runningServer, string, error) {
	args := []string{
		"serve", "--log-level", "error", "--name", cfg.Name, "--data-dir", filepath.Join(cfg.Dir, "data"),
		"--http-listen", "127.0.0.1:0", "--zookeeper-listen", cfg.zooKeeper(), "--zookeeper-max-client-cnxns", "0",
		"--client-listen", fmt.Sprintf("127.0.0.1:%d", cfg.Ports.Client), "--peer-listen", fmt.Sprintf("127.0.0.1:%d", cfg.Ports.Peer),
	}
	if cfg.Cluster != "" {
		args = append(args, "--initial-cluster", cfg.Cluster)
	}
	if cfg.MinZooKeeperTimeout != 0 {
		args = append(args, "--zookeeper-min-session-timeout", cfg.MinZooKeeperTimeout.String())
	}
	s, err := startProgram(ctx, cfg.Dir, binary, append(args, cfg.Args...)...)
	if err != nil {
		return nil, "", err
	}
	line, err := s.readLine()
	if err != nil {
		return s, "", err
	}
	for _, field := range strings.Fields(line) {
		if url, ok := strings.CutPrefix(field, "http="); ok {
			return s, strings.TrimPrefix(url, "http://"), nil
		}
	}
	return s, "", fmt.Errorf("lockkeeper serve printed %q instead of its address", line)
}

// buildBinary builds the lockkeeper binary from this checkout, unless -lockkeeper names one.
func (b *bench) buildBinary(ctx context.Context) error {
	if b.binary != "" {
		return nil
	}
	dir, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", module).Output()
	if err != nil {
		return fmt.Errorf("find module %s: %w; run bench in its own directory, or give a binary with -lockkeeper", module, err)
	}
	path := filepath.Join(b.dir, "bin", "lockkeeper")
	build := exec.CommandContext(ctx, "go", "build", "-C", strings.TrimSpace(string(dir)), "-o", path, "./cmd/lockkeeper")
	if text, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("build lockkeeper: %w: %s", err, text)
	}
	b.binary = path
	return nil
}
