package main

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/restclient"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// A defragResult is the response of POST /v1/defrag.
type defragResult struct {
	Member string `json:"member"`
	Leader bool   `json:"leader"`
	Before int64  `json:"bytes_before"` // size of the database file
	After  int64  `json:"bytes_after"`
	Took   string `json:"took"`
}

// defragTimeout is long enough for a database of the default --max-database-bytes.
const defragTimeout = 10 * time.Minute

func newDefrag(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "defrag",
		Short: "Shrink the members' database files",
		Long: "Defrag rewrites the database of each member in --endpoints, and returns unused space to the file system. It\n" +
			"does one member at a time, and the leader last. Members reuse free space automatically, so you need defrag\n" +
			"only if a database used to be much larger.\n\n" +
			"A member serves no requests while its database is rewritten. The leader first transfers leadership to\n" +
			"another member, so the others keep granting locks. If the cluster has only one voter, clients cannot acquire\n" +
			"or release locks during the rewrite.\n\n" +
			"Defrag needs the role admin. Through admin.sock, it rewrites only that member, so run it on one machine at a time.",
		Example: "  lockkeeper defrag --endpoints m1.example.com:7070,m2.example.com:7070,m3.example.com:7070",
		Args:    noArgs,
	}
	return clientCommandWithTimeout(a, cmd, defragTimeout, func(ctx context.Context, cfg *clientConfig, c *restclient.Client, _ []string) error {
		order, err := leaderLast(ctx, c)
		if err != nil {
			return err
		}
		var all []defragResult
		for _, endpoint := range order {
			if err := awaitOthersReady(ctx, a, c, endpoint); err != nil {
				return err
			}
			var d defragResult
			if err := c.Only(endpoint).Do(ctx, http.MethodPost, "/v1/defrag", nil, nil, &d); err != nil {
				return err
			}
			if d.Leader && len(order) > 1 { // no warning for a cluster of one
				fmt.Fprintf(a.stderr, "warning: %s remained the leader; locks could not be acquired or released meanwhile\n", endpoint)
			}
			all = append(all, d)
			if cfg.json {
				continue
			}
			if _, err := fmt.Fprintf(a.stdout, "%s: from %d to %d bytes in %s\n", terminal.Printable(d.Member), d.Before, d.After, d.Took); err != nil {
				return err
			}
		}
		if cfg.json {
			return terminal.WriteJSON(a.stdout, all)
		}
		return nil
	})
}

// awaitOthersReady waits until the other endpoints can take over the clients and the leadership of next. After its own turn, a
// member with a large database needs minutes to catch up.
func awaitOthersReady(ctx context.Context, a *app, c *restclient.Client, next string) error {
	for _, other := range c.Endpoints {
		for waited := 0; other != next && !c.Probe(ctx, other, "/readyz").OK; waited++ {
			if waited == 1 {
				fmt.Fprintf(a.stderr, "waiting until %s is ready\n", other)
			}
			if !clock.Sleep(ctx, time.Second) {
				return exit.With(exit.Unavailable, fmt.Errorf("%s is not defragmented, because %s is not ready; "+
					"raise --timeout, or, only if that member is down, leave it out of --endpoints: %w", next, other, context.Cause(ctx)))
			}
		}
	}
	return nil
}

// leaderLast returns the endpoints with the quorum's leader last, so that leadership moves only once. It fails if a
// member does not answer.
func leaderLast(ctx context.Context, c *restclient.Client) ([]string, error) {
	leader := ""
	for _, endpoint := range c.Endpoints {
		var s status
		if _, err := c.Only(endpoint).Get(ctx, "/v1/status", nil, &s); err != nil {
			return nil, err
		}
		if s.Leader == s.Member {
			leader = endpoint
		}
	}
	order := slices.DeleteFunc(slices.Clone(c.Endpoints), func(e string) bool { return e == leader })
	if leader != "" {
		order = append(order, leader)
	}
	return order, nil
}
