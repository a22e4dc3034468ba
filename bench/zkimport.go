package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/lockkeeper/lockkeeper/zkapi/jute"
	"github.com/lockkeeper/lockkeeper/znode"
)

const (
	importSmall, importLarge = 100_000, 1_000_000 // znodes
	importRounds             = 3                  // at most, because each takes long
	importDirectory          = 1000               // znodes in a directory, and in a multi
	linearGoal               = 1.25               // cost of a znode in the large tree, divided by that in the small one
)

// An importCost has the medians of the measurements with one set of files.
type importCost struct {
	znodes               int
	ours, apache         time.Duration
	ourPeak, apachePeak  int64 // resident memory
	snapshotBytes, bytes int64 // of our snapshot, and of the paths and data
}

// zkImport measures the import of a standalone server's files, and ZooKeeper's own start with the same files.
func (b *bench) zkImport(ctx context.Context) error {
	if err := b.buildBinary(ctx); err != nil {
		return err
	}
	var costs []importCost
	var rows []string
	for _, n := range []int{importSmall, importLarge} {
		c, err := b.measureImport(ctx, b.scaleOps(n, importDirectory))
		if err != nil {
			return err
		}
		costs = append(costs, c)
		rows = append(rows, fmt.Sprintf("  %s\t%s\t%s\t%s\t%s\t%s\t%s", formatNumber(float64(c.znodes)), formatMiB(c.bytes),
			formatDuration(c.ours), formatMiB(c.ourPeak), formatMiB(c.snapshotBytes), formatDuration(c.apache), formatMiB(c.apachePeak)))
	}
	b.out.section("zk-import: lockkeeper import zookeeper, and Apache ZooKeeper's start until it serves; the files are in the page cache")
	b.out.table("  znodes\tpaths and data\timport\tpeak memory\tsnapshot\tZooKeeper's start\tpeak memory", rows...)
	small, large := costs[0], costs[1]
	growth := float64(large.znodes) / float64(small.znodes)
	b.out.addGoal(goal{
		name: "zk-import: time, large tree", ours: formatDuration(large.ours), baseline: "ZooKeeper's start: " + formatDuration(large.apache),
		got: large.ours.Seconds() / large.apache.Seconds(), want: 2, atMost: true,
	})
	b.out.addGoal(goal{
		name: "zk-import: time for each znode", ours: formatDuration(large.ours), baseline: "small tree: " + formatDuration(small.ours),
		got: large.ours.Seconds() / small.ours.Seconds() / growth, want: linearGoal, atMost: true,
	})
	b.out.addGoal(goal{
		name: "zk-import: memory for each znode", ours: formatMiB(large.ourPeak), baseline: "small tree: " + formatMiB(small.ourPeak),
		got: float64(large.ourPeak) / float64(small.ourPeak) / growth, want: linearGoal, atMost: true,
	})
	return nil
}

func (b *bench) measureImport(ctx context.Context, znodes int) (c importCost, err error) {
	apache, err := startApacheZooKeeper(ctx, b, 1)
	if err != nil {
		return c, err
	}
	c.znodes = znodes
	c.bytes, err = fillZooKeeper(ctx, apache.addresses[0], znodes)
	if err = errors.Join(err, apache.close()); err != nil {
		return c, err
	}
	dir, address := apacheDirs(apache)[0], apache.addresses[0]
	if _, _, err := timeApacheStart(ctx, dir, address); err != nil { // this start writes the snapshot that the rounds read
		return c, err
	}
	var ours, theirs series
	for round := range min(b.rounds, importRounds) {
		file := b.newDir("snapshot")
		begin := time.Now()
		peak, err := b.runBinary(ctx, "import", "zookeeper", dir, "--out", file)
		if err != nil {
			return c, err
		}
		ours.rounds, c.ourPeak = append(ours.rounds, result{ops: 1, wall: time.Since(begin)}), max(c.ourPeak, peak)
		info, err := os.Stat(file)
		if err = errors.Join(err, os.Remove(file)); err != nil {
			return c, err
		}
		c.snapshotBytes = info.Size()
		took, peak, err := timeApacheStart(ctx, dir, address)
		if err != nil {
			return c, err
		}
		theirs.rounds, c.apachePeak = append(theirs.rounds, result{ops: 1, wall: took}), max(c.apachePeak, peak)
		b.logf("zk-import, %d znodes, round %d: import %s, ZooKeeper's start %s", znodes, round+1, formatDuration(ours.rounds[round].wall), formatDuration(took))
	}
	c.ours, c.apache = toDuration(ours.median(nsPerOp)), toDuration(theirs.median(nsPerOp))
	return c, nil
}

