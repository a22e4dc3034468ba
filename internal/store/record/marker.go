package record

// A Marker, stored at [MarkerKey], marks a checkpoint as complete. It records which batches the table includes. The table is
// the copy of the tree in etcd: the keys of znodes, counters, sessions and fences.
//
// The marker exists from storage format 2 on, in which batches do not write the table. Instead, the leader writes
// checkpoints in the background. A checkpoint writes the state after one batch to the table, and then the marker.
//
// So when the marker is written, the table has the whole state after the batch at Revision. Later
// revisions of the table's keys belong to the next checkpoint, which may never be finished.
type Marker struct {
	// Revision is that of the last batch in the table. It is 0 if a takeover, a restore or an import has written the marker.
	// The table is then current as of the marker's own revision, and no earlier batch counts.
	Revision int64
}

// AppendMarker appends the value of [MarkerKey].
func AppendMarker(dst []byte, t Marker) []byte {
	return appendInt64(append(dst, Version), t.Revision)
}

// DecodeMarker decodes the value of [MarkerKey].
func DecodeMarker(v []byte) (Marker, error) {
	r := newReader("table", v)
	t := Marker{Revision: r.int64()}
	return finished(&r, t)
}
