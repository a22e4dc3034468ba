//go:build linux

package zkclients

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
)

// A restClient is the nativeClient that uses REST. Each request opens its own session. The session outlives
// the test unless the request has a TTL: then the client sends keepalives until the hold is killed.
type restClient struct {
	client   *clustertest.Client
	endpoint string // of a member, for requests whose body is not JSON
}

func newRESTClient(_ *testing.T, c *clustertest.Cluster) nativeClient {
	return &restClient{c.Client(clustertest.ClientOptions{}), c.Endpoints()[0]}
}

func (c *restClient) String() string { return "rest" }

func (c *restClient) acquire(ctx context.Context, name string, req request) (*nativeHold, error) {
	body := map[string]any{"ttl": "2m", "request_id": clustertest.RequestID()}
	set := func(field string, value any, given bool) {
		if given {
			body[field] = value
		}
	}
	set("ttl", req.ttl.String(), req.ttl != 0)
	set("mode", req.mode, req.mode != "")
	set("compat", req.compat, req.compat != "")
	set("owner", req.owner, req.owner != "")
	set("value", req.value, req.value != "")
	set("lock_delay", req.lockDelay.String(), req.lockDelay != 0)
	set("permits", req.permits, req.permits != 0)
	set("limit", req.limit, req.limit != 0)
	set("names", req.allNames(name), req.also != nil)
	wait := time.Duration(0)
	if !req.try {
		wait = 4 * waitTimeout
	}
	set("wait", wait.String(), true)

	path, release := "/v1/locks/"+name, "/release"
	acquire := path + "/acquire"
	switch {
	case req.also != nil:
		path = "/v1/multilocks"
		acquire = path + "/acquire"
	case req.permits != 0:
		path = "/v1/semaphores/" + name
		acquire = path + "/acquire"
	case req.value != "":
		path, release = "/v1/elections/"+name, "/resign"
		acquire = path + "/campaign"
	}
	var got struct {
		clustertest.Hold
		Holds []clustertest.Hold `json:"holds"`
	}
	sent := time.Now()
	err := c.client.Do(ctx, http.MethodPost, acquire, body, wait, &got)
	switch code := clustertest.ErrorCode(err); {
	case code == "lock_held" || code == "no_permits":
		return nil, errHeld
	case err != nil:
		return nil, err
	case req.also != nil && len(got.Holds) != len(req.also)+1:
		return nil, fmt.Errorf("%v and %v return the holds %+v", name, req.also, got.Holds)
	case req.also != nil:
		got.Hold = got.Holds[0]
	}
	if got.State != "held" {
		return nil, fmt.Errorf("%q has the state %q; want held", name, got.State)
	}
	h := &nativeHold{name: name, token: got.Token}
	if req.ttl != 0 {
		h.kill = clustertest.ContinueSession(ctx, c.client, got.Session, time.Duration(got.TTL), sent).StopKeepAlive
	}
	hold := map[string]any{"session": got.Session, "token": got.Token}
	h.release = func(ctx context.Context) error {
		if req.also != nil {
			hold["names"] = req.allNames(name)
		}
		return c.client.Do(ctx, http.MethodPost, path+release, hold, 0, &struct{}{})
	}
	h.handOver = func(ctx context.Context, candidate int64) error {
		body := map[string]any{"session": got.Session, "token": got.Token, "candidate": candidate}
		return c.client.Do(ctx, http.MethodPost, path+"/handover", body, 0, &struct{}{})
	}
	if req.mode == "write" {
		h.downgrade = func(ctx context.Context) error {
			return c.client.Do(ctx, http.MethodPost, path+"/downgrade", hold, 0, &struct{}{})
		}
	}
	return h, nil
}

func (c *restClient) forceRelease(ctx context.Context, name string) error {
	return c.client.Do(ctx, http.MethodPost, "/v1/locks/"+name+"/release", map[string]any{"force": true, "reason": "test"}, 0, &struct{}{})
}

func (c *restClient) leader(ctx context.Context, name string) (string, error) {
	var e struct {
		Leader struct {
			Value string `json:"value"`
		} `json:"leader"`
	}
	err := c.client.Do(ctx, http.MethodGet, "/v1/elections/"+name+"?consistency=linearizable", nil, 0, &e)
	return e.Leader.Value, err
}

func (c *restClient) closeBarrier(ctx context.Context, name string) error {
	return c.client.Do(ctx, http.MethodPut, "/v1/barriers/"+name, nil, 0, &struct{}{})
}

func (c *restClient) openBarrier(ctx context.Context, name string) error {
	return c.client.Do(ctx, http.MethodDelete, "/v1/barriers/"+name, nil, 0, &struct{}{})
}

func (c *restClient) waitBarrier(ctx context.Context, name string) error {
	return c.client.Do(ctx, http.MethodPost, "/v1/barriers/"+name+"/wait", map[string]any{"wait": waitTimeout.String()}, waitTimeout, &struct{}{})
}

func (c *restClient) enterDoubleBarrier(ctx context.Context, name string, count int) (func(context.Context) error, error) {
	var p struct {
		ID      string `json:"id"`
		Session string `json:"session"`
	}
	path := "/v1/double-barriers/" + name
	body := map[string]any{"count": count, "wait": waitTimeout.String(), "ttl": "2m", "id": clustertest.RequestID()}
	if err := c.client.Do(ctx, http.MethodPost, path+"/enter", body, waitTimeout, &p); err != nil {
		return nil, err
	}
	return func(ctx context.Context) error {
		var left struct {
			Participants int `json:"participants"`
		}
		body := map[string]any{"session": p.Session, "id": p.ID, "wait": waitTimeout.String()}
		if err := c.client.Do(ctx, http.MethodPost, path+"/leave", body, waitTimeout, &left); err != nil {
			return err
		}
		if left.Participants != 0 {
			return fmt.Errorf("%d participants are still inside", left.Participants)
		}
		return nil
	}, nil
}

// put sends the data as the body of the request.
func (c *restClient) put(ctx context.Context, path, data, lock string, token int64) error {
	query := url.Values{}
	if lock != "" {
		query.Set("lock", lock)
		query.Set("if_token", fmt.Sprint(token))
	}
	target := c.endpoint + "/v1/data/" + path + "?" + query.Encode()
	resp, err := httpcall.Send(ctx, httpcall.Request{Method: http.MethodPut, URL: target, Body: data})
	switch {
	case err != nil:
		return err
	case resp.StatusCode == http.StatusConflict && bytes.Contains(resp.Body, []byte(`"not_holder"`)):
		return errNotHolder
	case resp.StatusCode != http.StatusOK:
		return fmt.Errorf("%s: %s", resp.Status, resp.Body)
	}
	return nil
}

func (c *restClient) remove(ctx context.Context, path string) error {
	return c.client.Do(ctx, http.MethodDelete, "/v1/data/"+path, nil, 0, &struct{}{})
}
