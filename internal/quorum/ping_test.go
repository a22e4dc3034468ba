package quorum_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
	"github.com/lockkeeper/lockkeeper/test/kit/relaytest"
)

// whenAllAnswer repeats a change after that refusal, which changes nothing: on a busy machine, a voter can answer too late.
// It returns the last error.
func whenAllAnswer(t *testing.T, refusal error, change func(context.Context) error) (err error) {
	ctx := membertest.Context(t, poll.Timeout)
	poll.Until(ctx, 100*time.Millisecond, func() bool {
		err = change(ctx)
		return !errors.Is(err, refusal)
	})
	return err
}

// removeWhenAllAnswer removes a member without force.
func removeWhenAllAnswer(t *testing.T, at *quorum.Member, id uint64) error {
	return whenAllAnswer(t, quorum.ErrLosesQuorum, func(ctx context.Context) error { return at.RemoveMember(ctx, id, false) })
}

// The handshakes with a distant or busy member can take more than a second.
func TestVoterWithASlowHandshakeAnswers(t *testing.T) {
	t.Parallel()
	configs := quorumtest.Configs(t, 3)
	for i := range configs {
		configs[i].Election = 3 * time.Second
	}
	target := strings.TrimPrefix(configs[1].ClientURL, "http://")
	late := relaytest.StartFunc(t, func(ctx context.Context) (net.Conn, error) {
		clock.Sleep(ctx, 1200*time.Millisecond)
		return new(net.Dialer).DialContext(ctx, "tcp", target)
	})
	configs[1].AdvertiseClientURL = "http://" + late.Address
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	if err := removeWhenAllAnswer(t, members[0], members[2].ID()); err != nil {
		t.Error(err)
	}
}
