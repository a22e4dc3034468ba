package stream

import (
	"context"
	"fmt"

	"github.com/lockkeeper/lockkeeper/httpapi/service"
	"github.com/lockkeeper/lockkeeper/lock/data"
)

func (s *stream) getValue(j *job) error {
	if err := s.readRequest(j); err != nil {
		return err
	}
	// The answer can be large: ZooKeeper clients may have written more data than this API accepts.
	if err := s.acquireLargeSlot(j); err != nil {
		return err
	}
	return execute(j, func(svc *service.Service, ctx context.Context, r *service.Request) (data.Value, error) {
		v, err := svc.GetValue(ctx, r)
		if room := s.contentLimit(); len(v.Data) > room {
			return v, fmt.Errorf("%w for this stream: it has %d bytes, and a message has room for %d; read it with GET /v1/data", data.ErrTooLong, len(v.Data), room)
		}
		return v, err
	}, func(j *job, v data.Value) {
		fillValue(j, v)
		j.answer.Data = v.Data
	})
}

func fillValue(j *job, v data.Value) {
	a := &j.answer
	a.Name, a.DataVersion, a.Mzxid, a.Session = v.Name, int64(v.Version), v.Mzxid, uint64(v.Owner)
	a.SinceMS, a.TimeMS, a.Revision = unixMillis(v.Created), unixMillis(v.Modified), v.Revision
}
