package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/settings"
	"github.com/lockkeeper/lockkeeper/sidecar"
)

// savedForms returns a configuration file as editors and people save it. All values in text have double quotes.
func savedForms(text string) map[string]string {
	inUTF16 := func(order binary.AppendByteOrder, text string) string {
		var b []byte
		for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
			b = order.AppendUint16(b, unit)
		}
		return string(b)
	}
	forms := map[string]string{}
	for quotes, text := range map[string]string{"quoted": text, "unquoted": strings.ReplaceAll(text, `"`, "")} {
		crlf := strings.ReplaceAll(text, "\n", "\r\n")
		forms[quotes] = text
		forms[quotes+", byte-order mark"] = "\ufeff" + text
		forms[quotes+", CRLF"] = crlf
		forms[quotes+", UTF-16LE"] = inUTF16(binary.LittleEndian, crlf)
		forms[quotes+", UTF-16BE"] = inUTF16(binary.BigEndian, text)
	}
	return forms
}

// configFlags returns flags whose --config names a file with text.
func configFlags(t *testing.T, bind func(*pflag.FlagSet), text string) *pflag.FlagSet {
	t.Helper()
	file := filepath.Join(t.TempDir(), "config.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	fs := pflag.NewFlagSet("", pflag.ContinueOnError)
	bind(fs)
	if err := settings.Parse(fs, []string{"--config", file}); err != nil {
		t.Fatal(err)
	}
	return fs
}

func TestServerSettingsAreTheSameFromEverySource(t *testing.T) {
	var file strings.Builder
	var args, environ []string
	want := settings.Values(serveFlags())
	for _, s := range []struct{ key, written, want string }{
		{"name", "no", "no"},
		{"data-dir", "0042", "0042"},
		{"audit", "off", "off"},
		{"deadlocks", "off", "off"},
		{"audit-file", "1.10", "1.10"},
		{"oidc-audience", "2026-01-02", "2026-01-02"},
		{"zookeeper-super-digest-file", "Zürich", "Zürich"},
		{"zookeeper-listen", "false", "off"},
		{"require-account", "yes", "true"},
		{"metrics-prefixes", "no, 007,Zürich/a b", "no,007,Zürich/a b"},
		{"max-conns", "0100", "100"},
		{"max-sessions", "1e+06", "1000000"},
		{"min-free-disk", "1_048_576", "1MiB"},
	} {
		file.WriteString(s.key + `: "` + s.written + "\"\n")
		args = append(args, "--"+s.key+"="+s.written)
		environ = append(environ, "LOCKKEEPER_"+strings.ToUpper(strings.ReplaceAll(s.key, "-", "_"))+"="+s.written)
		want[s.key] = s.want
	}
	check := func(source, text string, args, environ []string) {
		cfg := newServeConfig()
		fs := configFlags(t, cfg.bind, text)
		err := fs.Parse(args)
		if err == nil {
			_, err = cfg.load(fs, environ)
		}
		if diff := cmp.Diff(want, settings.Values(fs)); err != nil || diff != "" {
			t.Errorf("%s: %v; settings (-want +got):\n%s", source, err, diff)
		}
	}
	check("flags", "", args, nil)
	check("variables", "# empty\n", nil, environ)
	for form, text := range savedForms(file.String()) {
		check(form, text, nil, nil)
	}
	var printed bytes.Buffer
	if err := run(t.Context(), append([]string{"serve", "--print-config"}, args...), nil, &printed, &printed); err != nil {
		t.Fatal(err)
	}
	check("--print-config", printed.String(), nil, nil)
}

func TestMetricsPrefixesAsAListInTheFile(t *testing.T) {
	const want = "orders/,007,null,Zürich/a b"
	for _, file := range []string{
		"metrics-prefixes:\n  - \"orders/\"  # the shop\n  - \"007\"\n  - \"null\"\n  - \"Zürich/a b\"\n",
		"metrics-prefixes: [\"orders/\", \"007\", \"null\", \"Zürich/a b\",]",
		"metrics-prefixes: |\n  orders/, 007,\n  null, Zürich/a b\n",
	} {
		for form, text := range savedForms(file) {
			cfg := newServeConfig()
			_, err := cfg.load(configFlags(t, cfg.bind, text), nil)
			if diff := cmp.Diff(want, cfg.MetricsPrefixes); err != nil || diff != "" {
				t.Errorf("%q, %s: %v; prefixes (-want +got):\n%s", file, form, err, diff)
			}
		}
	}
}

func TestMetricsPrefixesErrorsNameTheFix(t *testing.T) {
	numbered := func(n int) (list []string) {
		for i := range n {
			list = append(list, fmt.Sprint("team", i))
		}
		return list
	}
	for _, tc := range []struct {
		flags []string // the values of --metrics-prefixes, which can be repeated
		want  string   // empty: no error
	}{
		{[]string{""}, ""},
		{numbered(32), ""},
		{[]string{"a,a/,a/.,a/..,a*b,say \"a\""}, ""},
		{numbered(33), "has 33 prefixes; list at most 32"},
		{[]string{"a,,b"}, "prefix 2 is empty; remove it, or the extra comma"},
		{[]string{"a, "}, "prefix 2 is empty"},
		{[]string{"a,b", " a"}, `"a" is given twice; remove one`},
		{[]string{"Z\xfcrich"}, `"Z\xfcrich" has the byte 0xFC, which is not valid UTF-8; write the beginnings of names`},
		{[]string{"a\nb"}, `"a\nb" has the character U+000A, which is not allowed; write the beginnings of names, separated by commas`},
		{[]string{"a//"}, `"a//" has two slashes in a row`},
		{[]string{"/orders"}, `"/orders" begins with a slash; remove it`},
		{[]string{"orders/*"}, `"orders/*" ends with *, which is no wildcard here; remove it`},
	} {
		args := []string{"serve", "--print-config"}
		for _, value := range tc.flags {
			args = append(args, "--metrics-prefixes", value)
		}
		var out bytes.Buffer
		err := run(t.Context(), args, nil, &out, &out)
		if (err == nil) != (tc.want == "") || err != nil && !strings.Contains(err.Error(), "--metrics-prefixes: "+tc.want) {
			t.Errorf("%q: error %v; want %q", tc.flags, err, tc.want)
		}
	}
}

func TestSidecarFileKeepsTextAsWritten(t *testing.T) {
	want := sidecar.DefaultConfig()
	want.SocketMode, want.Owner, want.App.Watch = 0o640, "no", sidecar.WatchAlways
	want.Labels = map[string]string{"version": "1.10", "007": "on", "cities": "Zürich, Bern"}
	hook := sidecar.Hook{Command: []string{"chmod", "0644", "~", "true"}}
	want.Claims = []sidecar.Claim{
		{Kind: sidecar.Lock, Name: "0042"},
		{Kind: sidecar.Lock, Name: "1e3"},
		{Kind: sidecar.Election, Name: "010", Value: "8080", Priority: 10, OnGain: hook},
		{Kind: sidecar.Election, Name: "yes", Value: "8080", Priority: 10, OnGain: hook},
	}
	for form, text := range savedForms(`socket-mode: "0640"
owner: "no"
app-always: "on"
status-listen: "off"
lock: ["0042", "1e3"]
labels:
  version: "1.10"
  "007": "on"
  cities: "Zürich, Bern"
elections:
  - &first
    name: "010"
    value: "8080"
    priority: "010"
    on-gain:
      command: ["chmod", "0644", "~", "true"]
  - <<: *first
    name: "yes"
`) {
		cfg := newSidecarConfig()
		err := cfg.load(configFlags(t, cfg.bind, text), nil)
		if diff := cmp.Diff(want, cfg.Config); err != nil || diff != "" {
			t.Errorf("%s: %v; settings (-want +got):\n%s", form, err, diff)
		}
	}
}

func TestSidecarFileErrorsNameTheCause(t *testing.T) {
	for text, want := range map[string]string{
		"owner: &a " + strings.Repeat("x", 100_000) + "\nlock: [" + strings.Repeat("*a,", 5000) + "]": "line 2: aliases such as *a stand for more than 4 MiB",

		"lock: &a [*a]":                                  "aliases such as *a",
		"max-conns: 1.000":                               `"1.000" is not a whole number`,
		"locks: [a, b]":                                  "beginning with '- name: NAME'",
		"locks: [{nam: a}]":                              `unknown key "nam"`,
		"elections: [{name: a, priority: high}]":         `priority: "high" is not a whole number`,
		"elections: [{name: a, value: {port: 80}}]":      "value: needs a single value",
		"locks: [{name: a, on-gain: reload}]":            "on-gain: needs the key command or url",
		"locks: [{name: a, on-gain: {command: reload}}]": "command: must be a list",
	} {
		cfg := newSidecarConfig()
		if err := cfg.load(configFlags(t, cfg.bind, text), nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.50s: %.200v; want %q", text, err, want)
		}
	}
}
