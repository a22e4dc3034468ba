package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/lockkeeper/lockkeeper"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/manual"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
)

const manualExamples = `  lockkeeper manual tour                 # a page
  lockkeeper manual runbook --sections   # the names of its sections
  lockkeeper manual runbook#job_failed   # one section
  lockkeeper manual LockkeeperNoQuorum   # the steps for an alert or a notice
  lockkeeper manual docs/backup.md       # a path from a message or a link`

func newManual(a *app) *cobra.Command {
	var sections bool
	cmd := &cobra.Command{
		Use:   "manual [PAGE[#SECTION]]",
		Short: "Read the manual, with the runbook for alerts and notices",
		Long: "Manual lists the pages of this version's manual, or prints a page or a section as Markdown. It needs no\n" +
			"member, and reads no settings.\n\n" +
			"PAGE is a name from the list, or a path from a message, an alert or a link. SECTION is a heading or its\n" +
			"anchor, in any case, and may also follow after a space. It needs no PAGE if the runbook or only one page\n" +
			"has it. For other words, such as an error code, manual suggests sections, and exits with 3.",
		Example:           manualExamples,
		ValidArgsFunction: completeTopic,
		RunE: func(_ *cobra.Command, args []string) error {
			signal.Ignore(syscall.SIGPIPE) // a reader such as head may stop early, which is no failure
			if err := printManual(a.stdout, args, sections); !errors.Is(err, syscall.EPIPE) {
				return err
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&sections, "sections", false, "list the sections of PAGE instead of printing it")
	return cmd
}

func printManual(w io.Writer, args []string, sections bool) error {
	m, err := manual.Read(lockkeeper.Manual())
	switch {
	case err != nil:
		return err
	case len(args) == 0 && sections:
		return &exit.UsageError{Err: errors.New("name the page: lockkeeper manual runbook --sections")}
	case len(args) == 0:
		return printPages(w, m)
	}
	topic := strings.Join(args, " ")
	if len(args) > 1 && m.Page(args[0]) != nil {
		topic = args[0] + "#" + strings.Join(args[1:], " ")
	}
	page, section, err := m.Find(topic)
	switch {
	case err != nil:
		return exit.With(exit.NotFound, err)
	case sections:
		_, err = io.WriteString(w, outline(page))
	case section != nil:
		_, err = io.WriteString(w, section.Text)
	default:
		_, err = io.WriteString(w, page.Text)
	}
	return err
}

func printPages(w io.Writer, m *manual.Manual) error {
	table := terminal.NewTable(w)
	fmt.Fprintln(table, "PAGE\tTITLE")
	for _, p := range m.Pages {
		if !p.IsDecision() {
			fmt.Fprintf(table, "%s\t%s\n", p.Name, p.Title)
		}
	}
	if err := table.Flush(); err != nil {
		return err
	}
	_, err := fmt.Fprintf(w, "\nThe page index describes the others. Examples:\n%s\n", manualExamples)
	return err
}

// outline returns a line for each section with all its names, indented by its level.
func outline(page *manual.Page) string {
	var text strings.Builder
	for _, s := range page.Sections {
		fmt.Fprintf(&text, "%s%s#%s\n", strings.Repeat("  ", s.Level-1), page.Name, strings.Join(s.Anchors, ", "))
	}
	return text.String()
}

func completeTopic(_ *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	m, err := manual.Read(lockkeeper.Manual())
	if err != nil || len(args) > 1 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	page := ""
	if len(args) == 1 {
		page = args[0] + "#"
	}
	topics := m.Complete(page + typed)
	for i := range topics {
		topics[i] = strings.TrimPrefix(topics[i], page)
	}
	return topics, cobra.ShellCompDirectiveNoFileComp
}

// guides lists the page that explains each command and its subcommands, unless that is the page "cli".
var guides = []struct {
	page     string
	commands []string
}{
	{"backup", []string{"snapshot"}},
	{"capacity", []string{"stored", "defrag"}},
	{"deadlocks", []string{"deadlocks"}},
	{"elections", []string{"elect", "leader", "elections"}},
	{"fencing", []string{"fence"}},
	{"jobs", []string{"once", "jobs"}},
	{"members", []string{"member"}},
	{"migration", []string{"import"}},
	{"operations", []string{"serve"}},
	{"run-under-a-lock", []string{"lock", "acquire", "renew"}},
	{"runbook", []string{"status", "top", "doctor", "health"}},
	{"security", []string{"cert", "account", "whoami"}},
	{"sidecar", []string{"sidecar"}},
}

// guideOf returns the page that explains a command of the first level.
func guideOf(command string) string {
	for _, g := range guides {
		if slices.Contains(g.commands, command) {
			return g.page
		}
	}
	return "cli"
}

// readMore precedes a topic of the manual, in help texts and after notices.
const readMore = "Read more: lockkeeper manual "

// referToGuide ends the descriptions of cmd and its subcommands with the command that prints page.
func referToGuide(cmd *cobra.Command, page string) {
	cmd.Long = cmp.Or(cmd.Long, cmd.Short+".") + "\n\n" + readMore + page
	for _, sub := range cmd.Commands() {
		referToGuide(sub, page)
	}
}
