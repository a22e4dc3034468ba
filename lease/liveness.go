package lease

import (
	"context"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/model/deadline"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// maxClientBytes is how much of a client's name and version a session keeps. A browser's User-Agent has about 130 bytes.
const maxClientBytes = 200

// A Liveness describes a session's keepalives, as the leader has received them.
type Liveness = deadline.Liveness

// Liveness asks the leader about the keepalives of sessions; see [store.Store.Liveness]. The text of an error
// explains to an operator why they are not known.
func (s *Sessions) Liveness(ctx context.Context, ids []ID) (map[ID]Liveness, error) {
	return s.store.Liveness(ctx, ids)
}

// storedOrigin returns the part of an origin that a session's record keeps.
func storedOrigin(o znode.Origin) znode.Origin {
	o.Client = strings.ToValidUTF8(o.Client[:min(len(o.Client), maxClientBytes)], "?")
	return o
}

// clientOf returns the protocol and the origin of a session's client. A ZooKeeper client's record from an older
// storage format has its address in a label.
func clientOf(r *znode.Session) (protocol string, origin znode.Origin) {
	if !r.FromZooKeeper() {
		return r.Protocol.Name(), r.Origin
	}
	if origin = r.Origin; origin.Address == "" {
		origin.Address = r.Labels["address"]
	}
	return znode.ZooKeeper.Name(), origin
}
