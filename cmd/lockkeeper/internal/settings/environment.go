package settings

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// envPrefix begins the names of variables: LOCKKEEPER_HTTP_LISTEN sets --http-listen.
const envPrefix = "LOCKKEEPER_"

// envName returns the variable of a flag.
func envName(flag string) string {
	return envPrefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// kubernetesVariable matches the variables that Kubernetes adds to containers if a Service is called
// lockkeeper. They are not settings.
var kubernetesVariable = regexp.MustCompile(`^LOCKKEEPER_(.*_)?(SERVICE_(HOST|PORT(_.*)?)|PORT(_\d+_(TCP|UDP|SCTP)(_.*)?)?)$`)

// otherVariables are allowed besides the variables of serve's flags.
var otherVariables = append([]string{
	"LOCKKEEPER_ENDPOINTS", "LOCKKEEPER_TIMEOUT", "LOCKKEEPER_CA_FILE", "LOCKKEEPER_CERT_FILE", "LOCKKEEPER_KEY_FILE", "LOCKKEEPER_SECRET_FILE",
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

// ApplyEnv sets flags from variables that are not empty, unless the command line has set them. Every command
// accepts the variables of the flags in serve, and otherVariables. All other LOCKKEEPER_ variables are errors, even if they
// are empty. For example, LOCKKEEPER_TTL is an error, although "lockkeeper lock" has --ttl.
// ApplyEnv records in origins which variable set a flag. Only serve prints that.
func ApplyEnv(fs, serve *pflag.FlagSet, environ []string, origins map[string]string) error {
	var errs []error
	for _, entry := range environ {
		variable, value, _ := strings.Cut(entry, "=")
		if !strings.HasPrefix(variable, envPrefix) || kubernetesVariable.MatchString(variable) {
			continue
		}
		name := strings.ReplaceAll(strings.ToLower(strings.TrimPrefix(variable, envPrefix)), "_", "-")
		known := serve.Lookup(name) != nil && !slices.Contains(oneStartFlags, name) && variable == envName(name)
		if !known && !slices.Contains(otherVariables, variable) {
			errs = append(errs, fmt.Errorf("%s: no such setting; unset it, and use a flag instead. Only the flags of 'lockkeeper serve' have variables: LOCKKEEPER_HTTP_LISTEN sets --http-listen", variable))
			continue
		}
		f := fs.Lookup(name)
		if f == nil || f.Changed || value == "" {
			continue
		}
		if err := fs.Set(name, value); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", variable, ValueError(err)))
		}
		origins[name] = variable
	}
	return errors.Join(errs...)
}
