package quorum_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// TestHistoryIsCompleteDuringCompaction changes two distant keys in the same way in every transaction, while the
// log is compacted all the time. So History has returned the state of one revision if all pairs are equal. The last
// call of History pauses until compaction has overtaken it.
func TestHistoryIsCompleteDuringCompaction(t *testing.T) { // not parallel: it keeps the processors busy
	const keys, size = 2000, 1 << 10
	cfg := quorumtest.Config(t, "m1")
	cfg.KeepRevisions, cfg.CompactEvery = 1, time.Millisecond
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	pair := func(i int, value string) quorum.Txn {
		a, z := fmt.Sprintf("load/a/%04d", i), fmt.Sprintf("load/z/%04d", i)
		return quorum.Txn{Ops: []quorum.Op{
			{Key: a, Value: []byte(value), Delete: value == ""}, {Key: z, Value: []byte(value), Delete: value == ""},
		}}
	}
	const perTxn = 100 // on a busy machine, a single transaction would time out
	for first := 0; first < keys; first += perTxn {
		var fill quorum.Txn
		for i := range perTxn {
			fill.Ops = append(fill.Ops, pair(first+i, strings.Repeat("x", size)).Ops...)
		}
		if _, err := m.Txn(t.Context(), fill); err != nil {
			t.Fatal(err)
		}
	}

	stop, stopped := make(chan struct{}), make(chan error, 1)
	go func() {
		for i := 0; ; i++ {
			select {
			case <-stop:
				stopped <- nil
				return
			default:
			}
			value := fmt.Sprint(i)
			if i%5 == 0 {
				value = "" // deleted
			}
			if _, err := m.Txn(t.Context(), pair(i*37%keys, value)); err != nil {
				stopped <- err
				return
			}
		}
	}()
	state := map[string]string{}
	var w *quorum.Watch
	for left := 4; left >= 0; left-- {
		clear(state)
		var err error
		if w, err = m.Watch(t.Context(), 0); err != nil {
			t.Fatal(err)
		}
		defer w.Close()
		last := int64(0)
		_, err = m.History(t.Context(), w, func(revision int64, e quorum.Event) error {
			if revision < last {
				return fmt.Errorf("revision %d comes after %d", revision, last)
			}
			if left == 0 && last == 0 {
				beyond := m.Revision() + int64(mvcc.ChanBufLen()) + 10 // more revisions than etcd buffers for w
				quorumtest.Eventually(t, "compaction overtakes History", func() bool { return m.CompactedRevision() > beyond })
				// Stop the writes while History still reads w. Later ones could fill etcd's buffer before the test reads it.
				close(stop)
				if err := <-stopped; err != nil {
					return err
				}
			}
			last = revision
			if state[e.Key] = string(e.Value); e.Delete {
				delete(state, e.Key)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		for key, value := range state {
			if other := strings.Replace(key, "/a/", "/z/", 1); state[other] != value {
				t.Fatalf("%s is %.10q, and %s is %.10q", key, value, other, state[other])
			}
		}
	}

	// The watch continues after the revision that History has returned.
	last := put(t, m, "load/end", "1")
	for at := int64(0); at < last; {
		r, err := w.Next(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range r.Events {
			if state[e.Key] = string(e.Value); e.Delete {
				delete(state, e.Key)
			}
		}
		at = r.Number
	}
	now := map[string]string{}
	if _, err := m.Range(t.Context(), "load/", 0, func(key string, value []byte, _ int64) error {
		now[key] = string(value)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if !maps.Equal(state, now) {
		t.Errorf("History and the watch give %d keys, which differ from the %d existing ones", len(state), len(now))
	}
}

// A read makes etcd cache its buffer of new changes, and the cache outlives the buffer.
func TestHistoryAfterAReadHasEachChangeOnce(t *testing.T) {
	t.Parallel()
	m := quorumtest.StartOne(t)
	for i := range 20 { // etcd may write its buffer before the read
		written := put(t, m, "a", "1")
		if _, _, err := contents(t.Context(), m, "a", 0); err != nil {
			t.Fatal(err)
		}
		w, err := m.Watch(t.Context(), 0)
		if err != nil {
			t.Fatal(err)
		}
		changes := 0
		revision, err := m.History(t.Context(), w, func(_ int64, e quorum.Event) error {
			if e.Key == "a" {
				changes++
			}
			return nil
		})
		w.Close()
		if err != nil || revision != written || changes != i+1 {
			t.Fatalf("History = %d, %v, with %d changes; want revision %d and %d changes", revision, err, changes, written, i+1)
		}
	}
}
