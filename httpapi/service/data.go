package service

import (
	"context"

	"github.com/lockkeeper/lockkeeper/lock/data"
)

// GetValue reads the data of a znode.
func (s *Service) GetValue(ctx context.Context, r *Request) (data.Value, error) {
	return s.Values.Get(ctx, r.Name, r.Read)
}

// PutValue writes the data of a znode.
func (s *Service) PutValue(ctx context.Context, r *Request) (data.Value, error) {
	return s.Values.Put(ctx, r.Name, r.Data, r.Version, data.Guard{Lock: r.Lock, Token: r.Token})
}

// DeleteValue deletes the data of a znode. It returns the revision of the deletion.
func (s *Service) DeleteValue(ctx context.Context, r *Request) (revision int64, err error) {
	return s.Values.Delete(ctx, r.Name, r.Version, data.Guard{Lock: r.Lock, Token: r.Token})
}
