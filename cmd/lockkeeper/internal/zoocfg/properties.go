package zoocfg

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"

	"github.com/lockkeeper/lockkeeper/internal/smallfile"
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
	content, err := smallfile.Read(file)
	if err != nil {
		return nil, err
	}
	text := decode(content)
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

// decode returns the text of a file without its byte-order mark. The keys and values that matter are ASCII, so Latin-1
// needs no conversion.
func decode(content []byte) string {
	var order binary.ByteOrder
	switch {
	case bytes.HasPrefix(content, []byte{0xFF, 0xFE}):
		order = binary.LittleEndian
	case bytes.HasPrefix(content, []byte{0xFE, 0xFF}):
		order = binary.BigEndian
	default:
		return strings.TrimPrefix(string(content), "\uFEFF")
	}
	var units []uint16
	for rest := content[2:]; len(rest) >= 2; rest = rest[2:] {
		units = append(units, order.Uint16(rest))
	}
	return string(utf16.Decode(units))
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
