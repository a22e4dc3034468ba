package znode

import (
	"fmt"
	"strconv"
	"strings"
)

// The quota on /a/b has two znodes in /zookeeper/quota/a/b, with these names.
const (
	limitsName = "zookeeper_limits" // clients write the limits into it
	statsName  = "zookeeper_stats"  // clients read the usage from it
)

// A Quota limits the znodes at and below a path. As in ZooKeeper, clients set it by creating a znode:
// the data of /zookeeper/quota/a/b/zookeeper_limits limits /a/b. The root cannot have a quota. A znode
// counts for one quota only: the one on its own path or, if there is none, on its closest ancestor that
// has one.
type Quota struct {
	Path   string
	Limits Limits
	Usage  Usage
}

// Exceeded reports whether the usage exceeds any of the limits.
func (q *Quota) Exceeded() bool {
	u, l := &q.Usage, &q.Limits
	return exceeds(u.Count, l.Count) || exceeds(u.Bytes, l.Bytes) || exceeds(u.Count, l.HardCount) || exceeds(u.Bytes, l.HardBytes)
}

// A Usage is the number and size of the znodes at and below a path.
type Usage struct {
	Count int64 // znodes, including the one at the path
	Bytes int64 // total length of their data
}

func (u *Usage) add(v Usage, sign int64) {
	u.Count += sign * v.Count
	u.Bytes += sign * v.Bytes
}

// Limits are the limits of a quota. A negative number means no limit. Members that serve ZooKeeper clients
// log a warning if any limit is exceeded. If EnforceQuota is set in the leader's [Batch], the leader also
// rejects requests that would exceed a hard limit.
type Limits struct {
	Count, Bytes         int64
	HardCount, HardBytes int64
}

func exceeds(n, limit int64) bool { return limit >= 0 && n > limit }

// parseLimits parses the data that a ZooKeeper client has written, such as
// "count=5,bytes=100=;byteHardLimit=200;countHardLimit=10". ZooKeeper adds the "=" after the bytes so that
// its old versions ignore the hard limits. If a number is invalid, nothing is limited.
func parseLimits(data []byte) Limits {
	none := Limits{-1, -1, -1, -1}
	l := none
	fields := strings.FieldsFunc(string(data), func(r rune) bool { return r == ',' || r == ';' })
	for _, field := range fields {
		key, value, _ := strings.Cut(field, "=")
		n, err := strconv.ParseInt(strings.TrimSuffix(value, "="), 10, 64)
		if err != nil {
			return none
		}
		switch key {
		case "count":
			l.Count = n
		case "bytes":
			l.Bytes = n
		case "countHardLimit":
			l.HardCount = n
		case "byteHardLimit":
			l.HardBytes = n
		}
	}
	return l
}

// limitsTarget returns /a/b for /zookeeper/quota/a/b/zookeeper_limits, the znode that sets the quota on
// /a/b. It returns "" for znodes that set no quota.
func limitsTarget(path string) string { return quotaTarget(path, limitsName) }

// quotaTarget returns /a/b if path is /zookeeper/quota/a/b/name. Otherwise it returns "".
func quotaTarget(path, name string) string {
	rest, ok := strings.CutPrefix(path, quotaPath)
	if !ok {
		return ""
	}
	target, last := Split(rest)
	if last != name || len(target) < 2 || target[0] != '/' {
		return ""
	}
	return target
}

// quotaOf returns the quota that a path counts for, or nil.
func (t *Tree) quotaOf(path string) *Quota {
	if len(t.quotas) == 0 {
		return nil
	}
	for ; len(path) > 1; path, _ = Split(path) {
		if q := t.quotas[path]; q != nil {
			return q
		}
	}
	return nil
}

// QuotaOf returns the quota that the znode at path counts for. It returns false if there is none.
func (t *Tree) QuotaOf(path string) (q Quota, ok bool) {
	if p := t.quotaOf(path); p != nil {
		return *p, true
	}
	return Quota{}, false
}

// addUsage adds to the usage of the quota that a path counts for.
func (t *Tree) addUsage(path string, count, bytes int) {
	if q := t.quotaOf(path); q != nil {
		q.Usage.add(Usage{int64(count), int64(bytes)}, 1)
	}
}

