// Package settings sets flags from environment variables and configuration files, and prints them as such a file.
package settings

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/spf13/pflag"
	"sigs.k8s.io/yaml"

	"github.com/lockkeeper/lockkeeper/server"
)

// oneStartFlags are flags of serve that apply to a single start. They have no environment variables and are
// not keys of a configuration file.
var oneStartFlags = []string{"print-config", "found-anyway"}

// NotInFile are all flags that are not keys of a configuration file.
var NotInFile = append([]string{"config", "help"}, oneStartFlags...)

// ReadFile reads a YAML file of settings. It converts keys to the names of flags: HTTP_LISTEN is http-listen.
func ReadFile(file string) (map[string]any, error) {
	text, err := readText(file)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Errorf("--config: %w", err)
	}
	var values map[string]any
	if err == nil {
		err = yaml.UnmarshalStrict(text, &values)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	keys := make(map[string]any, len(values))
	for name, value := range values {
		key := strings.ReplaceAll(strings.ToLower(name), "_", "-")
		if _, twice := keys[key]; twice {
			return nil, fmt.Errorf("%s: key %q is given twice", file, key)
		}
		keys[key] = value
	}
	return keys, nil
}

// ApplyKeys sets flags of a command from the keys of a file, unless the command line or the environment has
// set them. For each flag that it sets, origins gets the name of the file.
func ApplyKeys(fs *pflag.FlagSet, command, file string, keys map[string]any, origins map[string]string) error {
	var errs []error
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		f := fs.Lookup(key)
		if f == nil || slices.Contains(NotInFile, key) {
			errs = append(errs, fmt.Errorf("%s: unknown key %q; the keys are the flags of 'lockkeeper %s'", file, key, command))
			continue
		}
		value, err := fileValue(keys[key])
		if keys[key] == false && f.Value.Type() == "string" && (key == "listen" || strings.HasSuffix(key, "-listen")) {
			value = server.Off // YAML reads an unquoted off as false
		}
		if err == nil && !f.Changed {
			err = ValueError(fs.Set(key, value))
			origins[key] = file
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %s: %w", file, key, err))
		}
	}
	return errors.Join(errs...)
}

// fileValue converts a value of the file to the text of a flag.
func fileValue(v any) (string, error) {
	switch v := v.(type) {
	case string:
		return v, nil
	case bool:
		return strconv.FormatBool(v), nil
	case float64: // every YAML number
		if v != math.Trunc(v) || math.Abs(v) > 1<<53 {
			return "", fmt.Errorf("%v is not a whole number", v)
		}
		return strconv.FormatInt(int64(v), 10), nil
	case map[string]any:
		var parts []string
		for _, key := range slices.Sorted(maps.Keys(v)) {
			text, ok := v[key].(string)
			if !ok || strings.Contains(text, ",") {
				return "", fmt.Errorf("%s: must be a string without commas", key)
			}
			parts = append(parts, key+"="+text)
		}
		return strings.Join(parts, ","), nil
	case []any:
		var parts []string
		for _, item := range v {
			text, ok := item.(string)
			if !ok {
				return "", errors.New("must be a list of strings")
			}
			parts = append(parts, text)
		}
		return strings.Join(parts, ","), nil
	case nil:
		return "", errors.New("has no value; give one or remove the line")
	default:
		return "", fmt.Errorf("has an unsupported value of type %T", v)
	}
}

// Byte-order marks.
var (
	markUTF8    = []byte{0xEF, 0xBB, 0xBF}
	markUTF16LE = []byte{0xFF, 0xFE}
	markUTF16BE = []byte{0xFE, 0xFF}
)

// readText reads a text file in UTF-8, or in UTF-16 with a byte-order mark, and returns it in UTF-8 without
// the mark. Other encodings are errors.
func readText(file string) ([]byte, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	switch {
	case bytes.HasPrefix(text, markUTF8):
		text = text[len(markUTF8):]
	case bytes.HasPrefix(text, markUTF16LE):
		text = fromUTF16(text[len(markUTF16LE):], binary.LittleEndian)
	case bytes.HasPrefix(text, markUTF16BE):
		text = fromUTF16(text[len(markUTF16BE):], binary.BigEndian)
	case bytes.IndexByte(text, 0) >= 0:
		return nil, errors.New("is not UTF-8 text; save it as UTF-8")
	}
	for at := 0; at < len(text); {
		r, size := utf8.DecodeRune(text[at:])
		if r == utf8.RuneError && size == 1 {
			return nil, fmt.Errorf("line %d has a character that is not UTF-8; save the file as UTF-8", 1+bytes.Count(text[:at], []byte("\n")))
		}
		at += size
	}
	return text, nil
}

// fromUTF16 converts UTF-16 to UTF-8. It drops an odd last byte.
func fromUTF16(text []byte, order binary.ByteOrder) []byte {
	units := make([]uint16, len(text)/2)
	for i := range units {
		units[i] = order.Uint16(text[2*i:])
	}
	return []byte(string(utf16.Decode(units)))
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
