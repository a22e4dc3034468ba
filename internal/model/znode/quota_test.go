package znode

import (
	"strings"
	"testing"
)

// setQuota returns the create by which a ZooKeeper client sets a quota.
func setQuota(path, limits string) Op {
	op := create("/zookeeper/quota" + path + "/zookeeper_limits")
	op.Data, op.Parents = []byte(limits), true
	return op
}

func createSized(path string, bytes int) Op {
	op := create(path)
	op.Data = []byte(strings.Repeat("x", bytes))
	return op
}

// checkUsage checks the current usage of the quota on path.
func (w testTree) checkUsage(path string, count, bytes int64) {
	w.t.Helper()
	q, ok := w.tree.QuotaOf(path)
	if !ok || q.Path != path || q.Usage != (Usage{count, bytes}) {
		w.t.Errorf("quota of %s: %+v, %v; want %d znodes with %d bytes", path, q, ok, count, bytes)
	}
}

func TestQuotaUsage(t *testing.T) {
	w := newTestTree(t)
	w.must(createSized("/a", 3))
	w.must(createSized("/a/b", 5))
	w.must(setQuota("/a", "count=10,bytes=-1"))
	w.checkUsage("/a", 2, 8)
	w.must(createSized("/a/b/c", 7))
	w.must(set("/a/b", "xx"))
	w.checkUsage("/a", 3, 12)

	w.must(setQuota("/a/b", "count=1,bytes=100"))
	w.checkUsage("/a/b", 2, 9)
	w.checkUsage("/a", 1, 3)
	q, _ := w.tree.QuotaOf("/a/b/c")
	if q.Path != "/a/b" || !q.Exceeded() {
		t.Errorf("quota of one znode, with two: %+v", q)
	}
	w.must(remove("/a/b/c"))
	w.checkUsage("/a/b", 1, 2)

	w.must(remove("/zookeeper/quota/a/b/zookeeper_limits"))
	w.checkUsage("/a", 2, 5)
	w.must(remove("/zookeeper/quota/a/zookeeper_limits"))
	if q, ok := w.tree.QuotaOf("/a"); ok {
		t.Errorf("a deleted quota still exists: %+v", q)
	}
	w.must(setQuota("", "count=1,bytes=1"))
	if q, ok := w.tree.QuotaOf("/a"); ok {
		t.Errorf("the root has a quota: %+v", q)
	}
}

func TestReadReturnsCurrentQuotaUsage(t *testing.T) {
	w := newTestTree(t)
	w.must(createSized("/a", 3))
	w.must(setQuota("/a", "count=10,bytes=-1"))
	w.must(createSized("/zookeeper/quota/a/zookeeper_stats", 1))
	n, _ := w.tree.Get("/zookeeper/quota/a/zookeeper_stats")
	w.must(createSized("/a/b", 20))
	data, stat := w.tree.Read(n)
	if string(data) != "count=2,bytes=23" || int(stat.DataLength) != len(data) || stat.Version != 0 || stat.Mzxid != stat.Czxid {
		t.Errorf("%q, %+v", data, stat)
	}
	w.must(remove("/zookeeper/quota/a/zookeeper_limits"))
	if data, stat = w.tree.Read(n); string(data) != "x" || stat.DataLength != 1 {
		t.Errorf("without a quota: %q, %+v", data, stat)
	}
}

func TestParseLimits(t *testing.T) {
	for text, want := range map[string]Limits{
		"":                  {-1, -1, -1, -1},
		"count=5,bytes=-1":  {5, -1, -1, -1},
		"count=5,bytes=7=;": {5, 7, -1, -1},
		"count=-1,bytes=-1=;byteHardLimit=9;countHardLimit=4": {-1, -1, 4, 9},
		"count=-1,bytes=8=;countHardLimit=4":                  {-1, 8, 4, -1},
		"count=5,bytes":                                       {-1, -1, -1, -1},
		"count=five":                                          {-1, -1, -1, -1},
		"depth=5,count=5":                                     {5, -1, -1, -1},
	} {
		if got := parseLimits([]byte(text)); got != want {
			t.Errorf("%q: %+v; want %+v", text, got, want)
		}
	}
}

