package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/certs"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
)

func newCert(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cert",
		Short: "Create, renew and show certificates",
		Long: "Members use TLS certificates for connections to each other, and for connections from clients. These commands\n" +
			"create the certificates in a directory. They run on any machine, and need no running member. You can also\n" +
			"use certificates from other tools.",
	}
	return parentCommand(cmd, newCertCreate(a), newCertRenew(a), newCertShow(a))
}

func newCertCreate(a *app) *cobra.Command {
	var members, clients []string
	days, caDays := 0, 0
	cmd := &cobra.Command{
		Use:   "create DIR",
		Short: "Create certificates for members and clients",
		Long: "Create writes two certificate authorities (CAs) to DIR: members-ca.crt for connections between members, and\n" +
			"http-ca.crt for clients. It also creates a directory for each member and each client, with all the files to\n" +
			"copy to that machine.\n\n" +
			"To add a member later, run create again. Existing files do not change.\n\n" +
			"Keep members-ca.key and http-ca.key secret, and off the members' machines: anyone who has them can issue\n" +
			"certificates that every member accepts.",
		Example: "  lockkeeper cert create tls --member a=192.0.2.1 --member b=lock2.example.com,192.0.2.2\n" +
			"  lockkeeper cert create tls --client billing",
		Args: oneArg("name the directory to write to", "tls --member a=192.0.2.1"),
	}
	fs := cmd.Flags()
	fs.StringArrayVar(&members, "member", nil, "`name=address,…` of a member: its DNS names and IP addresses; repeat the flag for each member")
	fs.StringArrayVar(&clients, "client", nil, "`name` of a client, for its certificate (CN=name); repeat the flag for each client")
	bindLifetimes(cmd, &days, &caDays)
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		subjects, err := certs.ParseSubjects(members, clients)
		if err == nil {
			err = checkLifetimes(days, caDays)
		}
		if err != nil {
			return &exit.UsageError{Err: err}
		}
		created, err := certs.Create(args[0], subjects, days, caDays)
		for _, path := range created {
			fmt.Fprintln(a.stdout, "created", path)
		}
		if err != nil {
			return err
		}
		fmt.Fprintf(a.stdout, "\nCopy each directory to its machine. The flags for %s:\n\n%s", subjects[0].Name, subjects[0].Flags(args[0]))
		if subjects[0].IsMember() {
			fmt.Fprint(a.stdout, tlsDirWarning)
		}
		return nil
	}
	return cmd
}

// tlsDirWarning follows the advice to use --tls-dir.
const tlsDirWarning = `
With --tls-dir, clients need TLS and an account. Do not simply add it to a running member, because that locks out
its clients. Follow these steps instead:

  to grow a single member:  lockkeeper manual one-to-three
  to protect the clients:   lockkeeper manual security#protect-a-running-cluster
`

func newCertRenew(a *app) *cobra.Command {
	o := certs.RenewOptions{}
	cmd := &cobra.Command{
		Use:   "renew DIR",
		Short: "Renew certificates, or rotate the CAs",
		Long: "Renew replaces the certificates in DIR that expire soon, and their keys. The names stay the same. Copy the\n" +
			"new files to the machines. Members use them for new connections, without a restart.\n\n" +
			"To rotate the CAs, for example because a key was stolen, run renew three times. Clients keep working during\n" +
			"the rotation:\n\n" +
			"  --new-ca add   members and clients also trust a new CA. Copy the files, and restart the members one by one\n" +
			"  --new-ca use   the new CA issues all certificates. Copy the files\n" +
			"  --new-ca only  the old CA is no longer trusted. Copy the files, and restart the members one by one",
		Example: "  lockkeeper cert renew tls",
		Args:    oneArg("name the directory of 'cert create'", "tls"),
	}
	fs := cmd.Flags()
	fs.IntVar(&o.WithinDays, "within-days", 30, "renew certificates that expire within this `number` of days")
	fs.BoolVar(&o.All, "all", false, "renew all certificates")
	fs.StringVar(&o.NewCA, "new-ca", "", "`step` of the CA rotation: add, use or only (default: keep the CAs)")
	bindLifetimes(cmd, &o.Days, &o.CADays)
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		err := checkLifetimes(o.Days, o.CADays)
		if _, ok := afterStep[o.NewCA]; !ok {
			err = fmt.Errorf("--new-ca: %q is not a step; use add, use or only", o.NewCA)
		}
		if err != nil {
			return &exit.UsageError{Err: err}
		}
		changed, err := certs.Renew(args[0], &o)
		for _, path := range changed {
			fmt.Fprintln(a.stdout, "wrote", path)
		}
		if err != nil {
			return err
		}
		if len(changed) == 0 {
			fmt.Fprintln(a.stdout, "nothing to renew")
			return nil
		}
		fmt.Fprintf(a.stdout, "\nCopy each directory to its machine%s\n", afterStep[o.NewCA])
		return nil
	}
	return cmd
}

