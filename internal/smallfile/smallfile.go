// Package smallfile reads the files that settings name, such as certificates. A wrong name may be that of a large file
// or of a device, which must not fill the memory.
package smallfile

import (
	"fmt"
	"io"
	"io/fs"
	"os"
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
