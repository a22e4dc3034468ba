package sidecar

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
	"github.com/lockkeeper/lockkeeper/internal/network/restframe"
)

// sendAttempt sends a request once. If the sidecar has chosen the request's id, it numbers the attempts, so that one which
// arrives late does not acquire again.
func (u *upstream) sendAttempt(ctx context.Context, p *proxyRequest) (*memberResponse, error) {
	client, err := u.awaitClient(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", restframe.ErrNotSent, err)
	}
	resp, err := client.Forward(ctx, nextAttempt(*p))
	if p.attemptFields != nil && !errors.Is(err, restframe.ErrNotSent) {
		p.attempts++
	}
	return &memberResponse{status: resp.Status, header: resp.Header, body: resp.Body, epoch: resp.Epoch}, err
}

// nextAttempt returns the frame of the next attempt, for which it changes its copy of the request.
func nextAttempt(p proxyRequest) restframe.Request {
	p.shortenWait()
	if p.attemptFields != nil {
		p.add("attempt", p.attempts+1)
		for name, value := range p.attemptFields {
			p.add(name, value)
		}
	}
	r := restframe.Request{
		Method: p.method, URI: p.path, Header: p.header, Body: p.body, Rank: p.rank(), OnEvents: p.onEvents,
		Deadline: p.retryEnd, TestsMember: p.repeatable() && !p.inDoubt, // a retry waits, because all members may be slow
	}
	if p.query != "" {
		r.URI += "?" + p.query
	}
	if p.session != "" {
		r.Agent = memberhttp.SidecarAgent + p.session
	}
	return r
}

// hasEndedUnseen reports whether a member rejects a retry because an earlier attempt has ended the request, as a refusal
// does. The application does not know the request's id, so that response would mean nothing to it.
func (p *proxyRequest) hasEndedUnseen(resp *memberResponse) bool {
	var problem struct{ Code string }
	return p.attempts > 1 && resp.status == http.StatusConflict &&
		json.Unmarshal(resp.body, &problem) == nil && problem.Code == "request_ended"
}
