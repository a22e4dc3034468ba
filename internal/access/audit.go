package access

import (
	"context"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockkeeper/lockkeeper/internal/text/redact"
	"github.com/lockkeeper/lockkeeper/internal/text/safejson"
)

// What the audit log covers: the values of --audit.
const (
	AuditOff     = "off"
	AuditChanges = "changes" // forced releases, changes that only operators and admins may make, snapshots, logins and refusals
	AuditAll     = "all"     // also each acquire and release, and each request that closes a session
)

// Actions that several protocols report.
const (
	Acquire           = "acquire" // also joins a queue
	Release           = "release" // also leaves a queue
	ForceRelease      = "force_release"
	CloseSession      = "close_session"
	ForceCloseSession = "force_close_session" // a session of another client
	SetLimit          = "set_limit"
	SetAccount        = "set_account"
	RemoveAccount     = "remove_account"
	Login             = "login"
)

// The results of requests without an error.
const (
	Succeeded    = "ok"
	StillWaiting = "waiting" // the request has joined a queue, and does not hold the lock yet
)

// An Entry is one record of the audit log: a client's request and its result. The log leaves out empty fields.
type Entry struct {
	Protocol string // rest, stream or zookeeper
	Address  string // of the client
	Action   string
	Names    []string // of locks and other objects, members, accounts or sessions
	Reason   string   // given by the client
	Token    int64    // of the hold that the request began or ended
	Holder   string   // owner of the hold that a forced release has ended
	Session  string   // of that hold
	Result   string   // Succeeded, StillWaiting, or the code of an error
	Revision int64    // of the change; if nothing changed, the member's current revision
	Refused  bool     // the client did not have the right; see maxRefusals

	client *Client
	time   time.Time
	count  int // the entry stands for this many refusals; 0: one
}

const (
	maxWaitingEntries = 4096
	maxTextBytes      = 16 << 10 // of all names of an entry together, and separately of its reason
	maxRefusals       = 10       // refusals logged per second for each account; one extra entry counts the rest
	closeAuditTimeout = time.Second
)

// An AuditLog records who has changed what. It never blocks its callers: it drops entries that it cannot write in time,
// and counts them. A nil AuditLog covers nothing. Its methods are safe for concurrent use.
type AuditLog struct {
	all      bool
	file     *auditFile   // nil: entries go to the member's log
	out      slog.Handler // writes to file, or the member's log
	queue    chan *Entry
	reopen   chan struct{}
	closing  chan struct{}
	closed   chan struct{} // closed when serve has returned
	dropped  atomic.Uint64
	overflow atomic.Uint64 // entries that found the queue full, and that the log has not reported yet
	log      *slog.Logger

	mu       sync.Mutex
	refusals map[string]*refusals // of the current second, by account
}

// refusals counts the refused requests of one account in one second.
type refusals struct {
	written int
	further *Entry // the latest refusal beyond maxRefusals; its count is the number of such refusals; nil: none
}

// StartAudit returns the audit log for a value of --audit. It appends to file or, if file is "", to the member's
// log. It returns nil if the value is [AuditOff]. The caller must call Close.
func StartAudit(covers, file string, log *slog.Logger) *AuditLog {
	if covers == AuditOff {
		return nil
	}
	a := &AuditLog{
		all: covers == AuditAll, out: log.Handler(), log: log, refusals: map[string]*refusals{},
		queue: make(chan *Entry, maxWaitingEntries), reopen: make(chan struct{}, 1), closing: make(chan struct{}), closed: make(chan struct{}),
	}
	switch {
	case file == "" && !log.Enabled(context.Background(), slog.LevelInfo):
		log.Warn("audit entries are lost, because the log has only warnings and errors; set --audit-file, --log-level info or --audit off")
	case file != "":
		a.file = &auditFile{path: file, log: log}
		a.out = slog.NewJSONHandler(safejson.Writer{W: a.file}, &slog.HandlerOptions{ReplaceAttr: fileAttr})
	}
	go a.serve()
	return a
}

// fileAttr adapts an attribute for the file. It drops the level and the message, which are the same in all entries.
func fileAttr(_ []string, attr slog.Attr) slog.Attr {
	switch attr.Key {
	case slog.LevelKey, slog.MessageKey:
		return slog.Attr{}
	case slog.TimeKey:
		attr.Value = slog.TimeValue(attr.Value.Time().UTC())
	}
	return attr
}

// Covers reports whether a request that was not refused gets an entry. The empty action gets none.
func (a *AuditLog) Covers(action string) bool {
	if a == nil {
		return false
	}
	switch action {
	case "":
		return false
	case Acquire, Release, CloseSession:
		return a.all
	}
	return true
}

// Report adds an entry. client is nil if the listener requires no account. Report retains e's strings and slices.
func (a *AuditLog) Report(client *Client, e Entry) {
	if a == nil {
		return
	}
	e.client, e.time = client, time.Now()
	e.shorten()
	e.hideCredentials()
	if e.Refused && !a.admitRefusal(&e) {
		return
	}
	select {
	case a.queue <- &e:
	default:
		a.dropped.Add(1)
		a.overflow.Add(1)
	}
}

// hideCredentials removes credentials that a client has sent as a name or a reason.
func (e *Entry) hideCredentials() {
	e.Reason, e.Names = redact.Text(e.Reason), slices.Clone(e.Names) // the names belong to the request
	for i, name := range e.Names {
		e.Names[i] = redact.Text(name)
	}
}

