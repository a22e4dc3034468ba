package lock

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/znode"
)

// encodeTicket returns the ticket of a contender (a holder or waiter): its token, path and session, as
// "<decimal>.<base64>.<hexadecimal>". With the ticket, any member can find the contender, also after an
// election's hand-over has replaced the contender's znode.
func encodeTicket(token Token, path string, session lease.ID) string {
	return strconv.FormatInt(int64(token), 10) + "." + base64.RawURLEncoding.EncodeToString([]byte(path)) + "." + lease.FormatID(session)
}

func (a *acquisition) ticket() string {
	return addEntryToTicket(encodeTicket(Token(a.Stat.Czxid), a.Path, a.Session), a.entry)
}

// addEntryToTicket appends a reentrant request's entry, which identifies one acquire of the hold, to its ticket.
// Leave then releases only this acquire. It appends nothing if the request is not reentrant.
func addEntryToTicket(text, entry string) string {
	if entry == "" {
		return text
	}
	return text + "." + entryBase(entry)
}

// cutEntryFromTicket is the inverse of addEntryToTicket. found is false if the ticket has no entry.
func cutEntryFromTicket(text string) (rest, entry string, found bool) {
	if strings.Count(text, ".") < 3 {
		return text, "", false
	}
	end := strings.LastIndex(text, ".")
	return text[:end], text[end+1:], true
}

// decodeTicket decodes a ticket without an entry. The session is 0 for a ticket from an earlier version of
// Lockkeeper, because such a ticket has no session.
func decodeTicket(text string) (token Token, path string, session lease.ID, err error) {
	number, rest, found := strings.Cut(text, ".")
	if !found {
		return 0, "", 0, badTicketError("%.100q is not a ticket", text)
	}
	n, err := strconv.ParseInt(number, 10, 64)
	if err != nil || n <= 0 {
		return 0, "", 0, misplacedPartError(number, "token")
	}
	encoded, id, hasSession := strings.Cut(rest, ".")
	raw, err := base64.RawURLEncoding.DecodeString(encoded)
	if err != nil {
		return 0, "", 0, badTicketError("has %.40q in place of its znode (%v)", encoded, err)
	}
	if hasSession {
		if session, err = lease.ParseID("ticket", id); err != nil {
			return 0, "", 0, misplacedPartError(id, "session")
		}
	}
	return Token(n), string(raw), session, nil
}

// TicketName returns the name of the lock or semaphore that a ticket is for, or "" if text is not a ticket.
func TicketName(text string) string {
	a, err := parseTicket(text)
	if err != nil {
		return ""
	}
	return a.request.Name
}

// TicketSession returns the session of a ticket's waiter or hold. It returns 0 if text is not a ticket, or if an
// earlier version of Lockkeeper has made it. [Locker.Await] and [Locker.Leave] find only a waiter or hold of this
// session.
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

// parseTicket decodes a ticket into an acquisition. A ticket stays valid when its waiter gets permits and with
// them a new znode: the session and the UUID in the ticket stay the same.
func parseTicket(text string) (*acquisition, error) {
	rest, entry, hasEntry := cutEntryFromTicket(text)
	if hasEntry && !isEntryBase(entry) {
		return nil, misplacedPartError(entry, "acquire") // Leave would report an unknown entry as released
	}
	token, path, session, err := decodeTicket(rest)
	if err != nil {
		return nil, err
	}
	dir, name := znode.Split(path)
	a := newAcquisition(lockRecipe{}, dir, Request{Name: lockName(dir), Session: session})
	a.Path, a.Stat.Czxid, a.uuid, a.entry = path, int64(token), uuidOf(path), entry
	semaphore, inSemaphore := znode.SemaphoreOf(dir)
	_, inQueue := znode.QueueSequence(name)
	switch {
	case inSemaphore && session != 0 && isPermitName(name):
		a.recipe, a.request.Name, a.dir = semaphoreRecipe{}, lockName(semaphore), znode.SemaphoreLeases(semaphore)
	case !inQueue:
		return nil, badTicketError("names the znode %.200q, which is not in a queue", path)
	}
	return a, nil
}

// Await waits until a ticket's contender holds the lock or its permits, but not longer than wait; a negative
// wait has no limit. If the time runs out, Await returns a Hold in the state Waiting. The contender stays in the
// queue then, and also if ctx ends. If the contender is already gone, the error is ErrNoTicket or a
// [*HoldLostError]. If it leaves during the wait, errors are those of [Locker.KeepAlive].
func (l *Locker) Await(ctx context.Context, text string, wait time.Duration) (Hold, error) {
	return l.awaitTicket(ctx, text, wait, false, nil)
}

// AwaitNotify is Await for a client that sends its own keepalives, so the hold has no Deadline. It calls
// onWait once if it has to wait, when the wait begins. onWait must not block.
func (l *Locker) AwaitNotify(ctx context.Context, text string, wait time.Duration, onWait func(ticket string)) (Hold, error) {
	return l.awaitTicket(ctx, text, wait, true, onWait)
}

func (l *Locker) awaitTicket(ctx context.Context, text string, wait time.Duration, clientKeepsAlive bool, onWait func(string)) (Hold, error) {
	a, err := l.findTicket(ctx, text)
	if err != nil {
		return Hold{}, err
	}
	done, _, err := l.waitForGrant(ctx, a, wait, false, onWait)
	if err == nil && done && !clientKeepsAlive {
		a.keepAliveSent, err = l.confirmKeepAlive(ctx, a.Session)
	}
	if err != nil {
		return Hold{}, err
	}
	return l.currentHold(a)
}

// Leave removes a ticket's waiter from the queue, or releases the lock or the permits if they are held. Of a
// reentrant hold or waiter, it releases only the ticket's own acquire. It can be repeated. If the contender is
// gone, but not by a release, the error is ErrNoTicket or a [*HoldLostError].
func (l *Locker) Leave(ctx context.Context, text string) (ReleaseResult, error) {
	a, err := l.findTicket(ctx, text)
	switch {
	case errors.Is(err, ErrNoTicket) && l.remembers(a.holdKey()):
		return l.repeatedRelease(a, l.currentToken(a.holdKey()))
	case err != nil:
		return ReleaseResult{}, err
	}
	return l.releaseFound(ctx, a, a.entry)
}

// findTicket finds a ticket's contender. If the contender is gone, findTicket returns an error together
// with the acquisition that the ticket describes.
func (l *Locker) findTicket(ctx context.Context, text string) (*acquisition, error) {
	a, err := parseTicket(text)
	if err != nil {
		return nil, err
	}
	found := false
	err = l.store.Find(ctx, func(t *znode.Tree, revision int64) bool {
		n, ok := a.locate(t)
		if ok {
			a.use(t, n)
			a.Revision, found = revision, true
		}
		return ok
	})
	if err != nil {
		return nil, err
	}
	if !found {
		if err := l.endError(a.request.Name, a.holdKey()); err != nil && !errors.Is(err, ErrNotHeld) {
			return a, err
		}
		return a, ErrNoTicket
	}
	return a, nil
}
