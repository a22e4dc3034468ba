package quorum

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/lockkeeper/lockkeeper/internal/model/health"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// A change of leader helps only if other members are better off. A fitness test shows that: the member gets large
// packets and sends some, has the entries up to a given index, and times a write to its disk.

// largeMessageBytes fills the packets of any network, also jumbo frames. A link with a wrong MTU passes only small ones.
const largeMessageBytes = 20 << 10

// A fitnessTest is the request of fitnessMethod, and a fitness its answer.
type (
	fitnessTest struct {
		Index   uint64 `json:"index"`   // of an entry that the member must apply before it answers
		Suspect uint64 `json:"suspect"` // a leader that the member must want to vote out; 0: none
		Padding string `json:"padding"`
	}
	fitness struct {
		Write   time.Duration `json:"write"`
		Padding string        `json:"padding"`
		member  MemberInfo
	}
)

// testVoters tests all other voters except the suspect, and sends the results of those that pass. The channel is closed when all
// have answered, or ctx has ended.
func (m *Member) testVoters(ctx context.Context, test fitnessTest) <-chan fitness {
	test.Padding = strings.Repeat("x", largeMessageBytes)
	members := m.Members()
	results := make(chan fitness, len(members))
	var wg sync.WaitGroup
	for _, info := range members {
		if info.Self || info.Learner || info.ID == test.Suspect || len(info.ClientURLs) == 0 {
			continue
		}
		wg.Go(func() {
			result := fitness{member: info}
			address, err := url.Parse(info.ClientURLs[0])
			if err == nil {
				err = m.cfg.call(ctx, address, addressee(hexID(info.ID)), fitnessMethod, test, &result)
			}
			if err != nil {
				m.log.Debug("a member has failed the fitness test", "name", info.Name, "err", err)
				return
			}
			results <- result
		})
	}
	go func() { // ends with the calls
		wg.Wait()
		close(results)
	}()
	return results
}

func (m *Member) handleFitnessTest(ctx context.Context, body []byte) (*fitness, error) {
	var test fitnessTest
	if err := json.Unmarshal(body, &test); err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "fitness test: %v", err)
	}
	select {
	case <-m.ready:
	default:
		return nil, status.Error(codes.Unavailable, "member is starting")
	}
	// This member's own connection to the suspect may not have carried a large packet yet. A probe that outlasts the call counts for the next.
	if test.Suspect != 0 && m.suspect.Load() != test.Suspect && !m.ProbeLeader(m.ctx, test.Suspect) {
		return nil, status.Error(codes.FailedPrecondition, "member finds no fault with the leader")
	}
	if test.Suspect == 0 {
		m.searches.Add(1)
	}
	took, err := m.TestWrite()
	if err != nil {
		return nil, err
	}
	for m.server.AppliedIndex() < test.Index {
		if !clock.Sleep(ctx, commitRetryInterval) {
			return nil, fmt.Errorf("wait for entry %d: %w", test.Index, context.Cause(ctx))
		}
	}
	return &fitness{Write: took, Padding: test.Padding}, nil
}

// TestWrite waits for one small write to the disk, and returns its time.
func (m *Member) TestWrite() (time.Duration, error) {
	once, cancel := context.WithCancel(context.Background())
	cancel()
	took, _, err := m.MeasureDisk(once)
	if took <= health.SlowFsync {
		m.handedOver.Store(false)
	}
	return took, err
}
