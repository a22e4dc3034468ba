// Package settings sets flags from environment variables and configuration files, and prints them as such a file.
// All three sources pass text, as the user wrote it, to the same parser of a flag.
package settings

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"
)

// oneStartFlags are flags of serve that apply to a single start. They have no environment variables and are
// not keys of a configuration file.
var oneStartFlags = []string{"print-config", "found-anyway"}

// NotInFile are all flags that are not keys of a configuration file.
var NotInFile = append([]string{"config", "help"}, oneStartFlags...)

// ApplyKeys sets flags of a command from the keys that [ReadFile] returns, unless the command line or the environment
// has set them. For each flag that it sets, origins gets the name of the file.
func ApplyKeys(fs *pflag.FlagSet, command, file string, keys map[string]any, origins map[string]string) error {
	var errs []error
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		f := fs.Lookup(key)
		if f == nil || slices.Contains(NotInFile, key) {
			advice := fmt.Sprintf("the keys are the flags of 'lockkeeper %s'", command)
			if near := NearestFlag(fs, key); near != "" && !slices.Contains(NotInFile, near) {
				advice = "did you mean " + near + "?"
			}
			errs = append(errs, fmt.Errorf("%s: unknown key %q; %s", file, key, advice))
			continue
		}
		texts, err := flagTexts(f, keys[key])
		if err == nil && !f.Changed {
			err = set(fs, key, texts...)
			origins[key] = file
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %s: %w", file, key, err))
		}
	}
	return errors.Join(errs...)
}

// flagTexts returns the values that a command line would give f, one after the other, for a value of the file.
func flagTexts(f *pflag.Flag, value any) ([]string, error) {
	var items []string
	switch v := value.(type) {
	case string:
		return []string{v}, nil
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			text, ok := v[key].(string)
			if !ok {
				return nil, fmt.Errorf("%s: needs a single value; put it in quotation marks", key)
			}
			items = append(items, key+"="+text)
		}
	case []any:
		for _, item := range v {
			text, ok := item.(string)
			if !ok {
				return nil, errors.New("each item needs a single value; put it in quotation marks")
			}
			items = append(items, text)
		}
	default:
		return nil, errors.New(`has no value; give one or remove the line. For the word null, write "null"`)
	}
	switch kind := f.Value.Type(); {
	case kind == "stringArray" || kind == "stringToString" && len(items) == 0:
		return items, nil
	case kind == "stringToString":
		// pflag reads a line of CSV only if it has several pairs, so each pair is given twice.
		var line strings.Builder
		err := csv.NewWriter(&line).WriteAll([][]string{slices.Concat(items, items)})
		return []string{strings.TrimSuffix(line.String(), "\n")}, err
	}
	return []string{strings.Join(items, ",")}, nil
}

// PrintConfig writes the settings in effect as a file for --config. Comments describe each setting, and say
// what set it if it is not the default.
func PrintConfig(w io.Writer, fs *pflag.FlagSet, origins map[string]string) error {
	var out bytes.Buffer
	out.WriteString("# Lockkeeper configuration: lockkeeper serve --config THIS-FILE\n")
	var failed error
	fs.VisitAll(func(f *pflag.Flag) {
		if slices.Contains(NotInFile, f.Name) {
			return
		}
		value, err := yamlValue(f)
		if err != nil && failed == nil {
			failed = fmt.Errorf("print setting %q: %w", f.Name, err)
		}
		_, usage := pflag.UnquoteUsage(f)
		fmt.Fprintf(&out, "\n# %s\n", usage)
		if from := origins[f.Name]; from != "" && f.Value.String() != f.DefValue {
			fmt.Fprintf(&out, "# (set by %s)\n", strings.ReplaceAll(from, "\n", " "))
		}
		fmt.Fprintf(&out, "%s:%s\n", f.Name, value)
	})
	if failed != nil {
		return failed
	}
	_, err := w.Write(out.Bytes())
	return err
}

// yamlValue returns the value of a flag as YAML, with the space or line break after the colon.
func yamlValue(f *pflag.Flag) (string, error) {
	if cluster, ok := f.Value.(*Cluster); ok {
		if len(*cluster.Members) == 0 {
			return " {}", nil
		}
		text, err := yaml.Marshal(*cluster.Members)
		indented := strings.ReplaceAll(strings.TrimSpace(string(text)), "\n", "\n  ")
		return "\n  " + indented, err
	}
	switch f.Value.Type() {
	case "bool", "int":
		return " " + f.Value.String(), nil
	default:
		text, err := yaml.Marshal(f.Value.String())
		return " " + strings.TrimSpace(string(text)), err
	}
}

// Values returns the value of each setting.
func Values(flags *pflag.FlagSet) map[string]string {
	values := map[string]string{}
	flags.VisitAll(func(f *pflag.Flag) {
		if !slices.Contains(NotInFile, f.Name) {
			values[f.Name] = f.Value.String()
		}
	})
	return values
}
