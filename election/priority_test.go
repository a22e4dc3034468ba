package election_test

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/election"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// A requestRecorder is a [election.Subscriber] that sends the requests to a channel.
type requestRecorder chan election.HandOverRequest

func (c requestRecorder) HandOverRequested(r election.HandOverRequest) { c <- r }

// The request names the waiting candidate with the highest priority. A new leader receives it, too.
func TestLeaderReceivesHandOverRequests(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	requests := make(requestRecorder, 100)
	m.Elections.AddSubscriber(requests)
	s := session(t, m)
	first := lead(t, m, candidate("n", s, "0", 0))
	five := enqueue(t, m, candidate("n", s, "5", 5))
	if a := membertest.Receive(t, "a request to hand over", requests); a.Token != first.Token || a.Candidate.Token != five.Token || a.Candidate.Priority != 5 || a.Session != s || a.Name != "n" {
		t.Errorf("request = %+v", a)
	}
	enqueue(t, m, candidate("n", s, "4", 4))
	enqueue(t, m, candidate("n", s, "5 again", 5))
	nine := enqueue(t, m, candidate("n", s, "9", 9))
	if a := membertest.Receive(t, "a request to hand over", requests); a.Candidate.Token != nine.Token {
		t.Errorf("request = %+v; want the candidate with the highest priority", a)
	}
	if got := m.Elections.HandOverRequests(s, 10); len(got) != 1 || got[0].Candidate.Token != nine.Token || got[0].Token != first.Token {
		t.Errorf("requests for the session = %+v", got)
	}
	// The candidate with priority 5 arrived first, so it leads next. It also receives a request.
	if _, err := m.Locks.Release(patient(t), lock.Release{Name: "n", Session: s, Token: first.Token}); err != nil {
		t.Fatal(err)
	}
	if a := membertest.Receive(t, "a request to hand over", requests); a.Token != five.Token || a.Candidate.Token != nine.Token {
		t.Errorf("request = %+v", a)
	}
	if _, err := handOver(t, m, s, five.Token, nine.Token); err != nil {
		t.Fatal(err)
	}
	if got := m.Elections.HandOverRequests(s, 10); len(got) != 0 {
		t.Errorf("requests = %+v; want none for the leader with the highest priority", got)
	}
	select {
	case a := <-requests:
		t.Errorf("request = %+v", a)
	default:
	}
}
