package manual

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

const (
	slowDisk = "### LockkeeperSlowCommits\n\n### `disk_slow`\n### The disk is slow\n\nMeasure it.\n\n" +
		"```sh\n# no heading\n```\n\n#### Steps\n\n1. Look:\n   ````\n   ```\n## no heading\n   ````\n"
	lostData = "### A member's [data](backup.md) is lost\n\n<a id=\"inside\"></a>The error is storage_full.\n\n#### Steps\n\nReplace it.\n"
	alerts   = "## Alerts\n\n" + slowDisk + "\n<a id=\"OldName\"></a>\n<a id=\"older\"></a> <a id=\"oldest\"></a>\n\n" + lostData
)

func sample(t *testing.T) *Manual {
	t.Helper()
	files := fstest.MapFS{}
	for file, text := range map[string]string{
		"README.md": "", "SECURITY.md": "", "docs/README.md": "", "docs/adr/README.md": "", "docs/adr/0007-a-guard.md": "",
		"docs/internals/architecture.md": "",
		"CHANGELOG.md":                   "# Changelog\r\n\r\n## 0.5.0\r\n\r\nNew.\r\n",
		"docs/runbook.md":                "# Runbook\n\n" + alerts + "\n## End\n\nBye.",
		"docs/backup.md":                 "# Backup\n## Limits\nFew.\n## End\nDone.\n## Restore\nSo.\n",
		"docs/security.md":               "# Security\n## Limits\nMany.\n",
	} {
		files[file] = &fstest.MapFile{Data: []byte(text)}
	}
	m, err := Read(files)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestNamesOfPages(t *testing.T) {
	m := sample(t)
	for want, topics := range map[string][]string{
		"runbook": {
			"Runbook", "runbook#", "runbook.md", "../runbook.md", "./docs/runbook.md", "../../docs/runbook.md", "(docs/runbook.md).",
			"/usr/share/doc/lockkeeper/docs/runbook.md", "https://git.example.com/docs/x/docs/runbook.md", "[it](runbook.md),",
		},
		"changelog":              {"../CHANGELOG.md", "/usr/share/doc/lockkeeper/CHANGELOG.md"},
		"readme":                 {"../README.md", "/usr/share/doc/lockkeeper/README.md"},
		"index":                  {"docs", "docs/", "docs/README.md"},
		"security":               {"security.md", "SECURITY"},
		"security-policy":        {"SECURITY.md", "../SECURITY.md"},
		"adr":                    {"docs/adr", "adr/", "../adr/README.md"},
		"adr/0007-a-guard":       {"adr/7", "0007-a-guard.md", "docs/adr/0007-an-earlier-title.md"},
		"internals/architecture": {"architecture", "docs/architecture.md"},
	} {
		for _, topic := range append(topics, want) {
			if page, section, err := m.Find(topic); err != nil || page.Name != want || section != nil {
				t.Errorf("Find(%q) = %v, %v, %v; want the page %s", topic, page, section, err, want)
			}
		}
	}
}

func TestNamesOfSections(t *testing.T) {
	m := sample(t)
	for want, topics := range map[string][]string{
		slowDisk: {"docs/runbook.md#lockkeeperslowcommits", "LOCKKEEPERSLOWCOMMITS"},
		lostData: {"A member's data is lost", "runbook#oldname", "runbook#older", "runbook#oldest", "runbook#inside"},
		alerts:   {"runbook#alerts"},

		slowDisk[strings.Index(slowDisk, "### `disk"):]: {"disk_slow", "#disk_slow"},
		slowDisk[strings.Index(slowDisk, "### The"):]:   {"runbook#The disk is slow"},

		"#### Steps\n\nReplace it.\n": {"runbook#steps-1"},
		"## End\n\nBye.\n":            {"end"},
		"## Restore\nSo.\n":           {"restore"},
		"## 0.5.0\r\n\r\nNew.\n":      {"changelog#0.5.0", "../CHANGELOG.md#050", "0.5.0"},
	} {
		for _, topic := range topics {
			if _, section, err := m.Find(topic); err != nil || section == nil || section.Text != want {
				t.Errorf("Find(%q) = %+v, %v; want %q", topic, section, err, want)
			}
		}
	}
}

func TestErrorsSuggestTopics(t *testing.T) {
	m := sample(t)
	for topic, want := range map[string]string{
		"runbok":                       "manual runbook",
		"docs/runbok.md#disk_slow":     "manual runbook#disk_slow",
		"runbook#disk-slow":            "manual runbook#disk_slow",
		"SlowCommits":                  "manual runbook#lockkeeperslowcommits",
		"docs/restore.md":              "manual backup#restore",
		"runbook#restore":              "manual backup#restore",
		"storage_full":                 "try:\n  lockkeeper manual runbook#a-members-data-is-lost",
		"limits":                       "manual backup#limits\n  lockkeeper manual security#limits",
		"e":                            " more",
		"runbook#no-heading":           "'lockkeeper manual runbook --sections' lists its sections",
		"../examples/backup/README.md": "only in the source tree",
		"adr/8":                        "only in the source tree",
		"":                             listHint,
		"#":                            listHint,
		"\xff\x1b":                     `"\xff\x1b"; ` + listHint,
	} {
		if _, _, err := m.Find(topic); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("Find(%q): %v; want an error that ends with %q", topic, err, want)
		}
	}
}

