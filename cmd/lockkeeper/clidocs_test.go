package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/settings"
)

var update = flag.Bool("update", false, "write the tables of flags to docs/cli.md")

func TestSettingsInDocs(t *testing.T) {
	var others, limits [][]string
	for _, f := range docFlags(newServeConfig().bind) {
		name := "`" + f.name + "`"
		if limited, ok := strings.CutPrefix(f.usage, "maximum number of "); ok {
			limits = append(limits, []string{name, f.value, limited})
		} else {
			others = append(others, []string{name, f.value, f.usage})
		}
	}
	inDocs(t, "settings", []string{"setting", "default", "meaning"}, others)
	inDocs(t, "limits", []string{"setting", "default", "maximum number of"}, limits)
}

// Each flag of the commands that run a COMMAND has one row: in the table of its command, or in the table of
// shared flags if another command has it with the same default and help text.
func TestFlagsInDocs(t *testing.T) {
	commands := []struct {
		name  string
		flags []docFlag
	}{
		{"lock", docFlags((&runConfig{}).bind)},
		{"once", docFlags(newOnceConfig().bind)},
		{"elect", docFlags(newElectConfig().bind)},
		{"barrier enter", docFlags(newEnterConfig().bind)},
		{"sidecar", docFlags(newSidecarConfig().bind)},
	}
	ofMembers := docFlags((&clientConfig{}).bindMembers)
	var rows [][]string
	for _, f := range ofMembers {
		rows = append(rows, f.row())
	}
	inDocs(t, "connection flags", []string{"flag", "default", "meaning"}, rows)

	// One sentence names the flags of sidecar that equal a setting of serve.
	_, text := cliDocs(t)
	likeServe := regexp.MustCompile(`(?m)^.* work as \[for .serve.\]`).FindString(text)
	ofServe := docFlags(newServeConfig().bind)

	var all []docFlag
	users := map[docFlag][]string{} // the commands that have each flag
	for _, c := range commands {
		for _, f := range ofMembers {
			if !slices.Contains(c.flags, f) {
				t.Errorf("docs/cli.md says that %q has the connection flag --%s, but it is missing or differs", c.name, f.name)
			}
		}
		for _, f := range c.flags {
			if slices.Contains(ofMembers, f) {
				continue
			}
			if c.name == "sidecar" && slices.Contains(ofServe, f) && strings.Contains(likeServe, "`--"+f.name+"`") {
				continue
			}
			user := c.name
			if usage, ok := strings.CutPrefix(f.usage, "gate mode: "); ok {
				f.usage, user = usage, "gate mode"
			} else if usage, ok := strings.CutPrefix(f.usage, "with --elect: "); ok {
				f.usage, user = usage, "sidecar --elect"
			}
			if users[f] == nil {
				all = append(all, f)
			}
			users[f] = append(users[f], user)
		}
	}
	var shared [][]string
	own := map[string][][]string{}
	for _, f := range all {
		switch names := users[f]; {
		case len(names) == 1 && names[0] != "gate mode" && names[0] != "sidecar --elect":
			own[names[0]] = append(own[names[0]], f.row())
		case len(names) == len(commands) && slices.Contains(names, "sidecar"):
			shared = append(shared, append(f.row(), "all"))
		case len(names) == len(commands) && slices.Contains(names, "gate mode"):
			shared = append(shared, append(f.row(), "all with COMMAND"))
		default:
			shared = append(shared, append(f.row(), strings.Join(names, ", ")))
		}
	}
	inDocs(t, "shared flags", []string{"flag", "default", "meaning", "commands"}, shared)
	for _, c := range commands {
		inDocs(t, c.name, []string{"flag", "default", "meaning"}, own[c.name])
	}
}

