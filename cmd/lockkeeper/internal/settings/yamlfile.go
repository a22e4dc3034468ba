package settings

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/lockkeeper/lockkeeper/internal/system/smallfile"
)

const (
	maxAliasBytes = 4 << 20 // how much text all aliases of a file may stand for
	nodeBytes     = 64      // counts for each value besides its text, so that the limit also ends circular aliases
)

// propertyLine matches a line of a file such as ZooKeeper's zoo.cfg.
var propertyLine = regexp.MustCompile(`(?m)^[\w.-]+ *=`)

// tabIndent matches a line that is indented with a tab, and tabError the errors that such a line can cause.
var (
	tabIndent = regexp.MustCompile(`^[ -]*\t`)
	tabError  = regexp.MustCompile(`cannot start any token|found a tab character`)
)

// ReadFile reads a YAML file of settings. It converts keys to the names of flags: HTTP_LISTEN is http-listen.
//
// A value is a string, a []any, a map[string]any, or nil for a key without a value. A scalar is always its text:
// YAML's own types would turn 0660 into 432, and no into false.
func ReadFile(file string) (map[string]any, error) {
	text, err := smallfile.ReadText(file)
	if err != nil {
		return nil, fmt.Errorf("--config: %w", err)
	}
	values, err := parseYAML(text)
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

func parseYAML(text string) (map[string]any, error) {
	documents, err := decodeDocuments(text)
	switch {
	case err == nil && len(documents) == 0:
		return nil, nil
	case len(documents) > 1:
		return nil, fmt.Errorf("line %d: a second document begins; remove the line --- before it", documents[1].Line)
	case err == nil && documents[0].Kind == yaml.MappingNode:
		e := &expansion{marks: exclamationMarks(text)}
		if err := e.checkTag(documents[0]); err != nil {
			return nil, err
		}
		return e.mapping(documents[0])
	case strings.Contains(text, ":\u00a0"):
		return nil, errors.New("has a no-break space after a colon, as text from a web page may; replace it with a plain space")
	case strings.HasPrefix(text, "```"):
		return nil, errors.New("begins with ``` of a Markdown block; remove that line and the closing one")
	case propertyLine.MatchString(text):
		return nil, errors.New("has lines of the form key=value, like ZooKeeper's zoo.cfg, but must be YAML with lines such as 'name: a'; 'lockkeeper serve --print-config' prints an example")
	case err != nil:
		return nil, explain(text, err)
	}
	return nil, errors.New("has no keys; write one setting on each line, such as 'log-level: warn'")
}

// explain adds the line and the fix to a parser's error that a wrong encoding or an indentation with a tab has caused.
// YAML allows some tabs, so the search for them begins at the line that the error names.
func explain(text string, err error) error {
	isTabError := tabError.MatchString(err.Error())
	var from int
	_, _ = fmt.Sscanf(err.Error(), "yaml: line %d", &from) // an error in the first line names none
	for i, line := range strings.Split(text, "\n") {
		switch {
		case !utf8.ValidString(line) || strings.Contains(line, "\x00"):
			return fmt.Errorf("line %d has a character that is not UTF-8 text; save the file as UTF-8", i+1)
		case isTabError && i+1 >= from && tabIndent.MatchString(line):
			return fmt.Errorf("%w; line %d is indented with a tab, which YAML does not allow, so indent it with spaces", err, i+1)
		}
	}
	return err
}

// decodeDocuments returns the contents of the documents in text that are not empty. It stops at the second one.
func decodeDocuments(text string) (contents []*yaml.Node, err error) {
	decoder := yaml.NewDecoder(strings.NewReader(text))
	for len(contents) < 2 {
		var document yaml.Node
		switch err := decoder.Decode(&document); {
		case errors.Is(err, io.EOF):
			return contents, nil
		case err != nil:
			return nil, err
		case len(document.Content) > 0 && (document.Content[0].Tag != "!!null" || len(document.Content[0].Content) > 0):
			contents = append(contents, document.Content[0])
		}
	}
	return contents, nil
}

// plainTags are the tags that do not change what a value means. Others, such as !env, are meant for a program that
// prepares the file.
var plainTags = []string{"!!str", "!!int", "!!float", "!!bool", "!!null", "!!timestamp", "!!seq", "!!map", "!!merge"}

// An expansion converts the nodes of one file to values, and replaces aliases.
//
// [yaml.Node.Decode] cannot do that for settings. Its limit counts aliases but not their bytes, its errors about aliases
// name no line, and it drops a key such as null. It also reports each pair of equal keys, which takes 200 MB for a file
// of 7 KB.
type expansion struct {
	marks map[position]bool // the exclamation marks of the file
	alias *yaml.Node        // the outermost alias that is being replaced, or nil
	bytes int               // produced by aliases so far
}

// checkTag rejects a node whose tag would be dropped.
func (e *expansion) checkTag(n *yaml.Node) error {
	tag := n.Tag
	switch tagged := n.Style&yaml.TaggedStyle != 0; {
	case !tagged && n.Kind == yaml.ScalarNode && e.marks[position{n.Line, n.Column}]:
		tag = "!" // as in the command "! pgrep app"; the parser does not report this tag
	case !tagged || slices.Contains(plainTags, tag):
		return nil
	}
	return fmt.Errorf("line %d: the tag %q is not supported; write the value itself, and put one that begins with ! in quotation marks", n.Line, tag)
}

// A position is a line and a column, as in a [yaml.Node].
type position struct{ line, column int }

func exclamationMarks(text string) map[position]bool {
	marks, at := map[position]bool{}, position{line: 1}
	for _, r := range text {
		at.column++
		switch r {
		case '!':
			marks[at] = true
		case '\n':
			at = position{line: at.line + 1}
		}
	}
	return marks
}

func (e *expansion) value(n *yaml.Node) (any, error) {
	if e.alias != nil {
		if e.bytes += nodeBytes + len(n.Value); e.bytes > maxAliasBytes {
			return nil, fmt.Errorf("line %d: aliases such as *%s stand for more than %d MiB; write the values without aliases", e.alias.Line, e.alias.Value, maxAliasBytes>>20)
		}
	}
	if err := e.checkTag(n); err != nil {
		return nil, err
	}
	switch n.Kind {
	case yaml.AliasNode:
		if e.alias == nil {
			e.alias = n
			defer func() { e.alias = nil }()
		}
		return e.value(n.Alias)
	case yaml.MappingNode:
		return e.mapping(n)
	case yaml.SequenceNode:
		list := make([]any, len(n.Content))
		for i, item := range n.Content {
			var err error
			if list[i], err = e.value(item); err != nil {
				return nil, err
			}
			if list[i] == nil {
				list[i] = item.Value // an argument such as ~ or null
			}
		}
		return list, nil
	}
	if n.Tag == "!!null" {
		return nil, nil
	}
	return n.Value, nil
}

func (e *expansion) mapping(n *yaml.Node) (map[string]any, error) {
	values := map[string]any{}
	var merged []any // the value of the key <<
	for i := 0; i < len(n.Content); i += 2 {
		key := n.Content[i]
		name, err := e.value(key)
		if err != nil {
			return nil, err
		}
		value, err := e.value(n.Content[i+1])
		if err != nil {
			return nil, err
		}
		text, isText := name.(string)
		_, twice := values[text]
		switch list, isList := value.([]any); {
		case key.Tag == "!!merge" && isList:
			merged = append(merged, list...)
		case key.Tag == "!!merge":
			merged = append(merged, value)
		case !isText:
			return nil, fmt.Errorf("line %d: a key must be a word; put it in quotation marks", key.Line)
		case twice:
			return nil, fmt.Errorf("line %d: key %q is given twice", key.Line, text)
		default:
			values[text] = value
		}
	}
	for _, other := range merged {
		defaults, ok := other.(map[string]any)
		if !ok {
			return nil, fmt.Errorf("line %d: << needs keys with values", n.Line)
		}
		for key, value := range defaults {
			if _, given := values[key]; !given {
				values[key] = value
			}
		}
	}
	return values, nil
}
