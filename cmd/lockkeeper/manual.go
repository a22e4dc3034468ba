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
  lockkeeper manual docs/cluster/backup.md       # a path from a message or a link`

func newManual(a *app) *cobra.Command {
	var sections bool
	cmd := &cobra.Command{
		Use:   "manual [PAGE[#SECTION]]",
		Short: "Read the manual, with the runbook for alerts and notices",
		Long: "Manual lists the pages of this version's manual, or prints a page or a section as Markdown. It needs no\n" +
			"running member and no configuration. In a member's container, run '/lockkeeper manual'.\n\n" +
			"PAGE is a name from the list, or a path from a message, an alert or a link. SECTION is a heading or its\n" +
			"anchor, in upper or lower case, after '#' or a space. You can omit PAGE for a section of the runbook, and\n" +
			"for most headings that occur on only one page. For any other word, such as a subject or an error code,\n" +
			"manual suggests pages and sections, and exits with 3.\n\n" +
			"On a terminal, manual wraps the text and shows it in a pager: the program in the environment variable\n" +
			"PAGER, or less if PAGER is not set. PAGER may include arguments, and runs without a shell. Set PAGER to an\n" +
			"empty value to turn paging off. Output to a pipe or a file is neither wrapped nor paged.",
		Example:           manualExamples,
		ValidArgsFunction: completeTopic,
		RunE: func(cmd *cobra.Command, args []string) error {
			text, err := manualText(args, sections, terminal.Columns(a.stdout))
			if err != nil {
				return err
			}
			if terminal.IsTerminal(a.stdout) {
				paged, err := terminal.Page(cmd.Context(), text, a.environ, a.stdout, a.stderr)
				if paged {
					return nil
				}
				if err != nil {
					defer cmd.PrintErrln("lockkeeper: warning:", err) // after the text, where it stays visible
				}
			}
			signal.Ignore(syscall.SIGPIPE) // a reader such as head may stop early, which is no failure
			if _, err := io.WriteString(a.stdout, text); !errors.Is(err, syscall.EPIPE) {
				return err
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&sections, "sections", false, "list the sections of PAGE instead of printing it")
	return cmd
}

// manualText returns the output of the command for a terminal of the given width. With 0 columns, it wraps nothing.
func manualText(args []string, sections bool, columns int) (string, error) {
	m, err := manual.Read(lockkeeper.Manual())
	switch {
	case err != nil:
		return "", err
	case len(args) == 0 && sections:
		return "", &exit.UsageError{Err: errors.New("name the page: lockkeeper manual runbook --sections")}
	case len(args) == 0:
		return pageList(m) + manualExamples + "\n", nil
	}
	topic := strings.Join(args, " ")
	if len(args) > 1 && m.Page(args[0]) != nil {
		topic = args[0] + "#" + strings.Join(args[1:], " ")
	}
	page, section, err := m.Find(topic)
	if err != nil {
		return "", exit.With(exit.NotFound, err)
	}
	text := page.Text
	switch {
	case sections:
		text = outline(page)
	case section != nil:
		text = section.Text
	}
	if page.Name == manual.Commands && columns > 0 {
		text = wrapHelpBlocks(text, columns)
	}
	return wrapMarkdown(text, columns), nil
}

// wrapMarkdown wraps all lines but those of code blocks, which users copy. With 0 columns, it returns text.
func wrapMarkdown(text string, columns int) string {
	var wrapped strings.Builder
	for line := range manual.Lines(text) {
		if columns > 0 && !line.Code {
			line.Text = terminal.WrapLine(line.Text, columns)
		}
		wrapped.WriteString(line.Text)
	}
	return wrapped.String()
}

// wrapHelpBlocks wraps the code blocks of the command reference, which are help texts.
func wrapHelpBlocks(text string, columns int) string {
	const start, end = "```text\n", "```\n"
	parts := strings.Split(text, start)
	for i := 1; i < len(parts); i++ {
		if help, rest, ok := strings.Cut(parts[i], end); ok {
			parts[i] = terminal.WrapHelp(help, columns) + end + rest
		}
	}
	return strings.Join(parts, start)
}

// pageList returns a table of the pages, and the line that introduces the examples.
func pageList(m *manual.Manual) string {
	var text strings.Builder
	table := terminal.NewTable(&text)
	fmt.Fprintln(table, "PAGE\tTITLE")
	for _, p := range m.Pages {
		if !p.IsDecision() {
			fmt.Fprintf(table, "%s\t%s\n", p.Name, p.Title)
		}
	}
	_ = table.Flush() // a strings.Builder returns no errors
	return text.String() + "\nThe page index describes the others. Examples:\n"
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

// guides lists the page or section that explains each command and its subcommands, unless that is the page "cli".
var guides = []struct {
	page     string
	commands []string
}{
	{"backup", []string{"snapshot"}},
	{"clients-reference#change-a-semaphores-limit", []string{"set-limit"}},
	{"deadlocks", []string{"deadlocks"}},
	{"elections", []string{"elect", "leader", "elections"}},
	{"fencing", []string{"fence"}},
	{"jobs", []string{"once", "jobs"}},
	{"members", []string{"member"}},
	{"members#a-new-cluster-waits-for-init", []string{"init"}},
	{"migration", []string{"import"}},
	{"operations", []string{"serve"}},
	{"pipelines", []string{"acquire", "renew"}},
	{"run-under-a-lock", []string{"lock"}},
	{"runbook", []string{"status", "top", "doctor", "health"}},
	{"security", []string{"cert", "account", "whoami"}},
	{"sidecar", []string{"sidecar"}},
	{"stored-data", []string{"stored", "defrag"}},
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
