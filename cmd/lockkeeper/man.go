package main

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lockkeeper/lockkeeper"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/manual"
	"github.com/lockkeeper/lockkeeper/internal/text/shell"
)

// newMan returns the hidden command that writes the man pages, which are shipped with each version of Lockkeeper.
func newMan() *cobra.Command {
	return &cobra.Command{
		Use:    "man DIRECTORY",
		Short:  "Write the man pages to a directory",
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return err
			}
			if m, err := manual.Read(lockkeeper.Manual()); err == nil {
				if _, _, err := m.Find(args[0]); err == nil { // the user may have abbreviated "manual"
					cmd.PrintErrf("lockkeeper: writing man pages to a directory. To read the manual, run %s.\n", shell.Lockkeeper("manual", args[0]))
				}
			}
			root := cmd.Root()
			root.InitDefaultCompletionCmd()
			return writeMan(args[0], root)
		},
	}
}

// writeMan writes the man pages of cmd and its subcommands.
func writeMan(dir string, cmd *cobra.Command) error {
	cmd.InitDefaultHelpFlag()
	if err := os.WriteFile(filepath.Join(dir, manName(cmd)+".1"), manPage(cmd), 0o644); err != nil {
		return err
	}
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() && sub.Name() != "help" {
			if err := writeMan(dir, sub); err != nil {
				return err
			}
		}
	}
	return nil
}

// manName returns the name of a command's man page: "lockkeeper-member-list".
func manName(cmd *cobra.Command) string { return strings.ReplaceAll(cmd.CommandPath(), " ", "-") }

// manPage returns the man page of a command. It has no date, so that equal programs have equal pages.
func manPage(cmd *cobra.Command) []byte {
	var page bytes.Buffer
	fmt.Fprintf(&page, ".TH \"%s\" 1 \"\" \"%s\" \"Lockkeeper\"\n", escapeRoff(strings.ToUpper(manName(cmd))), escapeRoff("lockkeeper "+readBuild().Version))
	fmt.Fprintf(&page, ".SH NAME\n%s \\- %s\n", escapeRoff(manName(cmd)), escapeRoff(cmd.Short))
	fmt.Fprintf(&page, ".SH SYNOPSIS\n.B %s\n", escapeRoff(cmd.UseLine()))
	page.WriteString(".SH DESCRIPTION\n")
	verbatim(&page, cmp.Or(cmd.Long, cmd.Short+"."))
	if cmd.NonInheritedFlags().HasAvailableFlags() {
		page.WriteString(".SH OPTIONS\n")
		cmd.NonInheritedFlags().VisitAll(func(f *pflag.Flag) { manFlag(&page, f) })
	}
	if cmd.Example != "" {
		page.WriteString(".SH EXAMPLES\n")
		verbatim(&page, cmd.Example)
	}
	if !cmd.HasParent() {
		page.WriteString(".SH \"EXIT STATUS\"\n")
		verbatim(&page, exit.Help)
	}
	page.WriteString(".SH \"SEE ALSO\"\n")
	var others []string
	if cmd.HasParent() {
		others = append(others, manName(cmd.Parent()))
	}
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() && sub.Name() != "help" {
			others = append(others, manName(sub))
		}
	}
	for i, other := range others {
		end := ","
		if i == len(others)-1 {
			end = ""
		}
		fmt.Fprintf(&page, ".BR %s (1)%s\n", escapeRoff(other), end)
	}
	return page.Bytes()
}

func manFlag(page *bytes.Buffer, f *pflag.Flag) {
	if f.Hidden {
		return
	}
	kind, usage := pflag.UnquoteUsage(f)
	name := "--" + f.Name
	if f.Shorthand != "" {
		name = "-" + f.Shorthand + ", " + name
	}
	fmt.Fprintf(page, ".TP\n\\fB%s\\fR", escapeRoff(name))
	if kind != "" {
		fmt.Fprintf(page, " \\fI%s\\fR", escapeRoff(kind))
	}
	fmt.Fprintf(page, "\n%s", escapeRoff(usage))
	if !slices.Contains([]string{"", "false", "[]", "0", "0s"}, f.DefValue) { // as in --help
		fmt.Fprintf(page, " (default %s)", escapeRoff(f.DefValue))
	}
	page.WriteString("\n")
}

// verbatim writes text with its own line breaks, because help texts are formatted for terminals.
func verbatim(page *bytes.Buffer, text string) {
	page.WriteString(".nf\n")
	for line := range strings.SplitSeq(strings.TrimRight(text, "\n"), "\n") {
		if line == "" {
			page.WriteString(".sp\n")
			continue
		}
		page.WriteString(escapeRoff(line) + "\n")
	}
	page.WriteString(".fi\n")
}

func escapeRoff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, `"`, `\(dq`).Replace(text)
	if strings.HasPrefix(text, ".") {
		text = `\&` + text
	}
	return text
}
