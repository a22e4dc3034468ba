package restclient

import (
	"context"
	"encoding/json"
	"io"
	"net/http"

	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
)

// A Probe is the result of GET /healthz or GET /readyz at one member.
type Probe struct {
	Endpoint string `json:"endpoint"`
	Status   string `json:"status"` // as the member reports it, or "unreachable"
	Reason   string `json:"reason,omitempty"`
	OK       bool   `json:"-"`
	Member   string `json:"-"` // its name, only in /readyz
	cluster  string // id of the member's cluster, only in /readyz; empty: not reported

	WaitingFor json.RawMessage `json:"-"` // the members that it waits for before it can start, only in /readyz
}

// Probe asks one member for its health. Status 503 is a valid answer: the member is not ready.
func (c *Client) Probe(ctx context.Context, endpoint, path string) Probe {
	p := Probe{Endpoint: endpoint, Status: "unreachable"}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, memberhttp.URL(endpoint)+path, nil)
	if err != nil {
		p.Reason = err.Error()
		return p
	}
	resp, err := c.send(req)
	if err != nil {
		p.Reason = err.Error()
		return p
	}
	defer resp.Body.Close()
	response, err := io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes))
	if err != nil {
		p.Reason = plainError(err).Error()
		return p
	}
	var answer struct {
		Status, Reason, Member, Cluster string
		WaitingFor                      json.RawMessage `json:"waiting_for"`
	}
	if json.Unmarshal(response, &answer) != nil || answer.Status == "" {
		p.Reason = c.readProblem(endpoint, resp, response).Error()
		return p
	}
	p.Status, p.Reason, p.cluster, p.OK = answer.Status, answer.Reason, answer.Cluster, resp.StatusCode == http.StatusOK
	p.Member, p.WaitingFor = answer.Member, answer.WaitingFor
	return p
}
