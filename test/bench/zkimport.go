package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

const (
	importSmall, importLarge = 100_000, 1_000_000 // znodes
	importRounds             = 3                  // at most, because each takes long
	importDirectory          = 1000               // znodes in a directory, and in a multi
)

// An importCost has the measurements with one set of files.
type importCost struct {
	znodes                                 int
	imports, restores, starts, all, apache series
	followerStarts                         series
	ourPeak, apachePeak                    int64 // resident memory of the import, and of ZooKeeper
	snapshotBytes, bytes                   int64 // of our snapshot, and of the paths and data
}

// addTime adds a round of one operation to s.
func addTime(s *series, took time.Duration) { s.rounds = append(s.rounds, result{ops: 1, wall: took}) }

// medianTime returns the median time of the rounds that addTime has added.
func medianTime(s series) time.Duration { return toDuration(s.median(nsPerOp)) }

// zkImport measures the import of a standalone server's files, the restore and the start of one member, the start of a
// follower, and ZooKeeper's own start with the same files.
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
		row := fmt.Sprintf("  %s\t%s\t%s", formatNumber(float64(c.znodes)), formatMiB(c.bytes), formatMiB(c.snapshotBytes))
		for _, s := range []series{c.imports, c.restores, c.starts, c.all, c.followerStarts, c.apache} {
			row += "\t" + formatDuration(medianTime(s))
		}
		rows = append(rows, row+"\t"+formatMiB(c.ourPeak)+"\t"+formatMiB(c.apachePeak))
	}
	b.out.section("zk-import: import, restore and start of one member until a session opens, and Apache ZooKeeper's start until it serves; the files are in the page cache")
	b.out.table("  znodes\tpaths and data\tsnapshot\timport\trestore\tstart\tall three\ta follower's start\tZooKeeper's start\t"+
		"peak memory of the import\tof ZooKeeper", rows...)
	b.reportImportRatios(costs[0], costs[1])
	return nil
}

// reportImportRatios compares each step with ZooKeeper's start, and the cost of a znode in the two trees.
func (b *bench) reportImportRatios(small, large importCost) {
	growth := float64(large.znodes) / float64(small.znodes)
	row := func(step string, inSmall, inLarge series) string {
		took := inLarge.median(nsPerOp)
		return fmt.Sprintf("  %s\t%.2f\t%.2f", step, took/large.apache.median(nsPerOp), took/inSmall.median(nsPerOp)/growth)
	}
	b.out.section("zk-import: ratios of the large tree's figures; if the last column is above 1, the cost grows faster than the tree")
	b.out.table("  \tto ZooKeeper's start\tfor each znode, to the small tree",
		row("import", small.imports, large.imports),
		row("restore", small.restores, large.restores),
		row("start", small.starts, large.starts),
		row("all three", small.all, large.all),
		row("a follower's start", small.followerStarts, large.followerStarts),
		fmt.Sprintf("  peak memory of the import\t%.2f\t%.2f",
			float64(large.ourPeak)/float64(large.apachePeak), float64(large.ourPeak)/float64(small.ourPeak)/growth))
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
	for round := range min(b.rounds, importRounds) {
		file := b.newDir("snapshot")
		if err := b.importAndStart(ctx, dir, file, &c); err != nil {
			return c, err
		}
		if err := errors.Join(b.restartFollower(ctx, file, &c), os.Remove(file)); err != nil {
			return c, err
		}
		took, peak, err := timeApacheStart(ctx, dir, address)
		if err != nil {
			return c, err
		}
		addTime(&c.apache, took)
		c.apachePeak = max(c.apachePeak, peak)
		b.logf("zk-import, %d znodes, round %d: import, restore and start %s, ZooKeeper's start %s", znodes, round+1, formatDuration(c.all.rounds[round].wall), formatDuration(took))
	}
	return c, nil
}

// importAndStart adds one round to c: it imports ZooKeeper's directory into file, restores a member, and starts it.
func (b *bench) importAndStart(ctx context.Context, zooKeeperDir, file string, c *importCost) (err error) {
	dir := b.newDir("lockkeeper")
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	configs, err := memberConfigs("member", dir, 1)
	if err != nil {
		return err
	}
	cfg := configs[0]
	cfg.ServeZooKeeper = true

	begin := time.Now()
	peak, err := b.runBinary(ctx, "import", "zookeeper", zooKeeperDir, "--out", file)
	if err != nil {
		return err
	}
	imported := time.Now()
	if err := b.restoreMember(ctx, file, cfg); err != nil {
		return err
	}
	restored := time.Now()
	member, err := b.startUntilSession(ctx, cfg)
	if err != nil {
		return err
	}
	started := time.Now()
	defer func() { err = errors.Join(err, member.stop()) }()

	addTime(&c.imports, imported.Sub(begin))
	addTime(&c.restores, restored.Sub(imported))
	addTime(&c.starts, started.Sub(restored))
	addTime(&c.all, started.Sub(begin))
	info, err := os.Stat(file)
	if err != nil {
		return err
	}
	c.snapshotBytes, c.ourPeak = info.Size(), max(c.ourPeak, peak)
	return nil
}

// restartFollower adds one round to c: it restores three members from a snapshot, and restarts one. That member compares
// its data with the others' before it serves.
func (b *bench) restartFollower(ctx context.Context, file string, c *importCost) (err error) {
	dir, cluster := b.newDir("lockkeeper"), &system{}
	defer func() { err = errors.Join(err, cluster.close(), os.RemoveAll(dir)) }()
	configs, err := memberConfigs("member", dir, 3)
	if err != nil {
		return err
	}
	for i := range configs {
		configs[i].ServeZooKeeper = true
	}
	if err := b.restoreCluster(ctx, cluster, file, configs); err != nil {
		return err
	}
	first := cluster.servers[0]
	cluster.servers = cluster.servers[1:]
	if err := first.stop(); err != nil {
		return err
	}
	begin := time.Now()
	member, err := b.startUntilSession(ctx, configs[0])
	if err != nil {
		return err
	}
	addTime(&c.followerStarts, time.Since(begin))
	cluster.servers = append(cluster.servers, member)
	return nil
}

// startUntilSession starts a member, and returns when a ZooKeeper session has opened there. The caller must stop it.
func (b *bench) startUntilSession(ctx context.Context, cfg childConfig) (runningServer, error) {
	member, _, err := startMember(ctx, b.binary, cfg)
	if member == nil {
		return nil, err
	}
	var conn *zkConn
	if err == nil {
		conn, err = openZKConn(ctx, cfg.zooKeeper())
	}
	if err != nil {
		return nil, errors.Join(err, member.stop())
	}
	conn.close()
	return member, nil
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
