package record

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

func TestRoundTrip(t *testing.T) {
	t.Run("content", func(t *testing.T) { roundTrip(t, contents) })
	t.Run("counters", func(t *testing.T) { roundTrip(t, counters) })
	t.Run("session", func(t *testing.T) { roundTrip(t, sessions) })
	t.Run("fence", func(t *testing.T) { roundTrip(t, fences) })
	t.Run("table", func(t *testing.T) { roundTrip(t, markers) })
	t.Run("epoch", func(t *testing.T) { roundTrip(t, epochs) })
	t.Run("guard", func(t *testing.T) { roundTrip(t, guards) })
	t.Run("identity", func(t *testing.T) { roundTrip(t, identity) })
	t.Run("registration", func(t *testing.T) {
		t.Parallel()
		rapid.Check(t, func(t *rapid.T) { registrations.checkRoundTrip(t, generateRegistration(t)) })
	})
	t.Run("batch", func(t *testing.T) {
		t.Parallel()
		rapid.Check(t, func(t *rapid.T) { batches.checkRoundTrip(t, generateBatch(t)) })
	})
}

func roundTrip[T any](t *testing.T, c codec[T]) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) { c.checkRoundTrip(t, generate[T]().Draw(t, c.name)) })
}

// generateRegistration returns a registration whose report has nil for each empty list, as after decoding. A report with
// only empty lists is not zero, so it would be encoded as {} the first time, and omitted the second time.
func generateRegistration(t *rapid.T) Registration {
	r := generate[Registration]().Draw(t, "registration")
	if len(r.Report.Notices) == 0 {
		r.Report.Notices = nil
	}
	if len(r.Report.Pauses) == 0 {
		r.Report.Pauses = nil
	}
	return r
}

// generateBatch returns a batch that has the fields of its format.
func generateBatch(t *rapid.T) Batch {
	b := generate[Batch]().Draw(t, "batch")
	b.Checkpoint = b.Checkpoint && b.Format > Format1
	for i := range b.Changes {
		c := &b.Changes[i]
		c.Record.Ended, c.Record.ImportedZxid = nil, 0
		if b.Format < Format2 {
			c.Data = nil
		}
		if b.Format < Format3 {
			c.Kind, c.Attempts = min(c.Kind, znode.KindSet), nil
		}
		if c.Kind == znode.Created || c.Kind == znode.DataSet || c.Kind == znode.ACLSet {
			c.Note = ""
		} else {
			c.Account = ""
		}
	}
	return b
}

func TestRoundTripMessage(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { messages.checkRoundTrip(t, generateMessage(t)) })
}

// generateMessage returns a message in which only the part selected by its kind is set.
func generateMessage(t *rapid.T) Message {
	m := Message{Kind: rapid.SampledFrom(upTo(HelloKind, ConfirmKind)).Draw(t, "kind")}
	switch m.Kind {
	case HelloKind:
		m.Hello = generate[Hello]().Draw(t, "hello")
	case WelcomeKind:
		m.Welcome = generate[Welcome]().Draw(t, "welcome")
	case ForwardKind:
		m.Forward = generate[Forward]().Draw(t, "forward")
		for i := range m.Forward.Requests {
			for j := range m.Forward.Requests[i].Ops {
				op := &m.Forward.Requests[i].Ops[j]
				if op.Session.Ended, op.Session.ImportedZxid = nil, 0; op.Kind == znode.OpCheckFree {
					op.TreatDirectoryAsMissing = false
				} else {
					op.Shared = false
				}
			}
		}
	case ConfirmKind:
		m.Confirm = generate[Confirm]().Draw(t, "confirm")
	}
	return m
}

// The batch has requests from more members than a changeContext has slots.
func TestRoundTripWithManyMembers(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := Batch{Format: Format2}
		for range rapid.IntRange(0, 200).Draw(t, "entries") {
			b.Changes = append(b.Changes, znode.Change{Kind: znode.Unchanged, Request: znode.RequestID{
				Member:      rapid.Uint64Range(0, 20).Draw(t, "member"),
				Incarnation: rapid.Uint64Range(0, 1).Draw(t, "incarnation"),
				Number:      rapid.Uint64Range(0, 3).Draw(t, "number"),
			}})
		}
		batches.checkRoundTrip(t, b)
	})
}

// The test truncates random values at random positions; golden truncates its samples at every position.
func TestTruncatedValuesAreRejected(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		checkCutAnywhere(t, contents, generate[znode.Content]().Draw(t, "content"))
		checkCutAnywhere(t, sessions, generate[znode.Session]().Draw(t, "session"))
		checkCutAnywhere(t, registrations, generate[Registration]().Draw(t, "registration"))
		checkCutAnywhere(t, batches, generateBatch(t))
		checkCutAnywhere(t, messages, generateMessage(t))
	})
}

func checkCutAnywhere[T any](t *rapid.T, c codec[T], v T) {
	b := c.append(nil, v)
	c.checkCorrupt(t, b[:rapid.IntRange(0, len(b)-1).Draw(t, "cut")])
}

// The zero value of each record can be encoded.
func TestRoundTripOfZeroValues(t *testing.T) {
	contents.checkRoundTrip(t, znode.Content{})
	counters.checkRoundTrip(t, znode.Counters{})
	sessions.checkRoundTrip(t, znode.Session{})
	fences.checkRoundTrip(t, 0)
	markers.checkRoundTrip(t, Marker{})
	epochs.checkRoundTrip(t, Epoch{})
	guards.checkRoundTrip(t, Guard{Format: Format1})
	identity.checkRoundTrip(t, Identity{})
	registrations.checkRoundTrip(t, Registration{})
	batches.checkRoundTrip(t, Batch{Format: Format1})
	messages.checkRoundTrip(t, Message{Kind: HelloKind})
	messages.checkRoundTrip(t, Message{Kind: ForwardKind})
}

func TestRoundTripOfOrigins(t *testing.T) {
	sessions.checkRoundTrip(t, znode.Session{Origin: znode.Origin{Address: "192.0.2.7:51234"}})
	sessions.checkRoundTrip(t, znode.Session{ID: 1, Protocol: znode.REST, Account: "ci", Origin: znode.Origin{Address: "[::1]:1", Client: "curl/8.5.0"}})
}
