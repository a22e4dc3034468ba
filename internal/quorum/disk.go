package quorum

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"
)

// FreeDisk returns the free space, in bytes, that this user has on the file system of the data
// directory. On systems that cannot report it, the error wraps errors.ErrUnsupported.
func (m *Member) FreeDisk() (uint64, error) { return freeDisk(m.cfg.DataDir) }

// The size of one test write, and the maximum number of writes.
const (
	probeBytes  = 4 << 10
	probeWrites = 15
)

// probePattern is the name of the file that MeasureDisk writes.
const probePattern = "fsync-*.probe"

// MeasureDisk repeatedly writes and syncs a small file in the data directory, and returns the
// median and the longest time of one write. Every transaction waits for at least one such write. The
// measurement takes at most about a second, unless a single write takes longer. If ctx ends,
// MeasureDisk returns after the current write.
func (m *Member) MeasureDisk(ctx context.Context) (typical, worst time.Duration, err error) {
	f, err := os.CreateTemp(m.cfg.DataDir, probePattern)
	if err != nil {
		return 0, 0, fmt.Errorf("measure the disk: %w", err)
	}
	defer func() { err = errors.Join(err, f.Close(), os.Remove(f.Name())) }()
	var times []time.Duration
	firstStart := time.Now()
	for len(times) < probeWrites && (len(times) == 0 || ctx.Err() == nil && time.Since(firstStart) < time.Second) {
		start := time.Now()
		if _, err := f.Write(make([]byte, probeBytes)); err != nil {
			return 0, 0, fmt.Errorf("measure the disk: %w", err)
		}
		if err := f.Sync(); err != nil {
			return 0, 0, fmt.Errorf("measure the disk: %w", err)
		}
		times = append(times, time.Since(start))
	}
	typical = median(times)
	return typical, times[len(times)-1], nil // median has sorted times
}
