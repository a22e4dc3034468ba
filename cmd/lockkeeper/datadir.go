package main

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/lockkeeper/lockkeeper/internal/text/shell"
)

// A member that misses its data bootstraps a new cluster at the same address, and grants held locks again. So the default data
// directory does not depend on the working directory.

// formerDataDir is the default data directory of versions up to 0.11.0.
const formerDataDir = "./lockkeeper-data"

// applyDefaultDataDir chooses the data directory if no setting names one.
func (c *serveConfig) applyDefaultDataDir(origins map[string]string) error {
	if _, isSet := origins["data-dir"]; isSet {
		return nil
	}
	if c.temporary {
		c.DataDir = os.TempDir() // beginTemporary creates the directory in it
		return nil
	}
	dir, err := defaultDataDir()
	switch {
	case !mayHaveData(formerDataDir):
		c.DataDir = dir
		return err
	case err == nil && mayHaveData(dir):
		return fmt.Errorf("--data-dir: both %s and %s have a member's data, and the wrong one would grant held locks again; "+
			"name the one that your clients have used last with --data-dir, or rename the other one", formerDataDir, dir)
	}
	c.DataDir, c.betterDataDir = formerDataDir, dir
	return nil
}

// defaultDataDir returns this user's default data directory.
func defaultDataDir() (string, error) {
	if state := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(state) { // its specification says to ignore a relative path
		return filepath.Join(state, "lockkeeper"), nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", fmt.Errorf("--data-dir: has no default, because %w; give a directory for the member's data", err)
	}
	return filepath.Join(home, ".local", "state", "lockkeeper"), nil
}

// mayHaveData reports whether dir has a member's log. It also returns true if that is unknown, as for another user's
// directory, or for one whose moved data was replaced by a file. A start there fails, and reports the cause.
func mayHaveData(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "member", "wal"))
	return !errors.Is(err, fs.ErrNotExist)
}

// warnFormerDataDir logs how to move data that a start in another working directory would miss.
func warnFormerDataDir(logger *slog.Logger, cfg *serveConfig) {
	if dir := cfg.betterDataDir; dir != "" {
		logger.Warn("a start in another working directory would not find this data; stop the member, and move the data",
			"data-dir", cfg.DataDir, "command", fmt.Sprintf("mkdir -p -m 700 %[1]s && mv %s/member %[1]s/", shell.Quote(dir), formerDataDir))
	}
}
