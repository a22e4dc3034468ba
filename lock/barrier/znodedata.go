package barrier

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/lockkeeper/lockkeeper/internal/model/barrierdata"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
)

// encodeData returns the data of the znode of a barrier or a participant.
func encodeData(d barrierdata.Data) ([]byte, error) {
	if !utf8.ValidString(d.Owner) {
		return nil, &lease.InputError{Field: "owner", Problem: "is not UTF-8", Fix: "send UTF-8 text"}
	}
	return d.Encode()
}

// maxIDBytes is the maximum length of a participant's name.
const maxIDBytes = 128

// checkID returns an error if a participant cannot have that name.
func checkID(dir, id string) error {
	problem := ""
	switch {
	case len(id) > maxIDBytes:
		problem = fmt.Sprintf("has %d bytes, more than the maximum of %d", len(id), maxIDBytes)
	case id == readyName:
		problem = "is reserved for the znode that opens the barrier"
	case strings.Contains(id, "/") || znode.ValidatePath(znode.Join(dir, id)) != nil:
		problem = fmt.Sprintf("%.40q is not a valid znode name", id)
	case znode.IsQueueName(id): // it would not count as a participant
		problem = "has the form of a name in a lock's queue"
	default:
		return nil
	}
	return &lease.InputError{Field: "id", Problem: problem, Fix: "use a single word, for example a host name or a UUID, or leave it out"}
}
