package zkapi_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/server"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
	"github.com/lockkeeper/lockkeeper/test/kit/zktest"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// minTimeout is the shortest session timeout, for tests that wait for a session's end.
const minTimeout = 2 * time.Second

var memberLog quorumtest.LogBuffer

// containerCheck is the interval at which empty containers and expired TTL znodes are removed.
const containerCheck = 100 * time.Millisecond

// superDigest is the digest of super:test.
const superDigest = "super:D/InIHSb7yEEbrWz8b9l71RjZJU="

// member has the addresses of the member that all tests use.
var member server.Addresses

// TestMain runs one member for all tests, which use different parts of its tree.
func TestMain(m *testing.M) {
	// Parallel tests mostly wait, so more of them can run at once. A -parallel flag on the command line
	// takes precedence.
	_ = flag.Set("test.parallel", "8") // cannot fail: the flag exists and takes numbers
	code, err := runWithMember(m.Run)
	if err != nil {
		log.Print(err)
		code = 1
	}
	if code == 0 {
		if err := goleak.Find(quorumtest.IgnoreEtcd()...); err != nil {
			log.Print(err)
			code = 1
		}
	}
	os.Exit(code)
}

func runWithMember(run func() int) (code int, err error) {
	var stop func() error
	if member, stop, err = startMember(func(*server.Config) {}); err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, stop()) }()
	if err := awaitReadyz(); err != nil {
		return 0, err
	}
	if initialRoot, err = rootStat(); err != nil {
		return 0, err
	}
	return run(), nil
}

// startMember starts a member. The caller must stop it.
func startMember(change func(*server.Config)) (at server.Addresses, stop func() error, err error) {
	cfg := server.DefaultConfig()
	cfg.Heartbeat, cfg.Election = 20*time.Millisecond, 200*time.Millisecond
	cfg.HTTPListen, cfg.ZooKeeperListen = "127.0.0.1:0", "127.0.0.1:0"
	cfg.ZooKeeper.ContainerCheck, cfg.ZooKeeper.MinSessionTimeout = containerCheck, minTimeout
	cfg.Logger = slog.New(slog.NewTextHandler(&memberLog, nil))
	ports, release, err := freeport.Reserve(2)
	if err != nil {
		return at, nil, err
	}
	cfg.ClientListen, cfg.PeerListen = fmt.Sprintf("127.0.0.1:%d", ports[0]), fmt.Sprintf("127.0.0.1:%d", ports[1])
	if cfg.DataDir, err = os.MkdirTemp("", "zkapi-"); err != nil {
		release()
		return at, nil, err
	}
	cfg.ZooKeeper.SuperDigestFile = filepath.Join(cfg.DataDir, "super")
	change(&cfg)
	ctx, cancel := context.WithCancel(context.Background())
	ready, result := make(chan server.Addresses, 1), make(chan error, 1)
	stop = func() error {
		cancel()
		err := <-result
		release()
		return errors.Join(err, os.RemoveAll(cfg.DataDir))
	}
	if err := os.WriteFile(cfg.ZooKeeper.SuperDigestFile, []byte(superDigest), 0o600); err != nil {
		result <- err
		return at, nil, stop()
	}
	go func() { result <- server.Run(ctx, cfg, func(at server.Addresses) { ready <- at }) }()
	select {
	case at = <-ready:
		return at, stop, nil
	case err := <-result:
		result <- err
		return at, nil, stop()
	}
}

// awaitReadyz waits until the member reports that it serves. That can be a moment after it has joined its quorum.
func awaitReadyz() error {
	ctx, cancel := context.WithTimeout(context.Background(), poll.Timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+member.HTTP+"/readyz", http.NoBody)
	if err != nil {
		return err
	}
	request.Close = true
	ready := poll.Until(ctx, 5*time.Millisecond, func() bool {
		r, err := http.DefaultClient.Do(request)
		return err == nil && r.Body.Close() == nil && r.StatusCode == http.StatusOK
	})
	if !ready {
		return errors.New("the member's /readyz does not answer 200")
	}
	return nil
}

// initialRoot is the Stat of the root before the first test.
var initialRoot znode.Stat

func rootStat() (znode.Stat, error) {
	c, err := zktest.Dial(member.ZooKeeper, 10*time.Second, jute.ConnectResponse{}, 0)
	if err != nil {
		return znode.Stat{}, err
	}
	r, err := c.Call(jute.Request{Operation: get(jute.OpExists, "/", false)})
	return r.Stat, errors.Join(err, c.Close())
}
