package stream

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/service"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
)

// generation returns the number of a session's attachment to this stream; see [attachment]. The error is
// [znode.ErrSessionMoved] if the session is not attached here.
func (s *stream) generation(id uint64) (int64, error) {
	if id == 0 {
		return 0, service.BadInput("session", "is missing", "send one that was opened or attached on this stream")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	a, ok := s.sessions[lease.ID(id)]
	if !ok {
		return 0, znode.ErrSessionMoved
	}
	return a.generation, nil
}

func (s *stream) openSession(j *job) error {
	f := &j.request
	if err := checkTTL(f.TTLMS); err != nil {
		return err
	}
	release, err := s.reserveSession()
	if err != nil {
		return err
	}
	defer release()
	// A new session's first attachment has the generation 1.
	j.in = service.Request{
		Request:    lock.Request{TTL: millis(f.TTLMS), Labels: f.Labels, RequestID: f.RequestID, Protocol: apiName, Origin: s.origin()},
		Connection: s.ownerOf(1), Needs: j.rules.Needs,
	}
	t, err := service.Do(j, s.server.cfg.Service, (*service.Service).OpenSession, &j.in)
	if err != nil {
		return err
	}
	return s.finishAttach(j, &t)
}

func (s *stream) origin() znode.Origin {
	return znode.Origin{Address: s.remoteAddr, Client: s.clientName}
}

func checkTTL(ms int64) error {
	if ms < 0 {
		return service.BadInput("ttl_ms", "is negative", "send a positive number, or leave it out")
	}
	return nil
}

func (s *stream) attachSession(j *job) error {
	f := &j.request
	if f.Session == 0 || f.Session >= 1<<63 {
		return service.BadInput("session", "is not the id of a session", "send the session from the answer to OPEN")
	}
	if err := checkTTL(f.TTLMS); err != nil {
		return err
	}
	release, err := s.reserveSession()
	if err != nil {
		return err
	}
	defer release()
	if err := s.server.cfg.Service.AuthorizeSession(j, lease.ID(f.Session)); err != nil {
		return err
	}
	t, err := s.server.cfg.Service.Sessions.Attach(j, lease.ID(f.Session), s.server.cfg.Member, millis(f.TTLMS), s.origin())
	if err != nil {
		return err
	}
	if err := s.finishAttach(j, &t); err != nil {
		return err
	}
	// Read the holds after finishAttach: from then on, the client is notified of every loss.
	names, list, total := s.server.cfg.Service.Locks.SessionHolds(t.Session.ID, min(s.server.limits.PageLimit, wire.MaxNames))
	if s.client != nil && !slices.Contains(s.client.Accounts, t.Session.Account) { // another client's session can hold any name
		readable := 0
		for i, name := range names {
			if s.server.cfg.Service.Accounts.Allows(s.client, znode.Viewer, name) {
				names[readable], list[readable] = name, list[i]
				readable++
			}
		}
		names, list, total = names[:readable], list[:readable], total-len(names)+readable
	}
	j.answer.Contenders, j.answer.Total = s.wireContenders(list), int64(total)
	// The names need no size check. wireContenders fills at most half of the message, and each name is shorter than
	// the znode path in its entry, so the names fit into the other half.
	j.answer.Names = names[:len(j.answer.Contenders)]
	s.sendHandOverRequests(t.Session.ID)
	return nil
}

// reserveSession reserves room for a session that is about to be attached. The caller calls release after it has
// attached the session, or has failed to.
func (s *stream) reserveSession() (release func(), err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.sessions)+s.reservedSessions >= s.server.limits.MaxSessions {
		return nil, lease.ErrTooManySessions
	}
	s.reservedSessions++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.reservedSessions--
	}, nil
}

// finishAttach adds a session to this stream, after its attachment was committed, and fills in the answer.
// It fails if the session has ended since, or was attached to another stream.
func (s *stream) finishAttach(j *job, result *lease.KeepAliveResult) error {
	id, generation := result.Session.ID, result.Session.Owner.Generation
	if !s.attach(id, generation) {
		return znode.ErrSessionMoved
	}
	now, _, ok := s.server.cfg.Service.Sessions.GetLocal(id)
	switch {
	case !ok:
		s.detach(id, generation)
		return s.server.cfg.Service.Sessions.Lost(id)
	case now.Owner != s.ownerOf(generation):
		s.detach(id, generation)
		return znode.ErrSessionMoved
	}
	j.answer.Session, j.answer.TTLMS, j.answer.Revision = uint64(id), result.Session.TTL.Milliseconds(), result.Revision
	j.answer.Attachment = formatAttachment(s.ownerOf(generation))
	return nil
}

func (s *stream) closeSession(j *job) error {
	if j.request.Attachment != "" {
		return s.closeDetachedSession(j)
	}
	id := lease.ID(j.request.Session)
	generation, err := s.generation(j.request.Session)
	if err != nil {
		return err
	}
	s.setClosing(id, generation, true)
	revision, err := s.server.cfg.Service.Sessions.Close(j, id, s.ownerOf(generation))
	if err != nil {
		s.setClosing(id, generation, false)
		return err
	}
	s.detach(id, generation)
	j.answer.Session, j.answer.Revision = j.request.Session, revision
	return nil
}

