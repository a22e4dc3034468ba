package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// Bystanders are the well-behaved clients beside a flood. Each holds one lock all the time, and acquires and releases
// another. They have a process of their own, so that they do not wait behind the flood's goroutines.
const (
	bystanderCount = 9 // three of each protocol; with three members, each member has one of each
	bystanderTTL   = 2 * time.Second
	bystanderPause = 50 * time.Millisecond // between two cycles
)

// heldName returns the name of the lock that bystander i holds.
func heldName(i int) string { return fmt.Sprint("held/", i) }

// bystanders is the parent's handle of the bystanders' process.
type bystanders struct {
	process *childProcess
	address string  // of a member
	tokens  []int64 // of their locks at the start
}

// startBystanders returns when all bystanders hold their locks. The caller must call finish.
func startBystanders(ctx context.Context, at []endpoint) (*bystanders, error) {
	process, err := startChild(ctx, childConfig{Kind: "bystanders", Members: at})
	if err != nil {
		return nil, err
	}
	s := &bystanders{process: process, address: at[0].HTTP}
	if s.tokens, err = s.readTokens(ctx); err != nil {
		return nil, errors.Join(err, process.stop())
	}
	return s, nil
}

// readTokens asks the cluster for the holders of the bystanders' locks.
func (s *bystanders) readTokens(ctx context.Context) (tokens []int64, err error) {
	c := newRESTConn(s.address)
	defer c.close()
	tokens = make([]int64, bystanderCount)
	for i := range tokens {
		if tokens[i], err = c.holderToken(ctx, heldName(i)); err != nil {
			return nil, err
		}
	}
	return tokens, nil
}

// finish stops the bystanders. It returns their own reports, and how many of their locks the cluster has released.
func (s *bystanders) finish(ctx context.Context) (outcomes []outcome, lost int, err error) {
	tokens, err := s.readTokens(ctx)
	for i, token := range tokens {
		if token == 0 || token != s.tokens[i] {
			lost++
		}
	}
	_ = s.process.stdin.Close() // the process then prints the outcomes
	s.process.lines.Scan()      // Unmarshal fails if there is no line
	err = errors.Join(err, json.Unmarshal(s.process.lines.Bytes(), &outcomes), s.process.stop())
	return outcomes, lost, err
}

// An outcome is the report of one bystander.
type outcome struct {
	Protocol protocol
	Loss     string          // why the client had to stop using its lock; empty: it did not
	Cycles   []time.Duration // including those that failed
	Failures failures
}

// An outcomeSum combines outcomes. Its result has only the latency.
type outcomeSum struct {
	result
	lost      int
	firstLoss string
	failures  failures
}

// sumOutcomes combines the outcomes of one protocol.
func sumOutcomes(outcomes []outcome, p protocol) *outcomeSum {
	sum := &outcomeSum{result: result{latency: newHistogram()}}
	for _, o := range outcomes {
		if o.Protocol != p {
			continue
		}
		if o.Loss != "" {
			sum.lost++
		}
		for _, d := range o.Cycles {
			_ = sum.latency.RecordValue(int64(d)) // fails above a minute; see newHistogram
		}
		sum.firstLoss = cmp.Or(sum.firstLoss, o.Loss)
		sum.failures = failures{sum.failures.Count + o.Failures.Count, cmp.Or(sum.failures.First, o.Failures.First)}
	}
	return sum
}

// A bystander is a client that holds a lock.
type bystander struct {
	newMutex func(name string) mutex
	loss     func() error // returns why the client must not use its lock any more, or nil
}

