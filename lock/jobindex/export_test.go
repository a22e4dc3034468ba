package jobindex

import (
	"context"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// Step is one step of Run at the time now. It returns the number of jobs that it has tried to forget.
func (x *Index) Step(ctx context.Context, now time.Time) int {
	x.advance(now.UnixMilli())
	return x.forget(ctx, now.UnixMilli())
}

// Len returns the number of jobs in memory, including deleted ones.
func (x *Index) Len() int { return x.snapshot().Len() }

// Deletion returns the operations that Delete would send now.
func (x *Index) Deletion(j *Job) (ops []znode.Op) {
	x.store.View(func(t *znode.Tree, _ int64) { ops, _ = j.deletion(t) })
	return ops
}
