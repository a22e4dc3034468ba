//go:build linux

package faults

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// leaderScript is the command that a candidate runs while it leads. It records its token in a journal: after
// "leads", or after "two" if the previous leader's process is still alive.
const leaderScript = `if kill -0 "$(cat $DIR/pid)" 2> /dev/null; then echo two $LOCKKEEPER_TOKEN; else echo leads $LOCKKEEPER_TOKEN; fi >> $DIR/journal; echo $$ > $DIR/pid; exec sleep 1000`

// candidates are processes of "lockkeeper elect" that campaign in one election. A process must not lead while
// the previous leader's process is alive, tokens must grow, and an observer must never see an older term
// after a newer one.
type candidates struct {
	cluster   *clustertest.Cluster
	dir       string
	election  *sdk.Election
	processes map[string]*lockProcess // by their proclaimed values

	ctx      context.Context // ends the observation
	cancel   context.CancelFunc
	observed func() map[sdk.LeaderState]int // waits for the end of the observation, and returns how often each state was reported
}

// terms returns the tokens in the journal. It fails the test if two processes led at once or a token did not
// grow.
func (e *candidates) terms(t *testing.T) (tokens []int64) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(e.dir, "journal"))
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		var word string
		var token int64
		if _, err := fmt.Sscan(line, &word, &token); err != nil {
			return tokens // the process is still writing this line
		}
		if word != "leads" {
			t.Errorf("the previous leader's process was alive when term %d began", token)
		}
		if n := len(tokens); n > 0 && token <= tokens[n-1] {
			t.Errorf("term %d began after term %d", token, tokens[n-1])
		}
		tokens = append(tokens, token)
	}
	return tokens
}

// startCandidates starts three candidates and an observer.
func startCandidates(t *testing.T, c *clustertest.Cluster) *candidates {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 4*clustertest.WaitTimeout)
	e := &candidates{cluster: c, dir: t.TempDir(), processes: map[string]*lockProcess{}, election: dial(t, c.Endpoints()).Election("histories/elect"), ctx: ctx, cancel: cancel}
	for _, value := range []string{"a", "b", "c"} {
		e.add(t, value)
	}
	e.observed = observeLeaders(ctx, t, e.election)
	return e
}

func (e *candidates) add(t *testing.T, value string) {
	t.Helper()
	script := "DIR=" + e.dir + "; " + leaderScript
	e.processes[value] = runVerb(t, e.cluster, "elect", e.election.Name(), script, "--value", value, "--ttl", "8s", "--again")
}

// killLeader kills the process that leads with the token and returns its value. It starts another candidate.
func (e *candidates) killLeader(t *testing.T, token int64) (value string) {
	t.Helper()
	return e.replaceLeader(t, token, syscall.SIGKILL)
}

// resignLeader stops the process that leads with the token, and starts another candidate.
func (e *candidates) resignLeader(t *testing.T, token int64) {
	t.Helper()
	e.replaceLeader(t, token, syscall.SIGTERM)
}

// replaceLeader sends a signal to the process that leads with the token, waits for its end, and starts
// another candidate.
func (e *candidates) replaceLeader(t *testing.T, token int64, sig syscall.Signal) (value string) {
	t.Helper()
	value = e.leaderValue(t, token)
	w := e.processes[value]
	w.signal(t, sig)
	<-w.done
	delete(e.processes, value)
	e.add(t, fmt.Sprintf("%s%d", value, len(e.terms(t))))
	return value
}

// checkLatestTerm fails the test if the latest term does not have this token.
func (e *candidates) checkLatestTerm(t *testing.T, token int64) {
	t.Helper()
	if terms := e.terms(t); terms[len(terms)-1] != token {
		t.Errorf("term %d has ended because members were killed; the terms are %d", token, terms)
	}
}

// stop stops all candidates and the observer.
func (e *candidates) stop(t *testing.T) {
	t.Helper()
	for value, w := range e.processes {
		w.signal(t, syscall.SIGTERM)
		<-w.done
		t.Logf("%s exited with code %d", value, w.cmd.ProcessState.ExitCode())
	}
	e.cancel()
	t.Logf("terms: %d; states reported to the observer: %v", e.terms(t), e.observed())
}

// waitTerm waits for the next term after the given number of terms, and returns its token.
func (e *candidates) waitTerm(t *testing.T, ended int) (token int64) {
	t.Helper()
	clustertest.Eventually(t, clustertest.WaitTimeout, "the next term has begun", func() bool {
		terms := e.terms(t)
		if len(terms) <= ended {
			return false
		}
		token = terms[len(terms)-1]
		return true
	})
	return token
}

// leaderValue returns the value of the leader. The leader must have this token.
func (e *candidates) leaderValue(t *testing.T, token int64) (value string) {
	t.Helper()
	leader, err := e.election.Leader(e.ctx)
	if err != nil || int64(leader.Token) != token || e.processes[leader.Value] == nil {
		t.Fatalf("the leader is %+v, %v; want token %d", leader, err, token)
	}
	return leader.Value
}

// observeLeaders observes an election until ctx ends. The returned function waits for that, and returns how
// often each state was reported.
func observeLeaders(ctx context.Context, t *testing.T, election *sdk.Election) (observed func() map[sdk.LeaderState]int) {
	t.Helper()
	o, err := election.Observe(ctx)
	if err != nil {
		t.Fatal(err)
	}
	counts := map[sdk.LeaderState]int{}
	var wg sync.WaitGroup
	wg.Go(func() {
		last := sdk.Token(0)
		for now, err := range o.All(ctx) {
			if err != nil {
				return
			}
			counts[now.State]++
			if now.State != sdk.LeaderKnown {
				continue
			}
			if now.Leader.Token < last {
				t.Errorf("the observer got term %d after term %d", now.Leader.Token, last)
			}
			last = now.Leader.Token
		}
	})
	t.Cleanup(func() { o.Close(); wg.Wait() })
	return func() map[sdk.LeaderState]int { wg.Wait(); return counts }
}
