// Package share keeps one account from using up a limit that all clients have in common.
//
// A [Limit] counts the use of one resource at one member, such as waits or watches. Sessions and storage belong to the
// whole cluster, so the leader counts them in package znode. Clients without an account have no share: only the limit
// itself applies to them.
package share

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
)

// A Percent is the part of each limit that one account may use, from 1 to 100. 0 means 100.
type Percent int

// All lets one account use the whole of each limit.
const All Percent = 100

// Applies reports whether accounts get less than the whole of each limit.
func (p Percent) Applies() bool { return p > 0 && p < All }

// Of returns an account's part of a limit, which is at least 1.
func (p Percent) Of(limit int64) int64 {
	if !p.Applies() {
		return limit
	}
	return max(1, limit/100*int64(p)+limit%100*int64(p)/100) // limit*p could overflow
}

// String returns the value as a flag shows it: "50%".
func (p Percent) String() string { return strconv.Itoa(int(p)) + "%" }

// Set parses a flag's value. It requires the percent sign, because "1" could mean 1% or everything.
func (p *Percent) Set(text string) error {
	number, ok := strings.CutSuffix(text, "%")
	n, err := strconv.Atoi(number)
	if !ok || err != nil || n < 1 || n > int(All) {
		return fmt.Errorf("%q is not a percentage from 1%% to 100%%; write it as 50%%", text)
	}
	*p = Percent(n)
	return nil
}

// Type returns the name of the flag's type.
func (*Percent) Type() string { return "percent" }

// A Rule describes an account's share of one limit.
type Rule struct {
	Share Percent
	Flag  string // of the limit, without dashes
	Max   int64  // the flag's value
	Kind  error  // the error of the whole limit, which an [Error] matches; may be nil
}

// Check returns an [*Error] if the account may not use this much.
func (r *Rule) Check(account string, use int64) error {
	if account == "" || !r.Share.Applies() || use <= r.Share.Of(r.Max) {
		return nil
	}
	return &Error{*r, account}
}

// An Error reports that an account has reached its share of a limit.
type Error struct {
	Rule
	Account string
}

func (e *Error) Error() string {
	return fmt.Sprintf("the account %q has reached its share of a limit: --account-share %v of --%s %d", e.Account, e.Share, e.Flag, e.Max)
}

// Unwrap returns the error of the whole limit, so that clients get the same code for both.
func (e *Error) Unwrap() error { return e.Kind }

// A Limit counts how much each account uses of one resource. It is safe for concurrent use, and takes no other mutex.
// A nil Limit counts nothing and admits everything.
type Limit struct {
	rule Rule

	mu   sync.Mutex
	used map[string]int64 // by account
}

// New returns a Limit, or nil if the rule lets one account use everything.
func New(r Rule) *Limit {
	if !r.Share.Applies() {
		return nil
	}
	return &Limit{rule: r, used: map[string]int64{}}
}

// Take counts one unit for an account until the slot is released. It returns an [*Error] if the account has reached
// its share.
func (l *Limit) Take(account string) (Slot, error) { return l.take(account, 0) }

// take is Take for a share that is larger by allowance.
func (l *Limit) take(account string, allowance int64) (Slot, error) {
	if l == nil || account == "" {
		return Slot{}, nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.rule.Check(account, l.used[account]+1-allowance); err != nil {
		return Slot{}, err
	}
	l.used[account]++
	return Slot{limit: l, account: account}, nil
}

// Check returns an [*Error] if n more units would exceed the account's share.
func (l *Limit) Check(account string, n int64) error {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.rule.Check(account, l.used[account]+n)
}

// Add counts n more units for an account, without a check. n is negative for units that it no longer uses.
func (l *Limit) Add(account string, n int64) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.used[account] += n; l.used[account] == 0 {
		delete(l.used, account)
	}
}

// Limits has the limits that the REST API and the stream API have in common. The zero Limits admits everything.
type Limits struct {
	InFlight *Limit // requests in progress, except waits and priority requests
	Waiting  *Limit // requests that wait
	Events   *Limit // event streams, subscriptions and observers of elections
	Streams  *Limit // WebSocket streams
}
