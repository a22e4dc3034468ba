package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/restclient"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
)

// An account is the body of the requests and responses at /v1/accounts.
type account struct {
	Account string          `json:"account,omitempty"`
	Secrets []accountSecret `json:"secrets,omitempty"`
	Version int64           `json:"version,omitempty"`
	Secret  string          `json:"secret,omitempty"`
	Warning string          `json:"warning,omitempty"`
	accountFields
}

type accountFields struct {
	Role         string   `json:"role"`
	Names        []string `json:"names,omitempty"`
	Certificates []string `json:"certificates,omitempty"`
	Claims       []string `json:"claims,omitempty"`
	Note         string   `json:"note,omitempty"`

	RequiredClaims []string `json:"required_claims,omitempty"`
	NewSecret      bool     `json:"new_secret,omitempty"`
}

type accountSecret struct {
	ID      string    `json:"id"`
	Expires time.Time `json:"expires"`
}

func newAccount(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "account",
		Short: "Create, list, change and remove accounts",
		Long: "An account defines what a client may do on members that run with --http-cert-file or --require-account. A\n" +
			"client authenticates with a certificate, or with a secret or a JWT that it reads from --secret-file.\n\n" +
			"These commands need the role admin. To create the first account, use the socket in a member's data\n" +
			"directory:\n" +
			"  --endpoints unix:/var/lib/lockkeeper/admin.sock",
	}
	return parentCommand(cmd, newAccountCreate(a), newAccountList(a), newAccountSet(a), newAccountRotate(a), newAccountRemove(a))
}

func (f *accountFields) bind(fs *pflag.FlagSet) {
	fs.StringVar(&f.Role, "role", "", "the account's role: viewer, user, operator or admin")
	fs.StringSliceVar(&f.Names, "names", nil, "comma-separated `names` that the role applies to, including all names below them; * means all names")
	fs.StringArrayVar(&f.Certificates, "certificate", nil, "`subject` or URI of a certificate that identifies the account, such as CN=billing,O=acme (repeatable)")
	fs.StringArrayVar(&f.Claims, "claim", nil, "`claim` of a JWT that identifies the account, such as sub=system:serviceaccount:billing:worker (repeatable; any one of them is enough)")
	fs.StringArrayVar(&f.RequiredClaims, "required-claim", nil, "like --claim, but a JWT must have every `claim` that you pass with this flag (repeatable)")
	fs.StringVar(&f.Note, "note", "", "free-form `text` about the account, for operators")
}

func accountPath(name string) string { return "/v1/accounts/" + url.PathEscape(name) }

// accountArg requires the name of an account. The member checks the name, except one that would lead to another path.
func accountArg(example string) cobra.PositionalArgs {
	return cobra.MatchAll(oneArg("name the account", example), func(_ *cobra.Command, args []string) error {
		if strings.Contains(args[0], "/") || strings.Trim(args[0], ".") == "" {
			return fmt.Errorf("%q is not the name of an account; use letters, digits, dots, dashes and underscores", args[0])
		}
		return nil
	})
}

func newAccountCreate(a *app) *cobra.Command {
	var f accountFields
	var noSecret bool
	cmd := &cobra.Command{
		Use:   "create NAME --role ROLE --names NAMES",
		Short: "Create an account, and print its secret",
		Long: "The secret is printed once, to standard output. The cluster stores only its hash. Set a umask before you\n" +
			"write it to a file, so that only you can read the file.",
		Example: "  umask 077\n" +
			"  lockkeeper account create billing --role user --names orders,stock > new.secret && mv new.secret billing.secret\n" +
			"  lockkeeper account create oncall --role operator --names '*' --certificate CN=oncall --no-secret",
		Args: accountArg("billing --role user --names orders"),
	}
	f.bind(cmd.Flags())
	cmd.Flags().BoolVar(&noSecret, "no-secret", false, "do not create a secret; for clients that authenticate with certificates or JWTs")
	return clientCommand(a, cmd, func(ctx context.Context, _ *clientConfig, c *restclient.Client, args []string) error {
		if f.Role == "" {
			return &exit.UsageError{Err: errors.New("--role: is missing; use viewer, user, operator or admin")}
		}
		return createAccount(ctx, a, c, args[0], f, !noSecret)
	})
}

