//go:build linux

package clienttest

import (
	"errors"
	"fmt"
	"os"
	"testing"
	"time"
)

// A Counter is a file of numbered entries that lock holders in any process append. Only the lock protects it: a
// holder reads the last entry and writes the next one after it. If two clients do this at the same time, an entry is
// lost. Each entry has the holder's fencing token, so the file also shows a stale holder. Programs in other
// languages write the same entries. A Counter is safe for concurrent use.
type Counter struct{ file *os.File }

// A Count is one entry of a [Counter].
type Count struct {
	Number int
	Token  int64
	At     time.Time
	Client string // at most 12 letters
}

const (
	countFormat = "%010d %016d %019d %-12s\n"
	countSize   = 10 + 1 + 16 + 1 + 19 + 1 + 12 + 1
)

// ErrTwoHolders means that the file has an entry with a higher token, although this client still holds the lock.
var ErrTwoHolders = errors.New("a later holder has counted, but this client still holds the lock")

// OpenCounter opens a counter, and creates the file if it is missing. The file is closed when the test ends.
func OpenCounter(tb testing.TB, path string) *Counter {
	tb.Helper()
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = file.Close() })
	return &Counter{file}
}

// Path returns the path of the file.
func (c *Counter) Path() string { return c.file.Name() }

// Len returns the number of entries.
func (c *Counter) Len(tb testing.TB) int {
	tb.Helper()
	info, err := c.file.Stat()
	if err != nil {
		tb.Fatal(err)
	}
	return int(info.Size() / countSize)
}

// Increment appends one entry for a client that holds the lock with the given token. It pauses between reading and
// writing, so that a second holder would interfere. The function held returns an error if the client has lost the
// lock. Then Increment writes nothing and returns that error.
func (c *Counter) Increment(client string, token int64, held func() error) error {
	info, err := c.file.Stat()
	if err != nil {
		return err
	}
	number := int(info.Size() / countSize)
	if number > 0 {
		last, err := c.read(number - 1)
		if err != nil {
			return err
		}
		if last.Token > token {
			if err := held(); err != nil {
				return err
			}
			return fmt.Errorf("%w: %s has token %d; count %d of %s has token %d", ErrTwoHolders, client, token, last.Number, last.Client, last.Token)
		}
	}
	time.Sleep(time.Millisecond)
	if err := held(); err != nil {
		return err
	}
	_, err = c.file.WriteAt(fmt.Appendf(nil, countFormat, number+1, token, time.Now().UnixNano(), client), int64(number)*countSize)
	return err
}

// read returns the entry at index, counted from 0.
func (c *Counter) read(index int) (Count, error) {
	text := make([]byte, countSize)
	if _, err := c.file.ReadAt(text, int64(index)*countSize); err != nil {
		return Count{}, fmt.Errorf("entry %d of the counter: %w", index+1, err)
	}
	var n Count
	var at int64
	if _, err := fmt.Sscanf(string(text), "%d %d %d %s", &n.Number, &n.Token, &at, &n.Client); err != nil {
		return Count{}, fmt.Errorf("entry %d of the counter is %q: %w", index+1, text, err)
	}
	n.At = time.Unix(0, at)
	return n, nil
}

// Counts returns the entries from the given index on. It returns an error if an entry is missing or has a lower
// token than the one before it.
func (c *Counter) Counts(tb testing.TB, from int) ([]Count, error) {
	tb.Helper()
	var counts []Count
	var last int64
	for i := from; i < c.Len(tb); i++ {
		n, err := c.read(i)
		if err != nil {
			return counts, err
		}
		if n.Number != i+1 {
			return counts, fmt.Errorf("entry %d of the counter has number %d: two clients counted at the same time", i+1, n.Number)
		}
		if n.Token < last {
			return counts, fmt.Errorf("entry %d of the counter, of %s, has token %d after %d", i+1, n.Client, n.Token, last)
		}
		last = n.Token
		counts = append(counts, n)
	}
	return counts, nil
}

// LongestPause returns the longest time between two consecutive entries.
func LongestPause(counts []Count) (longest time.Duration) {
	for i := 1; i < len(counts); i++ {
		longest = max(longest, counts[i].At.Sub(counts[i-1].At))
	}
	return longest
}
