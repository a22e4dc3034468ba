package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
)

// A nameUse is an entry of any list of names. Its kind determines which fields it has.
type nameUse struct {
	Name  string      `json:"name"`
	Kind  string      `json:"kind"` // only in the response of GET /v1/names
	State string      `json:"state"`
	Match *queueEntry `json:"match"` // the first holder or waiter that matches --owner

	lockHolders

	Leader  *candidate `json:"leader"`  // of an election
	Total   int        `json:"total"`   // candidates of an election, or participants of a double barrier
	Limit   int        `json:"limit"`   // of a semaphore; 0: none set
	InUse   int        `json:"in_use"`  // permits of a semaphore
	Owner   string     `json:"owner"`   // that closed a barrier
	Since   time.Time  `json:"since"`   // when a barrier was closed
	Count   int        `json:"count"`   // participants that open a double barrier; 0: unknown
	Highest int64      `json:"highest"` // token of a fence
	Summary string     `json:"summary"` // of a job

	Candidates []candidate `json:"candidates"` // of an election: only its former leader, during a lock-delay
}

func (u *nameUse) kindText() string {
	return terminal.Printable(strings.ReplaceAll(u.Kind, "_", " "))
}

// summary describes the state in a few words.
func (u *nameUse) summary(now time.Time) string {
	switch holder := u.Holder; {
	case holder != nil && !holder.isDelayed():
		return fmt.Sprintf("held by %s for %s, %d waiting", u.holdersText(now), holder.heldFor(now), u.Waiting)
	case holder != nil && u.holderCount() > 0:
		return fmt.Sprintf("held by %s, %d waiting", u.holdersText(now), u.Waiting)
	case holder != nil:
		return fmt.Sprintf("lock-delay after %s, %d waiting", holder.who(), u.Waiting)
	case len(u.Candidates) > 0 && u.Candidates[0].State == "resting":
		return fmt.Sprintf("lock-delay after %s, %d waiting", u.Candidates[0].who(), u.Total-1)
	case u.Leader != nil:
		text := fmt.Sprintf("led by %s for %s, %d waiting", u.Leader.who(), u.Leader.heldFor(now), u.Total-1)
		if u.Leader.Owner != "" && u.Leader.Value != "" {
			text += ", value " + terminal.Printable(u.Leader.Value)
		}
		return text
	case u.Kind == "semaphore" && u.Limit == 0:
		return fmt.Sprintf("%d permits in use, %d waiting", u.InUse, u.Waiting)
	case u.Kind == "semaphore":
		return fmt.Sprintf("%d of %d permits in use, %d waiting", u.InUse, u.Limit, u.Waiting)
	case u.Kind == "barrier" && u.Owner == "":
		return "closed for " + terminal.DurationText(now, u.Since)
	case u.Kind == "barrier":
		return fmt.Sprintf("closed by %s for %s", terminal.Printable(u.Owner), terminal.DurationText(now, u.Since))
	case u.Kind == "double_barrier":
		return terminal.Printable(u.State) + ", participants: " + participantsText(u.Total, u.Count)
	case u.Kind == "job":
		return terminal.Printable(u.Summary)
	case u.Kind == "fence":
		return fmt.Sprintf("highest token %d", u.Highest)
	}
	return terminal.Printable(u.State)
}

// participantsText returns a text such as "2 of 3". count is 0 if it is not known.
func participantsText(total, count int) string {
	if count == 0 {
		return fmt.Sprint(total)
	}
	return fmt.Sprintf("%d of %d", total, count)
}

// useList returns the list at /v1/route of the names of one kind or, if kind is empty, of all kinds.
func useList(route, kind string) *nameList {
	header := strings.ToUpper(strings.ReplaceAll(kind, "_", "-")) + "\tSTATE"
	if kind == "" {
		header = "NAME\tKIND\tSTATE"
	}
	return &nameList{route: route, header: header, row: func(entry json.RawMessage, now time.Time) (string, error) {
		u := nameUse{Kind: kind}
		err := json.Unmarshal(entry, &u)
		if kind == "" {
			return terminal.Printable(u.Name) + "\t" + u.kindText() + "\t" + u.summary(now), err
		}
		return terminal.Printable(u.Name) + "\t" + u.summary(now), err
	}}
}

func newNames(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "names [PREFIX]",
		Short: "List all names in use, or those of one owner",
		Long: "Names lists the locks, elections, semaphores, barriers and fences in use. With --owner, it lists everything\n" +
			"that one host holds or waits for. The column MATCH then shows the first holder or waiter that matches.\n\n" + listHelp,
		Example: "  lockkeeper names --owner worker-7\n  lockkeeper names --contains invoice",
	}
	jobs := cmd.Flags().Bool("jobs", false, "also list scheduled jobs")
	return listCommand(a, cmd, func() *nameList {
		l := useList("names", "")
		if *jobs {
			l.include = "jobs"
		}
		return l
	})
}

func newSemaphores(a *app) *cobra.Command {
	return listCommand(a, &cobra.Command{
		Use:     "semaphores [PREFIX]",
		Short:   "List semaphores with their permits",
		Long:    "Semaphores lists the semaphores that have a limit or permits in use.\n\n" + listHelp,
		Example: "  lockkeeper semaphores\n  lockkeeper semaphores --owner worker-7",
	}, func() *nameList { return useList("semaphores", "semaphore") })
}

func newElections(a *app) *cobra.Command {
	return listCommand(a, &cobra.Command{
		Use:   "elections [PREFIX]",
		Short: "List elections with their leaders",
		Long: "Elections lists the elections that have a leader or are in a lock-delay. If the leader is a ZooKeeper client\n" +
			"other than Curator's LeaderLatch, the election looks like a lock, and 'lockkeeper locks' lists it instead.\n\n" + listHelp,
		Example: "  lockkeeper elections\n  lockkeeper elections --owner worker-7",
	}, func() *nameList { return useList("elections", "election") })
}

func newBarrierList(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "list [PREFIX]",
		Short:   "List closed barriers, or double barriers",
		Long:    "This command lists the barriers that Lockkeeper clients have closed.\n\n" + listHelp,
		Example: "  lockkeeper barrier list\n  lockkeeper barrier list --double",
	}
	double := cmd.Flags().Bool("double", false, "instead of closed barriers, list the double barriers that have participants")
	return listCommand(a, cmd, func() *nameList {
		if *double {
			return useList("double-barriers", "double_barrier")
		}
		return useList("barriers", "barrier")
	})
}
