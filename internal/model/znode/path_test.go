package znode

import (
	"errors"
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"
)

func TestValidatePath(t *testing.T) {
	tests := []struct {
		name string // for the numbers, see testTree
		path string
		ok   bool
	}{
		{"root", "/", true},
		{"one component", "/a", true},
		{"many components", "/a/b/c", true},
		{"33 letters beyond ASCII", "/ä", true},
		{"33 Japanese", "/日本", true},
		{"34 dots before a name", "/x/..a", true},
		{"34 dots in a name", "/x/a..b", true},
		{"three dots", "/...", true},
		{"blank", "/a b", true},
		{"U+00A0", "/\u00a0", true},
		{"U+D7FF", "/\ud7ff", true},
		{"U+F900", "/\uf900", true},
		{"U+FFEF", "/\uffef", true},
		{"empty", "", false},
		{"relative", "a", false},
		{"31 trailing slash", "/a/", false},
		{"31 empty component", "/a//b", false},
		{"empty first component", "//a", false},
		{"two slashes", "//", false},
		{"34 dot", "/x/.", false},
		{"34 two dots", "/x/..", false},
		{"dot component", "/./a", false},
		{"two dots component", "/a/../b", false},
		{"NUL", "/a\x00", false},
		{"33 U+0001", "/\x01", false},
		{"U+001F", "/\x1f", false},
		{"U+007F", "/\x7f", false},
		{"33 U+0080", "/\u0080", false},
		{"U+009F", "/\u009f", false},
		{"33 U+E000", "/\ue000", false},
		{"U+F8FF", "/\uf8ff", false},
		{"U+FFF0", "/\ufff0", false},
		{"33 U+FFFE", "/\ufffe", false},
		{"33 emoji", "/😀", false},
		{"33 invalid UTF-8", "/\xff", false},
		{"encoded surrogate", "/\xed\xa0\x80", false},
		{"replacement character", "/\ufffd", false},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			if err := ValidatePath(test.path); (err == nil) != test.ok {
				t.Errorf("ValidatePath(%q) = %v; want valid: %v", test.path, err, test.ok)
			} else if err != nil && !errors.Is(err, ErrBadArguments) {
				t.Errorf("ValidatePath(%q) = %v; want %v", test.path, err, ErrBadArguments)
			}
		})
	}
}

// validByUnits is ZooKeeper's own rule, which looks at UTF-16 units and at the components between
// slashes.
func validByUnits(path string) bool {
	if path == "/" {
		return true
	}
	if !utf8.ValidString(path) || !strings.HasPrefix(path, "/") {
		return false
	}
	for _, name := range strings.Split(path[1:], "/") {
		if name == "" || name == "." || name == ".." {
			return false
		}
	}
	for _, u := range utf16.Encode([]rune(path)) {
		if u <= 0x1f || u >= 0x7f && u <= 0x9f || u >= 0xd800 && u <= 0xf8ff || u >= 0xfff0 {
			return false
		}
	}
	return true
}

func FuzzValidatePath(f *testing.F) {
	for _, path := range []string{"/", "/a/b", "/a/", "//", "/.", "/..", "/a/./b", "/\u0080", "/\ue000", "/😀", "/\xff", "", "x"} {
		f.Add(path)
	}
	f.Fuzz(func(t *testing.T, path string) {
		if got, want := ValidatePath(path) == nil, validByUnits(path); got != want {
			t.Errorf("ValidatePath(%q) accepts it: %v; want %v", path, got, want)
		}
		if validPath(path) && path != "/" {
			if parent, name := Split(path); Join(parent, name) != path || !validPath(parent) {
				t.Errorf("Split(%q) = %q, %q; Join does not give the path back", path, parent, name)
			}
		}
	})
}

func TestSplit(t *testing.T) {
	tests := []struct{ name, path, parent, child string }{
		{"deep", "/a/b", "/a", "b"},
		{"top", "/a", "/", "a"},
		{"root", "/", "/", ""},
		{"no slash", "a", "", "a"},
		{"relative", "a/b", "a", "b"},
		{"empty", "", "", ""},
		{"trailing slash", "/a/", "/a", ""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			if parent, child := Split(test.path); parent != test.parent || child != test.child {
				t.Errorf("Split(%q) = %q, %q; want %q, %q", test.path, parent, child, test.parent, test.child)
			}
		})
	}
}

func TestPathProblemNamesTheFirstBadPart(t *testing.T) {
	for path, want := range map[string]string{
		"":               "does not start with a slash",
		"a":              "does not start with a slash",
		"/":              "",
		"/orders/42":     "",
		"/é/日本":          "",
		"/a/":            "ends with a slash",
		"/a//b":          "has two slashes in a row",
		"//a":            "has two slashes in a row",
		"/a/../b":        `has the part ".."`,
		"/a/.":           `has the part "."`,
		"/a\x00":         "has the character U+0000, which is not allowed",
		"/tab\there":     "has the character U+0009, which is not allowed",
		"/deploy😀":       "has the character U+1F600, which is not allowed",
		"/a\ufffd":       "has the character U+FFFD, which is not allowed",
		"/a\xff":         "has the byte 0xFF, which is not valid UTF-8",
		"/private\ue000": "has the character U+E000, which is not allowed",
	} {
		if got := PathProblem(path); got != want {
			t.Errorf("PathProblem(%q) = %q; want %q", path, got, want)
		}
		if valid := ValidatePath(path) == nil; valid != (want == "") {
			t.Errorf("ValidatePath(%q) accepts it: %v; want %v", path, valid, want == "")
		}
	}
}
