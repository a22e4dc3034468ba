// Package zkimport turns the files of stopped Apache ZooKeeper servers into a Lockkeeper snapshot. It only reads
// ZooKeeper's files; package zkdata parses them.
//
// Programs may not import this package, because its exported names change freely.
package zkimport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/zkapi/zkimport/zkdata"
)

// DefaultMaxRecordBytes is the default of [Options.MaxRecordBytes]: 64 times ZooKeeper's default jute.maxbuffer.
const DefaultMaxRecordBytes = 64 << 20

// A Source names the directories of one server. Each may also be the subdirectory version-2.
type Source struct {
	DataDir string
	LogDir  string // ZooKeeper's dataLogDir; empty: DataDir
}

// Options are the settings of an import.
type Options struct {
	MaxRecordBytes int // largest transaction, and largest value in a snapshot

	// AcceptDataLoss lets [Load] succeed with a warning if the usable servers are no majority. It then uses the most
	// advanced tree that it can read, even if that fails its check.
	AcceptDataLoss bool

	// Ensemble has the servers and groups of zoo.cfg, in lines such as "server.1=zk1.example.com:2888:3888". It may be empty.
	Ensemble string

	// The settings of the members that will serve the data. [Import.Problems] compares the data with them.
	MaxSessionTimeout time.Duration
	MaxDatabaseBytes  int64
	MaxBufferBytes    int
	ClientCerts       bool // the members verify the certificates of clients

	SkipACL bool // ZooKeeper has ignored ACLs

	// Progress is called often during the long steps. done and total have the same unit. It may be nil.
	Progress func(step string, done, total int64)
}

func (o *Options) progress(step string, done, total int64) {
	if o.Progress != nil {
		o.Progress(step, done, total)
	}
}

// An Import has the data of the most advanced server.
type Import struct {
	DataDir  string   // of that server
	Snapshot string   // the file that the data are based on; empty: the server has only logs
	Logs     int      // number of logs that were read after it
	Epoch    int64    // the highest that any of the servers knows
	Warnings []string // about the files; each is a reason to look before the members start

	options Options
	state   *zkdata.State
}

// Zxid returns the zxid of the last transaction.
func (im *Import) Zxid() int64 { return im.state.Zxid }

func (im *Import) warn(format string, args ...any) {
	im.Warnings = append(im.Warnings, fmt.Sprintf(format, args...))
}

// Load reads the files of one or more servers of an ensemble. Every acknowledged transaction is on at least one server
// of any majority, so Load uses the most advanced one, as ZooKeeper's election does. It skips servers whose files are
// unusable, and fails unless the others are a majority. It also fails if it finds that a server still runs. It stops when
// ctx ends.
func Load(ctx context.Context, sources []Source, o Options) (*Import, error) {
	servers, err := listServers(ctx, sources, &o)
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(servers, func(a, b *server) int { return comparePositions(b, a) })
	im := choose(ctx, servers, o)
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	var skipped []error
	for _, s := range servers {
		if s.err != nil {
			skipped = append(skipped, s.err)
		}
	}
	if im == nil {
		return nil, errors.Join(skipped...)
	}
	for _, s := range servers {
		im.Epoch = max(im.Epoch, s.currentEpoch, s.acceptedEpoch)
		if s.err != nil {
			im.warn("skipping %s: %v", s.DataDir, s.err)
		}
	}
	if err := im.checkMajority(servers); err != nil {
		if !o.AcceptDataLoss {
			return nil, errors.Join(append(skipped, fmt.Errorf("%w: give the complete files of all servers, or %s", err, acceptRisk))...)
		}
		im.warn("%v", err)
	}
	return im, nil
}

// acceptRisk is the last remedy in errors that [Options.AcceptDataLoss] turns into warnings.
const acceptRisk = "accept the risk with --accept-data-loss"

