package zoocfg

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/system/smallfile"
)

// A property is a value in a Java properties file. Any value may hold a password, because a stray backslash joins two
// lines. So messages name the position, and never the value.
type property struct {
	value    string
	position string // "zoo.cfg: line 3"
}

var (
	lineEnd = regexp.MustCompile(`\r\n?|\n`)
	// A key ends at the first separator that no backslash escapes.
	keyAndValue = regexp.MustCompile(`^((?:\\.|[^\\=: \t\f])*)[ \t\f]*[=:]?(.*)$`)
	escape      = regexp.MustCompile(`\\(u[0-9a-fA-F]{4}|.)`)
)

// readProperties reads a file as java.util.Properties does, and trims the values as ZooKeeper does. If a key is given
// twice, the last value counts.
func readProperties(file string) (map[string]property, error) {
	text, err := smallfile.ReadText(file) // the keys and values that matter are ASCII, so Latin-1 needs no conversion
	if err != nil {
		return nil, err
	}
	if strings.Contains(text, "\x00") {
		return nil, fmt.Errorf("%s is not a text file in UTF-8 or Latin-1", file)
	}
	properties := map[string]property{}
	var entry strings.Builder
	var first int // the line on which entry begins
	for i, line := range lineEnd.Split(text+"\n", -1) {
		line = strings.TrimLeft(line, " \t\f")
		if entry.Len() == 0 {
			if line == "" || line[0] == '#' || line[0] == '!' {
				continue
			}
			first = i + 1
		}
		if backslashes := len(line) - len(strings.TrimRight(line, `\`)); backslashes%2 == 1 {
			entry.WriteString(line[:len(line)-1])
			continue
		}
		entry.WriteString(line)
		parts := keyAndValue.FindStringSubmatch(entry.String())
		properties[unescape(parts[1])] = property{unescape(parts[2]), fmt.Sprintf("%s: line %d", file, first)}
		entry.Reset()
	}
	return properties, nil
}

// unescape replaces the escapes in a key or a value, and trims it.
func unescape(text string) string {
	return strings.TrimSpace(escape.ReplaceAllStringFunc(text, func(match string) string {
		if r, _, _, err := strconv.UnquoteChar(match, 0); err == nil && strings.ContainsRune("tnrfu", rune(match[1])) {
			return string(r)
		}
		return match[1:]
	}))
}
