//go:build linux

package holds

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// nest takes a lock without a session, and a second lock in the session of the first. It releases them in either order. The
// first release must keep the other lock, and the second one must close the session.
func nest(s *sequence) {
	prefix, innerFirst, by := s.prefix+s.tag(), s.chance(50), oneOf(s, "token", "request_id", "ticket")
	release := func(ctx context.Context, h clustertest.Hold) error {
		if by == "ticket" {
			return s.rest.Do(ctx, http.MethodDelete, "/v1/tickets/"+h.Ticket, nil, 0, &struct{}{})
		}
		body := fields{"session": h.Session, by: fields{"token": h.Token, "request_id": h.Name}[by]}
		return s.rest.Do(ctx, http.MethodPost, "/v1/locks/"+h.Name+"/release", body, 0, &struct{}{})
	}
	s.launch(fmt.Sprint("innerFirst=", innerFirst, " by ", by), nil, time.Hour, func(ctx context.Context) error {
		outer, err := s.rest.Acquire(ctx, prefix+"/outer", clustertest.Acquire{TTL: time.Hour, RequestID: prefix + "/outer"})
		if err != nil {
			return err
		}
		inner, err := s.rest.Acquire(ctx, prefix+"/inner", clustertest.Acquire{Session: outer.Session, RequestID: prefix + "/inner"})
		if err != nil {
			return err
		}
		first, last := outer, inner
		if innerFirst {
			first, last = inner, outer
		}
		if err := release(ctx, first); !isEnded(err) {
			return err
		}
		if left, err := s.rest.SessionHolds(ctx, outer.Session); ctx.Err() == nil && (len(left) != 1 || left[0].Token != last.Token) {
			s.contradict("after the release of %s, its session has %v (error: %v); want the other lock", first.Name, left, err)
		}
		if err := release(ctx, last); !isEnded(err) {
			return err
		}
		if left, err := s.rest.SessionHolds(ctx, outer.Session); err == nil {
			s.contradict("after the release of both locks, their session is open and has %v", left)
		}
		return nil
	})
}