// listServers finds the files and the position of each server.
func listServers(ctx context.Context, sources []Source, o *Options) (servers []*server, err error) {
	if len(sources) == 0 {
		return nil, errors.New("no directory is given")
	}
	for _, source := range sources {
		s, err := listServer(source)
		if err != nil {
			return nil, err
		}
		if len(s.logs) > 0 {
			newest := s.logs[len(s.logs)-1].path
			if pid := writerOf(newest); pid != "" {
				return nil, fmt.Errorf("process %s has %s open for writing: stop ZooKeeper first, or rehearse with a copy of its files", pid, newest)
			}
		}
		if i := slices.IndexFunc(servers, s.isSame); i >= 0 {
			return nil, fmt.Errorf("%s and %s belong to the same server: give each server once", servers[i].DataDir, s.DataDir)
		}
		if s.err == nil {
			s.err = s.findPosition(ctx, o)
		}
		if s.err == nil && s.currentEpoch == 0 && len(sources) > 1 {
			return nil, fmt.Errorf("%s belongs to a standalone server: give only that directory, or only those of one ensemble", s.DataDir)
		}
		servers = append(servers, s)
	}
	return servers, nil
}

func (s *server) isSame(other *server) bool {
	a, errA := os.Stat(s.dir)
	b, errB := os.Stat(other.dir)
	return s.id != "" && s.id == other.id || errA == nil && errB == nil && os.SameFile(a, b)
}

// findPosition sets the zxid and the epoch of a server without loading its tree.
func (s *server) findPosition(ctx context.Context, o *Options) error {
	if len(s.snapshots) > 0 {
		s.zxid = s.snapshots[len(s.snapshots)-1].zxid
	}
	for _, log := range s.logsAfter(s.zxid) { // the newest may only repeat a part of the one before it
		err := o.read(ctx, log.path, func(r io.Reader) error {
			last, err := zkdata.LastZxid(r, o.MaxRecordBytes)
			s.zxid = max(s.zxid, last)
			return err
		})
		if err != nil {
			return err
		}
	}
	s.currentEpoch = max(s.currentEpoch, s.zxid>>32)
	return nil
}

// load reads the newest valid snapshot of a server, and replays the logs after it.
func (im *Import) load(ctx context.Context, s *server) error {
	if len(s.snapshots) == 0 {
		im.state = zkdata.NewState(im.options.MaxRecordBytes)
		if first := s.logs[0].zxid >> 32; first > 1 {
			im.warn("%s has no snapshot, and its logs begin in epoch %d: check that the copy has all of the server's files", s.DataDir, first)
		}
		return im.replay(ctx, s)
	}
	var skipped error // of the newest snapshot
	for _, snapshot := range slices.Backward(s.snapshots) {
		err := im.options.read(ctx, snapshot.path, func(r io.Reader) (err error) {
			im.state, err = zkdata.ReadSnapshot(r, snapshot.zxid, im.options.MaxRecordBytes)
			return err
		})
		if err == nil {
			im.Snapshot = snapshot.path
			if err := im.replay(ctx, s); err != nil {
				return errors.Join(skipped, err)
			}
			return nil
		}
		if _, damaged := errors.AsType[*zkdata.Error](err); !damaged {
			return err
		}
		skipped = cmp.Or(skipped, err)
		im.warn("%v; using an older snapshot and the logs instead", err)
	}
	return skipped
}

// replay applies the logs of a server that follow the state.
func (im *Import) replay(ctx context.Context, s *server) error {
	st := im.state
	logs := s.logsAfter(st.Zxid)
	for _, log := range logs {
		if err := im.options.read(ctx, log.path, st.Replay); err != nil {
			return err
		}
	}
	im.Logs = len(logs)
	if st.Zxid != s.zxid {
		return fmt.Errorf("%s: the logs end at zxid %#x, but the server had reached %#x: a log is missing or truncated", s.DataDir, st.Zxid, s.zxid)
	}
	return nil
}

func (im *Import) finish() error {
	if err := im.state.Finish(); err != nil {
		return fmt.Errorf("%s: %w", cmp.Or(im.Snapshot, im.DataDir), err)
	}
	return nil
}
