package settings

import (
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/lockkeeper/lockkeeper/internal/text/suggest"
)

// Parse sets flags from a command line, with the spellings of [AcceptSpellings].
func Parse(fs *pflag.FlagSet, args []string) error {
	AcceptSpellings(fs)
	return fs.Parse(args)
}

// AcceptSpellings lets the flags of fs accept on the command line what they accept in variables and files: yes, no, on
// and off for a switch, 1e6 for a number, 1d for 24h, and ~/ in a path.
func AcceptSpellings(fs *pflag.FlagSet) {
	fs.VisitAll(func(f *pflag.Flag) {
		if _, done := f.Value.(spelledValue); !done && respelling(f) != nil {
			f.Value = spelledValue{f.Value, respelling(f)}
			f.DefValue = plainZero(f.DefValue)
		}
		if _, done := f.Value.(pathValue); !done && namesPath(f) {
			f.Value = pathValue{f.Value}
		}
	})
}

// set sets a flag as if the command line gave it once for each text.
func set(fs *pflag.FlagSet, name string, texts ...string) error {
	AcceptSpellings(fs)
	for _, text := range texts {
		if err := fs.Set(name, text); err != nil {
			return ValueError(err)
		}
	}
	return nil
}

// A spelledValue converts a text to the spelling that its flag's parser expects.
type spelledValue struct {
	pflag.Value
	respell func(string) string
}

func (v spelledValue) Set(text string) error { return v.Value.Set(v.respell(text)) }

// respelling returns the conversion for the type of f. It returns nil for text, which stays as it is written.
func respelling(f *pflag.Flag) func(string) string {
	switch kind := f.Value.Type(); {
	case kind == "bool":
		return plainBool
	case kind == "int" || kind == "int64" || kind == "uint64" || kind == "size":
		return PlainNumber
	case kind == "duration":
		return plainDuration
	case kind == "string" && (f.Name == "listen" || strings.HasSuffix(f.Name, "-listen")):
		return func(address string) string {
			if plainBool(address) == "false" { // programs that rewrite YAML turn off into false
				return "off"
			}
			return address
		}
	}
	return nil
}

// plainZero returns "0" for "0s". The help omits a default of zero, but pflag recognizes "0s" only in its own type.
func plainZero(text string) string {
	if text == "0s" {
		return "0"
	}
	return text
}

func plainBool(text string) string {
	switch strings.ToLower(text) {
	case "true", "yes", "y", "on":
		return "true"
	case "false", "no", "n", "off":
		return "false"
	}
	return text
}

var (
	leadingZeros = regexp.MustCompile(`^([-+]?)0+([0-9]+)$`)
	// 1.000 does not match: it is a thousand in many countries.
	floatNumber = regexp.MustCompile(`^[-+]?[0-9]+(\.0{0,2}|(\.[0-9]*)?[eE][-+]?[0-9]+)$`)
)

// PlainNumber returns a whole number in plain decimal digits: 010 is 10, 1_000 is 1000, and 1e+06, as templates print
// it, is 1000000. It returns other text unchanged.
func PlainNumber(text string) string {
	if m := leadingZeros.FindStringSubmatch(text); m != nil {
		return m[1] + m[2]
	}
	if n, err := strconv.ParseInt(text, 0, 64); err == nil {
		return strconv.FormatInt(n, 10)
	}
	if f, err := strconv.ParseFloat(text, 64); err == nil && floatNumber.MatchString(text) && f == math.Trunc(f) && math.Abs(f) <= 1<<53 {
		return strconv.FormatInt(int64(f), 10)
	}
	return text
}

// ParseDuration is [time.ParseDuration] with the further unit "d", which is 24 hours: "1d12h".
func ParseDuration(text string) (time.Duration, error) {
	return time.ParseDuration(plainDuration(text))
}

var days = regexp.MustCompile(`[0-9.]+d`)

// plainDuration converts the days in a duration to hours. It leaves an invalid number for the parser to reject.
func plainDuration(text string) string {
	const hoursPerDay = 24
	return days.ReplaceAllStringFunc(text, func(part string) string {
		d, err := time.ParseDuration(strings.TrimSuffix(part, "d") + "h")
		if err != nil || d > math.MaxInt64/hoursPerDay {
			return part
		}
		return (d * hoursPerDay).String()
	})
}

// NearestFlag returns the name of the flag that typed was probably meant to be, or "".
func NearestFlag(fs *pflag.FlagSet, typed string) string {
	var names []string
	fs.VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			names = append(names, f.Name)
		}
	})
	return suggest.Nearest(typed, names)
}
