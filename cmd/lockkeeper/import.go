package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/atomicfile"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/settings"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/zoocfg"
	"github.com/lockkeeper/lockkeeper/zkapi/zkimport"
)

// shownZnodes is how many znodes a list in the output of the import commands has. Their JSON has all.
const shownZnodes = 20

func newImport(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "import",
		Short: "Migrate data, sessions and locks from Apache ZooKeeper",
		Long: "An import converts the files of stopped ZooKeeper servers into a snapshot, from which you restore the\n" +
			"Lockkeeper members. Clients keep their sessions and locks if the members start on ZooKeeper's addresses\n" +
			"within the session timeout.",
	}
	return parentCommand(cmd, newImportZooKeeper(a), newImportVerify(a))
}

// An importConfig has the flags of 'import zookeeper'.
type importConfig struct {
	zkimport.Options
	members       importMembers
	logDirs       []string
	out           string
	recordBytes   settings.Size
	check, asJSON bool
}

func newImportZooKeeper(a *app) *cobra.Command {
	cfg := importConfig{recordBytes: zkimport.DefaultMaxRecordBytes}
	cmd := &cobra.Command{
		Use:   "zookeeper DIR...",
		Short: "Convert ZooKeeper's files into a snapshot",
		Long: "Each DIR is the dataDir of a ZooKeeper server, or its subdirectory version-2. Stop all servers first, and\n" +
			"pass the directory of every server. The import uses the most up-to-date directory, and fails unless a\n" +
			"majority of the servers have usable files. It keeps znodes, sequence counters, sessions and ephemeral\n" +
			"znodes. It never changes ZooKeeper's files.\n\n" +
			"The snapshot file appears only when it is complete, and never overwrites an existing file. The next step is\n" +
			"'lockkeeper snapshot restore --wait 0'.\n\n" +
			"--check is a dry run: it writes nothing, and exits with 1 if some of the data will not work on Lockkeeper.\n\n" +
			"The command prints the shortest session timeout. The whole cutover must take less time than that.",
		Example: "  lockkeeper import zookeeper --check zk1/version-2 zk2/version-2 zk3/version-2 --zoo-cfg zoo.cfg\n" +
			"  lockkeeper import zookeeper zk1/version-2 zk2/version-2 zk3/version-2 --out locks.snapshot",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return fmt.Errorf("name ZooKeeper's dataDir: %s --check /var/lib/zookeeper", cmd.CommandPath())
			}
			return errors.Join(cfg.validate(len(args)), cfg.members.load(cmd.Flags(), &cfg.Options))
		},
		RunE: func(cmd *cobra.Command, dirs []string) error { return cfg.run(cmd.Context(), a, dirs) },
	}
	flags := cmd.Flags()
	flags.StringVar(&cfg.out, "out", "", "the snapshot `file` to write")
	flags.BoolVar(&cfg.check, "check", false, "dry run: write nothing, and report the data that will not work")
	flags.BoolVar(&cfg.AcceptDataLoss, "accept-data-loss", false, "import even from a minority of the servers, or if the data fails its check; a lock may get a second holder")
	flags.StringArrayVar(&cfg.logDirs, "data-log-dir", nil, "ZooKeeper's dataLogDir; pass one `directory` for each DIR, in the same order (default: DIR)")
	flags.Var(&cfg.recordBytes, "max-record-bytes", "maximum `size` of a transaction or a znode in the files")
	cfg.members.bind(flags)
	flags.BoolVar(&cfg.asJSON, "json", false, "print JSON")
	return cmd
}

func (c *importConfig) validate(dirs int) error {
	switch {
	case c.check && c.out != "":
		return errors.New("--check writes nothing: remove --out or --check")
	case !c.check && (c.out == "" || c.out == "-"):
		return errors.New("name the snapshot file with --out locks.snapshot, or rehearse with --check")
	case len(c.logDirs) != 0 && len(c.logDirs) != dirs:
		return fmt.Errorf("--data-log-dir: is given %d times for %d servers; give it once for each, in the same order", len(c.logDirs), dirs)
	}
	return checkRecordBytes(c.recordBytes)
}

func checkRecordBytes(size settings.Size) error {
	if size < 1 || size > 1<<30 {
		return errors.New("--max-record-bytes: must be from 1B to 1GiB")
	}
	return nil
}

// An importSummary is the output of 'import zookeeper'.
type importSummary struct {
	File     string `json:"file,omitempty"`
	DataDir  string `json:"data_dir"`
	Snapshot string `json:"zookeeper_snapshot"`
	Logs     int    `json:"zookeeper_logs"`
	zkimport.Counts
	Zxid     string             `json:"last_zxid"`
	Epoch    int64              `json:"epoch"`
	Warnings []string           `json:"warnings,omitempty"`
	Problems []zkimport.Problem `json:"problems,omitempty"`

	ShortestTimeout string           `json:"shortest_session_timeout,omitempty"` // such as "30s"; empty: no sessions
	Settings        []zoocfg.Setting `json:"settings,omitempty"`
}

