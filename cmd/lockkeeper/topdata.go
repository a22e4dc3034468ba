package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/restclient"
	"github.com/lockkeeper/lockkeeper/internal/model/notice"
)

// The parts of an [overview], as --json names them.
const (
	partStatus    = "status"
	partNotices   = "notices"
	partWaits     = "longest_waits"
	partPermits   = "longest_semaphore_waits"
	partHolds     = "longest_holds"
	partDeadlocks = "deadlocks"
)

// An overview is the state of a cluster as one member knows it.
type overview struct {
	endpoint string
	time     time.Time // when the member answered, by this machine's clock

	status    status
	notices   noticeList
	waits     lockPage // the first waiter of the first lock has waited longest
	permits   semaphoreWaits
	holds     lockPage // the first lock has been held longest
	deadlocks deadlockList

	answers map[string]json.RawMessage // by part
	missing map[string]string          // why the member did not return a part, by part
}

// A noticeList is the response of GET /v1/notices. A notice is a member's report of trouble.
type noticeList struct {
	Notices []notice.Notice `json:"notices"`
}

// A semaphoreWaits is the response of GET /v1/semaphores?order=waiting.
type semaphoreWaits struct {
	Semaphores []struct {
		Name        string     `json:"name"`
		Limit       int        `json:"limit"`
		InUse       int        `json:"in_use"`
		Waiting     int        `json:"waiting"`
		FirstWaiter queueEntry `json:"first_waiter"`
	} `json:"semaphores"`
}

// document returns the responses of the member, for --json.
func (o *overview) document() any {
	document := map[string]any{"endpoint": o.endpoint, "time": o.time.UTC()}
	for part, answer := range o.answers {
		document[part] = answer
	}
	if len(o.missing) > 0 {
		document["missing"] = o.missing
	}
	return document
}

// getOverview reads the overview of one member. It needs no quorum.
func getOverview(ctx context.Context, c *restclient.Client, endpoint string) (*overview, error) {
	o := &overview{endpoint: endpoint, answers: map[string]json.RawMessage{}, missing: map[string]string{}}
	for _, part := range []struct {
		name, path string
		result     any
	}{
		{partStatus, "/v1/status", &o.status},
		{partNotices, "/v1/notices", &o.notices},
		{partWaits, "/v1/locks?order=waiting&limit=20", &o.waits},
		{partPermits, "/v1/semaphores?order=waiting&limit=20", &o.permits},
		{partHolds, "/v1/locks?order=held&limit=20", &o.holds},
		{partDeadlocks, "/v1/deadlocks?limit=20", &o.deadlocks},
	} {
		answer, err := c.Request(ctx, http.MethodGet, endpoint, part.path, nil)
		if problem, ok := errors.AsType[*restclient.ProblemError](err); ok && part.name != partStatus {
			o.missing[part.name] = problem.Error()
			continue
		}
		if err != nil {
			return nil, err
		}
		if err := json.Unmarshal(answer, part.result); err != nil {
			return nil, fmt.Errorf("%s: read the answer: %w", endpoint, err)
		}
		o.answers[part.name] = answer
	}
	o.time = time.Now()
	return o, nil
}

// An overviewReader reads overviews from the members of a cluster.
type overviewReader struct {
	client  *restclient.Client
	timeout time.Duration // for each overview
	last    int           // index of the latest endpoint that answered and knew a leader
}

// read returns the overview of a member that knows a leader. If no member knows one, it returns that of any
// member. It first asks the member at r.last.
func (r *overviewReader) read(ctx context.Context) (*overview, error) {
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	endpoints := r.client.Endpoints
	var errs []error
	var leaderless *overview
	for i := range endpoints {
		at := (r.last + i) % len(endpoints)
		memberCtx, cancel := restclient.WithShare(ctx, len(endpoints)-i)
		o, err := getOverview(memberCtx, r.client, endpoints[at])
		cancel()
		switch {
		case err == nil && o.status.Leader != "":
			r.last = at
			return o, nil
		case err == nil && leaderless == nil:
			leaderless = o
		case err == nil:
		case restclient.IsFinal(err):
			return nil, err
		default:
			errs = append(errs, restclient.WithEndpoint(endpoints[at], err))
		}
	}
	if leaderless != nil {
		return leaderless, nil
	}
	return nil, restclient.UnavailableError(errs)
}

// activeNotices returns the notices that have not ended.
func (o *overview) activeNotices() []notice.Notice {
	return slices.DeleteFunc(slices.Clone(o.notices.Notices), func(n notice.Notice) bool { return !n.Ended.IsZero() })
}