// apacheDirs returns the data directories of Apache ZooKeeper's servers.
func apacheDirs(s *zkSystem) (dirs []string) {
	for _, server := range s.servers {
		if p, ok := server.(*program); ok {
			dirs = append(dirs, filepath.Dir(p.log))
		}
	}
	return dirs
}

// fillZooKeeper creates n znodes like those of the scenario start, and returns the size of their paths and data.
func fillZooKeeper(ctx context.Context, address string, n int) (bytes int64, err error) {
	c, err := openZKConn(ctx, address)
	if err != nil {
		return 0, err
	}
	defer closeZKConns([]*zkConn{c})
	data := make([]byte, smallBytes)
	for first := 0; first < n && ctx.Err() == nil; first += importDirectory {
		dir := fmt.Sprintf("/imported-directory-%05d", first/importDirectory)
		q := jute.Request{Operation: jute.Operation{Op: jute.OpMulti}, Ops: []jute.Operation{{Op: jute.OpCreate, Path: dir, ACL: znode.OpenACL}}}
		for i := 1; i < importDirectory; i++ {
			path := fmt.Sprintf("%s/znode-%012d", dir, first+i)
			q.Ops, bytes = append(q.Ops, jute.Operation{Op: jute.OpCreate, Path: path, Data: data, ACL: znode.OpenACL}), bytes+int64(len(path)+len(data))
		}
		r, err := c.request(q)
		if err != nil {
			return 0, err
		}
		if r.Results[0].Op == jute.OpError {
			return 0, fmt.Errorf("ZooKeeper has rejected the znodes of %s", dir)
		}
	}
	_, err = c.request(jute.Request{Operation: jute.Operation{Op: jute.OpCloseSession}})
	return bytes, errors.Join(err, context.Cause(ctx))
}

// timeApacheStart starts a standalone server again, and stops it when it serves.
func timeApacheStart(ctx context.Context, dir, address string) (took time.Duration, peak int64, err error) {
	path, err := classPath()
	if err != nil {
		return 0, 0, err
	}
	begin := time.Now()
	p, err := startProgram(ctx, dir, "java", "-cp", path, apacheMain, filepath.Join(dir, "zoo.cfg"))
	if err != nil {
		return 0, 0, err
	}
	err = waitForZooKeeper(ctx, address)
	took = time.Since(begin)
	err = errors.Join(err, p.stop())
	return took, peakMemory(p.cmd), err
}

// runBinary runs a command of the lockkeeper binary, and returns its peak memory.
func (b *bench) runBinary(ctx context.Context, args ...string) (peak int64, err error) {
	cmd := exec.CommandContext(ctx, b.binary, args...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return 0, fmt.Errorf("lockkeeper %v: %w: %s", args, err, out)
	}
	return peakMemory(cmd), nil
}

// peakMemory returns the most resident memory that an ended process has had, in bytes. Linux reports at least the peak
// of this process, so run the scenario without others.
func peakMemory(cmd *exec.Cmd) int64 {
	if usage, ok := cmd.ProcessState.SysUsage().(*syscall.Rusage); ok {
		return usage.Maxrss << 10
	}
	return 0
}
