package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/restclient"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/settings"
	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
	"github.com/lockkeeper/lockkeeper/sdk"
)

// A clientConfig has the flags of the commands that talk to members.
type clientConfig struct {
	endpoints []string
	files     memberhttp.Files
	timeout   time.Duration // what it limits depends on the command: see the help of --timeout
	json      bool
}

// memberFlags are the flags of bindMembers.
var memberFlags = []string{"endpoints", "ca-file", "cert-file", "key-file", "secret-file"}

// bindMembers declares the flags of all commands that connect to members.
func (c *clientConfig) bindMembers(fs *pflag.FlagSet) {
	fs.StringSliceVar(&c.endpoints, "endpoints", []string{"http://127.0.0.1:7070"}, "comma-separated `URLs` of members, or unix:PATH (environment variable LOCKKEEPER_ENDPOINTS)")
	fs.StringVar(&c.files.CA, "ca-file", "", "PEM `file` with the CA certificates for verifying members (environment variable LOCKKEEPER_CA_FILE) (default: the system's CA certificates)")
	fs.StringVar(&c.files.Cert, "cert-file", "", "PEM `file` with the certificate of your account (environment variable LOCKKEEPER_CERT_FILE)")
	fs.StringVar(&c.files.Key, "key-file", "", "PEM `file` with the private key for --cert-file (environment variable LOCKKEEPER_KEY_FILE)")
	fs.StringVar(&c.files.Secret, "secret-file", "", "`file` with a secret or a JWT of your account (environment variable LOCKKEEPER_SECRET_FILE)")
}

// bindConnect declares the flags of bindMembers, and a --timeout that limits only the time to connect.
func (c *clientConfig) bindConnect(fs *pflag.FlagSet) {
	c.bindMembers(fs)
	fs.DurationVar(&c.timeout, "timeout", 5*time.Second, connectUsage)
}

// bind declares the flags of bindMembers, --json, and a --timeout for the whole command.
func (c *clientConfig) bind(fs *pflag.FlagSet) {
	c.bindMembers(fs)
	fs.DurationVar(&c.timeout, "timeout", 5*time.Second, "time limit for the whole command (environment variable LOCKKEEPER_TIMEOUT)")
	fs.BoolVar(&c.json, "json", false, "print JSON")
}

// load sets flags from the environment and checks them.
func (c *clientConfig) load(fs *pflag.FlagSet, environ []string) error {
	// 'lockkeeper lock' sets LOCKKEEPER_TOKEN for the user's command. If that command runs 'lockkeeper release', the
	// variable must not set --token.
	if err := settings.ApplyEnv(fs, serveFlags(), settings.WithoutHoldVariables(environ), map[string]string{}); err != nil {
		return err
	}
	if err := settings.CheckEmptyEndpoints(fs, environ); err != nil {
		return err
	}
	if c.timeout <= 0 {
		return errors.New("--timeout: must be greater than 0")
	}
	return c.checkEndpoints()
}

// checkEndpoints converts the endpoints to full URLs, and rejects invalid ones.
func (c *clientConfig) checkEndpoints() error {
	urls, err := sdk.ParseEndpoints(c.endpoints)
	if input, ok := errors.AsType[*sdk.InputError](err); ok {
		return fmt.Errorf("--endpoints: %s; %s", input.Problem, input.Fix)
	}
	c.endpoints = urls
	return nil
}

// newClient returns a client for the REST API. The error names the flag to correct.
func (c *clientConfig) newClient() (*restclient.Client, error) {
	members, err := restclient.New(c.endpoints, c.files, http.ProxyFromEnvironment)
	if input, ok := errors.AsType[*memberhttp.Error](err); ok {
		return nil, &exit.UsageError{Err: fmt.Errorf("--%s: %s; %s", input.Field, input.Problem, input.Fix)}
	}
	return members, err
}

// dialOptions returns the SDK's options for the CAs, the client's certificate and its secret.
func (c *clientConfig) dialOptions() []sdk.Option {
	return []sdk.Option{sdk.WithCA(c.files.CA), sdk.WithCertificate(c.files.Cert, c.files.Key), sdk.WithSecretFile(c.files.Secret)}
}

// dial connects the SDK to a member, within --timeout.
func (c *clientConfig) dial(ctx context.Context, opts ...sdk.Option) (*sdk.Client, error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	client, err := sdk.Dial(ctx, c.endpoints, append(c.dialOptions(), opts...)...)
	return client, sdkError(err)
}

