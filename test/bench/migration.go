package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// This file has the steps of a move from ZooKeeper that the scenarios zk-import and zk-switch share.

// fillZooKeeper creates n znodes with short paths and data, and returns the size of their paths and data.
func fillZooKeeper(ctx context.Context, address string, n int) (bytes int64, err error) {
	c, err := openZKConn(ctx, address)
	if err != nil {
		return 0, err
	}
	defer c.close()
	data := make([]byte, smallBytes)
	for first := 0; first < n && ctx.Err() == nil; first += importDirectory {
		dir := fmt.Sprintf("/imported-directory-%05d", first/importDirectory)
		q := jute.Request{Operation: jute.Operation{Op: jute.OpMulti}, Ops: []jute.Operation{{Op: jute.OpCreate, Path: dir, ACL: znode.OpenACL}}}
		for i := 1; i < importDirectory; i++ {
			path := fmt.Sprintf("%s/znode-%012d", dir, first+i)
			q.Ops = append(q.Ops, jute.Operation{Op: jute.OpCreate, Path: path, Data: data, ACL: znode.OpenACL})
			bytes += int64(len(path) + len(data))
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

// apacheDirs returns the data directories of Apache ZooKeeper's servers.
func apacheDirs(s *zkSystem) (dirs []string) {
	for _, server := range s.servers {
		if p, ok := server.(*program); ok {
			dirs = append(dirs, filepath.Dir(p.log))
		}
	}
	return dirs
}

// restoreCluster restores and starts the members of a cluster, all at the same time.
func (b *bench) restoreCluster(ctx context.Context, cluster *system, file string, configs []childConfig) error {
	_, err := cluster.start(ctx, configs, func(ctx context.Context, cfg childConfig) (runningServer, string, error) {
		if err := b.restoreMember(ctx, file, cfg); err != nil {
			return nil, "", err
		}
		return startMember(ctx, b.binary, cfg)
	})
	return err
}

// restoreMember creates a member's data directory from a snapshot.
func (b *bench) restoreMember(ctx context.Context, file string, cfg childConfig) error {
	args := []string{
		"snapshot", "restore", file, "--wait=0", "--name", cfg.Name, "--data-dir", filepath.Join(cfg.Dir, "data"),
		"--peer-listen", fmt.Sprintf("127.0.0.1:%d", cfg.Ports.Peer),
	}
	if cfg.Cluster != "" {
		args = append(args, "--initial-cluster", cfg.Cluster)
	}
	_, err := b.runBinary(ctx, args...)
	return err
}

// runBinary runs a command of the lockkeeper binary, and returns its peak memory.
func (b *bench) runBinary(ctx context.Context, args ...string) (peak int64, err error) {
	cmd := exec.CommandContext(ctx, b.binary, args...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return 0, fmt.Errorf("lockkeeper %v: %w: %s", args, err, out)
	}
	return peakMemory(cmd), nil
}
