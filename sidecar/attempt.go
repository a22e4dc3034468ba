package sidecar

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"github.com/lockkeeper/lockkeeper/internal/restframe"
)

// sendAttempt sends a request once. If the sidecar has chosen the request's id, it numbers the attempts, so that one which
// arrives late does not acquire again.
func (u *upstream) sendAttempt(ctx context.Context, p *proxyRequest) (*memberResponse, error) {
	attempt := *p
	attempt.shortenWait()
	if p.attemptFields != nil {
		attempt.add("attempt", p.attempts+1)
		for name, value := range p.attemptFields {
			attempt.add(name, value)
		}
	}
	resp, err := u.send(ctx, &attempt)
	if p.attemptFields != nil && !errors.Is(err, restframe.ErrNotSent) {
		p.attempts++
	}
	return resp, err
}

// hasEndedUnseen reports whether a member rejects a retry because an earlier attempt has ended the request, as a refusal
// does. The application does not know the request's id, so that response would mean nothing to it.
func (p *proxyRequest) hasEndedUnseen(resp *memberResponse) bool {
	var problem struct{ Code string }
	return p.attempts > 1 && resp.status == http.StatusConflict &&
		json.Unmarshal(resp.body, &problem) == nil && problem.Code == "request_ended"
}
