package httpapi

import (
	"context"
	"errors"

	"github.com/lockkeeper/lockkeeper/api"
	"github.com/lockkeeper/lockkeeper/data"
	"github.com/lockkeeper/lockkeeper/internal/job"
	"github.com/lockkeeper/lockkeeper/lock"
)

// A lockWithJob is a lock's queue, with the last run of the scheduled job that has the lock's name.
type lockWithJob struct {
	queue lock.Queue
	job   *job.Status // nil: the name is no job, or the client may not read the job's data
}

// readLock is the operation of GET /v1/locks/{name}. The right to read a name covers the values below it.
func readLock(s *api.Service, ctx context.Context, r *api.Request) (*lockWithJob, error) { //nolint:revive // the order of an api.Operation
	queue, err := s.Queue(ctx, r)
	if err != nil || s.Values == nil {
		return &lockWithJob{queue: queue}, err
	}
	// The first read has made this member's tree as fresh as the request demands.
	status, _ := job.Reader{
		Value: func(suffix string) ([]byte, error) {
			v, err := s.Values.Get(ctx, r.Name+suffix, lock.Read{})
			if errors.Is(err, data.ErrNotFound) {
				return nil, nil
			}
			return v.Data, err
		},
		Holder: func() (int64, error) {
			q, err := s.Locks.Queue(ctx, r.Name, 1, lock.Read{})
			if len(q.Contenders) == 0 || q.Contenders[0].State != lock.Held {
				return 0, err
			}
			return int64(q.Contenders[0].Token), nil
		},
	}.Status()
	return &lockWithJob{queue, status}, nil
}

func (c *call) sendLock(l *lockWithJob) error {
	o := c.beginObject()
	o.contenders("waiters", o.lockFields(&l.queue))
	if s := l.job; s != nil {
		o.key("job")
		o.open()
		o.str("summary", s.Summary)
		o.str("result", s.Result)
		o.optStr("host", s.Host)
		o.optTime("started", s.Started)
		o.optTime("ended", s.Ended)
		o.optNum("exit_code", int64(s.ExitCode))
		o.optTime("last_success", s.LastSuccess)
		o.optTime("not_before", s.NotBefore)
		o.close()
	}
	return c.ok(l.queue.Revision)
}