func (c *importConfig) run(ctx context.Context, a *app, dirs []string) error {
	if !c.check {
		if err := checkNewFile(c.out); err != nil {
			return err
		}
	}
	sources := make([]zkimport.Source, len(dirs))
	for i, dir := range dirs {
		if sources[i].DataDir = dir; len(c.logDirs) > 0 {
			sources[i].LogDir = c.logDirs[i]
		}
	}
	c.MaxRecordBytes, c.Progress = int(c.recordBytes), newProgress(a.stderr)
	c.Ensemble = c.members.zooCfg.Ensemble
	im, err := zkimport.Load(ctx, sources, c.Options)
	if err != nil {
		return err
	}
	im.Warnings = append(im.Warnings, c.members.zooCfg.Warnings...)
	for _, warning := range im.Warnings {
		_, _ = fmt.Fprintln(a.stderr, "lockkeeper: warning:", terminal.Escaped(warning)) // the import also runs without standard error
	}
	if !c.check {
		if err := writeImport(ctx, im, c.out); err != nil {
			return err
		}
	}
	s := importSummary{
		File: c.out, DataDir: im.DataDir, Snapshot: im.Snapshot, Logs: im.Logs, Counts: im.Counts(),
		Zxid: fmt.Sprintf("%#x", im.Zxid()), Epoch: im.Epoch, Warnings: im.Warnings, Problems: im.Problems(),
		Settings: c.members.zooCfg.Settings,
	}
	if timeout := im.ShortestTimeout(); timeout > 0 {
		s.ShortestTimeout = timeout.String()
	}
	if err := s.print(a.stdout, c.asJSON); err != nil || !c.check || len(s.Problems) == 0 {
		return err
	}
	return exit.With(exit.Failure, exit.ErrSilent)
}

// checkNewFile fails early if the file of --out exists, or its directory does not.
func checkNewFile(path string) error {
	if _, err := os.Lstat(path); err == nil {
		return fmt.Errorf("--out: %s exists; remove it, or name a new file", path)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("--out: %w", err)
	}
	if _, err := os.Stat(filepath.Dir(path)); err != nil {
		return fmt.Errorf("--out: %w; create the directory", err)
	}
	return nil
}

// writeImport writes the snapshot to a temporary file that only its owner can read, and then renames it.
func writeImport(ctx context.Context, im *zkimport.Import, path string) error {
	temp, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".")
	if err != nil {
		return fmt.Errorf("--out: %w", err)
	}
	if err := errors.Join(temp.Close(), im.Write(ctx, temp.Name())); err != nil {
		return errors.Join(err, os.Remove(temp.Name()))
	}
	return atomicfile.MoveToNew(temp.Name(), path)
}

func (s *importSummary) print(w io.Writer, asJSON bool) error {
	if asJSON {
		return terminal.WriteJSON(w, s)
	}
	table := terminal.NewTable(w)
	if s.File != "" {
		fmt.Fprintf(table, "file:\t%s\n", s.File)
	}
	fmt.Fprintf(table, "ZooKeeper's snapshot:\t%s\n", cmp.Or(s.Snapshot, "none"))
	fmt.Fprintf(table, "logs after it:\t%d\n", s.Logs)
	fmt.Fprintf(table, "zk_znode_count:\t%d\n", s.Znodes)
	fmt.Fprintf(table, "zk_ephemerals_count:\t%d\n", s.Ephemerals)
	fmt.Fprintf(table, "zk_global_sessions:\t%d\n", s.Sessions)
	fmt.Fprintf(table, "last zxid:\t%s\n", s.Zxid)
	fmt.Fprintf(table, "epoch:\t%d\n", s.Epoch)
	fmt.Fprintf(table, "problems:\t%d\n", len(s.Problems))
	if s.ShortestTimeout != "" {
		fmt.Fprintf(table, "\nshortest session timeout: %s (the whole switch must take less)\n", s.ShortestTimeout)
	}
	for _, p := range s.Problems {
		fmt.Fprintf(table, "\n%s\n", terminal.Escaped(p.Text))
		printZnodes(table, len(p.Znodes), func(i int) string { return p.Znodes[i] })
	}
	printSettings(table, s.Settings)
	return table.Flush()
}

// printZnodes prints the first of n lines about znodes. The caller flushes w, and gets its errors then.
func printZnodes(w io.Writer, n int, line func(i int) string) {
	for i := range min(n, shownZnodes) {
		fmt.Fprintf(w, "  %s\n", terminal.Escaped(line(i)))
	}
	if n > shownZnodes {
		fmt.Fprintf(w, "  and %d more; --json lists all\n", n-shownZnodes)
	}
}

// newProgress returns a function that prints the progress of a long command once a second.
func newProgress(w io.Writer) func(step string, done, total int64) {
	last := time.Now()
	return func(step string, done, total int64) {
		if time.Since(last) >= time.Second {
			last = time.Now()
			_, _ = fmt.Fprintf(w, "%s: %d%%\n", step, 100*done/max(total, done, 1)) // the command also runs without standard error
		}
	}
}
