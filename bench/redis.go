package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
)

// Names of alternative client settings for Redis.
const (
	defaultPool = "default pool" // go-redis' default number of connections, ten for each core
	fastRetry   = "fast retry"   // a shorter retry delay than redsync's default
)

const (
	// redisConns is the number of connections. With one for each worker, Redis is twice as fast as with
	// go-redis' default.
	redisConns = manyCallers

	// redisTTL is how long Redis keeps a lock that is not released.
	redisTTL = 30 * time.Second
)

// errNoRedis means that Redis is not installed.
var errNoRedis = errors.New("no redis-server in PATH; run apt-get install redis-server, or scripts/install-test-deps.sh")

// startRedis starts one Redis server that syncs each write to disk before it answers, as the other systems
// do. There is no cluster, because redsync's locks on several servers have no common log.
func startRedis(ctx context.Context, b *bench, _ int) (_ *system, err error) {
	path, err := exec.LookPath("redis-server")
	if err != nil {
		return nil, errNoRedis
	}
	free, err := freePorts()
	if err != nil {
		return nil, err
	}
	p := &system{series: series{name: "Redis with redsync"}}
	defer func() {
		if err != nil {
			err = errors.Join(err, p.close())
		}
	}()
	dir := b.newDir("redis")
	server, err := startProgram(ctx, dir, path, "--bind", "127.0.0.1", "--port", strconv.Itoa(free.Client),
		"--dir", dir, "--save", "", "--appendonly", "yes", "--appendfsync", "always", "--logfile", filepath.Join(dir, "redis-server.log"))
	if err != nil {
		return nil, err
	}
	p.servers = append(p.servers, server)
	address := fmt.Sprintf("127.0.0.1:%d", free.Client)
	p.address = address
	client := redis.NewClient(&redis.Options{Addr: address, PoolSize: redisConns, MinIdleConns: redisConns})
	defaultClient := redis.NewClient(&redis.Options{Addr: address})
	p.closers = append(p.closers, client.Close, defaultClient.Close)
	if err := waitForRedis(ctx, client); err != nil {
		return nil, fmt.Errorf("%w; its log: %s", err, server.logTail())
	}
	if p.version, err = redisVersion(ctx, client); err != nil {
		return nil, err
	}
	p.mutexes = redisMutexes(client)
	p.variants = map[string]func(context.Context, []string) ([]mutex, error){
		defaultPool: redisMutexes(defaultClient),
		fastRetry:   redisMutexes(client, redsync.WithRetryDelayFunc(fastRetryDelay)),
	}
	return p, nil
}

// waitForRedis waits until Redis answers.
func waitForRedis(ctx context.Context, client *redis.Client) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		err := client.Ping(ctx).Err()
		if err == nil {
			return nil
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return errors.Join(err, context.Cause(ctx))
		}
	}
}

func redisVersion(ctx context.Context, client *redis.Client) (string, error) {
	info, err := client.Info(ctx, "server").Result()
	if err != nil {
		return "", err
	}
	_, version, _ := strings.Cut(info, "redis_version:")
	version, _, _ = strings.Cut(version, "\r\n")
	return fmt.Sprintf("Redis %s, %s", version, moduleVersion("github.com/go-redsync/redsync/v4")), nil
}

// redisMutexes returns mutexes that retry until they have the lock. By default, redsync gives up after 32
// tries, so with many waiters most would fail. Unless opts has another delay, redsync waits 50 to 250 ms
// between tries.
func redisMutexes(client *redis.Client, opts ...redsync.Option) func(context.Context, []string) ([]mutex, error) {
	s := redsync.New(goredis.NewPool(client))
	opts = append(opts, redsync.WithTries(math.MaxInt), redsync.WithExpiry(redisTTL))
	return func(_ context.Context, names []string) ([]mutex, error) {
		list := make([]mutex, len(names))
		for i, name := range names {
			list[i] = redisMutex{s.NewMutex(name, opts...)}
		}
		return list, nil
	}
}

// fastRetryDelay returns a shorter retry delay than redsync's. It shortens waits, and loads the server with
// failed tries.
func fastRetryDelay(int) time.Duration { return 5*time.Millisecond + rand.N(20*time.Millisecond) }

// A redisMutex adapts a redsync.Mutex to mutex.
type redisMutex struct{ m *redsync.Mutex }

// Lock implements mutex.
func (r redisMutex) Lock(ctx context.Context) error { return r.m.LockContext(ctx) }

// Unlock implements mutex.
func (r redisMutex) Unlock(ctx context.Context) error {
	ok, err := r.m.UnlockContext(ctx)
	if err == nil && !ok {
		err = errors.New("redsync: the lock has another holder")
	}
	return err
}
