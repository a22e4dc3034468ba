package lock

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"

	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/znode"
)

// A reentrant hold is one contender (a znode in the lock's queue) for a session and an owner. Its data has one
// entry for each acquire that is not released. An entry is derived from the request id, so a repeated request finds
// its entry and counts once. A repetition also changes the entry. If the first caller then gives up, its cleanup
// finds no unchanged entry, and the second caller keeps the lock.

// uuidAndEntry returns the UUID for a request's contenders, and its entry if it is reentrant.
func (l *Locker) uuidAndEntry(r *Request) (uuid, entry string) {
	if !r.Reentrant {
		return UUIDFor(r.RequestID), ""
	}
	return UUIDFor("reentrant\x00" + lease.FormatID(r.Session) + "\x00" + r.Owner), entryFor(r.RequestID)
}

// entryFor returns a request's entry, without a count of repetitions.
func entryFor(requestID string) string {
	var b [8]byte
	if requestID == "" {
		rand.Read(b[:]) // never fails
	} else {
		sum := sha256.Sum256([]byte(requestID))
		copy(b[:], sum[:])
	}
	return hex.EncodeToString(b[:])
}

// entryBase returns an entry without its count of repetitions: "ab" for "ab+2".
func entryBase(entry string) string {
	base, _, _ := strings.Cut(entry, "+")
	return base
}

// isEntryBase reports whether text has the form that entryFor returns.
func isEntryBase(text string) bool {
	return len(text) == 16 && strings.Trim(text, "0123456789abcdef") == ""
}

// indexOfEntry returns the index of an entry, however often its request was repeated, or -1.
func indexOfEntry(entries []string, entry string) int {
	return slices.IndexFunc(entries, func(e string) bool { return entryBase(e) == entryBase(entry) })
}

// repeatedEntry returns the entry that replaces e when its request is repeated: "ab" becomes "ab+1", then
// "ab+2".
func repeatedEntry(e string) string {
	base, count, _ := strings.Cut(e, "+")
	n, _ := strconv.Atoi(count) // without a count n is 0
	return base + "+" + strconv.Itoa(n+1)
}

// entriesOf returns the entries in a contender's data. A contender that is not reentrant has none.
func entriesOf(data []byte) []string {
	if !bytes.Contains(data, []byte(`"entries":`)) {
		return nil
	}
	return decodeContenderData(data).Entries
}

// hasEntryIn reports whether n, which has the acquisition's UUID, is its contender. All reentrant holds of a
// session and owner have the same UUID, so their entries decide.
func (a *acquisition) hasEntryIn(n *znode.Node) bool {
	entries := entriesOf(n.Data())
	if a.entry == "" {
		return len(entries) == 0
	}
	return indexOfEntry(entries, a.entry) >= 0
}

// addEntry adds the acquisition's entry to the contender that its session and owner already have. If that contender
// is released meanwhile, addEntry submits the request again, and passes try to [Locker.submit].
func (l *Locker) addEntry(ctx context.Context, a *acquisition, try bool) (*acquisition, error) {
	for {
		c, ok := l.readData(a)
		if !ok {
			return l.submit(ctx, a.request, try)
		}
		i := indexOfEntry(c.data.Entries, a.entry)
		a.Repeated = i >= 0
		switch {
		case a.Repeated:
			c.data.Entries[i] = repeatedEntry(c.data.Entries[i])
			a.entry = c.data.Entries[i]
		case len(c.data.Entries) >= l.cfg.MaxEntries:
			return nil, ErrTooManyEntries
		default:
			c.data.Entries = append(c.data.Entries, a.entry)
		}
		code, err := l.writeData(ctx, a, c, func(o znode.Outcome, err error) { l.withdrawLate(a, o.Code, err) })
		switch {
		case err != nil:
			return nil, err
		case code == znode.OK:
			return a, nil
		case code != znode.ErrBadVersion && code != znode.ErrNoNode:
			return nil, l.codeError(code, a.Session)
		}
	}
}