func createAccount(ctx context.Context, a *app, c *restclient.Client, name string, f accountFields, withSecret bool) error {
	f.NewSecret = withSecret
	err := putAccount(ctx, a, c.WithHeader("If-None-Match", "*"), name, &f)
	if problemOf(err).Code == "bad_version" {
		return &exit.UsageError{Err: fmt.Errorf("the account %s exists already; change it with 'lockkeeper account set', or get a new secret with 'lockkeeper account rotate'", terminal.Printable(name))}
	}
	return err
}

// problemOf returns the problem with which a member has rejected a request, or an empty one.
func problemOf(err error) *restclient.ProblemError {
	problem, _ := errors.AsType[*restclient.ProblemError](err)
	return cmp.Or(problem, &restclient.ProblemError{})
}

// putAccount writes an account, and prints the response's warning and new secret.
func putAccount(ctx context.Context, a *app, c *restclient.Client, name string, f *accountFields) error {
	var result account
	err := c.Do(ctx, http.MethodPut, accountPath(name), nil, f, &result)
	if result.Warning != "" {
		fmt.Fprintln(a.stderr, "warning:", result.Warning)
	}
	if result.Secret != "" {
		_, err = fmt.Fprintln(a.stdout, result.Secret)
	}
	return err
}

// addSecret creates a secret and prints it.
func addSecret(ctx context.Context, a *app, c *restclient.Client, name string, body map[string]any) error {
	var created struct {
		Secret string `json:"secret"`
	}
	if err := c.Do(ctx, http.MethodPost, accountPath(name)+"/secrets", nil, body, &created); err != nil {
		return err
	}
	_, err := fmt.Fprintln(a.stdout, created.Secret)
	return err
}

func newAccountList(a *app) *cobra.Command {
	cmd := &cobra.Command{Use: "list", Short: "List the accounts", Args: noArgs}
	return clientCommand(a, cmd, func(ctx context.Context, cfg *clientConfig, c *restclient.Client, _ []string) error {
		var list struct {
			Accounts []account `json:"accounts"`
		}
		raw, err := c.Get(ctx, "/v1/accounts", nil, &list)
		if err != nil {
			return err
		}
		if cfg.json {
			return terminal.WriteJSON(a.stdout, raw)
		}
		return printAccounts(a.stdout, list.Accounts, time.Now())
	})
}

