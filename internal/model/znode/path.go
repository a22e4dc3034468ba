package znode

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// The znodes that every tree has. They cannot be deleted.
const (
	rootPath   = "/"
	systemPath = "/zookeeper"
	quotaPath  = "/zookeeper/quota"
	configPath = "/zookeeper/config"
)

func isSystemPath(path string) bool {
	switch path {
	case rootPath, systemPath, quotaPath, configPath:
		return true
	}
	return false
}

// ValidatePath returns [ErrBadArguments] unless path can name a znode. A valid path is absolute and has
// no trailing slash, except "/" itself. It has no empty, "." or ".." components. It is valid UTF-8
// without the characters that ZooKeeper forbids.
func ValidatePath(path string) error {
	if !validPath(path) {
		return ErrBadArguments
	}
	return nil
}

func validPath(path string) bool {
	if path == "" || path[0] != '/' {
		return false
	}
	if len(path) == 1 {
		return true
	}
	start := 1 // of the current component
	for i, r := range path {
		switch {
		case !validRune(r):
			return false
		case r == '/' && i > 0:
			if !validName(path[start:i]) {
				return false
			}
			start = i + 1
		}
	}
	return validName(path[start:])
}

func validName(name string) bool {
	return name != "" && name != "." && name != ".."
}

// validRune reports whether ZooKeeper allows a character. It forbids control characters and U+FFFD, to which
// invalid UTF-8 decodes. It also forbids surrogates, and so all characters that need two units in UTF-16.
func validRune(r rune) bool {
	return r >= 0x20 && r < 0x7f || r >= 0xa0 && r < 0xd800 || r > 0xf8ff && r < 0xfff0
}

// looksLikePath is the first check of a path in a create or delete. It is lax because, as in ZooKeeper, these
// operations report a missing parent before the path's other faults.
func looksLikePath(path string) bool {
	return strings.IndexByte(path, '/') >= 0 && strings.IndexByte(path, 0) < 0
}

// Split returns the path of the parent and the name under it: "/a" and "b" for "/a/b", "/" and "a" for
// "/a", "/" and "" for "/". It does not validate the path. If the path has no slash, all of it is the
// name.
func Split(path string) (parent, name string) {
	i := strings.LastIndexByte(path, '/')
	switch {
	case i < 0:
		return "", path
	case i == 0:
		return rootPath, path[1:]
	}
	return path[:i], path[i+1:]
}

// Join returns the path of the child of parent with the given name.
func Join(parent, name string) string {
	if parent == rootPath {
		return parent + name
	}
	return parent + "/" + name
}

// PathProblem says why [ValidatePath] rejects a path, as a phrase such as "has two slashes in a
// row". It returns "" for a valid path.
func PathProblem(path string) string {
	if validPath(path) {
		return ""
	}
	if path == "" || path[0] != '/' {
		return "does not start with a slash"
	}
	for i, r := range path {
		if r == utf8.RuneError && !strings.HasPrefix(path[i:], string(utf8.RuneError)) {
			return fmt.Sprintf("has the byte 0x%02X, which is not valid UTF-8", path[i])
		}
		if !validRune(r) {
			return fmt.Sprintf("has the character %U, which is not allowed", r)
		}
	}
	for part := range strings.SplitSeq(path[1:], "/") {
		if part == "." || part == ".." {
			return fmt.Sprintf("has the part %q", part)
		}
	}
	if strings.Contains(path, "//") {
		return "has two slashes in a row"
	}
	return "ends with a slash"
}
