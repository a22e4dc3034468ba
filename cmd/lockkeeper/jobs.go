package main

import (
	"encoding/json"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
	"github.com/lockkeeper/lockkeeper/internal/model/job"
)

// A jobRow is an entry of GET /v1/jobs.
type jobRow struct {
	job.Status
	Name     string `json:"name"`
	ExpectMS int64  `json:"expect_ms"`
	Failure  string `json:"failure"` // result of the failed run that counts; empty: none
	Overdue  bool   `json:"overdue"`
}

func newJobs(a *app) *cobra.Command {
	cmd := listCommand(a, &cobra.Command{
		Use:   "jobs [PREFIX]",
		Short: "List scheduled jobs with their last results",
		Long: "Jobs lists the scheduled jobs of 'lockkeeper once' and of the client libraries in two groups: first those\n" +
			"that have failed or are overdue, then the others.\n\n" +
			strings.Replace(listHelp, "The list is", "Each group is", 1),
		Example: "  lockkeeper jobs\n  lockkeeper jobs billing/ --json",
	}, func() *nameList {
		header := "JOB\tTROUBLE\tLAST RUN\tHOST\tLAST SUCCESS\tEND OF GAP\tEXPECT"
		return &nameList{route: "jobs", header: header, ownerIsShown: true, row: func(entry json.RawMessage, _ time.Time) (string, error) {
			var j jobRow
			err := json.Unmarshal(entry, &j)
			return j.row(), err
		}}
	})
	cmd.Flags().Lookup("owner").Usage = "list only jobs whose last run was on a host whose name contains this `text` (case-insensitive)"
	return cmd
}

func (j *jobRow) row() string {
	result, expect := j.Result, ""
	if j.Result == job.Failed {
		result = j.Outcome()
	}
	if j.ExpectMS != 0 {
		expect = (time.Duration(j.ExpectMS) * time.Millisecond).String()
	}
	cells := []string{j.trouble(), result, j.Host, timeOrNone(j.LastSuccess), timeOrNone(j.NotBefore), expect}
	for i, cell := range cells {
		cells[i] = terminal.Printable(cell)
	}
	return terminal.Escaped(j.Name) + "\t" + strings.Join(cells, "\t")
}

// trouble returns a text such as "failed, overdue", or "".
func (j *jobRow) trouble() string {
	if j.Overdue {
		return strings.TrimPrefix(j.Failure+", overdue", ", ")
	}
	return j.Failure
}
