// Package console has the files of the web console: a page that shows locks, sessions and members, and that uses only
// the REST API. Browsers run the files as they are, so there is no build step.
//
// "make console-deps" fetches the libraries again. In test/e2e/console, "go test -run TestScreenshots -update" retakes
// the pictures of docs/cluster/console.md; it needs Chromium, Curator and user namespaces.
//
// Programs may not import this package, because its exported names change freely.
package console

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"io/fs"
	"net/http"
	"path"
	"strings"
	"time"
)

//go:embed *.html *.css *.js *.svg views/*.js vendor/*.js vendor/LICENSE.*
var embedded embed.FS

// contentTypes has the types of the files by the end of their names. Package mime would ask the operating system, whose
// answers differ.
var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".svg":  "image/svg+xml",
}

// policy is the Content-Security-Policy. It allows only the files of this member, and no inline code or eval.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'self'; frame-ancestors 'none'; require-trusted-types-for 'script'"

type file struct {
	text []byte
	kind string // content type
	tag  string // entity tag
}

// Files are the files of the console. A nil *Files serves no file.
type Files struct{ byName map[string]file }

// Load returns the files that are part of the program.
func Load() (*Files, error) {
	f := &Files{byName: map[string]file{}}
	return f, fs.WalkDir(embedded, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := embedded.ReadFile(name)
		if err != nil {
			return err
		}
		kind := contentTypes[path.Ext(name)]
		if kind == "" {
			kind = "text/plain; charset=utf-8" // licences
		}
		sum := sha256.Sum256(text)
		f.byName[name] = file{text: text, kind: kind, tag: `"` + hex.EncodeToString(sum[:8]) + `"`}
		return nil
	})
}

// Serve sends the file with the given name, such as "views/lock.js". The empty name is the page itself. Serve returns
// false if there is no such file. In that case it may have set headers, but has sent nothing.
func (f *Files) Serve(w http.ResponseWriter, r *http.Request, name string) bool {
	if f == nil {
		return false
	}
	h := w.Header()
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	if name == "" {
		name = "index.html"
	}
	found, ok := f.byName[name]
	if !ok {
		return false
	}
	h.Set("Content-Type", found.kind)
	h.Set("Etag", found.tag)
	h.Set("Cache-Control", "no-cache") // the browser asks each time, and gets 304 until the member is upgraded
	http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(found.text))
	return true
}

// Redirect sends a browser that opens the member's address, or /console without the slash, to the page. It returns
// false, and sends nothing, for all other requests. The target is relative, so that it also works if a proxy
// serves the member under a path prefix.
func (f *Files) Redirect(w http.ResponseWriter, r *http.Request) bool {
	isRead := r.Method == http.MethodGet || r.Method == http.MethodHead
	if f == nil || !isRead || r.URL.Path != "/" && r.URL.Path != "/console" || !strings.Contains(r.Header.Get("Accept"), "text/html") {
		return false
	}
	w.Header().Set("Location", "console/")
	w.Header().Set("Vary", "Accept")
	w.WriteHeader(http.StatusFound)
	return true
}