// setQuota creates or updates the quota that n sets. It does nothing if n is not a zookeeper_limits znode.
func (t *Tree) setQuota(n *Node) {
	target := limitsTarget(n.path)
	if target == "" {
		return
	}
	q := t.quotas[target]
	if q == nil {
		q = &Quota{Path: target, Usage: t.countUsage(target)}
		if outer := t.quotaOf(target); outer != nil { // the znodes have counted for outer until now
			outer.Usage.add(q.Usage, -1)
		}
		t.quotas[target] = q
	}
	q.Limits = parseLimits(n.data)
}

// removeQuota is called after the znode at path was deleted. If that was a zookeeper_limits znode,
// removeQuota removes the quota that it had set.
func (t *Tree) removeQuota(path string) {
	target := limitsTarget(path)
	q := t.quotas[target]
	if q == nil {
		return
	}
	delete(t.quotas, target)
	if outer := t.quotaOf(target); outer != nil { // the znodes count for outer from now on
		outer.Usage.add(q.Usage, 1)
	}
}

// countUsage counts the znodes at and below a path, except those that count for a deeper quota.
func (t *Tree) countUsage(path string) (u Usage) {
	n := t.nodes[path]
	if n == nil {
		return u
	}
	stack := []*Node{n}
	for len(stack) > 0 {
		top := stack[len(stack)-1]
		stack = stack[:len(stack)-1]
		u.add(Usage{1, int64(len(top.data))}, 1)
		for child := range top.Children() {
			if t.quotas[child.path] == nil {
				stack = append(stack, child)
			}
		}
	}
	return u
}

// Read returns a znode's data and Stat for clients. The data of a quota's zookeeper_stats is the
// current usage.
func (t *Tree) Read(n *Node) ([]byte, Stat) {
	data, stat := n.Data(), n.Stat()
	if len(t.quotas) > 0 {
		if q := t.quotas[quotaTarget(n.path, statsName)]; q != nil {
			data = fmt.Appendf(nil, "count=%d,bytes=%d", q.Usage.Count, q.Usage.Bytes)
			stat.DataLength = int32(len(data))
		}
	}
	return data, stat
}

// ChangesSettings reports whether the batch changes a quota or an account. If it does, the tree must apply it before
// the next batch can evaluate requests, because a batch reads these from the tree.
func (b *Batch) ChangesSettings() bool { return b.changesSettings }

// withinQuota reports whether a request may add this many znodes and bytes at path. It may not if a hard
// limit would be exceeded. The limits are those in the tree: limits that this batch sets apply from the
// next batch on. The usage also includes the changes that the tree does not show yet: those of this batch
// and of the previous one.
func (b *Batch) withinQuota(path string, count, bytes int) bool {
	if !b.EnforceQuota {
		return true
	}
	q := b.tree.quotaOf(path)
	if q == nil {
		return true
	}
	u := q.Usage
	u.add(b.usage[q.Path], 1)
	if previous := b.previous; previous != nil && b.tree.zxid < previous.lastZxid { // not applied yet
		u.add(previous.usage[q.Path], 1)
	}
	u.add(Usage{int64(count), int64(bytes)}, 1)
	// A request that adds nothing passes even if the limit is already exceeded.
	return !(count > 0 && exceeds(u.Count, q.Limits.HardCount) || bytes > 0 && exceeds(u.Bytes, q.Limits.HardBytes))
}

// trackUsage adds a znode to the batch's usage if sign is 1, and subtracts it if sign is -1. A znode is
// subtracted before it is changed or deleted, and added after it is created or changed. trackUsage also
// records whether the batch changes a quota or an account.
func (b *Batch) trackUsage(n *batchNode, sign int64) {
	if !n.exists {
		return
	}
	bytes := sign * n.storedBytes()
	b.growth += bytes
	b.uses.add(n.Account, bytes, 0)
	if limitsTarget(n.path) != "" || isAccountPath(n.path) {
		b.changesSettings = true
	}
	if !b.EnforceQuota {
		return
	}
	if q := b.tree.quotaOf(n.path); q != nil {
		u := b.usage[q.Path]
		u.add(Usage{1, int64(len(n.Data))}, sign)
		b.usage[q.Path] = u
	}
}
