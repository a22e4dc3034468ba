package lock

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"hash/maphash"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
)

// ticketOf returns the ticket of a contender (a holder or waiter): its token, path and session, as
// "<decimal>.<base64>.<hexadecimal>". With the ticket, any member can find the contender, also after an
// election's hand-over has replaced the contender's znode. The ticket of a reentrant request has its entry as a fourth
// part, so that Leave releases only this acquire.
func ticketOf(c *attempt.Contender) string {
	const usualLength = 256 // such a ticket is built on the stack
	text := strconv.AppendInt(make([]byte, 0, usualLength), c.Token, 10)
	text = base64.RawURLEncoding.AppendEncode(append(text, '.'), []byte(c.Path))
	text = append(append(text, '.'), lease.FormatID(c.Session)...)
	if c.Entry != "" {
		text = append(append(text, '.'), c.Entry...)
	}
	return string(text)
}

// cutEntryFromTicket splits a ticket before its entry. found is false if the ticket has no entry.
func cutEntryFromTicket(text string) (rest, entry string, found bool) {
	if strings.Count(text, ".") < 3 {
		return text, "", false
	}
	end := strings.LastIndex(text, ".")
	return text[:end], text[end+1:], true
}

// decodeTicket decodes a ticket without an entry.
func decodeTicket(text string) (token Token, path string, session lease.ID, err error) {
	number, rest, found := strings.Cut(text, ".")
	if !found {
		return 0, "", 0, badTicketError("%.100q is not a ticket", text)
	}
	n, err := strconv.ParseInt(number, 10, 64)
	if err != nil || n <= 0 {
		return 0, "", 0, misplacedPartError(number, "token")
	}
	encoded, id, _ := strings.Cut(rest, ".")
	raw, err := base64.RawURLEncoding.DecodeString(encoded)
	if err != nil {
		return 0, "", 0, badTicketError("has %.40q in place of its znode (%v)", encoded, err)
	}
	if session, err = lease.ParseID("ticket", id); err != nil {
		return 0, "", 0, misplacedPartError(id, "session")
	}
	return Token(n), string(raw), session, nil
}

// TicketName returns the name of the lock or semaphore that a ticket is for, or "" if text is not a ticket.
func TicketName(text string) string {
	if text == "" { // as in most requests; an error would take time
		return ""
	}
	a, err := parseTicket(text)
	if err != nil {
		return ""
	}
	return nameOf(a)
}

// TicketSession returns the session of a ticket's waiter or hold. It returns 0 if text is not a ticket.
// [Locker.Await] and [Locker.Leave] find only a waiter or hold of this session.
func TicketSession(text string) lease.ID {
	a, err := parseTicket(text)
	if err != nil {
		return 0
	}
	return a.Session
}

func badTicketError(format string, args ...any) error {
	return &lease.InputError{Field: "ticket", Problem: fmt.Sprintf(format, args...), Fix: "send the whole ticket, as the server returned it"}
}

func misplacedPartError(text, part string) error {
	return badTicketError("has %.40q in place of its %s", text, part)
}

// parseTicket decodes a ticket. It stays valid when its waiter gets permits and with
// them a new znode: the session and the UUID in the ticket stay the same.
func parseTicket(text string) (*attempt.Contender, error) {
	rest, entry, hasEntry := cutEntryFromTicket(text)
	if hasEntry && !attempt.IsEntry(entry) {
		return nil, misplacedPartError(entry, "acquire") // Leave would report an unknown entry as released
	}
	token, path, session, err := decodeTicket(rest)
	if err != nil {
		return nil, err
	}
	dir, name := znode.Split(path)
	a := &attempt.Contender{Dir: dir, Session: session, UUID: attempt.UUIDOf(path), Entry: entry, Path: path, Token: int64(token)}
	semaphore, inSemaphore := znode.SemaphoreOf(dir)
	_, inQueue := znode.QueueSequence(name)
	switch {
	case inSemaphore && attempt.IsPermitName(name):
		a.Kind, a.Dir = attempt.Permits, znode.SemaphoreLeases(semaphore)
	case !inQueue:
		return nil, badTicketError("names the znode %.200q, which is not in a queue", path)
	}
	return a, nil
}

