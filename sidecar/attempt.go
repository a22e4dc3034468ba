package sidecar

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
)

// sendAttempt sends a request to one member. If the sidecar has chosen the request's id, it numbers the attempts, so
// that one which arrives late does not acquire again. A member of an earlier version rejects these fields without doing
// anything, and gets the request again without them.
func (u *upstream) sendAttempt(ctx context.Context, endpoint string, p *proxyRequest) (*memberResponse, error) {
	if p.attemptFields == nil {
		return u.sendUntilFailover(ctx, endpoint, p)
	}
	p.attempts++
	numbered, add := *p, maps.Clone(p.attemptFields)
	add["attempt"] = p.attempts
	maps.DeleteFunc(add, func(name string, _ any) bool { return p.has(name) })
	for name, value := range add {
		numbered.add(name, value)
	}
	resp, err := u.sendUntilFailover(ctx, endpoint, &numbered)
	var problem struct{ Field string }
	if err == nil && resp.status == http.StatusBadRequest && json.Unmarshal(resp.body, &problem) == nil && add[problem.Field] != nil {
		return u.sendUntilFailover(ctx, endpoint, p)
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
