package stream

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/lockkeeper/lockkeeper/httpapi/service"
	"github.com/lockkeeper/lockkeeper/internal/network/restframe"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lock/acquire"
)

// errIncompleteResponse answers a REST request in the cases in which its connection would be closed.
var errIncompleteResponse = fmt.Errorf("the REST request has ended without a complete response: %w", store.ErrUncertain)

// A restBody collects the body of a REST request from its frames.
type restBody struct {
	request uint64 // its id
	data    []byte // incomplete if length is above Config.MaxBodyBytes
	length  int
}

// add appends a part. A client sends the parts of one request in a row, so those of another request are dropped.
func (b *restBody) add(request uint64, part []byte, limit int) {
	if b.request != request {
		*b = restBody{request: request}
	}
	switch b.length += len(part); {
	case b.length > limit:
		b.data = nil
	case b.data == nil:
		b.data = part
	default:
		b.data = append(b.data, part...)
	}
}

// rest hands the REST request in a frame to Config.REST, which applies the rights, limits and timeouts of its route.
func (s *stream) rest(j *job) error {
	f, cfg := &j.request, &s.server.cfg
	target, err := url.ParseRequestURI(string(f.URI))
	if err != nil {
		return service.BadInput("uri", "is not a path", `send the path and the query, such as "/v1/locks?prefix=orders"`)
	}
	ctx, end := context.WithCancelCause(s.upgraded.Context())
	defer end(nil)
	r := s.upgraded.WithContext(ctx)
	r.Method, r.URL, r.Header, r.Body = f.Method, target, http.Header{"User-Agent": {f.Client}}, http.NoBody
	restframe.Copy(r.Header, f.Headers, restframe.RequestHeaders)
	j.body.add(f.ID, f.Data, cfg.MaxBodyBytes)
	if r.ContentLength = int64(j.body.length); r.ContentLength > 0 {
		r.Body = io.NopCloser(bytes.NewReader(j.body.data))
	}
	w := &RESTWriter{job: j, ctx: ctx, end: end, header: http.Header{}}
	s.mu.Lock()
	if err = j.Err(); err == nil {
		j.rest = w
	}
	s.mu.Unlock()
	if err != nil {
		return err
	}
	cfg.REST(w, r)
	if w.err != nil || ctx.Err() != nil && !w.sentHead && len(w.unsent) == 0 { // a handler writes nothing if it takes its client for gone
		return errIncompleteResponse
	}
	w.moveTo(&j.answer, len(w.unsent))
	return nil
}

// cancel ends the context of the REST request, because that of its job has ended with cause.
func (w *RESTWriter) cancel(cause error) {
	if errors.Is(cause, errStreamEnded) {
		cause = acquire.ErrDisconnected
	}
	w.end(cause)
}
