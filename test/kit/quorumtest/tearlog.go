package quorumtest

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// TearLog appends to the log of a stopped member what a power cut leaves of a large record: its first sectors. It
// returns the path of the changed file.
func TearLog(tb testing.TB, dataDir string) string {
	tb.Helper()
	names, err := filepath.Glob(filepath.Join(dataDir, "member", "wal", "*.wal"))
	if err != nil || len(names) == 0 {
		tb.Fatalf("%s has no log file: %v", dataDir, err)
	}
	name := slices.Max(names)
	log, err := os.ReadFile(name)
	if err != nil {
		tb.Fatal(err)
	}
	log = append(log, make([]byte, 8<<10)...) // a repair has cut off the file's unused part
	end := 0                                  // a record begins with its length, whose top byte has the number of bytes that pad it
	for head := binary.LittleEndian.Uint64(log); head != 0; head = binary.LittleEndian.Uint64(log[end:]) {
		end += 8 + int(head&(1<<56-1)) + int(head>>56&7)
	}
	binary.LittleEndian.PutUint64(log[end:], 4096)
	copy(log[end+8:(end/512+2)*512], bytes.Repeat([]byte{0xff}, 1024))
	if err := os.WriteFile(name, log, 0o600); err != nil {
		tb.Fatal(err)
	}
	return name
}