// sdkError adds the exit code to an error of the SDK.
func sdkError(err error) error {
	switch {
	case errors.Is(err, sdk.ErrInput):
		return &exit.UsageError{Err: err}
	case errors.Is(err, sdk.ErrUnavailable), errors.Is(err, sdk.ErrUnreachable), errors.Is(err, sdk.ErrShuttingDown):
		return exit.With(exit.Unavailable, err)
	}
	return err
}

// A clientRun is the work of a command that uses the REST API.
type clientRun = func(ctx context.Context, cfg *clientConfig, c *restclient.Client, args []string) error

// clientCommand adds the flags of [clientConfig] to cmd and lets it call run with a client. The context of
// run ends after --timeout.
func clientCommand(a *app, cmd *cobra.Command, run clientRun) *cobra.Command {
	return longClientCommand(a, cmd, func(ctx context.Context, cfg *clientConfig, c *restclient.Client, args []string) error {
		ctx, cancel := context.WithTimeout(ctx, cfg.timeout)
		defer cancel()
		return run(ctx, cfg, c, args)
	})
}

// longClientCommand is like clientCommand, but sets no deadline: the function run must apply --timeout itself.
func longClientCommand(a *app, cmd *cobra.Command, run clientRun) *cobra.Command {
	cfg := &clientConfig{}
	cfg.bind(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := cfg.load(cmd.Flags(), a.environ); err != nil {
			return &exit.UsageError{Err: err}
		}
		c, err := cfg.newClient()
		if err != nil {
			return err
		}
		return run(cmd.Context(), cfg, c, args)
	}
	return cmd
}

// pagedCommand is longClientCommand for a list: run applies --timeout to each page, because a list may be long, or its
// reader slow.
func pagedCommand(a *app, cmd *cobra.Command, run clientRun) *cobra.Command {
	longClientCommand(a, cmd, run)
	cmd.Flag("timeout").Usage = "time limit for each page of the list (environment variable LOCKKEEPER_TIMEOUT)"
	return cmd
}

// getPage reads one page of a list within timeout.
func getPage(ctx context.Context, c *restclient.Client, timeout time.Duration, path string, query url.Values, page any) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return c.Do(ctx, http.MethodGet, path, query, nil, page)
}

// clientCommandWithTimeout is clientCommand with another default of --timeout.
func clientCommandWithTimeout(a *app, cmd *cobra.Command, timeout time.Duration, run clientRun) *cobra.Command {
	setDefaultTimeout(clientCommand(a, cmd, run), timeout)
	return cmd
}

// setDefaultTimeout changes the default of --timeout, which cmd must have.
func setDefaultTimeout(cmd *cobra.Command, timeout time.Duration) {
	f := cmd.Flags().Lookup("timeout")
	f.DefValue = timeout.String()
	_ = f.Value.Set(f.DefValue) // a duration's own text is valid
}

// completeLocks completes the names of existing locks and elections.
func completeLocks(a *app) cobra.CompletionFunc { return completeNames(a, "locks") }

// completeNames completes the first argument from the list at /v1/route. It asks the members of --endpoints or
// the environment, for at most a second, because the shell waits.
func completeNames(a *app, route string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		cfg := &clientConfig{}
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		cfg.bind(flags)
		for _, name := range memberFlags {
			given := cmd.Flag(name)
			if given == nil || !given.Changed {
				continue
			}
			value := given.Value.String()
			if list, ok := given.Value.(pflag.SliceValue); ok {
				value = strings.Join(list.GetSlice(), ",")
			}
			if flags.Set(name, value) != nil {
				return nil, cobra.ShellCompDirectiveError
			}
		}
		if cfg.load(flags, a.environ) != nil {
			return nil, cobra.ShellCompDirectiveError
		}
		c, err := cfg.newClient()
		if err != nil {
			return nil, cobra.ShellCompDirectiveError
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), min(cfg.timeout, time.Second))
		defer cancel()
		var page map[string]json.RawMessage // the member answers from its local data, so this works without a quorum
		var entries []nameUse
		err = c.Do(ctx, http.MethodGet, "/v1/"+route, pageQuery(typed, "", 100), nil, &page)
		if err != nil || json.Unmarshal(page[route], &entries) != nil {
			return nil, cobra.ShellCompDirectiveError
		}
		names := make([]cobra.Completion, 0, len(entries))
		for i := range entries {
			names = append(names, entries[i].Name)
		}
		return names, cobra.ShellCompDirectiveNoFileComp
	}
}

// lockName removes the leading slash of a znode path, which lock names do not have.
func lockName(arg string) string { return strings.TrimPrefix(arg, "/") }
