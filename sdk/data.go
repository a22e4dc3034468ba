package sdk

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// A Data reads and writes the data of one znode, a node of the service's tree that ZooKeeper clients can use,
// too. Writes can depend on a lock: see [IfHeld]. Its methods are safe for concurrent use.
type Data struct {
	client *Client
	path   string
}

// Data returns the data of the znode at path, without the leading slash: "config/color". It sends no
// request.
func (c *Client) Data(path string) *Data { return c.dataAt(c.cfg.prefix.fullName(path)) }

func (c *Client) dataAt(fullName string) *Data { return &Data{client: c, path: fullName} }

// A Value is the data of a znode at one moment.
type Value struct {
	Path     string
	Data     []byte    // only from Get
	Version  int       // number of changes since the znode was created
	Created  time.Time // by the service's clock
	Modified time.Time // by the service's clock
	Session  SessionID // the owner of an ephemeral znode; 0: the znode is not ephemeral
	Revision int64     // of the service's tree; grows with every change
}

// A WriteOption is a condition for a write.
type WriteOption func(*writeConfig)

type writeConfig struct {
	prefix  namePrefix // of the client that writes
	lock    string     // a full name
	token   Token
	hold    *Hold
	version int64 // -1: any

	repeatable bool // see call.repeatable
}

// repeatable marks a write that a job makes before it has a session.
func repeatable(w *writeConfig) { w.repeatable = true }

// IfHeld makes a write succeed only while the service sees hold as held. Otherwise the error is a
// [*NotHolderError] or, if this program knows already that the hold is over, the error of [Hold.Err]. If hold is
// permits of a semaphore, the service always rejects the write with a NotHolderError.
//
// If the Data is from the hold's client, the service rejects the delayed attempts of an earlier connection. And if an
// earlier write with IfHeld to the same path has returned without an answer, the write first waits, until its own
// context ends, for that answer or for a new connection. An attempt can then overwrite a later write only if the member
// itself has reported its outcome as unknown, for example after the member's request timeout. [IfVersion] on every
// write prevents that, too.
//
// If the hold's session ends during the write, the error is that of the session, and may also match [ErrUncertain].
func IfHeld(hold *Hold) WriteOption {
	return func(w *writeConfig) { w.hold, w.lock, w.token = hold, hold.name, hold.token }
}

// IfToken is [IfHeld] for a program that has only the token: the write succeeds only while token holds the
// lock called lock.
func IfToken(lock string, token Token) WriteOption {
	return func(w *writeConfig) { w.hold, w.lock, w.token = nil, w.prefix.fullName(lock), token }
}

// ifTokenOf is [IfToken] for the lock and the token of a hold, whose name has its prefix already.
func ifTokenOf(h *Hold) WriteOption {
	return func(w *writeConfig) { w.hold, w.lock, w.token = nil, h.name, h.token }
}

// IfVersion makes a write succeed only if the data has this version. Otherwise the error is a
// [*VersionError]. The client repeats a write whose answer was lost. If the first attempt succeeded, the
// repeated one also returns a VersionError.
func IfVersion(version int) WriteOption { return func(w *writeConfig) { w.version = int64(version) } }

// IfAbsent makes [Data.Put] succeed only if there is no data yet. Otherwise the error is a [*VersionError]. As with
// [IfVersion], that can also be the result of a repeated write whose first attempt succeeded.
func IfAbsent() WriteOption { return IfVersion(-2) }

// Get returns the data. It reflects every write that returned before the call. The error matches [ErrNoValue]
// if the znode does not exist or is only the parent of others, and [ErrNotPermitted] if its ACL or the client's role
// does not allow the client to read it.
func (d *Data) Get(ctx context.Context) (Value, error) {
	answer, err := d.client.query(ctx, wire.Frame{Kind: wire.GetValue, Name: d.path})
	if err != nil {
		return Value{}, annotate("read", d.path, err)
	}
	v := d.newValue(answer)
	v.Data = answer.Data
	return v, nil
}

// Put writes the data, and creates the znode if it does not exist. The returned Value has no Data. If no
// answer comes in time, the error matches [ErrUncertain]: the write may have happened, or may still
// happen. Other errors are a [*NotHolderError], a [*VersionError], and errors that match [ErrNotPermitted],
// [ErrNotAValue] or [ErrTooLarge]. If the hold of [IfHeld] is over, Put sends no request and returns the
// hold's error.
//
// The client repeats a write whose answer was lost. Without IfHeld or [IfVersion], a delayed first attempt can
// overwrite a later write.
func (d *Data) Put(ctx context.Context, data []byte, opts ...WriteOption) (Value, error) {
	answer, err := d.write(ctx, wire.PutValue, data, opts)
	if err != nil {
		return Value{}, annotate("write", d.path, err)
	}
	return d.newValue(answer), nil
}

