package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/restclient"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
	"github.com/lockkeeper/lockkeeper/httpapi"
)

// A membership is the response of the requests at /v1/members.
type membership httpapi.Membership

func newMember(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "member",
		Short: "List, add, promote and remove members; transfer leadership",
		Long: "Change the membership one member at a time, through any member that has a quorum. The cluster refuses a\n" +
			"change that would cost it the quorum, and the command then exits with 8. MEMBER is a member's name or id.\n\n" +
			"To replace a dead member, remove it. Then start a new one with an empty data directory and\n" +
			"'lockkeeper serve --join'.",
	}
	return parentCommand(cmd, newMemberList(a), newMemberAdd(a), newMemberPromote(a), newMemberRemove(a), newMoveLeader(a))
}

func newMemberList(a *app) *cobra.Command {
	cmd := &cobra.Command{Use: "list", Short: "List the members", Args: noArgs}
	return clientCommand(a, cmd, func(ctx context.Context, cfg *clientConfig, c *restclient.Client, _ []string) error {
		var list membership
		raw, err := c.Get(ctx, "/v1/members", restclient.Linearizable(), &list)
		if err != nil {
			return err
		}
		if cfg.json {
			return terminal.WriteJSON(a.stdout, raw)
		}
		return list.print(a.stdout)
	})
}

func newMemberAdd(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "add PEER-ADDRESS",
		Short: "Register a new member before you start it",
		Long: "Add registers the member whose --peer-listen or --advertise-peer is PEER-ADDRESS. Start that member with\n" +
			"'lockkeeper serve --join'. It first catches up as a learner, which has no vote, and then becomes a voter.\n\n" +
			"This step is optional: 'lockkeeper serve --join' also registers the member.",
		Example: "  lockkeeper member add m4.example.com:2380",
		Args:    oneArg("give the address of its --peer-listen", "m4.example.com:2380"),
	}
	return clientCommand(a, cmd, func(ctx context.Context, cfg *clientConfig, c *restclient.Client, args []string) error {
		return changeMembers(ctx, a, cfg, c, http.MethodPost, "/v1/members", url.Values{"peer": {args[0]}}, "was added as a learner; start it with --join")
	})
}

func newMemberPromote(a *app) *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use:   "promote MEMBER",
		Short: "Make a learner a voter after it has caught up",
		Long:  "You rarely need this command: a member that was started with --join becomes a voter automatically.",
		Args:  oneArg("name the member", "m3"),
	}
	bindForce(cmd, &force)
	return clientCommand(a, cmd, func(ctx context.Context, cfg *clientConfig, c *restclient.Client, args []string) error {
		return changeMembers(ctx, a, cfg, c, http.MethodPost, memberPath(args[0], "promote"), forceQuery(force), "has a vote now")
	})
}

func newMemberRemove(a *app) *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use:   "remove MEMBER",
		Short: "Remove a member permanently",
		Long: "Remove takes a member out of the cluster. If the member is the leader, leadership moves to another member\n" +
			"first. If the member is running, it stops. Its data directory is unusable afterwards.\n\n" +
			"The cluster refuses the removal if too few of the other voters respond to form a quorum. --force removes the\n" +
			"member anyway. Clients then cannot acquire or release locks until enough voters are back.\n\n" +
			"If the response was lost, retry the command. Exit code 3 (no_member) then means that the member has been\n" +
			"removed.",
		Example: "  lockkeeper member remove m3",
		Args:    oneArg("name the member", "m3"),
	}
	bindForce(cmd, &force)
	return clientCommand(a, cmd, func(ctx context.Context, cfg *clientConfig, c *restclient.Client, args []string) error {
		c.Endpoints = targetLast(ctx, c, args[0])
		return changeMembers(ctx, a, cfg, c, http.MethodDelete, memberPath(args[0], ""), forceQuery(force), "is removed")
	})
}

func newMoveLeader(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "move-leader MEMBER",
		Short:   "Make a member the leader",
		Example: "  lockkeeper member move-leader m2",
		Args:    oneArg("name the member", "m2"),
	}
	return clientCommand(a, cmd, func(ctx context.Context, cfg *clientConfig, c *restclient.Client, args []string) error {
		return changeMembers(ctx, a, cfg, c, http.MethodPost, memberPath(args[0], "lead"), nil, "leads")
	})
}

