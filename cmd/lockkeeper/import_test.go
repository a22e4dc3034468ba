package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
)

func TestImportWritesOnlyCompleteSnapshots(t *testing.T) {
	const files = "../../zkapi/zkimport/zkdata/testdata/3.8-plain"
	dir, foreign := t.TempDir(), t.TempDir()
	for _, name := range []string{"snapshot.1", "log.1"} {
		if err := os.WriteFile(filepath.Join(foreign, name), []byte("<!doctype html>"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	out := filepath.Join(dir, "locks.snapshot")
	for _, step := range []struct {
		args  []string
		code  int
		text  string
		files int // in dir afterwards
	}{
		{[]string{"zookeeper", "--check"}, exit.Usage, "name ZooKeeper's dataDir", 0},
		{[]string{"zookeeper", files}, exit.Usage, "--out locks.snapshot", 0},
		{[]string{"zookeeper", files, "--check", "--out", out}, exit.Usage, "--check writes nothing", 0},
		{[]string{"zookeeper", files, files, "--check", "--data-log-dir", files}, exit.Usage, "once for each", 0},
		{[]string{"zookeeper", files, "--check"}, exit.OK, "zk_ephemerals_count:   1\n", 0},
		{[]string{"zookeeper", files, "--check", "--zookeeper-max-session-timeout", "20s"}, exit.Failure, "to 30s\n  /lock/x-lock-0000000001\n", 0},
		{[]string{"zookeeper", files, "--check"}, exit.OK, "shortest session timeout: 10s", 0},
		{[]string{"zookeeper", files, "--check", "--json"}, exit.OK, `"shortest_session_timeout": "10s"`, 0},
		{[]string{"zookeeper", files, "--check", "--zookeeper-max-session-timeout", "2h"}, exit.Usage, "to 1h0m0s", 0},
		{[]string{"zookeeper", files, "--check", "--zookeeper-max-buffer-bytes", "6000000"}, exit.Usage, "above the maximum", 0},
		{[]string{"zookeeper", files, "--check", "--zoo-cfg", out}, exit.Usage, "--zoo-cfg: open", 0},
		{[]string{"zookeeper", foreign, "--out", out}, exit.Failure, "log.1: offset 0: this is not a log", 0},
		{[]string{"zookeeper", files, "--out", filepath.Join(dir, "missing", "x")}, exit.Failure, "create the directory", 0},
		{[]string{"zookeeper", files, "--out", out, "--json"}, exit.OK, `"0x1c"`, 1},
		{[]string{"zookeeper", files, "--out", out}, exit.Failure, "exists", 1},
		{[]string{"verify", out}, exit.Usage, "--zookeeper: give the address", 1},
	} {
		var output bytes.Buffer
		err := run(t.Context(), append([]string{"import"}, step.args...), nil, &output, &output)
		if err != nil {
			output.WriteString(err.Error())
		}
		if left, _ := os.ReadDir(dir); exit.Code(err) != step.code || !strings.Contains(output.String(), step.text) || len(left) != step.files {
			t.Errorf("import %v exits with %d, prints %q and leaves %v; want %d, %q and %d files", step.args, exit.Code(err), &output, left, step.code, step.text, step.files)
		}
	}
}

func TestImportNeedsAMajorityOfTheServersInZooCfg(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../../zkapi/zkimport/zkdata/testdata/3.8-plain/version-2")); err != nil {
		t.Fatal(err)
	}
	const zooCfg = "clientPort=2181\nserver.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n"
	for name, text := range map[string]string{"currentEpoch": "1", "zoo.cfg": zooCfg} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var output bytes.Buffer
	args := []string{"import", "zookeeper", "--check", dir, "--zoo-cfg", filepath.Join(dir, "zoo.cfg")}
	if err := run(t.Context(), args, nil, &output, &output); err == nil || !strings.Contains(err.Error(), "1 of the ensemble's 3") {
		t.Errorf("the error is %v; want no majority", err)
	}
	args = append(args, "--accept-data-loss")
	if err := run(t.Context(), args, nil, &output, &output); err != nil || !strings.Contains(output.String(), "no majority") {
		t.Errorf("with --accept-data-loss: %v, and the output %q; want a warning", err, &output)
	}
}
