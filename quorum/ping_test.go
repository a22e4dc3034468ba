package quorum_test

import (
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/clock"
	"github.com/lockkeeper/lockkeeper/internal/testkit/membertest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/poll"
	"github.com/lockkeeper/lockkeeper/internal/testkit/quorumtest"
	"github.com/lockkeeper/lockkeeper/quorum"
)

// removeWhenAllAnswer removes a member without force. It repeats after a refusal of the quorum check, which changes nothing:
// on a busy machine, a voter can answer too late. It returns the last error.
func removeWhenAllAnswer(t *testing.T, at *quorum.Member, id uint64) (err error) {
	ctx := membertest.Context(t, poll.Timeout)
	poll.Until(ctx, 100*time.Millisecond, func() bool {
		err = at.RemoveMember(ctx, id, false)
		return !errors.Is(err, quorum.ErrLosesQuorum)
	})
	return err
}

// startLateRelay returns an address that forwards each connection to target after the delay.
func startLateRelay(t *testing.T, target string, delay time.Duration) string {
	t.Helper()
	l, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	forward := func(from net.Conn) {
		defer func() { _ = from.Close() }()
		clock.Sleep(t.Context(), delay)
		to, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", target)
		if err != nil {
			return
		}
		wg.Go(func() {
			_, _ = io.Copy(to, from)
			_ = to.Close()
		})
		_, _ = io.Copy(from, to)
	}
	wg.Go(func() {
		for from, err := l.Accept(); err == nil; from, err = l.Accept() {
			wg.Go(func() { forward(from) })
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		wg.Wait()
	})
	return l.Addr().String()
}

// The handshakes with a distant or busy member can take more than a second.
func TestVoterWithASlowHandshakeAnswers(t *testing.T) {
	t.Parallel()
	configs := quorumtest.Configs(t, 3)
	for i := range configs {
		configs[i].Election = 3 * time.Second
	}
	configs[1].AdvertiseClientURL = "http://" + startLateRelay(t, strings.TrimPrefix(configs[1].ClientURL, "http://"), 1200*time.Millisecond)
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	if err := removeWhenAllAnswer(t, members[0], members[2].ID()); err != nil {
		t.Error(err)
	}
}
