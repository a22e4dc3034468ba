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

// oneStartFlags are flags that apply to a single start. They have no environment variables and are
// not keys of a configuration file.
var oneStartFlags = []string{"print-config", "found-anyway", "temporary"}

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
// what set it if it is not the default. It leaves out the flags in omit.
func PrintConfig(w io.Writer, command string, fs *pflag.FlagSet, origins map[string]string, omit ...string) error {
	var out bytes.Buffer
	fmt.Fprintf(&out, "# Lockkeeper configuration: lockkeeper %s --config THIS-FILE\n", command)
	var failed error
	fs.VisitAll(func(f *pflag.Flag) {
		if slices.Contains(NotInFile, f.Name) || slices.Contains(omit, f.Name) {
			return
		}
		value, err := yamlValue(fs, f)
		if err != nil && failed == nil {
			failed = fmt.Errorf("print setting %q: %w", f.Name, err)
		}
		_, usage := pflag.UnquoteUsage(f)
		fmt.Fprintf(&out, "\n# %s\n", usage)
		if from := origins[f.Name]; from != "" && plainZero(f.Value.String()) != plainZero(f.DefValue) {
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
func yamlValue(fs *pflag.FlagSet, f *pflag.Flag) (string, error) {
	if cluster, ok := f.Value.(*Cluster); ok {
		return yamlBlock(*cluster.Members)
	}
	if list, ok := f.Value.(pflag.SliceValue); ok {
		return yamlBlock(list.GetSlice())
	}
	switch f.Value.Type() {
	case "bool", "int":
		return " " + f.Value.String(), nil
	case "stringToString":
		pairs, err := fs.GetStringToString(f.Name)
		if err != nil {
			return "", err
		}
		return yamlBlock(pairs)
	default:
		text, err := yaml.Marshal(f.Value.String())
		return " " + strings.TrimSpace(string(text)), err
	}
}

// yamlBlock is yamlValue for a list or a map.
func yamlBlock(value any) (string, error) {
	encoded, err := yaml.Marshal(value)
	text := strings.TrimSpace(string(encoded))
	if text == "{}" || text == "[]" {
		return " " + text, err
	}
	return "\n  " + strings.ReplaceAll(text, "\n", "\n  "), err
}

// PrintKey writes a key that is not a flag, with its value from [ReadFile], as [PrintConfig] does.
func PrintKey(w io.Writer, key string, value any) error {
	text, err := yamlBlock(value)
	if err == nil {
		_, err = fmt.Fprintf(w, "\n%s:%s\n", key, text)
	}
	return err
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
