// Package smallfile reads the files that settings name, such as certificates. A wrong name may be that of a large file
// or of a device, which must not fill the memory.
package smallfile

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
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

// ReadText is [Read] followed by [Decode].
func ReadText(name string) (string, error) {
	data, err := Read(name)
	return Decode(string(data)), err
}

// Decode removes a byte-order mark, and converts UTF-16 to UTF-8 if the mark says so. It changes no other bytes, even if
// they are not UTF-8, so a password or a file in Latin-1 stays as it is. Invalid UTF-16 becomes U+FFFD.
func Decode(data string) string {
	text, _, _ := transform.String(unicode.BOMOverride(transform.Nop), data) // these decoders reject no input
	if len(data)%2 == 1 && strings.HasSuffix(data, "\n") {
		// A tool has ended UTF-16 with a line break of one byte. That half of a character must not change the last value.
		return strings.TrimSuffix(text, "\ufffd")
	}
	return text
}