func TestSubjectsLeadToTheirPages(t *testing.T) {
	files := fstest.MapFS{}
	for file, text := range map[string]string{
		"docs/README.md": "# Manual\nStart with [TLS](kubernetes.md).\n| upgrade a pod | [Upgrade](kubernetes.md#upgrade) |\n" +
			"| [Changelog](../CHANGELOG.md) | upgrade notes |\n| [Clients](clients.md) | rules for Go |\n" +
			"| [Go](sdk.md), [Python](python.md) | calls |\n| [HTTP API](http-api.md) | locks over REST |\n| [Retries](retries.md) | safety |\n" +
			"| [Upgrading](upgrading.md) | the procedure |\n| [Security](security.md) | TLS, restores and accounts |\n",
		"CHANGELOG.md":       "# Changelog\n## REST\nOld.\n## Accounts\nOld.\n## Helm\nOld.\n",
		"docs/clients.md":    "# Clients",
		"docs/sdk.md":        "# The SDK",
		"docs/python.md":     "# Python",
		"docs/http-api.md":   "# The HTTP API",
		"docs/retries.md":    "# Retrying over REST",
		"docs/upgrading.md":  "# Upgrading",
		"docs/security.md":   "# Security\n## Accounts\nCreate one.\n",
		"docs/kubernetes.md": "# Kubernetes\n## Upgrade\nSo.\n## TLS\nSo.\n## Install with Helm\nSo.\n",
	} {
		files[file] = &fstest.MapFile{Data: []byte(text)}
	}
	m, err := Read(files)
	if err != nil {
		t.Fatal(err)
	}
	for word, want := range map[string]string{
		"REST":    "http-api retries changelog#rest",
		"upgrade": "upgrading kubernetes#upgrade changelog",
		"go":      "sdk clients",
		"tls":     "security kubernetes#tls",
		"retry":   "retries",
		"helm":    "kubernetes#install-with-helm changelog#helm",
	} {
		want = "try: " + want
		if _, _, err := m.Find(word); err == nil || !strings.HasSuffix(strings.ReplaceAll(err.Error(), "\n  lockkeeper manual", ""), want) {
			t.Errorf("Find(%q): %v; want %s", word, err, want)
		}
	}
	if page, section, err := m.Find("accounts"); err != nil || page.Name != "security" || section == nil {
		t.Errorf(`Find("accounts") = %v, %v, %v; want the section of the page about accounts`, page, section, err)
	}
}

func TestComplete(t *testing.T) {
	m := sample(t)
	for typed, want := range map[string][]string{
		"r":                   {"readme", "runbook"},
		"docs/b":              {"docs/backup"},
		"a":                   {"adr", "architecture"},
		"int":                 {"internals/architecture"},
		"adr/":                {"adr/0007-a-guard"},
		"docs/runbook.md#dis": {"docs/runbook.md#disk_slow"},
		"LockkeeperS":         {"LockkeeperSlowcommits"},
		"nothing#":            nil,
	} {
		if got := m.Complete(typed); !slices.Equal(got, want) {
			t.Errorf("Complete(%q) = %q; want %q", typed, got, want)
		}
	}
}
