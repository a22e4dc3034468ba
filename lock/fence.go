package lock

import (
	"context"
	"fmt"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
)

// maxToken is the highest token. JSON parsers that read numbers as float64 may round higher ones.
const maxToken = 1<<53 - 1

// CheckFence checks a token against a [Fence]. It rejects a token below the highest that the fence has seen,
// with a [*StaleTokenError]. A higher token raises the fence. The check is linearizable: once it has
// accepted a token, it accepts no lower one, at any member.
func (l *Locker) CheckFence(ctx context.Context, name string, token Token) (Fence, error) {
	if _, err := Path(name); err != nil {
		return Fence{}, err
	}
	if token <= 0 || token > maxToken {
		return Fence{}, &lease.InputError{Field: "token", Problem: fmt.Sprintf("%d is not a token", token), Fix: "send the token that acquire returned"}
	}
	return l.changeFence(ctx, znode.OpFence, name, token)
}

// DeleteFence deletes a fence, which then accepts any token again. It returns the fence as it was; the token is 0 if
// there was none. Unless token is 0, it fails with a [*StaleTokenError] if the fence has seen a higher one.
func (l *Locker) DeleteFence(ctx context.Context, name string, token Token) (Fence, error) {
	if _, err := Path(name); err != nil {
		return Fence{}, err
	}
	if token < 0 || token > maxToken {
		return Fence{}, &lease.InputError{Field: "token", Problem: fmt.Sprintf("%d is not a token", token), Fix: "send the fence's highest token"}
	}
	return l.changeFence(ctx, znode.OpDeleteFence, name, token)
}

// changeFence commits an operation on a fence. The result has the highest token that the fence has seen.
func (l *Locker) changeFence(ctx context.Context, kind znode.OpKind, name string, token Token) (Fence, error) {
	out, err := l.store.Do(ctx, &znode.Request{Ops: []znode.Op{{Kind: kind, Path: name, Czxid: int64(token)}}})
	if err != nil {
		return Fence{}, err
	}
	highest := Token(0)
	if len(out.Results) > 0 {
		highest = Token(out.Results[0].Token)
	}
	switch out.Code {
	case znode.OK:
		return Fence{Name: name, Token: highest, Revision: out.Revision}, nil
	case znode.ErrStaleToken:
		return Fence{}, &StaleTokenError{Fence: name, Token: token, Highest: highest}
	}
	return Fence{}, out.Code
}

// Fence returns the highest token that a fence has seen, or 0 if it has seen none. It first waits until
// this member's data is as recent as fresh requires.
func (l *Locker) Fence(ctx context.Context, name string, fresh store.Read) (Fence, error) {
	if _, err := Path(name); err != nil {
		return Fence{}, err
	}
	if err := l.store.WaitFresh(ctx, fresh); err != nil {
		return Fence{}, err
	}
	f := Fence{Name: name}
	l.store.View(func(t *znode.Tree, revision int64) {
		token, _ := t.Fence(name)
		f.Token, f.Revision = Token(token), revision
	})
	return f, nil
}

// A FencePage is a part of the list of fences.
type FencePage struct {
	Fences   []Fence // sorted by name
	Next     string  // the value of after for the following page; empty: this is the last
	Revision int64
}

// ListFences returns up to limit fences whose names begin with prefix and are greater than after. It leaves out the names
// for which mayRead returns false. It first waits until this member's data is as recent as fresh requires.
func (l *Locker) ListFences(ctx context.Context, prefix, after string, limit int, mayRead func(name string) bool, fresh store.Read) (FencePage, error) {
	found, err := l.findUses(ctx, Query{Kinds: []Kind{KindFence}, Prefix: prefix, After: after, Limit: limit, MayRead: mayRead}, fresh)
	if err != nil {
		return FencePage{}, err
	}
	page := FencePage{Next: found.next, Revision: found.revision}
	for _, u := range found.uses {
		page.Fences = append(page.Fences, Fence{Name: u.Name, Token: u.Highest, Revision: found.revision})
	}
	return page, nil
}
