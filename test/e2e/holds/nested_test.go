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
// release of the inner lock must keep the outer one. That of the outer lock closes the session.
func nest(s *sequence) {
	prefix, innerFirst, by := s.prefix+s.tag(), s.chance(70), oneOf(s, "token", "request_id", "ticket")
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
		if innerFirst {
			if err := release(ctx, inner); !isEnded(err) {
				return err
			}
			if left, err := s.rest.SessionHolds(ctx, outer.Session); ctx.Err() == nil && (len(left) != 1 || left[0].Token != outer.Token) {
				s.contradict("after the release of the inner lock, its session has %v (error: %v); want the outer lock", left, err)
			}
		}
		if err := release(ctx, outer); !isEnded(err) {
			return err
		}
		if outer.Attempts > 1 && !innerFirst { // a withdrawn attempt may have opened the session, which then ends with its last hold
			if err := release(ctx, inner); !isEnded(err) {
				return err
			}
		}
		if left, err := s.rest.SessionHolds(ctx, outer.Session); err == nil {
			s.contradict("after the release of the outer lock, its session is open and has %v", left)
		}
		return nil
	})
}
