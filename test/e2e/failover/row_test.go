//go:build linux

package failover

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

const (
	// The fault comes just before the holders' next keepalive. Those that renew every tenth of the TTL start later, so that
	// this is true for them as well.
	keepAliveInterval = ttl / 3
	faultLead         = 200 * time.Millisecond
	oftenDelay        = keepAliveInterval%(ttl/10) - faultLead

	newcomerDelay = 500 * time.Millisecond // after the fault
	newcomerGap   = 60 * time.Millisecond  // between two starts, so that they do not wait for the cores
	newcomerLimit = 5 * time.Second        // after the cluster's recovery
	movingTime    = 8 * time.Second        // in which all clients leave the victim
	pauseLimit    = 5 * time.Second        // an election with a split vote, or a hand-over from a slow disk
	voteOutLimit  = 9 * time.Second        // the same after the stall limit
	longestWatch  = 3 * ttl                // of a cluster that does not recover
	checkInterval = 250 * time.Millisecond
)

// The election that observers follow, and the values of its two leaders.
const electionName, firstLeader, secondLeader = "election", "first", "second"

// A row is one fault of one member, in a cluster of its own, with all clients and ways.
//
// The test has two sessions. The gate holds the locks of the waiters, and leads the election. The rival waits behind the
// holders and the gate's candidate. After the fault, the gate closes.
type row struct {
	fault
	atLeader bool

	t          *testing.T
	log        *log
	background sync.WaitGroup // its goroutines end with the context of t

	network  *clustertest.Network
	names    *clustertest.Names
	cluster  *clustertest.Cluster
	victim   *clustertest.Member
	others   []*clustertest.Member
	rest     *clustertest.Client // uses the others
	caFile   string
	services int // addresses of the balancer
	jvm      *driver

	removeRoutes func() // removes the packet filters of pinToVictim or route

	gate, rival string
	contenders  []*contender
	pauses      pauses
	day         day // only in an ordinary row

	findings []finding
	complete bool
}

// run runs the row. It holds busy while it needs the cores: from its start until the clients have left the victim.
func (r *row) run(t *testing.T, clients []client, busy *sync.Mutex) {
	r.t, r.log = t, &log{}
	busy.Lock()
	calm := sync.OnceFunc(busy.Unlock)
	defer calm()
	begun := r.arrange(clients)
	r.startProbes()
	at := begun.Add(keepAliveInterval - faultLead)
	for time.Now().After(at) { // the machine is slow
		at = at.Add(keepAliveInterval)
	}
	if r.ordinary {
		clustertest.Sleep(t, time.Until(at)-faultLead)
		r.beginDay()
	}
	clustertest.Sleep(t, time.Until(at))
	r.strike()
	if r.ordinary {
		calm() // no client has to move
	}
	time.AfterFunc(movingTime+r.lookupTime(), calm)
	r.watchHolders()
	r.judgeHolders()
	if r.ordinary {
		r.endDay()
	}
	r.openGate()
	r.judgeNewcomers()
	r.report()
}

// arrange starts everything but the newcomers, with all clients at the victim. It returns when the holders began.
func (r *row) arrange(clients []client) (begun time.Time) {
	leader := r.startCluster()
	r.pinToVictim()
	r.caFile = r.startProxies()
	r.prepareContenders(clients)
	r.gate, r.rival = r.openSession(), r.openSession()
	for _, candidate := range [][2]string{{r.gate, firstLeader}, {r.rival, secondLeader}} {
		body := map[string]any{"session": candidate[0], "value": candidate[1], "request_id": clustertest.RequestID()}
		r.require(r.rest.Do(r.t.Context(), http.MethodPost, "/v1/elections/"+electionName+"/enqueue", body, 0, &struct{}{}))
	}
	for c := range r.with(waiter) {
		r.enqueue(c, r.gate)
	}
	for c := range r.with(waiter, deposed, observer) { // one by one, so that another row keeps its share of the machine
		c.begin()
		r.awaitReady(c)
	}
	begun = time.Now()
	for _, often := range []bool{false, true} {
		for c := range r.with(holder) {
			if c.client.often == often {
				c.begin()
			}
		}
		clustertest.Sleep(r.t, time.Until(begun.Add(oftenDelay)))
	}
	for c := range r.with(holder, deposed) {
		r.awaitReady(c)
		r.enqueue(c, r.rival)
	}
	r.route()
	r.makeLeader(leader)
	return begun
}

func (r *row) makeLeader(leader *clustertest.Member) {
	if r.cluster.WaitLeader(r.t) != leader {
		r.cluster.MustRun(r.t, "member", "move-leader", leader.Name)
	}
}

