// Package objecttest provides an object store for tests: a small HTTP server with conditional writes like
// Amazon S3's, and a client for it that package sdk/fence can use.
package objecttest

import (
	"bytes"
	"crypto/md5"
	"fmt"
	"io"
	"net/http"
	"sync"
)

// MetaToken is the metadata header that stores an object's fencing token.
const MetaToken = "X-Object-Meta-Lockkeeper-Token"

// maxBody is the largest size of an object, in bytes.
const maxBody = 1 << 20

// A Server keeps objects in memory. GET returns the body with its ETag and token. PUT supports If-Match and
// "If-None-Match: *". It answers 412 if the condition is not met, and 404 for If-Match without an object. As
// in S3, the ETag is the MD5 of the body alone, so equal bodies have equal ETags. The zero value is an empty
// store. A Server is safe for concurrent use.
type Server struct {
	mu      sync.Mutex
	objects map[string]object
}

// An object is the current version of a stored object.
type object struct {
	body        []byte
	token, etag string
}

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch r.Method {
	case http.MethodGet:
		s.get(w, r)
	case http.MethodPut:
		s.put(w, r)
	default:
		http.Error(w, "use GET or PUT", http.StatusMethodNotAllowed)
	}
}

func (s *Server) get(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	v, ok := s.objects[r.URL.Path]
	s.mu.Unlock()
	if !ok {
		http.Error(w, "no such object", http.StatusNotFound)
		return
	}
	w.Header().Set("ETag", v.etag)
	w.Header().Set(MetaToken, v.token)
	_, _ = w.Write(v.body)
}

func (s *Server) put(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	old, exists := s.objects[r.URL.Path]
	match, none := r.Header.Get("If-Match"), r.Header.Get("If-None-Match")
	if match != "" && !exists {
		http.Error(w, "no such object", http.StatusNotFound)
		return
	}
	if match != "" && match != old.etag || none == "*" && exists {
		http.Error(w, "at least one of the preconditions did not hold", http.StatusPreconditionFailed)
		return
	}
	if s.objects == nil {
		s.objects = map[string]object{}
	}
	v := object{body: bytes.Clone(body), token: r.Header.Get(MetaToken), etag: fmt.Sprintf(`"%x"`, md5.Sum(body))}
	s.objects[r.URL.Path] = v
	w.Header().Set("ETag", v.etag)
}
