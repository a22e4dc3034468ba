package settings

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
)

// A Size is the value of a flag in bytes: "1000" or "512MiB".
type Size int64

// units are the accepted units of sizes. The largest is first, because String and Set use the first that fits.
var units = []struct {
	name  string
	bytes int64
}{{"TiB", 1 << 40}, {"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}, {"B", 1}}

// String returns the size in the largest unit that divides it.
func (s *Size) String() string {
	n := int64(*s)
	for _, u := range units {
		if u.bytes > 1 && n != 0 && n%u.bytes == 0 {
			return strconv.FormatInt(n/u.bytes, 10) + u.name
		}
	}
	return strconv.FormatInt(n, 10)
}

// Set parses the format of String.
func (s *Size) Set(text string) error {
	number, factor := text, int64(1)
	for _, u := range units {
		if rest, ok := strings.CutSuffix(text, u.name); ok {
			number, factor = rest, u.bytes
			break
		}
	}
	n, err := strconv.ParseInt(strings.TrimSpace(number), 10, 64)
	if err != nil || n < 0 || n > math.MaxInt64/factor {
		return errors.New("write a number of bytes, or a size such as 512MiB (KiB, MiB, GiB, TiB)")
	}
	*s = Size(n * factor)
	return nil
}

func (s *Size) Type() string { return "size" }

// A Cluster is the value of a flag with members and their peer URLs:
// "a=http://h1:2380,b=http://h2:2380".
type Cluster struct{ Members *map[string]string }

func (c *Cluster) String() string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(*c.Members)) {
		parts = append(parts, name+"="+(*c.Members)[name])
	}
	return strings.Join(parts, ",")
}

// Set parses the format of String. It replaces earlier values.
func (c *Cluster) Set(text string) error {
	members := map[string]string{}
	for part := range strings.SplitSeq(text, ",") {
		if part = strings.TrimSpace(part); part == "" {
			continue
		}
		name, url, ok := strings.Cut(part, "=")
		if !ok || name == "" || url == "" {
			return fmt.Errorf("%q is not name=peer-url", part)
		}
		if _, twice := members[name]; twice {
			return fmt.Errorf("member %q is given twice", name)
		}
		members[name] = url
	}
	*c.Members = members
	return nil
}

func (c *Cluster) Type() string { return "name=peer-url,…" }

// A List is the value of a flag with items that commas separate: "orders/,jobs/".
type List string

func (l *List) String() string { return string(*l) }

// Set adds the items of text, without the white space around each. An empty text adds nothing.
func (l *List) Set(text string) error {
	if text == "" {
		return nil
	}
	items := strings.Split(text, ",")
	for i := range items {
		items[i] = strings.TrimSpace(items[i])
	}
	if *l != "" {
		*l += ","
	}
	*l += List(strings.Join(items, ","))
	return nil
}

func (l *List) Type() string { return "list" }

// A Mode is the value of a flag with file permissions: "0660".
type Mode fs.FileMode

func (m *Mode) String() string { return fmt.Sprintf("%04o", uint32(*m)) }

func (m *Mode) Set(text string) error {
	n, err := strconv.ParseUint(strings.TrimPrefix(text, "0o"), 8, 9) // octal, at most 0777
	if err != nil {
		return errors.New("write permissions such as 0660")
	}
	*m = Mode(n)
	return nil
}

func (m *Mode) Type() string { return "permissions" }

// ValueError explains a wrong value. It omits the flag's name, because the value may
// come from a variable or file.
func ValueError(err error) error {
	invalid, ok := errors.AsType[*pflag.InvalidValueError](err)
	if !ok {
		return err
	}
	value := invalid.GetValue()
	switch invalid.GetFlag().Value.Type() {
	case "duration":
		return durationError(value)
	case "int", "int64", "uint64":
		return fmt.Errorf("%q is not a whole number", value)
	case "bool":
		return fmt.Errorf("%q is neither true nor false", value)
	}
	return fmt.Errorf("%q is not valid: %w", value, errors.Unwrap(invalid))
}

// dayOrWeek matches durations in days or weeks that [ParseDuration] rejects, such as "1 day".
var dayOrWeek = regexp.MustCompile(`^([0-9]{1,4}) ?(d|day|days|w|week|weeks)$`)

// durationError explains how to write the duration that text seems to mean.
func durationError(text string) error {
	if m := dayOrWeek.FindStringSubmatch(text); m != nil {
		count, _ := strconv.Atoi(m[1]) // at most four digits
		unit, hours := "day", 24
		if m[2][0] == 'w' {
			unit, hours = "week", 7*24
		}
		if count == 1 {
			return fmt.Errorf("write %dh for a %s", hours, unit)
		}
		return fmt.Errorf("write %dh for %d %ss", count*hours, count, unit)
	}
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		return fmt.Errorf("%q has no unit; write 30s, 5m or 1h", text)
	}
	return fmt.Errorf("%q is not a duration; write 30s, 5m or 1h", text)
}
