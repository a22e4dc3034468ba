package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/settings"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
	"github.com/lockkeeper/lockkeeper/internal/system/smallfile"
	"github.com/lockkeeper/lockkeeper/zkapi/zkimport"
	"github.com/lockkeeper/lockkeeper/zkapi/zkimport/zkverify"
)

// A verifyConfig has the flags of 'import verify'.
type verifyConfig struct {
	zkverify.Server
	files          memberhttp.Files
	digestFile     string
	recordBytes    settings.Size
	useTLS, asJSON bool
}

func newImportVerify(a *app) *cobra.Command {
	cfg := verifyConfig{recordBytes: zkimport.DefaultMaxRecordBytes}
	cmd := &cobra.Command{
		Use:   "verify FILE",
		Short: "Compare an imported snapshot with a running ZooKeeper or Lockkeeper",
		Long: "Verify reads each znode of the snapshot from the server, and compares its data, ACL and Stat. It exits with\n" +
			"1 if a znode differs, is missing on one side, or is not readable.\n\n" +
			"Verify counts the changes that clients have made on Lockkeeper since the restore, but does not treat them as\n" +
			"differences.",
		Example: "  lockkeeper import verify locks.snapshot --zookeeper 127.0.0.1:2181",
		Args:    oneArg("name the snapshot", "locks.snapshot --zookeeper 127.0.0.1:2181"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := cfg.load(); err != nil {
				return &exit.UsageError{Err: err}
			}
			report, err := zkverify.Verify(cmd.Context(), args[0], cfg.Server, newProgress(a.stderr))
			if _, unreachable := errors.AsType[*net.OpError](err); unreachable {
				return exit.With(exit.Unavailable, err)
			} else if err != nil {
				return err
			}
			if err := printVerification(a.stdout, report, cfg.asJSON); err != nil || len(report.Differences) == 0 {
				return err
			}
			return exit.With(exit.Failure, exit.ErrSilent)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&cfg.Address, "zookeeper", "", "`host:port` at which the server accepts ZooKeeper clients")
	flags.StringVar(&cfg.digestFile, "digest-file", "", "`file` with one user:password per line, for reading znodes that ACLs protect")
	flags.BoolVar(&cfg.useTLS, "tls", false, "connect with TLS; --ca-file and --cert-file imply it")
	flags.StringVar(&cfg.files.CA, "ca-file", "", "PEM `file` with the CA certificates for verifying the server (default: the system's CA certificates)")
	flags.StringVar(&cfg.files.Cert, "cert-file", "", "PEM `file` with the client's certificate")
	flags.StringVar(&cfg.files.Key, "key-file", "", "PEM `file` with the private key for --cert-file")
	flags.DurationVar(&cfg.Timeout, "timeout", 15*time.Second, "give up on a server that does not respond for this long")
	flags.Var(&cfg.recordBytes, "max-record-bytes", "maximum `size` of a response")
	flags.BoolVar(&cfg.asJSON, "json", false, "print JSON")
	return cmd
}

// load checks the flags and reads the files that they name.
func (c *verifyConfig) load() (err error) {
	if _, _, err := net.SplitHostPort(c.Address); err != nil || strings.ContainsAny(c.Address, ",/") {
		return errors.New("--zookeeper: give the address of one server, such as 127.0.0.1:2181")
	}
	if c.Timeout <= 0 {
		return errors.New("--timeout: must be above 0, such as 15s")
	}
	if c.useTLS || c.files != (memberhttp.Files{}) {
		if c.TLS, err = c.files.TLSConfig(); err != nil {
			return err
		}
	}
	if c.digestFile != "" {
		if c.Logins, err = readLogins(c.digestFile); err != nil {
			return fmt.Errorf("--digest-file: %w", err)
		}
	}
	c.MaxReplyBytes = int(c.recordBytes)
	return checkRecordBytes(c.recordBytes)
}

// readLogins returns the lines of a file that are not empty. Its errors never contain a line.
func readLogins(path string) (logins []string, err error) {
	text, err := smallfile.ReadText(path)
	if err != nil {
		return nil, err
	}
	for i, line := range strings.Split(text, "\n") {
		switch line = strings.TrimSuffix(line, "\r"); {
		case strings.TrimSpace(line) == "":
		case !strings.Contains(line, ":"):
			return nil, fmt.Errorf("line %d of %s has no colon; write user:password", i+1, path)
		default:
			logins = append(logins, line)
		}
	}
	return logins, nil
}

func printVerification(w io.Writer, r *zkverify.Report, asJSON bool) error {
	if asJSON {
		return terminal.WriteJSON(w, r)
	}
	table := terminal.NewTable(w)
	fmt.Fprintf(table, "equal:\t%d\n", r.Equal)
	fmt.Fprintf(table, "changed since the restore:\t%d\n", r.Changed)
	fmt.Fprintf(table, "differences:\t%d\n", len(r.Differences))
	printZnodes(table, len(r.Differences), func(i int) string { return r.Differences[i].Path + " " + r.Differences[i].Text })
	return table.Flush()
}
