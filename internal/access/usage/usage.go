// Package usage counts the requests and waits of each account, and exports them, with its stored bytes, as metrics.
package usage

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// MaxAccounts limits the number of accounts with series of their own. The oldest accounts have them, so that all members
// choose the same ones.
const MaxAccounts = 256

// The labels that are not the name of an account.
const (
	noAccount     = "(none)"  // clients and data without an account
	otherAccounts = "(other)" // accounts beyond MaxAccounts, and removed ones
)

// counts has the counters of one label.
type counts struct {
	requests     [znode.ZooKeeper + 1]atomic.Uint64 // by protocol
	waits        atomic.Uint64
	waitedMillis atomic.Uint64
}

// A Table has the counters of one member. It must be an observer of the store, from which it learns the accounts. Its
// methods are safe for concurrent use. Counting takes no mutex and allocates nothing. A nil Table counts nothing.
type Table struct {
	none, other counts
	accounts    atomic.Pointer[map[string]*counts] // replaced, never modified
}

// New returns a Table without accounts.
func New() *Table {
	u := &Table{}
	u.accounts.Store(&map[string]*counts{})
	return u
}

func (u *Table) of(account string) *counts {
	if account == "" {
		return &u.none
	}
	return cmp.Or((*u.accounts.Load())[account], &u.other)
}

// CountRequest counts a request at this member. account is "" for a client without one.
func (u *Table) CountRequest(account string, protocol znode.Protocol) {
	if u != nil {
		u.of(account).requests[protocol].Add(1)
	}
}

// BeginWait counts a waiter that has joined a queue.
func (u *Table) BeginWait(waiter *znode.Node) {
	if u != nil {
		u.of(waiter.Account()).waits.Add(1)
	}
}

// EndWait counts the time that a waiter has spent in its queue until now, which is in Unix milliseconds.
func (u *Table) EndWait(waiter *znode.Node, now int64) {
	if waited := now - waiter.Stat().Ctime; u != nil && waited > 0 {
		u.of(waiter.Account()).waitedMillis.Add(uint64(waited))
	}
}

// Changed adds the counters of a new account, and drops those of a removed one.
func (u *Table) Changed(t *znode.Tree, revision int64, c *znode.Change, _ *znode.Effect) {
	name, ok := strings.CutPrefix(c.Path, znode.AccountsPath+"/")
	if !ok {
		return
	}
	accounts := *u.accounts.Load()
	if exists, listed := t.Accounts()[name] != nil, accounts[name] != nil; exists != listed && (listed || len(accounts) < MaxAccounts) {
		u.Rebuilt(t, revision)
	}
}

// Applied does nothing.
func (*Table) Applied(*znode.Tree, int64) {}

// Rebuilt chooses the accounts that have counters of their own. An account that already has them keeps their values.
func (u *Table) Rebuilt(t *znode.Tree, _ int64) {
	created := map[string]int64{}
	for name := range t.Accounts() {
		// An admin can create such names with a ZooKeeper client, which bypasses the check of names.
		if n, ok := t.Get(znode.Join(znode.AccountsPath, name)); ok && name != noAccount && name != otherAccounts {
			created[name] = n.Czxid()
		}
	}
	names := slices.SortedFunc(maps.Keys(created), func(a, b string) int {
		return cmp.Or(cmp.Compare(created[a], created[b]), cmp.Compare(a, b))
	})
	old, accounts := *u.accounts.Load(), map[string]*counts{}
	for _, name := range names[:min(len(names), MaxAccounts)] {
		accounts[name] = cmp.Or(old[name], &counts{})
	}
	u.accounts.Store(&accounts)
}
