package data_test

import (
	"context"
	"sync"
	"testing"

	"github.com/lockkeeper/lockkeeper/lock/data"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// A waitContext calls onWait when a call begins to wait. By then, Put has read its member's tree.
type waitContext struct {
	context.Context
	onWait func()
}

func (c waitContext) Done() <-chan struct{} {
	c.onWait()
	return c.Context.Done()
}

// A value that was deleted can still be in the tree of a member that is behind, while its znode is only the
// directory of other names.
func TestPutAtALaggingMemberAfterDelete(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	leader, behind := membertest.WaitLeader(t, members...), membertest.WaitFollower(t, members...)
	ctx := membertest.StepContext(t)
	for _, name := range []string{"app", "app/config"} {
		if _, err := behind.Data.Put(ctx, name, []byte("old"), data.AnyVersion, data.Guard{}); err != nil {
			t.Fatal(err)
		}
	}
	membertest.Isolate(behind)
	if _, err := leader.Data.Delete(ctx, "app", data.AnyVersion, data.Guard{}); err != nil {
		t.Fatal(err)
	}
	heal := sync.OnceFunc(func() { membertest.Heal(behind) })
	if v, err := behind.Data.Put(waitContext{ctx, heal}, "app", []byte("new"), data.AnyVersion, data.Guard{}); err != nil || v.Version != 0 {
		t.Errorf("Put after Delete: %+v, %v; want version 0", v, err)
	}
	for _, m := range members {
		if v, err := m.Data.Get(ctx, "app", linearizable); err != nil || string(v.Data) != "new" {
			t.Errorf("Get at %s: %q, %v", m.Name(), v.Data, err)
		}
	}
	if _, err := leader.Data.Put(ctx, "app", []byte("newer"), 0, data.Guard{}); err != nil {
		t.Errorf("the next Put: %v", err)
	}
}
