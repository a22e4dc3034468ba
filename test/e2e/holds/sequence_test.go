//go:build linux

package holds

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A mode selects which of the two ways to learn of a loss a sequence tests. The other one is off.
type mode struct {
	name        string
	dropsPushes bool // else the member never sees the holds that a keepalive asks it to confirm
	ttl         time.Duration
	patience    time.Duration // after which a hold that the cluster lacks is a dispute
}

var (
	onlyPushes        = mode{name: "no confirmations", ttl: 10 * time.Second, patience: time.Second}
	onlyConfirmations = mode{name: "no pushes", dropsPushes: true, ttl: 3 * time.Second, patience: 5 * time.Second}
)

// A recipe is a set of the kinds of names that a sequence or an action uses.
type recipe uint8

const (
	locks recipe = 1 << iota
	semaphores
	elections
	barriers

	queues     = locks | semaphores | elections
	allRecipes = queues | barriers
)

// An action is a kind of step. Its name is that of a method of the SDK, a REST route or a fault.
type action struct {
	name    string
	recipes recipe // it applies to a sequence with one of them
	weight  int

	// take runs with sequence.mu held. It chooses the arguments and starts a call, unless it finds nothing to apply to.
	take func(*sequence)
}

var (
	actions        = slices.Concat(sdkActions, applicationActions)
	sdkActions     = slices.Concat(acquireActions, endActions, foreignActions, foreignEndActions, faultActions)
	sidecarActions = slices.Concat(applicationActions, foreignEndActions, faultActions)
)

// sidecarInterval makes every seventh sequence that of an application behind a sidecar. It is odd, so these have both modes.
const sidecarInterval = 7

// A sequence is a program with a client and names of its own, and the random steps that it and other clients take.
// The steps depend on the seed and the number, and on the timing of earlier steps' results.
type sequence struct {
	*run
	number  int
	start   time.Duration // since the run began
	mode    mode
	grace   graceChoice
	recipes recipe
	actions []action
	prefix  string
	calm    int32  // the value of run.restarts for as long as no member restarts during the sequence
	yield   func() // lets another sequence start
	trace   *trace
	proxy   *proxy
	rest    *clustertest.Client // repeats a request at the next member
	running sync.WaitGroup

	mu      sync.Mutex
	random  *rand.Rand
	weights []int // of each of actions
	steps   int
	action  string // of the current step
	subject int64  // the token that the previous step was about
	wrong   error  // the answers that the cluster's state contradicts
	program
	app *application // nil: the program uses the SDK
}

func newSequence(r *run, id, only int, yield func()) *sequence {
	if r.sidecars {
		id *= sidecarInterval
	}
	number := cmp.Or(only, id)
	s := &sequence{
		run: r, number: number, start: time.Since(r.began), mode: onlyPushes, prefix: fmt.Sprintf("s%d/", id), yield: yield,
		trace: &trace{began: time.Now()}, random: rand.New(rand.NewPCG(r.seed, uint64(number))), program: newProgram(),
	}
	s.calm = r.restarts.Load() &^ 1
	if number%4 == 0 {
		s.mode = onlyConfirmations
	}
	// Each sequence has few recipes, and prefers some actions. Rare combinations are then frequent in some sequences.
	s.recipes = oneOf(s, locks, locks, semaphores, semaphores, elections, elections, elections, locks|elections, barriers, allRecipes)
	if s.actions = sdkActions; s.usesSidecar() {
		s.actions, s.recipes = sidecarActions, oneOf(s, locks, locks, semaphores, elections, locks|elections)
		s.mode.ttl = onlyConfirmations.ttl // steps wait for its end
	}
	s.grace = randomGrace(s)
	for _, a := range s.actions {
		weight := a.weight * oneOf(s, 0, 1, 1, 4)
		if a.recipes&s.recipes == 0 {
			weight = 0
		}
		s.weights = append(s.weights, weight)
	}
	return s
}

func (s *sequence) usesSidecar() bool { return s.number%sidecarInterval == 0 }

func (s *sequence) String() string {
	return fmt.Sprintf("seed %d, sequence %d (%s, grace %v), which began after %.1f s:",
		s.seed, s.number, s.mode.name, s.grace.length, s.start.Seconds())
}

// play takes the steps and compares both sides now and then. At the end the program gives up everything that it knows
// of, and the cluster must have nothing left.
func (s *sequence) play() error {
	s.proxy = startProxy(s)
	defer s.proxy.close()
	members, first := s.cluster.Endpoints(), s.random.IntN(len(s.cluster.Members))
	s.rest = s.cluster.Client(clustertest.ClientOptions{Endpoints: slices.Concat(members[first:], members[:first])})
	defer s.rest.Close()
	start := func() (func(), error) { return s.stop, s.dial() }
	if s.usesSidecar() {
		start = s.startApplication
	}
	stop, err := start()
	if err != nil {
		return err
	}
	defer stop()
	for range 2 + s.random.IntN(5) {
		for range 2 + s.random.IntN(8) {
			s.step()
		}
		if err := s.compare(func() {}); err != nil {
			return err
		}
	}
	s.trace.add("the program gives up everything")
	return s.compare(s.giveUp)
}

