package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/doctor"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/restclient"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
	"github.com/lockkeeper/lockkeeper/internal/model/notice"
)

func newDoctor(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Diagnose the members' problems, and suggest fixes",
		Long: "Doctor collects measurements from each member in --endpoints, and compares them. It checks clocks, disk\n" +
			"latency, free disk space, database size, connections and versions. It also checks that the timeouts suit the\n" +
			"round-trip times, and looks for listeners that serve other machines without accounts.\n\n" +
			"Doctor also shows the members' notices of the last ten minutes. It prints a remedy for each problem.\n\n" +
			"Exit code 1: there are problems.",
		Example: "  lockkeeper doctor --endpoints m1.example.com:7070,m2.example.com:7070,m3.example.com:7070",
		Args:    noArgs,
	}
	return clientCommandWithTimeout(a, cmd, 15*time.Second, func(ctx context.Context, cfg *clientConfig, c *restclient.Client, _ []string) error {
		found := doctor.Check(ctx, c)
		var err error
		if cfg.json {
			err = terminal.WriteJSON(a.stdout, map[string]any{"findings": found})
		} else {
			err = printFindings(a.stdout, found)
		}
		if err == nil && slices.ContainsFunc(found, func(f doctor.Finding) bool { return f.Level == doctor.LevelProblem }) {
			return exit.With(exit.Failure, exit.ErrSilent)
		}
		return err
	})
}

func printFindings(w io.Writer, found []doctor.Finding) error {
	table := terminal.NewTable(w)
	fmt.Fprintln(table, "CHECK\tMEMBER\tRESULT")
	for _, f := range found {
		fmt.Fprintf(table, "%s\t%s\t%s: %s\n", f.Check, terminal.Printable(f.Member), f.Level, terminal.Escaped(f.Text))
		if f.Do != "" {
			fmt.Fprintf(table, "\t\t→ %s\n", terminal.Escaped(f.Do))
		}
	}
	if topics := runbookTopics(found); len(topics) > 0 {
		fmt.Fprintf(table, "\n%s%s\n", readMore, strings.Join(topics, "\n"+readMore))
	}
	return table.Flush()
}

// runbookTopics returns the runbook's section for each notice, and the whole page if there is another problem.
func runbookTopics(found []doctor.Finding) (topics []string) {
	for _, f := range found {
		switch {
		case f.Level != doctor.LevelOK && slices.Contains(notice.Kinds(), notice.Kind(f.Check)):
			topics = append(topics, "runbook#"+f.Check)
		case f.Level == doctor.LevelProblem:
			topics = append(topics, "runbook")
		}
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}
