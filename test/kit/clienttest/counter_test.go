//go:build linux

package clienttest

import (
	"errors"
	"path/filepath"
	"testing"
)

func TestCounterFindsTwoHolders(t *testing.T) {
	held, lost := func() error { return nil }, errors.New("lost")
	c := OpenCounter(t, filepath.Join(t.TempDir(), "counter"))
	for range 10 {
		if err := c.Increment("a", 8, held); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.Increment("b", 9, held); err != nil {
		t.Fatal(err)
	}
	if counts, err := c.Counts(t, 0); err != nil || len(counts) != 11 || counts[10].Token != 9 || counts[10].Client != "b" {
		t.Errorf("the counter has %v, %v; want 11 entries", counts, err)
	}
	if err := c.Increment("a", 8, held); !errors.Is(err, ErrTwoHolders) {
		t.Errorf("a count with an earlier token: %v; want ErrTwoHolders", err)
	}
	if err := c.Increment("a", 8, func() error { return lost }); !errors.Is(err, lost) {
		t.Errorf("a count after the loss of the lock: %v; want that loss", err)
	}
	if _, err := c.file.WriteAt([]byte("0000000009"), 10*countSize); err != nil { // as if another client had counted at the same time
		t.Fatal(err)
	}
	if _, err := c.Counts(t, 0); err == nil {
		t.Error("Counts accepts a wrong number")
	}
}