// inDocs compares a table in docs/cli.md with the rows. With -update, it writes the table. Comments with
// its name mark the place of the table.
func inDocs(t *testing.T, name string, heading []string, rows [][]string) {
	t.Helper()
	file, text := cliDocs(t)
	before, rest, ok := strings.Cut(text, "<!-- "+name+": ")
	written, rest, ok2 := strings.Cut(rest, "-->\n")
	old, after, ok3 := strings.Cut(rest, "<!-- end of "+name+" -->")
	if !ok || !ok2 || !ok3 {
		t.Fatalf("%s has no comments that mark the table of %s", file, name)
	}
	table := markdownTable(heading, rows)
	if *update {
		text := before + "<!-- " + name + ": " + written + "-->\n" + table + "<!-- end of " + name + " -->" + after
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if old != table {
		t.Errorf("the table %q in %s is outdated; run: go test ./cmd/lockkeeper -run %s -update", name, file, t.Name())
	}
}

// cliDocs returns the path and the text of docs/cli.md.
func cliDocs(t *testing.T) (file, text string) {
	t.Helper()
	file = filepath.Join("..", "..", "docs", "cli.md")
	raw, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return file, string(raw)
}

// A docFlag is a flag as docs/cli.md shows it. value is its default.
type docFlag struct{ name, value, usage string }

func (f docFlag) row() []string { return []string{"`--" + f.name + "`", f.value, f.usage} }

// docFlags returns the flags that bind declares. It moves "(default: …)" from the usage to the value.
func docFlags(bind func(*pflag.FlagSet)) (list []docFlag) {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.SortFlags = false
	bind(flags)
	flags.VisitAll(func(f *pflag.Flag) {
		if slices.Contains(settings.NotInFile, f.Name) {
			return
		}
		value := "none"
		if text := strings.Trim(f.DefValue, "[]"); text != "" {
			value = "`" + text + "`"
		}
		_, usage := pflag.UnquoteUsage(f)
		if before, text, ok := strings.Cut(usage, " (default: "); ok {
			usage, value = before, strings.TrimSuffix(text, ")")
		}
		list = append(list, docFlag{f.Name, value, usage})
	})
	return list
}

// markdownTable returns a table between empty lines.
func markdownTable(heading []string, rows [][]string) string {
	var out strings.Builder
	for _, cells := range append([][]string{heading, slices.Repeat([]string{"---"}, len(heading))}, rows...) {
		fmt.Fprintf(&out, "\n| %s |", strings.Join(cells, " | "))
	}
	return out.String() + "\n\n"
}

// flagsInOwnTable are the commands whose flags are in generated tables, which [inDocs] checks.
var flagsInOwnTable = []string{"serve", "lock", "once", "elect", "sidecar", "barrier enter"}

// commonFlags are the flags of all commands that talk to members. They share a section.
var commonFlags = append([]string{"timeout", "json"}, memberFlags...)

// section returns the text between a heading and the next one.
func section(t *testing.T, text, heading string) string {
	t.Helper()
	_, rest, ok := strings.Cut("\n"+text, "\n"+heading+"\n")
	if !ok {
		t.Fatalf("docs/cli.md has no heading %q", heading)
	}
	body, _, _ := strings.Cut(rest, "\n## ")
	return body
}

// commandRows returns the rows of the table of commands, by command.
func commandRows(t *testing.T, text string) map[string]string {
	t.Helper()
	words := regexp.MustCompile("^\\| `([a-z -]+[a-z])")
	rows := map[string]string{}
	for line := range strings.Lines(section(t, text, "# The command line")) {
		if m := words.FindStringSubmatch(line); m != nil {
			rows[m[1]] = line
		}
	}
	return rows
}

// eachCommand calls f for each visible command without subcommands. name omits "lockkeeper".
func eachCommand(cmd *cobra.Command, f func(name string, cmd *cobra.Command)) {
	for _, sub := range cmd.Commands() {
		if sub.Hidden || sub.Name() == "help" {
			continue
		}
		if sub.HasSubCommands() && sub.Name() != "completion" {
			eachCommand(sub, f)
			continue
		}
		f(strings.TrimPrefix(sub.CommandPath(), "lockkeeper "), sub)
	}
}

// docs/cli.md must have all commands and flags, and no others.
func TestCommandsInDocs(t *testing.T) {
	_, text := cliDocs(t)
	rows := commandRows(t, text)
	talking := section(t, text, "## Talking to members")
	root := newRoot(&app{})
	root.InitDefaultCompletionCmd("bash") // like Execute
	flag := regexp.MustCompile("--([a-z-]+)")
	eachCommand(root, func(name string, cmd *cobra.Command) {
		row, ok := rows[name]
		delete(rows, name)
		if !ok {
			t.Errorf("docs/cli.md lacks the command %q", name)
			return
		}
		if slices.Contains(flagsInOwnTable, name) || name == "completion" {
			return
		}
		listed := map[string]bool{}
		for _, m := range flag.FindAllStringSubmatch(row, -1) {
			listed[m[1]] = true
		}
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			switch {
			case f.Name == "help" || f.Hidden || listed[f.Name]:
			case slices.Contains(commonFlags, f.Name) && (strings.Contains(talking, "| `--"+f.Name+"` |") || strings.Contains(talking, "\n- `--"+f.Name+"` ")):
			default:
				t.Errorf("docs/cli.md lacks the flag --%s of %q", f.Name, name)
			}
			delete(listed, f.Name)
		})
		for f := range listed {
			t.Errorf("docs/cli.md has a flag --%s of %q, which does not exist", f, name)
		}
	})
	for name := range rows {
		t.Errorf("docs/cli.md has a command %q, which does not exist", name)
	}
}

// The help of the commands and docs/cli.md must have the same exit codes.
func TestExitCodesInDocs(t *testing.T) {
	_, text := cliDocs(t)
	code := regexp.MustCompile(`(?m)^(?:  |\| )([0-9]+)(?:  | \|)`)
	codes := func(text string) (list []string) {
		for _, m := range code.FindAllStringSubmatch(text, -1) {
			list = append(list, m[1])
		}
		return list
	}
	ofLock := codes(section(t, text, "## lock: a command under a lock"))
	ofLockWithout := func(code string) []string {
		return slices.DeleteFunc(slices.Clone(ofLock), func(c string) bool { return c == code })
	}
	for _, tt := range []struct {
		help string
		docs []string
	}{
		{exit.Help, codes(section(t, text, "## Exit codes"))},
		{lockExitHelp, ofLock},
		{onceExitHelp, ofLockWithout("112")},
		{electExitHelp, ofLockWithout("117")},
		{enterExitHelp, append(codes(section(t, text, "## barrier enter: a command together with others")), ofLockWithout("117")...)},
	} {
		slices.Sort(tt.docs)
		want := slices.Compact(tt.docs)
		if got := codes(tt.help); !slices.Equal(got, want) || len(got) == 0 {
			t.Errorf("the help has the exit codes %q, docs/cli.md has %q:\n%s", got, want, tt.help)
		}
	}
	for _, want := range []int{exit.OthersRemain, exit.NotAcquired, exit.Uncertain} {
		if !strings.Contains(text, fmt.Sprintf("| %d |", want)) {
			t.Errorf("docs/cli.md lacks the exit code %d", want)
		}
	}
}
