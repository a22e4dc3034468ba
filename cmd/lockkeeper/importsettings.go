package main

import (
	"cmp"
	"fmt"
	"io"

	"github.com/spf13/pflag"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/settings"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/zoocfg"
	"github.com/lockkeeper/lockkeeper/zkapi/zkimport"
)

// An importMembers has the settings of the members that will serve an import.
type importMembers struct {
	serve      *serveConfig
	serveFlags *pflag.FlagSet // bound to serve
	caFile     string         // --http-ca-file, which serve accepts only with a certificate
	zooCfgFile string         // --zoo-cfg
	zooCfg     zoocfg.Config  // with the values of the command line in its settings
}

func (m *importMembers) bind(flags *pflag.FlagSet) {
	m.serve, m.serveFlags = newServeConfig(), pflag.NewFlagSet("", pflag.ContinueOnError)
	m.serve.bind(m.serveFlags)
	z := &m.serve.ZooKeeper
	flags.StringVar(&m.zooCfgFile, "zoo-cfg", "", "ZooKeeper's configuration `file`. The import prints the equivalent settings for the members, checks the data against them, and requires a majority of the servers in the file")
	flags.DurationVar(&z.MinSessionTimeout, "zookeeper-min-session-timeout", z.MinSessionTimeout, "the value that the members will use; it must not exceed --zookeeper-max-session-timeout")
	flags.DurationVar(&z.MaxSessionTimeout, "zookeeper-max-session-timeout", z.MaxSessionTimeout, "the value that the members will use; the import reports sessions with a longer timeout")
	flags.IntVar(&z.MaxBufferBytes, "zookeeper-max-buffer-bytes", z.MaxBufferBytes, "the value that the members will use, in `bytes`; the import reports larger znodes")
	flags.Var((*settings.Size)(&m.serve.Limits.MaxDatabaseBytes), "max-database-bytes", "the `size` that the members will use; the import reports if the data is larger")
	flags.StringVar(&m.caFile, "http-ca-file", "", "the `file` that the members will use. The import does not read it, but reports x509 ACLs if there is none")
}

// load applies the settings of zoo.cfg, except those that are in flags. It then validates them as serve does, and
// copies them to o.
func (m *importMembers) load(flags *pflag.FlagSet, o *zkimport.Options) (err error) {
	if m.zooCfgFile != "" {
		if m.zooCfg, err = zoocfg.Read(m.zooCfgFile); err != nil {
			return fmt.Errorf("--zoo-cfg: %w", err)
		}
	}
	for i := range m.zooCfg.Settings {
		s := &m.zooCfg.Settings[i]
		if flags.Changed(s.Name) {
			s.Value = flags.Lookup(s.Name).Value.String()
		}
		if err := m.serveFlags.Set(s.Name, s.Value); err != nil {
			return fmt.Errorf("--zoo-cfg: %w", err)
		}
	}
	c := &m.serve.Config
	o.MaxSessionTimeout, o.MaxBufferBytes = c.ZooKeeper.MaxSessionTimeout, c.ZooKeeper.MaxBufferBytes
	o.MaxDatabaseBytes = c.Limits.MaxDatabaseBytes
	o.ClientCerts, o.SkipACL = cmp.Or(m.caFile, c.HTTPTLS.CAFile) != "", m.zooCfg.SkipACL
	if len(c.UnprotectedListeners()) > 0 {
		m.zooCfg.Settings = append(m.zooCfg.Settings, accountsChoice)
	}
	c.DataDir, c.RequireAccount = "unused", true // the operator chooses both later
	return c.Validate()
}

// accountsChoice is printed for members that would not start, because they serve other machines without accounts.
var accountsChoice = zoocfg.Setting{
	Name: "insecure-no-accounts", Value: "false",
	Note: "The members start only after you have chosen: set this to true if every client that can connect may take and release " +
		"every lock, as in ZooKeeper; or see 'lockkeeper manual migration#accounts'.",
}

// printSettings prints settings as lines for the file of --config. The caller flushes w, and gets its errors then.
func printSettings(w io.Writer, list []zoocfg.Setting) {
	if len(list) > 0 {
		fmt.Fprint(w, "\n# The settings that match zoo.cfg, for the file of 'lockkeeper serve --config':\n")
	}
	for _, s := range list {
		if s.Note != "" {
			fmt.Fprintf(w, "# %s\n", terminal.Escaped(s.Note))
		}
		fmt.Fprintf(w, "%s: %q\n", s.Name, s.Value)
	}
}
