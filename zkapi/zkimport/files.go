package zkimport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/system/smallfile"
)

// versionDir is the subdirectory of dataDir and dataLogDir in which ZooKeeper keeps its files.
const versionDir = "version-2"

// A file is a snapshot or a log. zxid is the number in its name.
type file struct {
	path string
	zxid int64
}

// A server has the files of one ZooKeeper server.
type server struct {
	Source
	dir             string // has the snapshots
	snapshots, logs []file // the oldest first
	id              string // from the file myid; empty: not known
	currentEpoch    int64  // of the last leader that it has synchronized with; 0: standalone
	acceptedEpoch   int64  // the highest that a leader has proposed to it
	zxid            int64  // of its last transaction
	err             error  // the reason to skip the server; nil: its files are usable, as far as they were read
	disputed        bool   // its tree differs from that of a skipped server, and either may be the right one
}

// listServer finds the files of a server. It fails only if it cannot list a directory; other faults are in server.err.
func listServer(source Source) (s *server, err error) {
	s = &server{Source: source, dir: filesDir(source.DataDir)}
	if s.snapshots, err = listFiles(s.dir, "snapshot"); err != nil {
		return nil, err
	}
	logDir := filesDir(cmp.Or(source.LogDir, source.DataDir))
	if s.logs, err = listFiles(logDir, "log"); err != nil {
		return nil, err
	}
	if id, _ := readNumber(filepath.Join(s.dir, "..", "myid")); id != 0 && filepath.Base(s.dir) == versionDir { // the import needs no id
		s.id = strconv.FormatInt(id, 10)
	}
	var currentErr, acceptedErr error
	s.currentEpoch, currentErr = readNumber(filepath.Join(s.dir, "currentEpoch"))
	s.acceptedEpoch, acceptedErr = readNumber(filepath.Join(s.dir, "acceptedEpoch"))
	switch {
	case len(s.snapshots) == 0 && !s.mayStartEmpty():
		s.err = fmt.Errorf("%s has no snapshot: give ZooKeeper's dataDir or its %s, which has files such as snapshot.100000000", s.dir, versionDir)
	case len(s.logs) == 0: // the files of a server that has just joined look like a copy that lacks dataLogDir
		s.err = fmt.Errorf("%s has no transaction log, such as log.100000001: give ZooKeeper's dataLogDir with --data-log-dir, or create an empty file log.0 if the server really has no log", logDir)
	default:
		s.err = cmp.Or(currentErr, acceptedErr)
	}
	return s, nil
}

// mayStartEmpty reports whether the logs can begin with the server's first transaction. In an ensemble, each epoch begins
// like that, so the file currentEpoch must show that the directory is the one in which snapshots would be.
func (s *server) mayStartEmpty() bool {
	return len(s.logs) > 0 && uint32(s.logs[0].zxid) == 1 && s.logs[0].zxid>>32 <= s.currentEpoch
}

// logsAfter returns the logs that ZooKeeper reads to find the transactions after zxid.
func (s *server) logsAfter(zxid int64) []file {
	logs := s.logs
	for len(logs) > 1 && logs[1].zxid <= zxid { // a log's name has its first zxid
		logs = logs[1:]
	}
	return logs
}

// filesDir returns the subdirectory versionDir of dir if there is one, and otherwise dir.
func filesDir(dir string) string {
	if info, err := os.Stat(filepath.Join(dir, versionDir)); err == nil && info.IsDir() {
		return filepath.Join(dir, versionDir)
	}
	return filepath.Clean(dir)
}

var fileName = regexp.MustCompile(`^(snapshot|log)\.([0-9a-f]{1,15})(?:\.gz|\.snappy)?$`)

// listFiles returns the snapshots or the logs in dir, the oldest first.
func listFiles(dir, kind string) (list []file, err error) {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if m := fileName.FindStringSubmatch(entry.Name()); m != nil && m[1] == kind {
			zxid, _ := strconv.ParseInt(m[2], 16, 64) // fileName has checked it
			list = append(list, file{filepath.Join(dir, entry.Name()), zxid})
		}
	}
	slices.SortStableFunc(list, func(a, b file) int { return cmp.Compare(a.zxid, b.zxid) })
	return list, err
}

// readNumber returns the decimal number in a small file, or 0 if the file does not exist.
func readNumber(path string) (int64, error) {
	f, _, err := openRegular(path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	defer func() { _ = f.Close() }() // it was only read
	text, err := io.ReadAll(io.LimitReader(f, 32))
	if err != nil {
		return 0, err
	}
	n, err := strconv.ParseUint(strings.TrimSpace(smallfile.Decode(string(text))), 10, 32)
	if err != nil {
		return 0, fmt.Errorf("%s: offset 0: %q is not a number: the file is damaged", path, text)
	}
	return int64(n), nil
}

// openRegular opens a file for reading. It rejects pipes and devices, which could block or never end.
func openRegular(path string) (f *os.File, size int64, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, 0, err
	}
	if !info.Mode().IsRegular() {
		return nil, 0, fmt.Errorf("%s is not a regular file", path)
	}
	f, err = os.Open(path)
	return f, info.Size(), err
}

// read passes the content of a file to parse, and reports the progress. Errors name the file.
func (o *Options) read(ctx context.Context, path string, parse func(io.Reader) error) error {
	f, size, err := openRegular(path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // it was only read
	var done int64
	err = parse(readerFunc(func(p []byte) (int, error) {
		if ctx.Err() != nil {
			return 0, context.Cause(ctx)
		}
		o.progress("reading "+path, done, size)
		n, err := f.Read(p)
		done += int64(n)
		return n, err
	}))
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil:
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

type readerFunc func(p []byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// writerOf returns the id of a process that has the file open for writing, or "". It finds only processes of this
// machine that Linux shows to the user.
func writerOf(path string) (pid string) {
	want, err := os.Stat(path)
	if err != nil {
		return ""
	}
	links, _ := filepath.Glob("/proc/[0-9]*/fd/*") // the pattern is valid
	for _, link := range links {
		if target, _ := os.Readlink(link); filepath.Base(target) != want.Name() { // a container has other directories
			continue
		}
		mode, err := os.Lstat(link)
		if err != nil || mode.Mode()&0o200 == 0 {
			continue
		}
		if info, err := os.Stat(link); err == nil && os.SameFile(info, want) {
			return strings.Split(link, "/")[2]
		}
	}
	return ""
}