// step takes a random action. It mostly waits for the result, but not for long: the call may wait for a lock.
func (s *sequence) step() {
	s.mu.Lock()
	s.beginSteps()
	before := s.steps
	for tries := 0; s.steps == before && tries < 100; tries++ {
		a := s.randomAction()
		s.action = a.name
		a.take(s)
	}
	calls, overlaps := slices.Clone(s.calls), s.chance(30)
	s.mu.Unlock()
	if overlaps || len(calls) == 0 || calls[len(calls)-1].step != before+1 {
		return
	}
	select {
	case <-calls[len(calls)-1].done:
	case <-time.After(40 * time.Millisecond):
	}
}

func (s *sequence) randomAction() action {
	total := 0
	for _, weight := range s.weights {
		total += weight
	}
	n := s.random.IntN(max(total, 1))
	for i, weight := range s.weights {
		if n -= weight; n < 0 {
			return s.actions[i]
		}
	}
	return oneOf(s, s.actions...)
}

// record counts the current action as a step, and returns its description.
func (s *sequence) record(arguments string) string {
	s.steps++
	text := fmt.Sprintf("#%d %s %s", s.steps, s.action, arguments)
	s.trace.add("%s", text)
	s.run.mu.Lock()
	defer s.run.mu.Unlock()
	s.taken[s.action]++
	return text
}

// tag returns the metadata by which the comparison recognises the entries of the next step.
func (s *sequence) tag() string { return strconv.Itoa(s.steps + 1) }

// A call is a step that has not returned.
type call struct {
	step   int
	text   string
	wait   *wait
	cancel context.CancelFunc
	done   chan struct{}
}

// call runs a call of the SDK as the current step. Its context may end before or during the call. w is nil unless the
// call may wait for other clients.
func (s *sequence) call(arguments string, w *wait, do func(context.Context) error) {
	timeout := time.Hour
	if s.chance(15) {
		timeout = oneOf(s, 0, 100*time.Microsecond, time.Millisecond, 5*time.Millisecond, 50*time.Millisecond)
		arguments += fmt.Sprint(" timeout=", timeout)
	}
	s.launch(arguments, w, timeout, do)
}

func (s *sequence) launch(arguments string, w *wait, timeout time.Duration, do func(context.Context) error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	text := s.record(arguments)
	c := &call{step: s.steps, text: text, wait: w, cancel: cancel, done: make(chan struct{})}
	s.calls = append(s.calls, c)
	s.running.Go(func() {
		defer close(c.done)
		defer cancel()
		err := do(ctx)
		s.trace.add("    #%d returns %v", c.step, err)
		s.locked(func() { s.calls = slices.DeleteFunc(s.calls, func(other *call) bool { return other == c }) })
	})
}

func (s *sequence) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// contradict records an answer that is not true.
func (s *sequence) contradict(format string, args ...any) {
	s.locked(func() { s.contradictLocked(format, args...) })
}

func (s *sequence) contradictLocked(format string, args ...any) {
	s.wrong = errors.Join(s.wrong, fmt.Errorf(format, args...))
}

func (s *sequence) chance(percent int) bool { return s.random.IntN(100) < percent }

func oneOf[T any](s *sequence, values ...T) T { return values[s.random.IntN(len(values))] }

// about returns the function of an action that applies to one element of a list. It prefers the subject of the previous
// step, and then the latest elements.
func about[T interface{ token() int64 }](list func(*sequence) []T, take func(*sequence, T)) func(*sequence) {
	return func(s *sequence) {
		all := list(s)
		if len(all) == 0 {
			return
		}
		same := where(all, func(x T) bool { return x.token() == s.subject })
		switch {
		case len(same) > 0 && s.chance(40):
			all = same
		case s.chance(50):
			all = all[max(len(all)-2, 0):]
		}
		chosen := oneOf(s, all...)
		s.subject = chosen.token()
		take(s, chosen)
	}
}

func where[T any](list []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), func(x T) bool { return !keep(x) })
}

// name returns one of the sequence's names for a recipe. Locks and elections sometimes share a queue.
func (s *sequence) name(r recipe) string {
	switch {
	case r == semaphores:
		return s.prefix + "semaphore"
	case r == barriers:
		return s.prefix + "barrier"
	case r == elections && s.recipes != locks|elections:
		return s.prefix + "election"
	}
	return s.prefix + oneOf(s, "a", "a", "b")
}

// text returns a value, an owner or a reason. Most look like the data that members store in a znode.
func (s *sequence) text() string {
	return oneOf(s, "", "plain", "192.0.2.7:8080", `[{"entries":["a","b"]}]`, `"entries":["0123456789abcdef","b"]`,
		`{"entries":["0123456789abcdef+1","b"]}`, `{"door":"rest"}`, `{"door":"stream"}`, `{"owner":"x","door":"zookeeper"}`,
		`{"permits":2}`, `[{"permits":2,"priority":9}]`, `{"election":true}`, `{}`, `{`, `","door":"rest`, "_c_0-__READ__0000000000")
}

// A trace lists the steps, their results and the frames of a sequence.
type trace struct {
	began time.Time

	mu   sync.Mutex
	text []byte
}

func (t *trace) add(format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text = fmt.Appendf(t.text, "%7.3f %s\n", time.Since(t.began).Seconds(), fmt.Sprintf(format, args...))
}

// Write adds the log of a sidecar.
func (t *trace) Write(text []byte) (int, error) {
	t.add("        %s", bytes.TrimSpace(text))
	return len(text), nil
}

func (t *trace) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.text)
}