// shorten replaces the reason and names beyond maxTextBytes with "…", because thousands of entries may be queued.
func (e *Entry) shorten() {
	if len(e.Reason) > maxTextBytes {
		e.Reason = "…"
	}
	size := 0
	for i, name := range e.Names {
		if size += len(name); size > maxTextBytes {
			e.Names = append(slices.Clone(e.Names[:i]), "…")
			return
		}
	}
}

// admitRefusal reports whether a refusal gets an entry of its own. Otherwise it counts the refusal.
func (a *AuditLog) admitRefusal(e *Entry) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	account := e.client.account()
	r := a.refusals[account]
	if r == nil {
		r = &refusals{}
		a.refusals[account] = r
	}
	if r.written < maxRefusals {
		r.written++
		return true
	}
	e.count = 1
	if r.further != nil {
		e.count += r.further.count
	}
	r.further = e
	return false
}

// Reopen opens the file again, because it may have been renamed. It does not block.
func (a *AuditLog) Reopen() {
	if a == nil || a.file == nil {
		return
	}
	select {
	case a.reopen <- struct{}{}:
	default: // serve has not handled the previous Reopen yet
	}
}

// Close writes the queued entries. It gives up after a second, because the disk may hang. Report must not be called
// after Close.
func (a *AuditLog) Close() {
	if a == nil {
		return
	}
	close(a.closing)
	select {
	case <-a.closed:
	case <-time.After(closeAuditTimeout):
	}
}

// Register adds the metrics to r. It also works for a nil AuditLog.
func (a *AuditLog) Register(r prometheus.Registerer) {
	r.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "lockkeeper_access_audit_dropped_total",
		Help: "Entries missing in the audit log, because it was too slow or could not be written.",
	}, func() float64 {
		if a == nil {
			return 0
		}
		return float64(a.dropped.Load())
	}))
}

// serve writes the entries until Close is called.
func (a *AuditLog) serve() {
	defer close(a.closed)
	if a.file != nil {
		_ = a.file.open() // reports a wrong path at once
		defer a.file.close()
	}
	second := time.NewTicker(time.Second)
	defer second.Stop()
	for {
		select {
		case e := <-a.queue:
			a.write(e)
		case <-a.reopen:
			a.file.close()
			_ = a.file.open()
		case <-second.C:
			a.endSecond()
		case <-a.closing:
			for len(a.queue) > 0 {
				a.write(<-a.queue)
			}
			a.endSecond()
			return
		}
	}
}

// endSecond writes an entry for the further refusals of each account, reports an overflow of the queue, and starts to
// count again.
func (a *AuditLog) endSecond() {
	if n := a.overflow.Swap(0); n > 0 {
		a.log.Warn("audit entries were dropped, because they could not be written in time", "entries", n)
	}
	a.mu.Lock()
	ended := a.refusals
	a.refusals = map[string]*refusals{}
	a.mu.Unlock()
	for _, r := range ended {
		if r.further != nil {
			a.write(r.further)
		}
	}
}

func (a *AuditLog) write(e *Entry) {
	ctx := context.Background()
	if !a.out.Enabled(ctx, slog.LevelInfo) {
		return
	}
	if err := a.out.Handle(ctx, e.record()); err != nil { // auditFile or the log's queue reports it
		a.dropped.Add(1)
	}
}

func (e *Entry) record() slog.Record {
	r := slog.NewRecord(e.time, slog.LevelInfo, "audit", 0)
	text := func(key, value string) {
		if value != "" {
			r.AddAttrs(slog.String(key, value))
		}
	}
	number := func(key string, n int64) {
		if n != 0 {
			r.AddAttrs(slog.Int64(key, n))
		}
	}
	text("account", e.client.account())
	if e.client != nil {
		text("proof", string(e.client.Proof))
	}
	text("protocol", e.Protocol)
	text("address", e.Address)
	text("action", e.Action)
	if len(e.Names) > 0 {
		r.AddAttrs(slog.Any("names", e.Names))
	}
	text("reason", e.Reason)
	number("token", e.Token)
	text("holder", e.Holder)
	text("session", e.Session)
	text("result", e.Result)
	number("revision", e.Revision)
	number("count", int64(e.count))
	return r
}

// An auditFile is the file of an audit log. After an error, the next write opens it again. Only one goroutine may use it.
type auditFile struct {
	path    string
	log     *slog.Logger
	file    *os.File // nil: not open
	failing bool     // the last attempt has failed, and the log says so
}

// Write appends the whole line or, after an error, nothing. It logs errors.
func (f *auditFile) Write(line []byte) (n int, err error) {
	if f.file == nil {
		if err := f.open(); err != nil {
			return 0, err
		}
	}
	if n, err = f.file.Write(line); err != nil && n > 0 {
		if info, err := f.file.Stat(); err == nil {
			_ = f.file.Truncate(info.Size() - int64(n)) // half a line would also damage the next one
		}
	}
	f.note(err)
	return n, err
}

// open opens the file, or creates it with access for its owner only. It logs errors.
func (f *auditFile) open() (err error) {
	if f.file, err = os.OpenFile(f.path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600); err != nil {
		f.note(err)
	}
	return err
}

func (f *auditFile) close() {
	_ = f.file.Close() // nil is allowed; Write has reported errors
	f.file = nil
}

// note logs the first of consecutive errors, and the first success after them. After an error it closes the file.
func (f *auditFile) note(err error) {
	switch {
	case err != nil && !f.failing:
		f.log.Error("audit entries cannot be written and are lost; free space or correct --audit-file", "file", f.path, "err", err)
	case err == nil && f.failing:
		f.log.Info("audit entries are written again", "file", f.path)
	}
	if f.failing = err != nil; f.failing {
		f.close()
	}
}