// runBystanders runs the bystanders until ctx ends, and then prints their outcomes as one line of JSON. It leaves their
// sessions to expire.
func runBystanders(ctx context.Context, cfg childConfig, ready func(string), stdout io.Writer) error {
	sessions, endSessions := context.WithCancel(context.WithoutCancel(ctx))
	defer endSessions()
	connect := map[protocol]func(context.Context, endpoint, string) (*bystander, error){
		streamProtocol: holdOverStream, restProtocol: holdOverREST, zooKeeperProtocol: holdOverZooKeeper,
	}
	clients, outcomes := make([]*bystander, bystanderCount), make([]outcome, bystanderCount)
	for i := range clients {
		p := protocols[i%len(protocols)]
		c, err := connect[p](sessions, cfg.Members[i/len(protocols)%len(cfg.Members)], heldName(i))
		if err != nil {
			return fmt.Errorf("bystander over %s: %w", p, err)
		}
		clients[i], outcomes[i].Protocol = c, p
	}
	ready(cfg.Members[0].HTTP)
	var wg sync.WaitGroup
	for i, c := range clients {
		wg.Go(func() {
			o, worker := &outcomes[i], cycler{name: fmt.Sprint("cycled/", i), newMutex: c.newMutex}
			for sleep(ctx, bystanderPause) == nil {
				took, err := worker.cycle(sessions)
				o.Cycles = append(o.Cycles, took)
				o.Failures.add(err)
			}
			if err := c.loss(); err != nil {
				o.Loss = err.Error()
			}
		})
	}
	<-ctx.Done()
	defer time.AfterFunc(drainTime, endSessions).Stop() // ends cycles that hang
	wg.Wait()
	return json.NewEncoder(stdout).Encode(outcomes)
}

// holdOverStream takes a lock with the SDK.
func holdOverStream(ctx context.Context, at endpoint, name string) (*bystander, error) {
	c, err := dial(ctx, at.HTTP, sdk.WithTTL(bystanderTTL), sdk.WithGrace(0)) // the same session as over the other protocols
	if err != nil {
		return nil, err
	}
	hold, err := c.Mutex(name).Lock(ctx)
	if err != nil {
		return nil, err
	}
	return &bystander{newMutex: func(name string) mutex { return newSDKMutex(c.Mutex(name)) }, loss: hold.Err}, nil
}

// holdOverREST takes a lock as docs/programs/http-api.md describes: it sends a keepalive every third of the TTL, on a connection
// of its own. The lock is lost when a TTL has passed since the last successful keepalive was sent.
func holdOverREST(ctx context.Context, at endpoint, name string) (*bystander, error) {
	keepalives, cycles := newRESTConn(at.HTTP), newRESTConn(at.HTTP)
	opened := time.Now()
	session, err := keepalives.openSession(ctx, bystanderTTL)
	if err != nil {
		return nil, err
	}
	held, lose := context.WithCancelCause(ctx)
	expiry := time.AfterFunc(time.Until(opened.Add(bystanderTTL)), func() { lose(errors.New("no keepalive succeeded within the TTL")) })
	go func() { // ends with the process
		for sent := opened; sleep(ctx, time.Until(sent.Add(bystanderTTL/3))) == nil; {
			sent = time.Now()
			if keepalives.call(ctx, http.MethodPost, "/v1/sessions/"+session+"/keepalive", "", nil) == nil {
				expiry.Reset(time.Until(sent.Add(bystanderTTL)))
			}
		}
	}()
	return &bystander{
		newMutex: func(name string) mutex { return cycles.mutex(name, session) },
		loss:     func() error { return context.Cause(held) },
	}, cycles.mutex(name, session).Lock(ctx)
}

// holdOverZooKeeper takes a lock with go-zookeeper. The lock counts as lost when the connection breaks, because the
// client then cannot know whether its session lives.
func holdOverZooKeeper(ctx context.Context, at endpoint, name string) (*bystander, error) {
	var disconnected atomic.Bool
	c, _, err := zk.Connect([]string{at.ZooKeeper}, bystanderTTL, zk.WithLogger(discardLogger{}), zk.WithEventCallback(func(e zk.Event) {
		if e.State == zk.StateDisconnected {
			disconnected.Store(true)
		}
	}))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, c.Close)
	return &bystander{
		newMutex: func(name string) mutex { return newZKLock(c, name) },
		loss: func() error {
			if disconnected.Load() {
				return errors.New("the connection broke")
			}
			return nil
		},
	}, newZKLock(c, name).Lock(ctx)
}
