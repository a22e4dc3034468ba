package zkimport

import (
	"crypto/sha1" //nolint:gosec // only for the size of ZooKeeper's digests
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/internal/store/replication"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/zkapi"
	"github.com/lockkeeper/lockkeeper/zkapi/zkimport/zkdata"
)

// maxEpoch is the highest epoch of a snapshot that a restore accepts.
const maxEpoch = int64(replication.MaxEpoch) - 2*store.RestoreEpochs - 1

// lowEpochs is the number of remaining epochs below which an import reports them: a hundred restores.
const lowEpochs = 100 * store.RestoreEpochs

// setDataBytes is the size of a setData request without its path and data.
const setDataBytes = 20

// A Problem is a part of the data that will not work as it did in ZooKeeper.
type Problem struct {
	Text   string   `json:"text"`
	Znodes []string `json:"znodes,omitempty"` // the affected ones, in order
}

// Counts are the numbers that ZooKeeper's command mntr reports.
type Counts struct {
	Znodes     int `json:"zk_znode_count"` // counts the root twice, as mntr does
	Ephemerals int `json:"zk_ephemerals_count"`
	Sessions   int `json:"zk_global_sessions"`
}

// Counts counts the znodes and sessions.
func (im *Import) Counts() Counts {
	c := Counts{Znodes: len(im.state.Nodes) + 1, Sessions: len(im.state.Sessions)}
	for _, n := range im.state.Nodes {
		if kind, _ := im.state.Kind(n); kind == znode.Ephemeral {
			c.Ephemerals++
		}
	}
	return c
}

// ShortestTimeout returns the shortest timeout of a session, or 0 if there are no sessions.
func (im *Import) ShortestTimeout() time.Duration {
	if len(im.state.Sessions) == 0 {
		return 0
	}
	return time.Duration(slices.Min(slices.Collect(maps.Values(im.state.Sessions)))) * time.Millisecond
}

// Problems returns the parts of the data that will not work on members with the settings in [Options].
func (im *Import) Problems() []Problem {
	o, st := &im.options, im.state
	affected := map[string][]string{} // znodes by the text of their problem
	sessionProblem := im.sessionProblems()
	for _, text := range sessionProblem {
		affected[text] = nil
	}
	size := int64(len(st.Sessions)) * znode.StoredSize("", nil, nil)
	for path, n := range st.Nodes {
		size += znode.StoredSize(path, n.Data, n.ACL)
		texts := o.aclProblems(n.ACL)
		if o.SkipACL && path != zkdata.ConfigPath && !isOpen(n.ACL) {
			texts = append(texts, "ZooKeeper has skipACL=yes, but members enforce ACLs: before the move, set these to world:anyone:cdrwa, or make sure that their clients log in")
		}
		if text := sessionProblem[n.Owner]; text != "" {
			texts = append(texts, text)
		}
		switch request := setDataBytes + len(path) + len(n.Data); {
		case request > zkapi.BufferLimit:
			texts = append(texts, fmt.Sprintf("data above %d bytes can be read, but not written again, with any setting: split them before the move", zkapi.BufferLimit))
		case request > o.MaxBufferBytes:
			texts = append(texts, fmt.Sprintf("data above %d bytes can be read, but not written again: raise --zookeeper-max-buffer-bytes", o.MaxBufferBytes))
		}
		for _, text := range texts {
			affected[text] = append(affected[text], path)
		}
	}
	if len(st.LostACLs) > 0 {
		affected["ZooKeeper has lost the ACL of these znodes, so their new ACL grants nothing: after the move, delete them, or set their ACL as the super user"] = st.LostACLs
	}
	var list []Problem
	for _, text := range slices.Sorted(maps.Keys(affected)) {
		slices.Sort(affected[text])
		list = append(list, Problem{Text: text, Znodes: affected[text]})
	}
	if size > o.MaxDatabaseBytes {
		list = append(list, Problem{Text: fmt.Sprintf("the data have %d bytes, so members with a limit of %d reject new znodes and sessions: raise --max-database-bytes", size, o.MaxDatabaseBytes)})
	}
	if err := im.checkEpoch(); err != nil {
		list = append(list, Problem{Text: err.Error()})
	} else if left := maxEpoch - im.Epoch; left < lowEpochs {
		list = append(list, Problem{Text: fmt.Sprintf("the epoch is %d, so only %d epochs remain: each change of leader uses one, and each restore %d", im.Epoch, left, store.RestoreEpochs)})
	}
	return list
}

func (im *Import) checkEpoch() error {
	if im.Epoch > maxEpoch {
		return fmt.Errorf("the epoch %d is above %d, so fencing tokens cannot continue: this ensemble cannot be imported", im.Epoch, maxEpoch)
	}
	return nil
}

// sessionProblems returns the text of each session's problem, if it has one.
func (im *Import) sessionProblems() map[int64]string {
	var negative, long, tooLong []int64
	var longest time.Duration
	for id, ms := range im.state.Sessions {
		switch timeout := time.Duration(ms) * time.Millisecond; {
		case id < 0:
			negative = append(negative, id)
		case timeout > lease.MaxTTL:
			tooLong = append(tooLong, id)
		case timeout > im.options.MaxSessionTimeout:
			long, longest = append(long, id), max(longest, timeout)
		}
	}
	texts := map[int64]string{}
	text := fmt.Sprintf("sessions with an id below zero (%d), from servers with an id from 128: their clients get SessionExpired, and their ephemerals stay for one timeout", len(negative))
	for _, id := range negative {
		texts[id] = text
	}
	text = fmt.Sprintf("sessions with a timeout above %v (%d) get that shorter timeout when they reconnect: set --zookeeper-max-session-timeout to %v", im.options.MaxSessionTimeout, len(long), longest)
	for _, id := range long {
		texts[id] = text
	}
	text = fmt.Sprintf("sessions with a timeout above %v (%d) get a shorter one when they reconnect: set --zookeeper-max-session-timeout to its maximum, %[1]v, and lower the clients' timeout to that", lease.MaxTTL, len(tooLong))
	for _, id := range tooLong {
		texts[id] = text
	}
	return texts
}

// isOpen reports whether an ACL allows everything to every client.
func isOpen(acl []znode.ACL) bool {
	var perms znode.Perm
	for _, a := range acl {
		if a.Scheme == "world" && a.ID == "anyone" {
			perms |= a.Perms
		}
	}
	return perms&znode.PermAll == znode.PermAll
}

// aclProblems returns a text for each kind of entry that no client of Lockkeeper can match as it did in ZooKeeper.
func (o *Options) aclProblems(acl []znode.ACL) (texts []string) {
	for _, a := range acl {
		var text string
		switch a.Scheme {
		case "world", "ip":
		case "x509":
			if !o.ClientCerts {
				text = "ACLs of the scheme x509 grant nothing unless members verify the certificates of clients: set --http-cert-file, --http-key-file, --http-ca-file and --anonymous user"
			}
		case "digest":
			if _, hash, _ := strings.Cut(a.ID, ":"); len(hash) > base64.StdEncoding.EncodedLen(sha1.Size) {
				text = "digest ACLs with another algorithm than SHA-1 grant nothing: set them again with SHA-1 before the move"
			}
		default:
			text = fmt.Sprintf("ACLs of the scheme %q are not supported: replace them by digest or x509 entries before the move", a.Scheme)
		}
		if text != "" && !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	return texts
}
