package settings

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/lockkeeper/lockkeeper/internal/text/suggest"
)

// envPrefix begins the names of variables: LOCKKEEPER_HTTP_LISTEN sets --http-listen.
const envPrefix = "LOCKKEEPER_"

// EnvName returns the variable of a flag.
func EnvName(flag string) string {
	return envPrefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// kubernetesVariable matches the variables that Kubernetes adds to containers if a Service is called
// lockkeeper. They are not settings.
var kubernetesVariable = regexp.MustCompile(`^LOCKKEEPER_(.*_)?(SERVICE_(HOST|PORT(_.*)?)|PORT(_\d+_(TCP|UDP|SCTP)(_.*)?)?)$`)

// otherVariables are allowed besides the variables of serve's flags.
var otherVariables = append([]string{
	"LOCKKEEPER_ENDPOINTS", "LOCKKEEPER_TIMEOUT", "LOCKKEEPER_CA_FILE", "LOCKKEEPER_CERT_FILE", "LOCKKEEPER_KEY_FILE", "LOCKKEEPER_SECRET_FILE",
	"LOCKKEEPER_BINARY", // names this program for the clients' test helpers
}, HoldVariables...)

// HoldVariables are the variables that lock, elect and barrier enter set for the user's command, and that sidecar
// sets for its hooks.
var HoldVariables = []string{"LOCKKEEPER_LOCK", "LOCKKEEPER_ELECTION_NAME", "LOCKKEEPER_BARRIER", "LOCKKEEPER_TOKEN", "LOCKKEEPER_EVENT", "LOCKKEEPER_WHY", "LOCKKEEPER_LOST"}

// WithoutHoldVariables returns environ without HoldVariables.
func WithoutHoldVariables(environ []string) []string {
	return slices.DeleteFunc(slices.Clone(environ), func(entry string) bool {
		variable, _, _ := strings.Cut(entry, "=")
		return slices.Contains(HoldVariables, variable)
	})
}

// variables returns all variables that Lockkeeper knows: those of the flags in serve, and otherVariables.
func variables(serve *pflag.FlagSet) []string {
	known := slices.Clone(otherVariables)
	serve.VisitAll(func(f *pflag.Flag) {
		if !slices.Contains(oneStartFlags, f.Name) {
			known = append(known, EnvName(f.Name))
		}
	})
	return known
}

// flagName is the inverse of EnvName.
func flagName(variable string) string {
	return strings.ReplaceAll(strings.ToLower(strings.TrimPrefix(variable, envPrefix)), "_", "-")
}

// ApplyEnv sets flags from known variables that are not empty, unless the command line has set them. It records in
// origins which variable set a flag. Only serve prints that.
func ApplyEnv(fs, serve *pflag.FlagSet, environ []string, origins map[string]string) error {
	var errs []error
	known := variables(serve)
	for _, entry := range environ {
		variable, value, _ := strings.Cut(entry, "=")
		f := fs.Lookup(flagName(variable))
		if !slices.Contains(known, variable) || f == nil || f.Changed || value == "" {
			continue
		}
		if err := set(fs, f.Name, value); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", variable, err))
		}
		origins[f.Name] = variable
	}
	return errors.Join(errs...)
}

// CheckEmptyEndpoints returns an error if LOCKKEEPER_ENDPOINTS is set but empty, and nothing else has set the flag. With
// the default, each machine would take its locks from a member of its own.
func CheckEmptyEndpoints(fs *pflag.FlagSet, environ []string) error {
	if slices.Contains(environ, "LOCKKEEPER_ENDPOINTS=") && !fs.Changed("endpoints") {
		return errors.New("LOCKKEEPER_ENDPOINTS is empty; list the members, or unset it to use http://127.0.0.1:7070")
	}
	return nil
}

// An UnknownVariable is a variable that begins with LOCKKEEPER_, but sets nothing.
type UnknownVariable struct {
	Name  string
	Meant string // a variable or a flag with a similar name; empty: there is none, and another program may own the variable
}

func (v UnknownVariable) Error() string {
	if v.Meant != "" {
		return fmt.Sprintf("%s: no such setting; did you mean %s?", v.Name, v.Meant)
	}
	return v.Name + ": no such setting; unset it. Only the flags of 'lockkeeper serve' have variables: LOCKKEEPER_HTTP_LISTEN sets --http-listen"
}

// UnknownVariables returns the variables that [ApplyEnv] ignores for a command with the flags fs, also empty ones. For
// example, LOCKKEEPER_TTL is unknown, although "lockkeeper lock" has --ttl.
func UnknownVariables(fs, serve *pflag.FlagSet, environ []string) (unknown []UnknownVariable) {
	known := variables(serve)
	for _, entry := range environ {
		variable, _, _ := strings.Cut(entry, "=")
		if !strings.HasPrefix(variable, envPrefix) || slices.Contains(known, variable) || kubernetesVariable.MatchString(variable) {
			continue
		}
		v := UnknownVariable{Name: variable}
		names := make([]string, len(known)) // without the prefix, which would make all short names similar
		for i := range known {
			names[i] = flagName(known[i])
		}
		if name := flagName(variable); fs.Lookup(name) != nil && !slices.Contains(names, name) {
			v.Meant = "the flag --" + name
		} else if near := suggest.Nearest(name, names); near != "" {
			v.Meant = EnvName(near)
		}
		unknown = append(unknown, v)
	}
	return unknown
}
