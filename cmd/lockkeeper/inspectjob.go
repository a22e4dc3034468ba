package main

import (
	"fmt"
	"io"
	"time"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
	"github.com/lockkeeper/lockkeeper/internal/model/job"
)

// printJob writes the rows about the last run of a job to a table.
func printJob(table io.Writer, s *job.Status) {
	fmt.Fprintf(table, "\n%s:\t%s\n", s.Subject(), s.Outcome())
	if s.Host != "" {
		fmt.Fprintf(table, "host:\t%s\n", terminal.Printable(s.Host))
	}
	if !s.Started.IsZero() {
		fmt.Fprintf(table, "started:\t%s\n", s.Started.Format(time.RFC3339))
	}
	if !s.Ended.IsZero() {
		fmt.Fprintf(table, "ended:\t%s (after %v)\n", s.Ended.Format(time.RFC3339), s.Ended.Sub(s.Started))
	}
	fmt.Fprintf(table, "last recorded success:\t%s\n", timeOrNone(s.LastSuccess))
	fmt.Fprintf(table, "end of the gap:\t%s\n", timeOrNone(s.NotBefore))
}

func timeOrNone(t time.Time) string {
	if t.IsZero() {
		return "none"
	}
	return t.Format(time.RFC3339)
}
