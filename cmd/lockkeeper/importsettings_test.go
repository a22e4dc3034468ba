package main

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// ZooKeeper listens at all addresses by default. The import must accept that, and leave the choice to the operator.
func TestCheckPrintsTheChoiceAboutAccounts(t *testing.T) {
	dir := t.TempDir()
	zooCfg, config := filepath.Join(dir, "zoo.cfg"), filepath.Join(dir, "member.yaml")
	if err := os.WriteFile(zooCfg, []byte("clientPort=2181\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var check bytes.Buffer
	args := []string{"import", "zookeeper", "--check", "../../zkapi/zkimport/zkdata/testdata/3.8-plain", "--zoo-cfg", zooCfg}
	if err := run(t.Context(), args, nil, &check, io.Discard); err != nil {
		t.Fatalf("%v\n%s", err, &check)
	}
	_, printed, _ := strings.Cut(check.String(), "--config':\n")
	chosen := strings.Replace(printed, `insecure-no-accounts: "false"`, "insecure-no-accounts: true", 1)
	for settings, starts := range map[string]bool{
		printed: false, chosen: true, printed + "require-account: true\nanonymous: user\n": true,
	} {
		if err := os.WriteFile(config, []byte(settings), 0o600); err != nil {
			t.Fatal(err)
		}
		err := run(t.Context(), []string{"serve", "--print-config", "--config", config}, nil, io.Discard, io.Discard)
		if (err == nil) != starts {
			t.Errorf("serve returns %v for these settings; want that it accepts them: %v\n%s", err, starts, settings)
		}
	}
}

func TestServeAcceptsTheSettingsThatCheckPrints(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	zooCfg := write("zoo.cfg", "tickTime=100\nmaxSessionTimeout=7200000\nclientPort=2181\nclientPortAddress=::1\nsecureClientPort=2281\n"+
		"maxClientCnxns=0\njute.maxbuffer=9000000\nenforceQuota=true\n4lw.commands.whitelist=*\n"+
		"ssl.keyStore.password=hunter2\nDigestAuthenticationProvider.superDigest=super:hunter2\n")
	var check, warnings, serve bytes.Buffer
	const files = "../../zkapi/zkimport/zkdata/testdata/3.8-plain"
	args := []string{"import", "zookeeper", "--check", files, "--zoo-cfg", zooCfg, "--zookeeper-max-buffer-bytes", "2000000"}
	if err := run(t.Context(), args, nil, &check, &warnings); err != nil {
		t.Fatalf("%v\n%s", err, &check)
	}
	all := check.String() + warnings.String()
	if strings.Contains(all, "hunter2") || !strings.Contains(all, "warning: maxSessionTimeout is 2h") {
		t.Errorf("the output has a password, or lacks a warning:\n%s", all)
	}
	_, lines, _ := strings.Cut(check.String(), "--config':\n")
	args = []string{"serve", "--print-config", "--config", write("member.yaml", lines)}
	if err := run(t.Context(), args, nil, &serve, io.Discard); err != nil {
		t.Fatalf("serve rejects the settings: %v\n%s", err, lines)
	}
	for _, want := range []string{
		"zookeeper-listen: '[::1]:2181,0.0.0.0:2281'", "zookeeper-min-session-timeout: 2s", "zookeeper-max-session-timeout: 1h0m0s",
		"anonymous: user",
		"zookeeper-max-client-cnxns: 0", "zookeeper-max-buffer-bytes: 2000000", "zookeeper-enforce-quota: true", "zookeeper-4lw-whitelist: '*'",
	} {
		if !strings.Contains(serve.String(), "\n"+want+"\n") {
			t.Errorf("the member lacks %q with these settings:\n%s", want, lines)
		}
	}
}
