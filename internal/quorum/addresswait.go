package quorum

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"

	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/internal/text/shell"
)

// awaitStoredAddress blocks until a request to the stored address of self arrives at this process, or ctx ends. Call it before
// etcd starts, so that a copy of a data directory never votes.
func (r *resolvedConfig) awaitStoredAddress(ctx context.Context, self *membership.Member) error {
	transport, err := r.peerTransport()
	if err != nil {
		return err
	}
	transport.DisableKeepAlives = true // a name may lead elsewhere at the next attempt
	path := "/lockkeeper/self/" + rand.Text()
	var arrived atomic.Bool
	stop, err := r.serveBeforeEtcd("GET "+path, func(http.ResponseWriter, *http.Request) { arrived.Store(true) })
	if err != nil {
		return err
	}
	defer stop()
	reporter := r.newWaitReporter(func(a AwaitedMember, _ slog.Level) {
		r.Logger.Warn("waiting, because the peer address has changed", "problem", a.Problem, "advice", a.Fix)
	})
	defer reporter.done()
	taken := false // stays true, so that the advice does not remove an original that only restarts
	for {
		err := fetch(ctx, transport, self.PeerURLs[0]+path)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case arrived.Load():
			return nil
		}
		taken = taken || err == nil
		if taken {
			reporter.report([]AwaitedMember{r.explainCopy(self)})
		} else {
			reporter.report([]AwaitedMember{r.explainChange(self, err)})
		}
		clock.Sleep(ctx, quietPeriod)
	}
}

// fetch returns nil if a server responds to a GET of url, with any status.
func fetch(ctx context.Context, transport *http.Transport, url string) error {
	ctx, cancel := context.WithTimeoutCause(ctx, foundingTimeout, errors.New("no answer in time"))
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

// explainCopy describes the wait of a member at whose stored address another process answers. It must not advise a removal,
// which would hit the original. The data may also be no copy, as after a swap of two members' addresses. And a clone of the
// first member may lack Join, without which an empty directory would become a second cluster.
func (r *resolvedConfig) explainCopy(self *membership.Member) AwaitedMember {
	return r.awaitedSelf(self, "another process has answered there, so the data directory may be a copy of that member's",
		"start a copy with an empty --data-dir, its own --name and --join; if this is no copy, keep the data, and undo the change")
}

// sourceAddress matches the part of a network error that differs with each attempt, as in "read tcp 192.0.2.1:40123->192.0.2.2:2380".
var sourceAddress = regexp.MustCompile(`\S+->`)

// explainChange describes the wait of a member whose request to its stored address has failed with err.
func (r *resolvedConfig) explainChange(self *membership.Member, err error) AwaitedMember {
	stored := self.PeerURLs[0]
	if !strings.HasPrefix(stored, r.peerAdvertise.Scheme+":") {
		return r.awaitedSelf(self, "TLS between members cannot be turned on or off in a rolling restart",
			"undo the change of TLS, and see 'lockkeeper manual members'")
	}
	return r.awaitedSelf(self, "that address does not lead to this process: "+sourceAddress.ReplaceAllString(err.Error(), ""),
		fmt.Sprintf("undo the change; or set --advertise-peer %s, if the others reach this member's --peer-listen there; "+
			"or, unless its data is a copy, replace the member: run %s at another member, and once that has succeeded, start this one with an empty --data-dir and --join",
			shell.Quote(hostOf(stored)), shell.Lockkeeper("member remove", cmp.Or(self.Name, hexID(self.ID)))))
}

// awaitedSelf returns the report of a member that waits for its own stored address.
func (r *resolvedConfig) awaitedSelf(self *membership.Member, problem, fix string) AwaitedMember {
	return AwaitedMember{
		Name: r.Name, Address: self.PeerURLs[0], Fix: fix,
		Problem: fmt.Sprintf("this member now has the peer address %v, but the others dial %s, and %s", r.peerAdvertise, self.PeerURLs[0], problem),
	}
}