func (r *row) startCluster() (leader *clustertest.Member) {
	t, options := r.t, r.fault.names
	options.Servers = max(options.Servers, 1)
	r.network = clustertest.NewNetwork(t, 3)
	r.names = r.network.UseNames(t, options)
	// In memory, so that only the fault makes a disk slow.
	r.cluster = clustertest.Start(t, 3, clustertest.Options{Network: r.network, DataDir: clustertest.MountSmallDisk(t, "2g")})
	logs := t.ArtifactDir()
	t.Cleanup(func() {
		r.background.Wait()
		r.require(os.WriteFile(filepath.Join(logs, "clients.log"), []byte(r.log.String()), 0o644))
		for _, m := range r.cluster.Members {
			r.require(os.WriteFile(filepath.Join(logs, m.Name+".log"), []byte(m.Log(t)), 0o644))
		}
	})
	leader = r.cluster.WaitLeader(t)
	r.victim = leader
	if !r.atLeader {
		r.victim = r.cluster.Others(leader)[0]
	}
	r.others = r.cluster.Others(r.victim)
	r.rest = r.cluster.Client(clustertest.ClientOptions{
		Endpoints: []string{r.others[0].URL(), r.others[1].URL()}, AttemptTimeout: 2 * time.Second,
	})
	t.Cleanup(r.rest.Close)
	r.log.add(byTest, "%s leads, and %s will fail", leader.Name, r.victim.Name)
	return leader
}

func (r *row) prepareContenders(clients []client) {
	for _, w := range ways() {
		for _, client := range clients {
			for _, role := range client.roles {
				if client.zooKeeper && w.proxy || role == deposed && !r.largeWrite {
					continue
				}
				c := &contender{row: r, client: client, way: w, role: role, endpoints: w.endpoints(r, client.zooKeeper)}
				c.name = fmt.Sprintf("%s-%s-%s", w.name, client.name, role)
				client.prepare(c)
				r.contenders = append(r.contenders, c)
			}
		}
	}
}

// awaitReady waits until a contender holds, waits or observes.
func (r *row) awaitReady(c *contender) {
	clustertest.Eventually(r.t, clustertest.WaitTimeout, c.name+" is ready", func() bool {
		s := c.now()
		if s.ended != "" {
			r.t.Fatalf("%s has failed before the fault: %s\n%s", c.name, s.ended, r.log.tail(c.name))
		}
		c.queued = s.token
		if c.role == waiter {
			queue, err := r.rest.Queue(r.t.Context(), c.name)
			r.require(err)
			for _, entry := range queue.Waiters {
				c.queued = entry.Token
			}
		}
		return c.queued != 0 || s.observes
	})
}

// strike injects the fault, and starts the newcomers and the writes.
func (r *row) strike() {
	r.background.Go(func() {
		clustertest.Sleep(r.t, newcomerDelay)
		for c := range r.with(newcomer) {
			c.update(func(s *state) { s.begun = time.Now() })
			c.begin()
			clustertest.Sleep(r.t, newcomerGap)
		}
	})
	r.log.add(byTest, "the fault begins")
	if r.silentDNS {
		r.names.SilenceFirst()
	}
	r.inject(r)
	r.log.add(byTest, "the fault is in place")
	if !r.largeWrite {
		return
	}
	for _, m := range r.cluster.Members {
		if m == r.victim && !r.atLeader {
			continue // see startProbes
		}
		writer := r.cluster.Client(clustertest.ClientOptions{Endpoints: []string{m.URL()}, AttemptTimeout: time.Second, NoRetry: true})
		r.t.Cleanup(writer.Close)
		value := map[string]any{"text": strings.Repeat("x", 2000)}
		r.every(time.Second, func() { _ = writer.Do(r.t.Context(), http.MethodPut, "/v1/data/"+m.Name, value, 0, &struct{}{}) }) // many fail
	}
	r.background.Go(func() {
		clustertest.Sleep(r.t, time.Second) // the victim has missed a value by then
		for c := range r.with(deposed) {
			body := map[string]any{"force": true, "token": c.queued}
			err := r.rest.Do(r.t.Context(), http.MethodPost, "/v1/locks/"+c.name+"/release", body, 0, &struct{}{})
			r.log.add(c.name, "is released by force: %v", err)
		}
	})
}

func (r *row) openSession() string {
	info, err := r.rest.OpenSession(r.t.Context(), 10*time.Minute)
	r.require(err)
	return info.Session
}

func (r *row) enqueue(c *contender, session string) {
	_, err := r.rest.Enqueue(r.t.Context(), c.name, clustertest.Acquire{Session: session})
	r.require(err)
}

// with iterates over the contenders that have one of the roles.
func (r *row) with(roles ...role) func(func(*contender) bool) {
	return slices.Values(slices.DeleteFunc(slices.Clone(r.contenders), func(c *contender) bool { return !slices.Contains(roles, c.role) }))
}

// machine returns the victim's namespace.
func (r *row) machine() *clustertest.Namespace { return r.machineOf(r.victim) }

func (r *row) machineOf(m *clustertest.Member) *clustertest.Namespace {
	return r.network.Members[slices.Index(r.cluster.Members, m)]
}

// every calls f in the background, now and at each interval, until the row ends.
func (r *row) every(interval time.Duration, f func()) {
	r.background.Go(func() {
		clustertest.PollEvery(r.t.Context(), interval, func() bool {
			f()
			return false
		})
	})
}

// within returns a context for the test's own requests, which a cluster that does not recover never answers.
func (r *row) within(timeout time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(r.t.Context(), timeout)
}

func (r *row) require(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}