// removeEntry removes an entry from a contender. With the last entry it deletes the contender. It returns
// the number of entries left, and false if there was no such entry. An entry stays if its request was repeated
// after the caller saw the entry.
func (l *Locker) removeEntry(ctx context.Context, a *acquisition, entry string) (left int, found bool, err error) {
	for {
		c, ok := l.readData(a)
		if !ok {
			return 0, false, nil
		}
		i := slices.Index(c.data.Entries, entry)
		if i < 0 {
			return len(c.data.Entries), false, nil
		}
		c.data.Entries = slices.Delete(c.data.Entries, i, i+1)
		code, err := l.writeData(ctx, a, c, nil)
		switch {
		case err != nil:
			return 0, false, err
		case code == znode.OK:
			return len(c.data.Entries), true, nil
		case code == znode.ErrNoNode, code == znode.ErrSessionExpired:
			return 0, false, nil
		case code != znode.ErrBadVersion:
			return 0, false, l.codeError(code, a.Session)
		}
	}
}

// versionedData is a contender's data, with the version and czxid of the znode that it was read from.
type versionedData struct {
	data    contenderData
	version int32
	czxid   int64
}

// readData reads the contender's data from this member's tree. It returns false if the contender is gone.
func (l *Locker) readData(a *acquisition) (c versionedData, ok bool) {
	var data []byte
	l.store.View(func(t *znode.Tree, _ int64) {
		n, exists := t.Get(a.Path)
		if !exists || n.Owner() != a.Session || !a.matches(n) {
			return
		}
		data, c.version, c.czxid, ok = n.Data(), n.Stat().Version, n.Czxid(), true
	})
	c.data = decodeContenderData(data)
	return c, ok
}

// writeData writes a contender's data, or deletes the contender if no entry is left. It fails if the
// znode has changed since it was read. late, if not nil, is the cleanup of [store.Store.DoWithCleanup].
func (l *Locker) writeData(ctx context.Context, a *acquisition, c versionedData, late func(znode.Outcome, error)) (znode.Code, error) {
	op := znode.Op{Kind: znode.OpDelete, Path: a.Path, Version: c.version, Czxid: c.czxid, Own: true}
	if len(c.data.Entries) > 0 {
		data, err := c.data.encode()
		if err != nil {
			return znode.OK, err
		}
		op.Kind, op.Data = znode.OpSetData, data
	}
	out, err := l.store.DoWithCleanup(ctx, &znode.Request{Session: a.Session, Owner: a.connection, Ops: []znode.Op{op}}, late)
	if err != nil {
		return znode.OK, err
	}
	if out.Code == znode.OK && op.Kind == znode.OpSetData {
		a.Stat = out.Results[0].Stat
	}
	a.Revision = out.Revision
	return out.Code, nil
}

// findReentrant finds the session's reentrant contender that has an entry of the request.
func (a *acquisition) findReentrant(t *znode.Tree, requestID string) bool {
	entry := entryFor(requestID)
	for n := range t.OwnChildren(a.Session, a.dir, uuidPrefix("")) {
		if n.InQueue() && indexOfEntry(entriesOf(n.Data()), entry) >= 0 {
			a.use(t, n)
			return true
		}
	}
	return false
}

// releaseEntry releases one acquire of a reentrant hold: the one with the wanted entry or, if that is
// empty, the last. It returns false if the contender is not reentrant.
func (l *Locker) releaseEntry(ctx context.Context, a *acquisition, wanted string) (result ReleaseResult, reentrant bool, err error) {
	c, ok := l.readData(a)
	if !ok || len(c.data.Entries) == 0 {
		return ReleaseResult{}, false, nil
	}
	entry := c.data.Entries[len(c.data.Entries)-1]
	if wanted != "" {
		i := indexOfEntry(c.data.Entries, wanted)
		if i < 0 {
			return ReleaseResult{Name: a.request.Name, Token: Token(c.czxid), Count: len(c.data.Entries), Revision: l.store.Revision(), Repeated: true}, true, nil
		}
		entry = c.data.Entries[i]
	}
	left, found, err := l.removeEntry(ctx, a, entry)
	if err != nil {
		return ReleaseResult{}, true, err
	}
	return ReleaseResult{Name: a.request.Name, Token: Token(c.czxid), Count: left, Revision: l.store.Revision(), Repeated: !found}, true, nil
}
