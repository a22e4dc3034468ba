package quorum

import (
	"bytes"
	"fmt"

	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"google.golang.org/protobuf/encoding/protowire"
)

// Etcd's bucket of keys has one record for each change: its key is the revision, and its value an mvccpb.KeyValue.

// tombstoneMark follows the revision in the database key of a deletion.
const tombstoneMark = 't'

// splitKeyValue returns the key and the value in an encoded mvccpb.KeyValue, without copying them.
func splitKeyValue(b []byte) (key, value []byte, err error) {
	const keyField, valueField = 1, 5
	for len(b) > 0 {
		field, kind, size := protowire.ConsumeField(b)
		if size < 0 {
			return nil, nil, protowire.ParseError(size)
		}
		_, _, tagSize := protowire.ConsumeTag(b)
		switch {
		case !field.IsValid():
			return nil, nil, fmt.Errorf("invalid field number %d", field)
		case field == keyField && kind == protowire.BytesType:
			key, _ = protowire.ConsumeBytes(b[tagSize:])
		case field == valueField && kind == protowire.BytesType:
			value, _ = protowire.ConsumeBytes(b[tagSize:])
		}
		b = b[size:]
	}
	return key, value, nil
}

// checkRevision returns an error or panics unless etcd can decode a revision of a key.
func checkRevision(key, value []byte) error {
	if !bytes.Equal(key, mvcc.BucketKeyToBytes(mvcc.BytesToBucketKey(key), mvcc.NewRevBytes())) {
		return fmt.Errorf("malformed revision %.40x", key)
	}
	_, _, err := splitKeyValue(value)
	return err
}