// afterStep says what to do after 'cert renew', by the value of --new-ca.
var afterStep = map[string]string{
	"":     ". Members use the new certificates for the next connections, without a restart.",
	"add":  ", and http-ca.crt to the clients without a certificate of their own. Restart one member after the other. Then run this command with --new-ca use.",
	"use":  ". Then run this command with --new-ca only.",
	"only": ", and http-ca.crt to the clients without a certificate of their own. Restart one member after the other.",
}

func bindLifetimes(cmd *cobra.Command, days, caDays *int) {
	cmd.Flags().IntVar(days, "days", 365, "`number` of days until new certificates expire")
	cmd.Flags().IntVar(caDays, "ca-days", 3650, "`number` of days until new CAs expire")
}

func checkLifetimes(days, caDays int) error {
	const most = 36500 // later dates exceed what some programs can read
	switch {
	case days < 1 || days > most:
		return fmt.Errorf("--days: must be from 1 to %d", most)
	case caDays < days || caDays > most:
		return fmt.Errorf("--ca-days: must be from --days (%d) to %d", days, most)
	}
	return nil
}

func newCertShow(a *app) *cobra.Command {
	asJSON := false
	cmd := &cobra.Command{
		Use:   "show FILE|DIR|HOST:PORT",
		Short: "Show certificates and their problems",
		Long: "Show prints the names, issuer, key usages and expiry of certificates. It reads them from a file, a directory\n" +
			"or a running server. If it finds a problem that would make 'lockkeeper serve' reject them, it reports the\n" +
			"problem and exits with 1.",
		Example: "  lockkeeper cert show tls\n  lockkeeper cert show 192.0.2.1:7070",
		Args:    oneArg("name a file, a directory or an address", "tls"),
		RunE: func(cmd *cobra.Command, args []string) error {
			shown, err := certs.Inspect(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			if asJSON {
				err = terminal.WriteJSON(a.stdout, map[string]any{"certificates": shown})
			} else {
				err = printCerts(a.stdout, shown)
			}
			if err == nil && slices.ContainsFunc(shown, func(c certs.Report) bool { return len(c.Problems) > 0 }) {
				err = exit.With(exit.Failure, exit.ErrSilent)
			}
			return err
		},
	}
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return cmd
}

func printCerts(w io.Writer, shown []certs.Report) error {
	table := terminal.NewTable(w)
	fmt.Fprintln(table, "FROM\tSUBJECT\tISSUER\tUSES\tEXPIRES\tNAMES")
	for _, c := range shown {
		if c.SHA256 == "" { // the file has no certificate
			continue
		}
		var names []string // made printable one by one, because printable would shorten the joined list
		for _, name := range c.Names {
			names = append(names, terminal.Printable(name))
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\n", c.From, terminal.Printable(c.Subject), terminal.Printable(c.Issuer),
			strings.Join(c.Uses, ", "), c.Expires.Format(time.DateOnly), cmp.Or(strings.Join(names, ", "), "-"))
	}
	if err := table.Flush(); err != nil {
		return err
	}
	for _, c := range shown {
		for _, problem := range c.Problems {
			if _, err := fmt.Fprintf(w, "%s: %s\n", c.From, problem); err != nil {
				return err
			}
		}
	}
	return nil
}
