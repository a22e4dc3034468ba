package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/restclient"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
)

func newHealth(a *app) *cobra.Command {
	var ready bool
	cmd := &cobra.Command{
		Use:   "health",
		Short: "Check that members are alive, or ready for clients",
		Long: "Health checks that every member in --endpoints is alive. A member without a quorum counts as alive, because\n" +
			"a restart would not help it. With --ready, each member must also be able to serve clients, which needs a\n" +
			"quorum.\n\n" +
			"Use this command as the health check of a container that has no shell or curl.\n\n" +
			"Exit code 5: a member is not alive, or not ready.",
		Example: "  lockkeeper health\n" +
			"  lockkeeper health --ready --endpoints m1.example.com:7070,m2.example.com:7070",
		Args: noArgs,
	}
	cmd.Flags().BoolVar(&ready, "ready", false, "check that members can serve clients")
	return clientCommand(a, cmd, func(ctx context.Context, cfg *clientConfig, c *restclient.Client, _ []string) error {
		path := "/healthz"
		if ready {
			path = "/readyz"
		}
		ok, probes := true, make([]restclient.Probe, 0, len(c.Endpoints))
		for i, endpoint := range c.Endpoints {
			memberCtx, cancel := restclient.WithShare(ctx, len(c.Endpoints)-i)
			p := c.Probe(memberCtx, endpoint, path)
			cancel()
			ok, probes = ok && p.OK, append(probes, p)
		}
		if err := printProbes(a.stdout, cfg.json, probes); err != nil {
			return err
		}
		if !ok {
			return exit.With(exit.Unavailable, exit.ErrSilent)
		}
		return nil
	})
}

func printProbes(w io.Writer, asJSON bool, probes []restclient.Probe) error {
	if asJSON {
		return terminal.WriteJSON(w, probes)
	}
	for _, p := range probes {
		line := p.Endpoint + " " + terminal.Printable(p.Status)
		if p.Reason != "" {
			line += ": " + p.Reason
		}
		if _, err := fmt.Fprintln(w, line); err != nil {
			return err
		}
	}
	return nil
}