// closeDetachedSession closes a session that is not attached to this stream. The request names an earlier attachment
// (see formatAttachment); the session stays open if a client has attached it again since.
func (s *stream) closeDetachedSession(j *job) error {
	f := &j.request
	owner, ok := parseAttachment(f.Attachment)
	if !ok {
		return service.BadInput("attachment", "is malformed", "send the attachment from the answer to OPEN or ATTACH")
	}
	if f.Session == 0 || f.Session >= 1<<63 {
		return service.BadInput("session", "is not the id of a session", "send the session from the answer to OPEN")
	}
	// Check first, because the request to close also counts as a keepalive.
	if err := s.server.cfg.Service.AuthorizeSession(j, lease.ID(f.Session)); err != nil {
		return err
	}
	revision, err := s.server.cfg.Service.Sessions.Close(j, lease.ID(f.Session), owner)
	if err != nil {
		return err
	}
	j.answer.Session, j.answer.Revision = f.Session, revision
	return nil
}

func (s *stream) setClosing(id lease.ID, generation int64, closing bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a, ok := s.sessions[id]; ok && a.generation == generation {
		a.closing = closing
		s.sessions[id] = a
	}
}

// keepAlive sends keepalives for the sessions that the request lists or, if it lists none, for all sessions of the
// stream. It answers when the leader has confirmed them. The answer lists the sessions that have ended, and those of
// the request's holds that have. If the request asks for a longer TTL, the answer has the session's TTL.
func (s *stream) keepAlive(j *job) error {
	list, err := s.keepAliveList(j.request.Sessions)
	if err != nil {
		return err
	}
	ttl := j.request.TTLMS
	if err := checkTTL(ttl); err != nil {
		return err
	}
	if len(j.request.Sessions) != 1 {
		ttl = 0 // only a single session's TTL can be raised
	}
	if paused := millis(j.request.PausedMS); paused > 0 && s.server.cfg.OnPause != nil {
		for _, a := range list {
			s.server.cfg.OnPause(a.ID, paused)
		}
	}
	if ttl != 0 {
		if err := s.server.cfg.Service.Sessions.RaiseTTL(j, list[0], millis(ttl)); err != nil {
			return err
		}
	} else {
		s.setPauses(list)
	}
	lost, err := s.server.cfg.Service.Sessions.KeepAliveAll(j, list)
	if err != nil {
		return err
	}
	for i := range lost {
		j.answer.Lost = append(j.answer.Lost, wire.Lost{Session: uint64(lost[i].ID), Cause: string(lost[i].Cause)})
	}
	j.answer.Holds = s.endedHolds(j.request.Holds)
	if ttl != 0 {
		// Report the TTL only if the session is still attached here: another connection may have set a shorter one.
		now, _, ok := s.server.cfg.Service.Sessions.GetLocal(list[0].ID)
		if ok && now.Owner == s.ownerOf(list[0].Generation) {
			j.answer.TTLMS = now.TTL.Milliseconds()
		}
	}
	return nil
}

// setPauses records a keepalive of these sessions, and sets the time since the previous one. That stays 0 for a session's first.
func (s *stream) setPauses(list []lease.Attachment) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Since(s.started)
	for i, a := range list {
		if session, ok := s.sessions[a.ID]; ok {
			list[i].Pause = now - cmp.Or(session.lastKeepAlive, now)
			session.lastKeepAlive = now
			s.sessions[a.ID] = session
		}
	}
}

// keepAliveList returns the attachments of the sessions with these ids or, without ids, of all sessions of the
// stream. It fails if one of the ids is not attached to the stream.
func (s *stream) keepAliveList(ids []uint64) ([]lease.Attachment, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(ids) == 0 {
		list := make([]lease.Attachment, 0, len(s.sessions))
		for id, a := range s.sessions {
			list = append(list, lease.Attachment{ID: id, Generation: a.generation})
		}
		return list, nil
	}
	if len(ids) > s.server.limits.MaxSessions {
		return nil, service.BadInput("sessions", "has more entries than a stream may have sessions", "list each session once")
	}
	list := make([]lease.Attachment, 0, len(ids))
	for _, id := range ids {
		a, ok := s.sessions[lease.ID(id)]
		if !ok {
			return nil, znode.ErrSessionMoved
		}
		list = append(list, lease.Attachment{ID: lease.ID(id), Generation: a.generation})
	}
	return list, nil
}

// recheckAnswerLocked runs just before an answer is sent. An error replaces the answer if the answer names a session
// that is no longer attached to the stream, or a hold for which HOLD_LOST is already queued.
func (s *stream) recheckAnswerLocked(j *job) {
	if j.answer.Kind != wire.OK {
		return
	}
	var err error
	switch flags := handlers[j.request.Kind].flags; {
	case flags&returnsSession != 0:
		if _, ok := s.sessions[lease.ID(j.answer.Session)]; !ok {
			err = znode.ErrSessionMoved
		}
	case flags&returnsHold != 0:
		_, lost := s.lostTokens[j.answer.Token]
		for i := range j.answer.Contenders { // the holds of an ACQUIRE_ALL
			_, one := s.lostTokens[j.answer.Contenders[i].Token]
			lost = lost || one
		}
		if lost {
			err = errLostBeforeAnswer
		}
	}
	if err != nil {
		s.server.setError(j, err)
		j.encoded = wire.AppendFrame(j.encoded[:0], &j.answer)
	}
}
