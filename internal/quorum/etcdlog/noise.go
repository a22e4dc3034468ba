package etcdlog

import (
	"slices"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap/zapcore"
)

// replacedMessages are etcd's warnings about events for which package quorum logs one line with the member's name. They are
// logged as Debug.
var replacedMessages = map[string]bool{
	// See presenceLoop.
	"lost TCP streaming connection with remote peer":     true,
	"closed TCP streaming connection with remote peer":   true,
	"peer became inactive (message send to peer failed)": true,
	"prober detected unhealthy status":                   true,
	"failed to reach the peer URL":                       true,
	"failed to get version":                              true,
	"failed to get downgrade enabled status":             true,
	"failed to find remote peer in cluster":              true, // this member has not applied an addition yet, or it stops
	"failed to get cluster response":                     true, // a joining member asks the next one

	// See RemoveMember and watchExit.
	"rejected stream from remote peer because it was removed": true,
	"rejected Raft message from removed member":               true,
	"skipped attributes update of removed member":             true,
	"skipped removing already removed member":                 true,
	"skipped removing already removed peer":                   true,
	"server error":                                            true,
	removedMessage:                                            true,

	// See databaseSender.
	"failed to send database snapshot":           true,
	"failed to send database snapshot to writer": true,
}

// quorumMessages are parts of etcd's warnings about a missing quorum, which is ordinary while members start or stop.
var quorumMessages = []string{
	"waiting for ReadIndex response took too long",
	"timed out waiting for read index response",
	"failed to get read index from Raft",
	"failed to publish local member to cluster through raft",
	"stepped down to follower since quorum is not active",
	"Ignore the lease revoking request because current member isn't a leader",
	"failed to revoke lease",
	"failed to process Raft message", // such as a proposal while there is no leader
}

// misdirectedMessages are etcd's warnings about each request that is meant for the former owner of this member's address.
var misdirectedMessages = []string{
	"rejected Raft message to mismatch member",
	"ignored streaming request; ID mismatch",
}

// repeatInterval is the minimum time between two equal warnings that etcd repeats while their cause lasts.
const repeatInterval = time.Minute

// A noiseFilter selects the warnings of etcd that are logged as Debug. It is safe for concurrent use.
type noiseFilter struct {
	member *Member

	mu     sync.Mutex
	logged map[string]time.Time // when each repeated warning was last logged
}

// isNoise reports whether the warning e tells an operator nothing new.
func (f *noiseFilter) isNoise(e *zapcore.Entry, fields []zapcore.Field) bool {
	switch {
	case replacedMessages[e.Message], fromRemovedMember(fields), e.Message == "request stats" && f.aboutSlowMethod(fields):
		return true
	case strings.Contains(e.Message, "Raft message since sending buffer is full"):
		return receiverIsDown(fields) || f.repeats(e)
	case slices.Contains(misdirectedMessages, e.Message):
		return f.repeats(e)
	case slices.ContainsFunc(quorumMessages, func(part string) bool { return strings.Contains(e.Message, part) }):
		return f.member.Settling() || f.repeats(e)
	}
	return false
}

// fromRemovedMember reports whether a warning is about the last messages of a member that was just removed.
func fromRemovedMember(fields []zapcore.Field) bool {
	return slices.ContainsFunc(fields, func(f zapcore.Field) bool {
		err, ok := f.Interface.(error)
		return ok && err.Error() == "cannot process message from removed member"
	})
}

// aboutSlowMethod reports whether a warning of a slow call is about [Member.SlowMethod].
func (f *noiseFilter) aboutSlowMethod(fields []zapcore.Field) bool {
	return slices.ContainsFunc(fields, func(field zapcore.Field) bool { return field.String == f.member.SlowMethod })
}

func receiverIsDown(fields []zapcore.Field) bool {
	return slices.ContainsFunc(fields, func(f zapcore.Field) bool { return f.Key == "remote-peer-active" && f.Integer == 0 })
}

// repeats reports whether e was logged within repeatInterval. If not, it counts e as logged.
func (f *noiseFilter) repeats(e *zapcore.Entry) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if e.Time.Sub(f.logged[e.Message]) < repeatInterval {
		return true
	}
	f.logged[e.Message] = e.Time
	return false
}