// Delete deletes the znode, or only its data if there are znodes below it. It returns the same errors as Put,
// and [ErrNoValue] in the same cases as Get.
func (d *Data) Delete(ctx context.Context, opts ...WriteOption) error {
	_, err := d.write(ctx, wire.DeleteValue, nil, opts)
	return annotate("delete", d.path, err)
}

// write sends a request that changes the znode, with the conditions in opts, and returns its answer.
func (d *Data) write(ctx context.Context, kind wire.Kind, data []byte, opts []WriteOption) (*wire.Frame, error) {
	w := writeConfig{prefix: d.client.cfg.prefix, version: -1}
	for _, o := range opts {
		o(&w)
	}
	var session *Session
	if w.hold != nil {
		if err := w.hold.Err(); err != nil {
			return nil, err
		}
		// The client attaches the session to a new stream before it repeats the write there. From then on, the leader
		// rejects the attempts of earlier streams, which could otherwise overwrite the holder's next write.
		if w.hold.session.client == d.client {
			session = w.hold.session
		}
	} else if err := w.prefix.checkName(w.lock); err != nil {
		return nil, err
	}
	k := newCall(session, wire.Frame{Kind: kind, Name: d.path, Data: data, DataVersion: w.version, Lock: w.lock, Token: int64(w.token)})
	k.repeatable = w.repeatable
	answer, err := d.client.writeInOrder(ctx, k)
	if kind == wire.DeleteValue && errors.Is(err, ErrNoValue) && k.sends > 1 {
		return answer, nil // an earlier attempt has deleted it
	}
	err = markUncertain(ctx, err)
	if !errors.Is(err, ErrUncertain) && matchesAny(err, ErrSessionLost, ErrReleased) && !k.hadNoEffect() {
		err = fmt.Errorf("%w: %w", ErrUncertain, err) // the session has ended before an attempt had its answer
	}
	return answer, err
}

// writeInOrder is roundTripWithTimeout for a write. A member runs the requests of a stream concurrently, so a write with
// a session first waits for the session's abandoned writes to the same path. These also finish when their stream ends:
// k then waits for the next attach, after which the leader rejects them.
func (c *Client) writeInOrder(ctx context.Context, k *call) (*wire.Frame, error) {
	s, path := k.session, k.frame.Name
	if s == nil {
		return c.roundTripWithTimeout(ctx, k)
	}
	ctx, cancel := c.withRequestTimeout(ctx)
	defer cancel()
	c.mu.Lock()
	abandoned := slices.Clone(s.abandonedWrites[path])
	c.mu.Unlock()
	for _, earlier := range abandoned {
		select {
		case <-earlier.done:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	answer, err := c.roundTrip(ctx, k)
	if err != nil {
		c.trackAbandonedWrite(k)
	}
	return answer, err
}

// trackAbandonedWrite lists a write in its session if it is abandoned and still runs. It closes k.done when k finishes.
func (c *Client) trackAbandonedWrite(k *call) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !k.abandoned || k.finished {
		return
	}
	writes, path := k.session.abandonedWrites, k.frame.Name
	writes[path] = append(writes[path], k)
	k.onFinish = func(*wire.Frame, error) {
		removeCall(writes, path, k)
		close(k.done)
	}
}

func (d *Data) newValue(f *wire.Frame) Value {
	return Value{
		Path: d.path, Version: int(f.DataVersion), Created: timeFromMillis(f.SinceMS), Modified: timeFromMillis(f.TimeMS),
		Session: SessionID(f.Session), Revision: f.Revision,
	}
}

// Put writes data to the znode at path if the lock is still held. It is short for [Data.Put] with [IfHeld].
func (h *Hold) Put(ctx context.Context, path string, data []byte) error {
	_, err := h.session.client.Data(path).Put(ctx, data, IfHeld(h))
	return err
}

// A NotHolderError reports that the token of a write does not hold the lock. It matches [ErrNotHolder].
type NotHolderError struct {
	Name   string // of the lock
	Token  Token
	Holder Contender // who holds the lock now; zero if it is free
}

func (e *NotHolderError) Error() string {
	if e.Holder.Token == 0 {
		return fmt.Sprintf("token %d does not hold lock %s, which is free", e.Token, quoteName(e.Name))
	}
	return fmt.Sprintf("token %d does not hold lock %s, which is %s", e.Token, quoteName(e.Name), describeHolder(&e.Holder))
}

// Is reports whether target is [ErrNotHolder].
func (e *NotHolderError) Is(target error) bool { return target == ErrNotHolder }

// A VersionError reports that the data's version is not the one of [IfVersion]. It matches [ErrVersion].
type VersionError struct {
	Path   string
	Actual int // -1: there is no data
}

func (e *VersionError) Error() string {
	if e.Actual < 0 {
		return fmt.Sprintf("%s has no data, but a version was required", quoteName(e.Path))
	}
	return fmt.Sprintf("%s has version %d, but another one was required", quoteName(e.Path), e.Actual)
}

// Is reports whether target is [ErrVersion].
func (e *VersionError) Is(target error) bool { return target == ErrVersion }
