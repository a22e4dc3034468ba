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
	"sync"
	"time"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
)

// Names of alternative client settings for Redis.
const (
	oneConnection = "one pipelined connection" // all workers share it, as they share the SDK's
	fastRetry     = "fast retry"               // a shorter retry delay than redsync's default
)

const (
	// redisConns is the number of connections. With one for each worker, Redis is twice as fast as with
	// go-redis' default.
	redisConns = lockWorkers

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
	pipelined, closePipelined := newPipelinedRedis(address)
	p.closers = append(p.closers, client.Close, closePipelined)
	if err := waitForRedis(ctx, client); err != nil {
		return nil, fmt.Errorf("%w; its log: %s", err, server.logTail())
	}
	if p.version, err = redisVersion(ctx, client); err != nil {
		return nil, err
	}
	p.mutexes = redisMutexes(client)
	p.variants = map[string]func(context.Context, []string) ([]mutex, error){
		oneConnection: redisMutexes(pipelined),
		fastRetry:     redisMutexes(client, redsync.WithRetryDelayFunc(fastRetryDelay)),
	}
	return p, nil
}

// newPipelinedRedis returns a client that sends the commands of all its callers together on one connection. The caller
// must call stop, after the last command.
func newPipelinedRedis(address string) (client *redis.Client, stop func() error) {
	queue := make(redisQueue, redisConns)
	client, conn := redis.NewClient(&redis.Options{Addr: address}), redis.NewClient(&redis.Options{Addr: address, PoolSize: 1})
	client.AddHook(queue)
	var sender sync.WaitGroup
	sender.Go(func() { queue.send(conn) })
	return client, func() error {
		close(queue)
		sender.Wait()
		return errors.Join(client.Close(), conn.Close())
	}
}

// A redisQueue is a redis.Hook that collects a client's commands for a pipeline.
type redisQueue chan queuedCommand

type queuedCommand struct {
	redis.Cmder
	answered chan struct{}
}

// send sends the commands that have arrived, waits for their answers, and repeats that until q is closed.
func (q redisQueue) send(conn *redis.Client) {
	ctx := context.Background()
	for first := range q {
		batch := []queuedCommand{first}
		for range len(q) {
			batch = append(batch, <-q)
		}
		pipeline := conn.Pipeline()
		for _, c := range batch {
			_ = pipeline.Process(ctx, c.Cmder) // only appends the command
		}
		_, _ = pipeline.Exec(ctx) // each command gets its own error
		for _, c := range batch {
			close(c.answered)
		}
	}
}

// ProcessHook implements redis.Hook.
func (q redisQueue) ProcessHook(redis.ProcessHook) redis.ProcessHook {
	return func(_ context.Context, cmd redis.Cmder) error {
		c := queuedCommand{cmd, make(chan struct{})}
		q <- c
		<-c.answered
		return cmd.Err()
	}
}

// DialHook implements redis.Hook.
func (redisQueue) DialHook(next redis.DialHook) redis.DialHook { return next }

// ProcessPipelineHook implements redis.Hook.
func (redisQueue) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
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
