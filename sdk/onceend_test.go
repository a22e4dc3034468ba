package sdk

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

func TestAnUnansweredRecordDelaysTheReleaseForOneTTLButNotTheCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ttl = time.Minute
		f := newFakeCluster(ttl)
		serveData(f, new(time.Duration))
		serve, ended := f.afterRequest, false
		f.afterRequest = func(s *fakeStream, r *wire.Frame) bool {
			return (!ended || r.Kind != wire.GetValue) && serve(s, r)
		}
		c := f.client(t, WithTTL(ttl))
		began := time.Now()
		ran, err := c.Once(t.Context(), "job", time.Hour, func(context.Context, Token) error {
			f.locked(func() { ended = true })
			return nil
		})
		wantError(t, "Once", err, ErrUncertain)
		if took := time.Since(began); !ran || took > 2*unlockTimeout {
			t.Errorf("Once = %v after %v; want true within %v", ran, took, 2*unlockTimeout)
		}
		time.Sleep(ttl - time.Second - time.Since(began))
		_, before := f.queue("job")
		time.Sleep(5 * time.Second)
		if _, after := f.queue("job"); before != 1 || after != 0 {
			t.Errorf("the lock has %d holders before the end of the TTL, and %d after it; want 1 and 0", before, after)
		}
	})
}

// A healthy machine can start between the reads and the write, and its record must stay.
func TestAFailedStartIsRecordedByVersionAndWithoutTheLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		serveData(f, new(time.Duration))
		serve, conditional := f.afterRequest, 0
		f.afterRequest = func(s *fakeStream, r *wire.Frame) bool {
			switch {
			case r.Kind == wire.Acquire:
				t.Error("the client takes the lock")
			case r.Kind == wire.PutValue && r.Name == "job/last-run" && r.DataVersion != -1:
				conditional++
			}
			return serve(s, r)
		}
		m := f.client(t).Mutex("job")
		for range 2 { // without and with an earlier record
			wantError(t, "RecordFailedStart", m.RecordFailedStart(t.Context(), time.Hour, 127), nil)
		}
		if conditional != 2 {
			t.Errorf("%d of 2 records depend on a version", conditional)
		}
	})
}
