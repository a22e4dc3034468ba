package stream

import (
	"strconv"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
)

// An attachment is the stream that a session is attached to. On other streams, TOUCH and the requests
// with the flag usesSession fail for this session.
type attachment struct {
	stream     *stream
	generation int64 // grows by one each time the session is attached, at any member
}

// A streamSession is a session that is attached to a stream.
type streamSession struct {
	generation int64 // see attachment
	closing    bool  // the client is closing the session, and needs no notification of its end

	lastKeepAlive time.Duration // its arrival, since the stream has started; 0: none yet
}

// attach records that a session is attached to s, and detaches it from its previous stream. It returns false
// if the session has a later attachment or s has ended.
func (s *stream) attach(id lease.ID, generation int64) bool {
	srv := s.server
	srv.mu.Lock()
	defer srv.mu.Unlock()
	previous, ok := srv.attachments[id]
	switch {
	case ok && previous.generation > generation:
		return false
	case ok && previous.stream != s:
		srv.detachLocked(id, previous, &wire.Frame{Kind: wire.Detached, Session: uint64(id)})
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended {
		return false
	}
	srv.attachments[id] = attachment{stream: s, generation: generation}
	s.sessions[id] = streamSession{generation: generation}
	return true
}

// detach removes an attachment, unless the session has a newer one.
func (s *stream) detach(id lease.ID, generation int64) {
	srv := s.server
	srv.mu.Lock()
	defer srv.mu.Unlock()
	if srv.attachments[id] != (attachment{stream: s, generation: generation}) {
		return
	}
	delete(srv.attachments, id)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.sessions, id)
}

// detachAll removes the attachments of a stream that has ended. The sessions live until their TTL ends, or
// until a client attaches them again. It returns these sessions.
func (s *stream) detachAll() map[lease.ID]streamSession {
	srv := s.server
	srv.mu.Lock()
	defer srv.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	for id := range s.sessions {
		if srv.attachments[id].stream == s {
			delete(srv.attachments, id)
		}
	}
	sessions := s.sessions
	s.sessions = nil
	return sessions
}

// ownerOf returns the Owner that identifies this stream in the replicated record of a session that is attached to it
// with this generation.
func (s *stream) ownerOf(generation int64) znode.Owner {
	return znode.Owner{Member: s.server.cfg.Member, Generation: generation}
}

// formatAttachment returns the name of an attachment, such as "8e9e05c52164694d-3". A client sends it to
// close the session over another stream; the format is private to the server.
func formatAttachment(owner znode.Owner) string {
	return strconv.FormatUint(owner.Member, 16) + "-" + strconv.FormatInt(owner.Generation, 10)
}

func parseAttachment(text string) (owner znode.Owner, ok bool) {
	member, generation, _ := strings.Cut(text, "-")
	var errMember, errGeneration error
	owner.Member, errMember = strconv.ParseUint(member, 16, 64)
	owner.Generation, errGeneration = strconv.ParseInt(generation, 10, 64)
	return owner, errMember == nil && errGeneration == nil && owner.Generation > 0
}