func requestOf(ops ...Op) Request { return Request{Ops: ops} }

func TestHardLimits(t *testing.T) {
	w := newTestTree(t)
	w.batch.EnforceQuota = true
	w.must(create("/a"))
	w.must(setQuota("/a", "count=-1,bytes=-1=;byteHardLimit=10;countHardLimit=3"))

	w.mustReject(ErrQuotaExceeded, requestOf(createSized("/a/b", 10)))
	w.mustReject(ErrNoNode, requestOf(createSized("/a/b/c", 10)))
	w.must(createSized("/a/b", 9))
	w.mustReject(ErrQuotaExceeded, requestOf(set("/a/b", strings.Repeat("x", 10))))
	w.mustReject(ErrQuotaExceeded, requestOf(versioned(set("/a/b", strings.Repeat("x", 10)), 7)))
	w.must(createSized("/a/c", 0))
	w.mustReject(ErrQuotaExceeded, requestOf(createSized("/a/d", 0)))
	w.must(create("/b"))

	// A request can free the space that it needs. A rejected one does not count.
	w.mustReject(ErrQuotaExceeded, requestOf(remove("/a/c"), createSized("/a/d", 0), createSized("/a/e", 0)))
	w.mustReject(ErrBadVersion, requestOf(remove("/a/c"), createSized("/a/d", 0), check("/a", 9)))
	w.must(remove("/a/c"), createSized("/a/d", 0))
	deep := createSized("/a/d/e/f", 0)
	deep.Parents = true
	w.must(set("/zookeeper/quota/a/zookeeper_limits", "count=-1,bytes=-1=;byteHardLimit=10;countHardLimit=4"))
	w.mustReject(ErrQuotaExceeded, requestOf(deep))
	w.checkUsage("/a", 3, 10)

	// A znode that already exceeds the limit can shrink.
	w.must(set("/zookeeper/quota/a/zookeeper_limits", "count=-1,bytes=-1=;byteHardLimit=2;countHardLimit=1"))
	w.must(set("/a/b", "xxxxxxxx"))
	w.must(remove("/a/d"))
	w.checkUsage("/a", 2, 9)

	w.batch.EnforceQuota = false
	w.must(createSized("/a/d", 100))
}

// The tree may show the previous batch or not.
func TestHardLimitsCountUnappliedBatches(t *testing.T) {
	r := newReplica()
	pipelined := &pipelinedReplica{replica: r, previous: NewBatch(r.tree)}
	r.batch.EnforceQuota, pipelined.previous.EnforceQuota = true, true
	put := func(op Op, want Code) {
		t.Helper()
		if code := r.evaluate(&Request{Ops: []Op{op}}); code != want {
			t.Fatalf("%+v: %v; want %v", op, code, want)
		}
	}
	put(create("/a"), OK)
	put(setQuota("/a", "countHardLimit=4"), OK)
	if !r.batch.ChangesSettings() {
		t.Fatal("ChangesSettings is false for a batch that sets a quota")
	}
	pipelined.commitLater(t)
	pipelined.applyPrevious(t)
	put(create("/a/1"), OK)
	put(create("/a/2"), OK)
	pipelined.commitLater(t)
	put(create("/a/3"), OK)
	put(create("/a/4"), ErrQuotaExceeded)
	pipelined.applyPrevious(t)
	put(create("/a/4"), ErrQuotaExceeded)
	put(remove("/a/1"), OK)
	put(create("/a/4"), OK)
	put(create("/a/5"), ErrQuotaExceeded)
	pipelined.commitLater(t)
	pipelined.applyPrevious(t)
	pipelined.compare(t)
}
