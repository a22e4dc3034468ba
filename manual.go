// Package lockkeeper embeds the manual of Lockkeeper, a distributed lock service, for the command "lockkeeper manual".
//
// To use locks, import [github.com/lockkeeper/lockkeeper/sdk]. The program is in cmd/lockkeeper.
package lockkeeper

import (
	"embed"
	"io/fs"
)

// The patterns exclude hidden files, such as those of editors. .dockerignore must admit each page.
//
//go:embed README.md CHANGELOG.md CONTRIBUTING.md SECURITY.md docs/[^.]*.md docs/*/[^.]*.md
var pages embed.FS

// Manual returns the manual's Markdown files by their paths in the source tree, such as "docs/runbook.md". Another
// version may have other files.
func Manual() fs.FS { return pages }
