package logqueue

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
)

func TestFullQueueDropsAndReportsLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reader, out := io.Pipe()
		q := New(out, func(dropped uint64) { fmt.Fprintln(out, "dropped", dropped) })
		var want bytes.Buffer
		const lineBytes, extra = 1024, 7
		for i := range MaxBytes/lineBytes + extra {
			line := fmt.Appendf(nil, "%0*d\n", lineBytes-1, i)
			_, err := q.Write(line)
			if fits := i < MaxBytes/lineBytes; fits && err != nil || !fits && !errors.Is(err, ErrFull) {
				t.Fatalf("Write of line %d = %v", i, err)
			}
			if err == nil {
				want.Write(line)
			}
			clear(line) // slog reuses its buffers
		}
		if q.Flush(ExitTimeout) || q.Dropped() != extra {
			t.Errorf("without a reader, Flush succeeds, or Dropped = %d; want %d", q.Dropped(), extra)
		}

		var got bytes.Buffer
		go func() { _, _ = io.Copy(&got, reader) }()
		if !q.Flush(ExitTimeout) {
			t.Error("Flush fails with a reader")
		}
		fmt.Fprintln(q, "after the gap")
		q.Flush(ExitTimeout)
		out.Close()
		synctest.Wait()
		rest, ok := strings.CutPrefix(got.String(), want.String())
		if !ok || rest != "dropped 7\nafter the gap\n" {
			t.Errorf("the output has the queued lines in order: %v; then %.100q", ok, rest)
		}
	})
}

func TestOfFindsTheQueueOfADerivedLogger(t *testing.T) {
	q := New(io.Discard, func(uint64) {})
	log := q.Logger(slog.NewTextHandler(q, nil)).With("a", 1).WithGroup("b")
	if Of(log.Handler()) != q {
		t.Error("Of does not return the logger's queue")
	}
	if none := Of(slog.DiscardHandler); none != nil || none.Dropped() != 0 || !none.Flush(0) {
		t.Error("a handler without a queue must have a nil, empty one")
	}
}
