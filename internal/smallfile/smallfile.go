// Package smallfile reads the files that settings name, such as certificates. A wrong name may be that of a large file
// or of a device, which must not fill the memory.
package smallfile

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"io/fs"
	"os"
	"unicode/utf16"
)

// MaxBytes is about 70 times the size of a system's list of CAs.
const MaxBytes = 16 << 20

// ErrTooLarge reports a file of more than [MaxBytes].
var ErrTooLarge = fmt.Errorf("the file is larger than %d MiB, so it is probably the wrong one", MaxBytes>>20)

// Read is [os.ReadFile] for a file or pipe of at most [MaxBytes].
func Read(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	text, err := io.ReadAll(io.LimitReader(f, MaxBytes+1))
	if len(text) > MaxBytes {
		return nil, &fs.PathError{Op: "read", Path: name, Err: ErrTooLarge}
	}
	return text, err
}

// Byte-order marks.
var (
	markUTF8    = []byte{0xEF, 0xBB, 0xBF}
	markUTF16LE = []byte{0xFF, 0xFE}
	markUTF16BE = []byte{0xFE, 0xFF}
)

// CutMark removes the byte-order mark of a text, converts the text from UTF-16 to UTF-8 if the mark says so, and reports
// whether it has found a mark. Other text is returned unchanged.
func CutMark(text []byte) (rest []byte, found bool) {
	switch {
	case bytes.HasPrefix(text, markUTF16LE):
		return fromUTF16(text[len(markUTF16LE):], binary.LittleEndian), true
	case bytes.HasPrefix(text, markUTF16BE):
		return fromUTF16(text[len(markUTF16BE):], binary.BigEndian), true
	}
	return bytes.CutPrefix(text, markUTF8)
}

// fromUTF16 converts UTF-16 to UTF-8. It drops an odd last byte.
func fromUTF16(text []byte, order binary.ByteOrder) []byte {
	units := make([]uint16, len(text)/2)
	for i := range units {
		units[i] = order.Uint16(text[2*i:])
	}
	return []byte(string(utf16.Decode(units)))
}
