package settings

import (
	"errors"
	"os"
	"strings"

	"github.com/spf13/pflag"
)

// A pathValue is the value of a flag that names a file or a directory. It replaces a leading ~/ by the home directory,
// which no shell does in a configuration file, or in --flag=~/name.
type pathValue struct{ pflag.Value }

func namesPath(f *pflag.Flag) bool {
	kind, _ := pflag.UnquoteUsage(f)
	return f.Value.Type() == "string" && (kind == "file" || kind == "directory")
}

func (v pathValue) Set(path string) error {
	if !strings.HasPrefix(path, "~/") {
		return v.Value.Set(path)
	}
	if _, err := os.Lstat(path); err == nil { // earlier versions have created a directory called ~, and the data is there
		return v.Value.Set(path)
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return errors.New("begins with ~/, but the variable HOME is not set; write the full path")
	}
	return v.Value.Set(home + path[1:])
}