// identifyTimeout limits the search for the endpoint of a member.
const identifyTimeout = time.Second

// targetLast returns the endpoints, with that of the member to be removed at the end: the member may stop before it
// can confirm its removal. target is its name or id.
func targetLast(ctx context.Context, c *restclient.Client, target string) []string {
	ctx, cancel := context.WithTimeout(ctx, identifyTimeout)
	defer cancel()
	isTarget := make([]bool, len(c.Endpoints))
	var wg sync.WaitGroup
	for i, endpoint := range c.Endpoints {
		wg.Go(func() {
			var s status
			_, err := c.Only(endpoint).Get(ctx, "/v1/status", nil, &s)
			isTarget[i] = err == nil && (s.Member == target || s.MemberID == target)
		})
	}
	wg.Wait()
	var order, last []string
	for i, endpoint := range c.Endpoints {
		if isTarget[i] {
			last = append(last, endpoint)
		} else {
			order = append(order, endpoint)
		}
	}
	return append(order, last...)
}

func bindForce(cmd *cobra.Command, force *bool) {
	cmd.Flags().BoolVar(force, "force", false, "proceed even if the cluster loses its quorum")
}

func forceQuery(force bool) url.Values {
	if force {
		return url.Values{"force": {"true"}}
	}
	return nil
}

// memberPath returns the REST path of a member or, if action is not empty, of an action on it.
func memberPath(member, action string) string {
	path := "/v1/members/" + url.PathEscape(member)
	if action != "" {
		path += "/" + action
	}
	return path
}

// changeMembers sends a change, and prints its effect, such as "has a vote now", and the new list of members.
func changeMembers(ctx context.Context, a *app, cfg *clientConfig, c *restclient.Client, method, path string, query url.Values, effect string) error {
	var raw json.RawMessage
	if err := c.Do(ctx, method, path, query, nil, &raw); err != nil {
		return err
	}
	if cfg.json {
		return terminal.WriteJSON(a.stdout, raw)
	}
	var list membership
	if err := json.Unmarshal(raw, &list); err != nil {
		return fmt.Errorf("read the answer: %w", err)
	}
	member := list.Member
	for _, m := range list.Members {
		if m.ID == list.Member && m.Name != "" {
			member = m.Name + " (" + m.ID + ")"
		}
	}
	if _, err := fmt.Fprintf(a.stdout, "member %s %s\n\n", terminal.Printable(member), effect); err != nil {
		return err
	}
	return list.print(a.stdout)
}

func (l *membership) print(w io.Writer) error {
	if err := printMembers(w, l.Members, ""); err != nil {
		return err
	}
	noun := "voters"
	if l.Voters == 1 {
		noun = "voter"
	}
	_, err := fmt.Fprintf(w, "\n%d %s, quorum %d\n", l.Voters, noun, l.Quorum)
	return err
}

// memberState returns a member's role and state. If onlyKnown is not empty, only the state of the member with this id is
// known.
func memberState(m *memberInfo, onlyKnown string) (role, state string) {
	role, state = "follower", "offline"
	switch {
	case m.Leader:
		role = "leader"
	case m.Learner:
		role = "learner"
	}
	switch {
	case onlyKnown != "" && m.ID != onlyKnown:
		state = "unknown"
	case m.Online:
		state = "online"
	}
	return role, state
}

// printMembers prints a list of members. For onlyKnown, see [memberState].
func printMembers(w io.Writer, members []memberInfo, onlyKnown string) error {
	table := terminal.NewTable(w)
	fmt.Fprintln(table, "MEMBER\tROLE\tSTATE\tVERSION\tREST\tPEER\tID")
	for _, m := range members {
		role, state := memberState(&m, onlyKnown)
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", terminal.Printable(m.Name), role, state, terminal.Printable(m.Version),
			terminal.Printable(m.Addresses["http"]), terminal.Printable(m.Addresses["peer"]), terminal.Printable(m.ID))
	}
	return table.Flush()
}
