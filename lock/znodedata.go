package lock

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"unicode/utf8"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock/acquire"
)

// contenderData is the content of the znode of a contender (a holder or waiter), encoded as JSON. ZooKeeper clients
// write data of their own, mostly the host's name or address.
type contenderData struct {
	Owner    string            `json:"owner,omitempty"`
	Reason   string            `json:"reason,omitempty"`
	Metadata map[string]string `json:"metadata,omitempty"`
	Protocol string            `json:"door,omitempty"`     // "door" is its name in stored data
	Entries  []string          `json:"entries,omitempty"`  // of a reentrant hold: one for each acquire that is not released
	Value    string            `json:"value,omitempty"`    // of an election's candidate
	Priority int64             `json:"priority,omitempty"` // of an election's candidate
	Permits  int               `json:"permits,omitempty"`  // of a request for permits
	Election bool              `json:"election,omitempty"` // marks a candidate that has neither a value nor a priority
	Sidecar  bool              `json:"sidecar,omitempty"`  // the session's sidecar has forwarded the request
	Standby  bool              `json:"standby,omitempty"`  // marks a candidate whose program works while it waits
}

// dataOf returns the data that all kinds of contenders take from their request.
func dataOf(ctx context.Context, r *Request) contenderData {
	sidecar := acquire.CallerOf(ctx).Route == acquire.Sidecar
	return contenderData{Owner: r.Owner, Reason: r.Reason, Metadata: r.Metadata, Protocol: r.Protocol, Sidecar: sidecar}
}

// The JSON around the protocol in data without other fields.
const protocolPrefix, protocolSuffix = `{"door":"`, `"}`

func (c *contenderData) encode() ([]byte, error) {
	for _, f := range []struct{ field, text string }{{"owner", c.Owner}, {"reason", c.Reason}} {
		if !utf8.ValidString(f.text) {
			return nil, &lease.InputError{Field: f.field, Problem: "is not UTF-8", Fix: "send UTF-8 text"}
		}
	}
	hasText := c.Owner != "" || c.Reason != "" || len(c.Metadata) > 0 || c.Value != ""
	if !hasText && len(c.Entries) == 0 && c.Priority == 0 && c.Permits == 0 && !c.Election && !c.Sidecar {
		return []byte(protocolPrefix + c.Protocol + protocolSuffix), nil
	}
	return json.Marshal(c)
}

// decodeContenderData decodes the data of any client's contender. Data in another format becomes the Value
// and, if it is a short text, also the Owner.
func decodeContenderData(data []byte) contenderData {
	var c contenderData
	if string(data) == protocolPrefix+protocolSuffix || c.decodeStrings(data) {
		return c
	}
	c = contenderData{}
	if bytes.HasPrefix(data, []byte("{")) && json.Unmarshal(data, &c) == nil && c.hasContent() {
		return c
	}
	return plainData(data)
}

// decodeDataOf is decodeContenderData for a contender whose kind of client is known. A ZooKeeper client's data is never
// in Lockkeeper's format, even if it looks so.
func decodeDataOf(isZooKeeper bool, data []byte) contenderData {
	if isZooKeeper {
		return plainData(data)
	}
	return decodeContenderData(data)
}

func plainData(data []byte) (c contenderData) {
	if len(data) > 0 && len(data) <= 256 && utf8.Valid(data) {
		c.Owner = string(data)
	}
	c.Value = string(data)
	return c
}

// hasContent reports whether any field is set. JSON objects of other programs decode without an error,
// but usually set none.
func (c *contenderData) hasContent() bool {
	return c.Protocol != "" || c.Owner != "" || c.Reason != "" || len(c.Metadata) > 0 || len(c.Entries) > 0 || c.Value != "" || c.Priority != 0 || c.Permits != 0
}

// decodeStrings decodes an object with at most the fields owner, reason and door, without escaped characters.
// Most data is like that and needs no JSON parser. For other data, decodeStrings returns false.
func (c *contenderData) decodeStrings(data []byte) bool {
	for before := byte('{'); ; before = ',' {
		name, value, rest, ok := cutField(before, data)
		if !ok {
			return false
		}
		switch string(name) {
		case "owner":
			c.Owner = string(value)
		case "reason":
			c.Reason = string(value)
		case "door":
			c.Protocol = string(value)
		default:
			return false
		}
		if data = rest; data[0] != ',' {
			return string(data) == "}" && c.hasContent()
		}
	}
}

// ownerOf returns the same owner as [decodeContenderData]. It avoids the slow JSON parser where it can, because
// it runs while the tree is locked.
func ownerOf(data []byte) []byte {
	if owner, ok := plainOwner(data); ok {
		return owner
	}
	return []byte(decodeContenderData(data).Owner)
}

// plainOwner returns the owner in data that [contenderData.encode] wrote, without a JSON parser. ok is false if the
// owner has escaped characters, and for most other data.
func plainOwner(data []byte) (owner []byte, ok bool) {
	if len(data) == 0 {
		return nil, true
	}
	name, value, rest, ok := cutField('{', data)
	switch {
	case !ok || len(value) == 0:
		return nil, false
	case string(name) == "owner": // the first field, if there is one
		return value, string(rest) == "}" || bytes.HasPrefix(rest, []byte(`,"`)) && rest[len(rest)-1] == '}'
	}
	return nil, string(name) == "door" && string(rest) == "}"
}

// cutField returns the first field in data, and the rest of data, which is not empty. data is a part of a JSON
// object, and must start with the byte in the argument before: "{" or ",". cutField returns false if it does not,
// or if the field is not a string or has escaped characters.
func cutField(before byte, data []byte) (name, value, rest []byte, ok bool) {
	if len(data) == 0 || data[0] != before {
		return nil, nil, nil, false
	}
	name, rest, ok = cutString(data[1:])
	if !ok || len(rest) == 0 || rest[0] != ':' {
		return nil, nil, nil, false
	}
	value, rest, ok = cutString(rest[1:])
	return name, value, rest, ok && len(rest) > 0
}

// cutString returns the JSON string at the start of data, and the rest. It returns false if there is none, or
// if the string has escaped characters.
func cutString(data []byte) (text, rest []byte, ok bool) {
	if len(data) == 0 || data[0] != '"' {
		return nil, nil, false
	}
	for i, c := range data[1:] {
		switch {
		case c == '"':
			text = data[1 : i+1]
			return text, data[i+2:], utf8.Valid(text)
		case c == '\\' || c < ' ':
			return nil, nil, false
		}
	}
	return nil, nil, false
}

// UUIDFor returns the UUID for a contender's name. It is derived from the request id, so that a repeated
// request finds the znode of its session with this UUID. Without a request id it is random.
func UUIDFor(requestID string) string {
	if requestID == "" {
		requestID = rand.Text()
	}
	return attempt.UUIDFor(requestID)
}

// contenderPrefix returns a contender's path without its sequence number: "/orders/42/_c_<uuid>-lock-".
func contenderPrefix(dir, uuid, infix string) string {
	return znode.Join(dir, "_c_"+uuid+infix)
}
