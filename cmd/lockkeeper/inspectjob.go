package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/restclient"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
	"github.com/lockkeeper/lockkeeper/internal/job"
)

// addJob reads the last run of the job that has the lock's name, because members of version 0.3.0 do not report it. It
// adds the run to l and to the response raw, if there is one and the client may read it.
func (l *lockView) addJob(ctx context.Context, c *restclient.Client, raw json.RawMessage) json.RawMessage {
	if l.Job != nil {
		return raw
	}
	l.Job, _ = job.Reader{
		Value: func(suffix string) ([]byte, error) { // both values are valid JSON
			value, err := c.Get(ctx, restclient.RoutePath("data", l.Name+suffix, ""), restclient.Linearizable(), new(any))
			if exit.Code(err) == exit.NotFound {
				return nil, nil
			}
			return value, err
		},
		Holder: func() (int64, error) {
			_, latest, err := getLock(ctx, c, l.Name)
			if err != nil || latest.Holder == nil || latest.Holder.State != "held" {
				return 0, err
			}
			return latest.Holder.Token, nil
		},
	}.Status()
	if l.Job == nil {
		return raw
	}
	encoded, err := json.Marshal(l.Job)
	if err != nil {
		return raw
	}
	return withField(raw, "job", encoded)
}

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
