package record

import (
	"fmt"
	"log/slog"
)

// An Epoch is the value of [EpochKey]. A leader takes over by writing the next epoch, before it evaluates
// requests.
type Epoch struct {
	Number uint64 // grows with each takeover; the high 32 bits of the epoch's zxids
	Member uint64 // the member that took over; 0 after a restore
}

// AppendEpoch appends the value of [EpochKey].
func AppendEpoch(dst []byte, e Epoch) []byte {
	dst = append(dst, Version)
	dst = appendInt64(dst, int64(e.Number))
	return appendFixed64(dst, e.Member)
}

// DecodeEpoch decodes the value of [EpochKey].
func DecodeEpoch(v []byte) (Epoch, error) {
	r := newReader("epoch", v)
	e := Epoch{Number: r.uvarint(), Member: r.fixed64()}
	return finished(&r, e)
}

// A Guard is the value of [GuardKey]. Each takeover and each [Batch] replaces it. A batch commits only if the
// key has not changed since the same leader's last write. So the batch fails if another leader has written in
// the meantime.
type Guard struct {
	Format Format // the storage format; a member too old for it fails to decode the guard, and stops
	Epoch  uint64
	Batch  uint64 // number of the last batch in the epoch
	Zxid   int64  // the last zxid issued
}

// AppendGuard appends the value of [GuardKey].
func AppendGuard(dst []byte, g Guard) []byte {
	dst = append(dst, byte(g.Format))
	dst = appendInt64(dst, int64(g.Epoch))
	dst = appendInt64(dst, int64(g.Batch))
	return appendInt64(dst, g.Zxid)
}

// DecodeGuard decodes the value of [GuardKey]. It returns a [*FormatError] if the format is newer than
// [NewestFormat]. A format begins with a write of the guard, so decode the guard before the other values.
func DecodeGuard(v []byte) (Guard, error) {
	if len(v) > 0 && Format(v[0]) > NewestFormat {
		return Guard{}, &FormatError{Format: Format(v[0])}
	}
	r, format := newFormatReader("guard", v)
	g := Guard{Format: format, Epoch: r.uvarint(), Batch: r.uvarint(), Zxid: r.int64()}
	return finished(&r, g)
}

// An Identity is the value of [IdentityKey]. It identifies the cluster. Printing and logging omit the
// secret.
type Identity struct {
	ID uint64 // of the cluster
	// Only members know Secret. They derive session ids, ZooKeeper's session passwords and the key for browser
	// logins from it.
	Secret [32]byte
}

// String returns the cluster's id in hex.
func (i Identity) String() string { return fmt.Sprintf("%016x", i.ID) }

// LogValue returns the cluster's id in hex.
func (i Identity) LogValue() slog.Value { return slog.StringValue(i.String()) }

// AppendIdentity appends the value of [IdentityKey].
func AppendIdentity(dst []byte, i Identity) []byte {
	dst = append(dst, Version)
	dst = appendFixed64(dst, i.ID)
	return append(dst, i.Secret[:]...)
}

// DecodeIdentity decodes the value of [IdentityKey].
func DecodeIdentity(v []byte) (Identity, error) {
	r := newReader("identity", v)
	i := Identity{ID: r.fixed64()}
	copy(i.Secret[:], r.fixed(len(i.Secret)))
	return finished(&r, i)
}
