package zkimport

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/adler32"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// The zxids at which the first two epochs begin.
const epoch1, epoch2 = 1 << 32, 2 << 32

// A history has transactions by their zxids.
type history map[int64]txn

// server writes the files of a server that has an empty snapshot, and one log for each list of zxids.
func (h history) server(t *testing.T, id int, logs ...[]int64) Source {
	t.Helper()
	source := newServer(t, id, 1, 1)
	dir := filepath.Join(source.DataDir, versionDir)
	must(t, os.Remove(filepath.Join(dir, "log.100000001")))
	for _, zxids := range logs {
		log := []byte("ZKLG\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00\x00")
		for _, zxid := range zxids {
			x := h[zxid]
			b := jute.AppendLong(jute.AppendInt(jute.AppendLong(nil, x.session), 0), zxid)
			b = append(jute.AppendInt(jute.AppendLong(b, 1), int32(x.op)), x.body...)
			log = append(jute.AppendBuffer(binary.BigEndian.AppendUint64(log, uint64(adler32.Checksum(b))), b), 0x42)
		}
		must(t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("log.%x", zxids[0])), log, 0o600))
	}
	return source
}

func TestRepeatedTransactionsAreAppliedOnce(t *testing.T) {
	const a, b, c, d = epoch1 + 1, epoch1 + 2, epoch1 + 3, epoch2 + 1
	h := history{a: setConfig("participant"), b: create(0, "/b", 0), c: {op: jute.OpDelete, body: jute.AppendText(nil, "/b")}, d: create(0, "/d", 0)}
	load := func(logs ...[]int64) (*Import, error) {
		return Load(t.Context(), []Source{h.server(t, 1, logs...)}, testOptions)
	}
	im, err := load([]int64{a, b, c, d})
	must(t, err)
	_, want := write(t, im)
	for name, logs := range map[string][][]int64{
		"in the middle of a log":         {{a, b, c, b, c, d}},
		"at the end, and only in a part": {{a, b, c, d, b}},
		"in a log of their own":          {{a, b, c, d}, {b}},
	} {
		im, err := load(logs...)
		must(t, err)
		if _, got := write(t, im); !bytes.Equal(got, want) {
			t.Errorf("%s: the snapshots differ", name)
		}
	}
	if _, err := load([]int64{a, b, d, c}); err == nil || !strings.Contains(err.Error(), "0x100000003 follows 0x200000001") {
		t.Errorf("a late transaction that is no repetition: %v", err)
	}
}