func printAccounts(w io.Writer, list []account, now time.Time) error {
	t := terminal.NewTable(w)
	fmt.Fprintln(t, "ACCOUNT\tROLE\tNAMES\tPROOF\tNOTE")
	for i := range list {
		p := &list[i]
		var proof []string
		for _, s := range p.Secrets {
			text := "secret " + s.ID
			if !s.Expires.IsZero() {
				text += " until " + s.Expires.UTC().Format(time.DateTime)
				if s.Expires.Before(now) {
					text = "expired secret " + s.ID
				}
			}
			proof = append(proof, text)
		}
		proof = append(append(proof, p.Certificates...), p.Claims...)
		if len(p.RequiredClaims) > 0 {
			proof = append(proof, strings.Join(p.RequiredClaims, " and "))
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\n", p.Account, p.Role, terminal.Printable(strings.Join(p.Names, ",")), terminal.Printable(strings.Join(proof, "; ")), terminal.Printable(p.Note))
	}
	return t.Flush()
}

func newAccountSet(a *app) *cobra.Command {
	var f accountFields
	cmd := &cobra.Command{
		Use:     "set NAME",
		Short:   "Change an account",
		Long:    "Set changes only the fields whose flags you pass. The change applies to each client's next request.",
		Example: "  lockkeeper account set billing --role operator",
		Args:    accountArg("billing --role operator"),
	}
	f.bind(cmd.Flags())
	return clientCommand(a, cmd, func(ctx context.Context, _ *clientConfig, c *restclient.Client, args []string) error {
		for {
			var current account
			if err := c.Do(ctx, http.MethodGet, accountPath(args[0]), nil, nil, &current); err != nil {
				return err
			}
			changed := current.accountFields
			for flag, change := range map[string]func(){
				"role": func() { changed.Role = f.Role }, "names": func() { changed.Names = f.Names },
				"certificate": func() { changed.Certificates = nonEmpty(f.Certificates) }, "claim": func() { changed.Claims = nonEmpty(f.Claims) },
				"required-claim": func() { changed.RequiredClaims = nonEmpty(f.RequiredClaims) }, "note": func() { changed.Note = f.Note },
			} {
				if cmd.Flags().Changed(flag) {
					change()
				}
			}
			version := fmt.Sprintf(`"%d"`, current.Version)
			if err := putAccount(ctx, a, c.WithHeader("If-Match", version), args[0], &changed); problemOf(err).Code != "bad_version" {
				return err
			} // else another client has changed the account: apply the flags to the result
		}
	})
}

func newAccountRotate(a *app) *cobra.Command {
	var grace, expires time.Duration
	cmd := &cobra.Command{
		Use:     "rotate NAME",
		Short:   "Create and print a new secret; the old ones expire later",
		Example: "  umask 077\n  lockkeeper account rotate billing --grace 1h > new.secret && mv new.secret billing.secret",
		Args:    accountArg("billing"),
	}
	cmd.Flags().DurationVar(&grace, "grace", 24*time.Hour, "how long the old secrets stay valid")
	cmd.Flags().DurationVar(&expires, "expires", 0, "how long the new secret is valid; 0 means no limit")
	return clientCommand(a, cmd, func(ctx context.Context, _ *clientConfig, c *restclient.Client, args []string) error {
		return addSecret(ctx, a, c, args[0], map[string]any{"grace": grace.String(), "expires": expires.String()})
	})
}

func newAccountRemove(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "remove NAME",
		Short: "Remove an account",
		Long: "Members reject the account's clients from then on. The account's sessions expire, which releases their\n" +
			"locks.",
		Args: accountArg("billing"),
	}
	return clientCommand(a, cmd, func(ctx context.Context, _ *clientConfig, c *restclient.Client, args []string) error {
		return c.Do(ctx, http.MethodDelete, accountPath(args[0]), nil, nil, &struct{}{})
	})
}

func newWhoAmI(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "whoami",
		Short: "Show your account and role",
		Args:  noArgs,
	}
	return clientCommand(a, cmd, func(ctx context.Context, cfg *clientConfig, c *restclient.Client, _ []string) error {
		var who struct {
			Accounts []account `json:"accounts"`
			Proof    string    `json:"proof"`
			Role     string    `json:"role"`
			Open     bool      `json:"open"`
		}
		raw, err := c.Get(ctx, "/v1/whoami", nil, &who)
		switch {
		case err != nil:
			return err
		case cfg.json:
			return terminal.WriteJSON(a.stdout, raw)
		case who.Open:
			_, err = fmt.Fprintln(a.stdout, "this member requires no account: every client may do everything")
			return err
		}
		for _, p := range who.Accounts {
			names := "all names"
			if p.Role != "admin" { // an admin's list of names has no effect
				names = terminal.Printable(strings.Join(p.Names, ", "))
			}
			fmt.Fprintf(a.stdout, "account %s, proven by %s: %s for %s\n", p.Account, who.Proof, p.Role, names)
		}
		if len(who.Accounts) == 0 {
			_, err = fmt.Fprintf(a.stdout, "no account: %s for all names\n", who.Role)
		}
		return err
	})
}

// nonEmpty returns the texts that are not empty: --certificate "" removes all certificates.
func nonEmpty(texts []string) []string {
	return slices.DeleteFunc(slices.Clone(texts), func(s string) bool { return s == "" })
}
