package lock

import (
	"context"
	"fmt"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
)

// A Mode says which other holds a hold excludes. Contenders (holders and waiters) of all modes share one queue in
// order of arrival, so neither readers nor writers starve.
type Mode string

// The values of a Mode. ModeExclusive and ModeWrite both exclude all others. They differ for Curator's
// InterProcessReadWriteLock, which waits only for ModeRead and ModeWrite.
const (
	ModeExclusive Mode = ""
	ModeRead      Mode = "read" // shared with other readers
	ModeWrite     Mode = "write"
)

// The part of a contender's name between the UUID and the sequence number: "_c_<uuid>-lock-0000000007".
const (
	exclusiveInfix = "-lock-"
	readInfix      = "-__READ__"
	writeInfix     = "-__WRIT__"
)

func (m Mode) infix() string {
	switch m {
	case ModeRead:
		return readInfix
	case ModeWrite:
		return writeInfix
	}
	return exclusiveInfix
}

func (m Mode) validate() error {
	switch m {
	case ModeExclusive, ModeRead, ModeWrite:
		return nil
	}
	return &lease.InputError{Field: "mode", Problem: fmt.Sprintf("is %.20q", string(m)), Fix: `use "read" or "write", or omit it for an exclusive lock`}
}

// modeOf returns the mode of any client's contender, from its path.
func modeOf(path string) Mode {
	_, name := znode.Split(path)
	switch {
	case znode.Shared(name):
		return ModeRead
	case strings.Contains(name, "__WRIT__"):
		return ModeWrite
	}
	return ModeExclusive
}

// Downgrade changes a session's hold from ModeWrite to ModeRead in one commit. The lock is never free in
// between: no writer can get it, and the readers directly behind the hold get the lock, too. The hold keeps
// its token. Its old tickets become invalid, and the result has a new ticket. If the hold is reentrant, that is the
// ticket of its last acquire.
//
// With token 0 Downgrade uses the session's hold of the lock. generation is that of a [Request]. A hold or
// waiter that is in ModeRead already is returned as Repeated. Errors are those of Release, and an
// [*lease.InputError] for a hold in ModeExclusive or for a waiter in any mode but ModeRead.
//
// There is no upgrade: two readers that both wait to become writers would wait for each other forever.
// Release the lock and acquire it in ModeWrite instead.
func (l *Locker) Downgrade(ctx context.Context, name string, session lease.ID, generation int64, token Token) (Hold, error) {
	dir, err := Path(name)
	if err != nil {
		return Hold{}, err
	}
	owner, err := l.sessions.Owner(ctx, session, generation)
	if err != nil {
		return Hold{}, err
	}
	c := contenderAt(attempt.Lock, dir, session)
	if err := l.findOwn(ctx, &c, token); err != nil {
		return Hold{}, err
	}
	if l.isForeign(ctx, &c) { // the holder would continue to write beside the readers
		return Hold{}, &lease.InputError{
			Field: "session", Problem: "belongs to another client, and only the holder can downgrade",
			Fix: "downgrade in the holder's program",
		}
	}
	switch modeOf(c.Path) {
	case ModeRead:
		h, err := l.currentHold(&c)
		h.Repeated = err == nil
		return h, err
	case ModeExclusive:
		return Hold{}, &lease.InputError{Field: "mode", Problem: "is exclusive; only a hold in mode write can be downgraded", Fix: "acquire with mode=write"}
	}
	op := znode.Op{Kind: znode.OpDowngrade, Path: c.Path, Czxid: c.Token}
	out, err := l.store.Do(ctx, &znode.Request{Session: session, Owner: owner, Ops: []znode.Op{op}})
	switch {
	case err != nil:
		return Hold{}, err
	case out.Code == znode.ErrNotHolder:
		return Hold{}, &lease.InputError{Field: "token", Problem: "belongs to a waiter, not to a holder", Fix: "wait for the lock, then downgrade"}
	case out.Code == znode.ErrNoNode:
		return Hold{}, l.notHeldError(&c, Token(c.Token))
	case out.Code != znode.OK:
		return Hold{}, l.codeError(out.Code, session)
	}
	c.Path = out.Results[0].Path
	h, err := l.currentHold(&c)
	if err == nil {
		h.Revision = out.Revision
	}
	return h, err
}
