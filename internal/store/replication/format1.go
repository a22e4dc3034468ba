package replication

import (
	"fmt"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
)

// In storage format 1, each batch also writes the keys of the znodes, child counters, sessions and fences that it changes:
// the table, see [record.Marker]. The batch's list of changes omits the znodes' data, so only these keys have it. The first
// version of Lockkeeper also omitted the ACLs. No leader writes this format, but a member that was behind can still apply it.

// addContents adds the missing data and ACLs to the changes of a batch, from the znodes' keys. A key has only the last
// value: if a batch changes a znode several times, each of its changes gets the last data.
func addContents(b *record.Batch, events []quorum.Event) error {
	contents := map[string]znode.Content{}
	for i := range events {
		kind, path, _ := record.ParseKey(events[i].Key)
		if kind != record.NodeKind || events[i].Delete {
			continue
		}
		c, err := record.DecodeContent(events[i].Value)
		if err != nil {
			return fmt.Errorf("znode %q: %w", path, err)
		}
		contents[path] = c
	}
	for i := range b.Changes {
		c := &b.Changes[i]
		if c.Kind != znode.Created && c.Kind != znode.DataSet && c.Kind != znode.ACLSet {
			continue
		}
		last := contents[c.Path]
		c.Data = last.Data
		if c.ACL == nil {
			c.ACL = last.ACL
		}
	}
	return nil
}
