package store

import (
	"slices"
	"testing"

	"github.com/lockkeeper/lockkeeper/store/replication"
	"github.com/lockkeeper/lockkeeper/znode"
)

func TestRequestDoesNotOvertakeTheBacklogWhenTheWindowGrows(t *testing.T) {
	b := inbox{limit: 10}
	var want []*replication.Pending
	for window := range 2 {
		b.setWindow(2 * window)
		p := replication.NewPending(&znode.Request{Session: 1}, nil)
		if err := b.put(p); err != nil {
			t.Fatal(err)
		}
		want = append(want, p)
	}
	if got := b.take(0, nil); !slices.Equal(got, want) {
		t.Errorf("the inbox returns %v; want %v", got, want)
	}
}