// pinnedTickets remembers tickets that an enqueue or a wait has recently returned at this member. No withdrawal removes
// their znodes, so a wait with one of them needs no commit.
type pinnedTickets struct {
	seed   maphash.Seed
	hashes [1 << 14]atomic.Uint64 // a ticket's hash is at the index of its token
}

func (p *pinnedTickets) add(token Token, ticket string) {
	p.slot(token).Store(maphash.String(p.seed, ticket))
}

func (p *pinnedTickets) has(token Token, ticket string) bool {
	return p.slot(token).Load() == maphash.String(p.seed, ticket)
}

func (p *pinnedTickets) slot(token Token) *atomic.Uint64 {
	return &p.hashes[uint64(token)%uint64(len(p.hashes))]
}

// Await waits until a ticket's contender holds the lock or its permits, but not longer than wait; a negative
// wait has no limit. If the time runs out, Await returns a Hold in the state Waiting. The contender stays in the
// queue then, and also if ctx ends. If the contender is already gone, the error is ErrNoTicket or a
// [*HoldLostError]. If it leaves during the wait, errors are those of [Locker.KeepAlive].
func (l *Locker) Await(ctx context.Context, text string, wait time.Duration) (Hold, error) {
	return l.AwaitNotify(ctx, text, wait, false, nil)
}

// AwaitNotify is Await with the fields ClientKeepsAlive and OnWait of a [Request].
func (l *Locker) AwaitNotify(ctx context.Context, text string, wait time.Duration, keepsAlive bool, onWait func(string)) (Hold, error) {
	c, err := parseTicket(text)
	if err != nil {
		return Hold{}, err
	}
	a, err := l.newAcquisition(ctx, &Request{ClientKeepsAlive: keepsAlive, OnWait: onWait})
	if err != nil {
		return Hold{}, err
	}
	a.Parts = append(a.Parts, attempt.Part{Contender: *c})
	a.Resume(l.pinned.has(Token(c.Token), text))
	found := false
	err = l.store.Find(ctx, func(t *znode.Tree, revision int64) bool {
		c := a.current()
		a.Revision, found = revision, c.Exists(t)
		// Without a wait, the caller asks for the state, and another member may have reported the grant already.
		n, _ := c.Locate(t)
		return found && (wait != 0 || !c.Kind.Waits(n))
	})
	if err != nil {
		return Hold{}, err
	}
	if !found {
		if err := l.endError(nameOf(c), keyOf(c)); err != nil && !errors.Is(err, ErrNotHeld) {
			return Hold{}, err
		}
		return Hold{}, ErrNoTicket
	}
	var holds [1]Hold
	if err := l.run(ctx, a, wait, holds[:]); err != nil { // the contender stays
		return Hold{}, err
	}
	return holds[0], nil
}

// Leave removes a ticket's waiter from the queue, or releases the lock or the permits if they are held. Of a
// reentrant hold or waiter, it releases only the ticket's own acquire. It can be repeated. If the contender is
// gone, but not by a release, the error is ErrNoTicket or a [*HoldLostError].
func (l *Locker) Leave(ctx context.Context, text string) (ReleaseResult, error) {
	c, err := parseTicket(text)
	if err != nil {
		return ReleaseResult{}, err
	}
	r := l.newReleasing(attempt.Release{Contender: *c, ByTicket: true}, 0)
	result, gone, err := r.run(ctx)
	switch hold := keyOf(&r.Contender); {
	case !gone:
		return result, err
	case l.remembers(hold):
		return l.repeatedRelease(&r.Release.Release, l.currentToken(hold))
	}
	return ReleaseResult{}, ErrNoTicket
}
