package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
	"github.com/lockkeeper/lockkeeper/internal/text/safejson"
	"github.com/lockkeeper/lockkeeper/sdk"
)

// An eventView is one line of 'lockkeeper events --json'. Its fields are those of GET /v1/events, and the id.
type eventView struct {
	ID       string        `json:"id,omitempty"`
	Kind     sdk.EventKind `json:"kind"`
	Name     string        `json:"name,omitempty"`
	Token    sdk.Token     `json:"token,omitempty"`
	Session  string        `json:"session,omitempty"`
	Permits  int           `json:"permits,omitempty"`
	Owner    string        `json:"owner,omitempty"`
	Account  string        `json:"account,omitempty"`
	Cause    sdk.Cause     `json:"cause,omitempty"`
	Reason   string        `json:"reason,omitempty"`
	Time     time.Time     `json:"time,omitzero"`
	Revision json.Number   `json:"revision,omitempty"`
	After    string        `json:"after,omitempty"` // only in a gap: the last event before it, if there was one
}

// eventGap is the kind of the line that reports missed events.
const eventGap sdk.EventKind = "gap"

func newEvents(a *app) *cobra.Command {
	cfg, since := &clientConfig{}, ""
	cmd := &cobra.Command{
		Use:   "events [PREFIX]",
		Short: "Follow the events of locks, semaphores and elections",
		Long: "Events prints a line for each new holder, release, loss, waiter and deadlock, until you press Ctrl-C. With\n" +
			"PREFIX, it shows only the names that begin with PREFIX.\n\n" +
			"If the member fails, the command fails over to another one. A line of the kind 'gap' means that events may\n" +
			"be missing, because the member no longer has them.",
		Example: "  lockkeeper events orders/\n" +
			"  lockkeeper events --json | jq -r 'select(.kind == \"lost\") | .name'",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: completeLocks(a),
	}
	cfg.bindConnect(cmd.Flags())
	cmd.Flags().BoolVar(&cfg.json, "json", false, "print one JSON object per line")
	cmd.Flags().StringVar(&since, "since", "", "begin after the event with this `id`, which --json prints (default: begin now)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := cfg.load(cmd.Flags(), a.environ); err != nil {
			return &exit.UsageError{Err: err}
		}
		prefix := ""
		if len(args) > 0 {
			prefix = lockName(args[0])
		}
		return showEvents(cmd.Context(), a, cfg, prefix, since)
	}
	return cmd
}

// showEvents prints events until ctx ends. It logs to standard error when the connection breaks: otherwise a
// silent service would look like one without events.
func showEvents(ctx context.Context, a *app, cfg *clientConfig, prefix, since string) error {
	logger := a.newLogger(defaultLogConfig())
	c, err := cfg.dial(ctx, sdk.WithLogger(logger))
	if err != nil {
		return err
	}
	defer c.Close(context.WithoutCancel(ctx)) // does not wait, because the client has no session
	p := &eventPrinter{out: a.stdout, json: cfg.json}
	err = p.follow(ctx, c, prefix, since)
	switch input, _ := errors.AsType[*sdk.InputError](err); {
	case ctx.Err() != nil:
		return nil
	case input != nil && input.Field == "after":
		return &exit.UsageError{Err: fmt.Errorf(`--since: %s; use an id that --json prints, such as "1042-0"`, input.Problem)}
	}
	return sdkError(err)
}

// An eventPrinter prints events as a table or as JSON lines.
type eventPrinter struct {
	out     io.Writer
	json    bool
	hasHead bool // the head of the table is printed
}

// follow prints the events after the one with the id since, until ctx ends or an error occurs. An empty since
// means to begin now. It prints an event of the kind eventGap for missed ones.
func (p *eventPrinter) follow(ctx context.Context, c *sdk.Client, prefix, since string) error {
	for {
		events, err := c.Events(ctx, prefix, since)
		if err == nil {
			p.printHead() // shows the user that the subscription has begun, so no later event is missed
			for err == nil {
				var e sdk.Event
				if e, err = events.Next(ctx); err == nil {
					since, err = e.ID, p.print(newEventView(&e))
				}
			}
			events.Close()
		}
		switch {
		case errors.Is(err, sdk.ErrTooSlow) && since != "": // the output was blocked; continue where it stopped
		case errors.Is(err, sdk.ErrTooSlow), errors.Is(err, sdk.ErrEventsGone):
			if err := p.print(&eventView{Kind: eventGap, After: since}); err != nil {
				return err
			}
			since = ""
		default:
			return err
		}
	}
}

func newEventView(e *sdk.Event) *eventView {
	revision, _, _ := strings.Cut(e.ID, "-")
	view := &eventView{
		ID: e.ID, Kind: e.Kind, Name: e.Name, Token: e.Token, Permits: e.Permits, Owner: e.Owner, Account: e.Account,
		Cause: e.Cause, Reason: e.Reason, Time: e.Time.UTC(), Revision: json.Number(revision),
	}
	if e.Session != 0 {
		view.Session = e.Session.String()
	}
	return view
}

// eventColumns is the format of the table. A text that is wider than its column moves the next columns to the right.
const eventColumns = "%-24s  %-8s  %-24s  %-24s  %-12s  %s\n"

// printHead prints the head of the table, if there is a table and it has none yet.
func (p *eventPrinter) printHead() {
	if !p.json && !p.hasHead {
		p.hasHead = true
		fmt.Fprintf(p.out, eventColumns, "TIME", "EVENT", "LOCK", "OWNER", "TOKEN", "CAUSE")
	}
}

func (p *eventPrinter) print(e *eventView) error {
	if p.json {
		line := json.NewEncoder(safejson.Writer{W: p.out})
		line.SetEscapeHTML(false)
		return line.Encode(e)
	}
	p.printHead()
	cells := []any{e.Time.Format("2006-01-02T15:04:05.000Z07:00"), terminal.Printable(string(e.Kind)), terminal.Printable(e.Name), whoText(e.Owner, e.Session), fmt.Sprint(e.Token), e.causeText()}
	if e.Kind == eventGap {
		cells = []any{"-", e.Kind, "-", "-", "-", "events may be missing here: the member no longer has them. 'lockkeeper locks' shows the holders"}
	}
	_, err := fmt.Fprintf(p.out, eventColumns, cells...)
	return err
}

// causeText returns the cause with its reason, such as "forced (host-7 is gone)".
func (e *eventView) causeText() string {
	text := terminal.Printable(string(e.Cause))
	if e.Reason != "" {
		text += " (" + terminal.Escaped(e.Reason) + ")"
	}
	return text
}
