package service

import (
	"context"
	"errors"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lock/data"
)

// GetValue reads the data of a znode.
func (s *Service) GetValue(ctx context.Context, r *Request) (data.Value, error) {
	return s.Values.Get(ctx, r.Name, r.Read)
}

// PutValue writes the data of a znode.
func (s *Service) PutValue(ctx context.Context, r *Request) (data.Value, error) {
	v, err := s.Values.Put(ctx, r.Name, r.Data, r.Version, guardOf(r))
	return v, s.writeError(r, err)
}

// DeleteValue deletes the data of a znode. It returns the revision of the deletion.
func (s *Service) DeleteValue(ctx context.Context, r *Request) (revision int64, err error) {
	revision, err = s.Values.Delete(ctx, r.Name, r.Version, guardOf(r))
	return revision, s.writeError(r, err)
}

func guardOf(r *Request) data.Guard {
	return data.Guard{Lock: r.Lock, Token: r.Token, Sender: r.Sender}
}

// writeError adds the cause to the error of a write whose session has ended.
func (s *Service) writeError(r *Request, err error) error {
	if errors.Is(err, znode.ErrSessionExpired) {
		return s.Sessions.Lost(r.Sender.Session)
	}
	return err
}
