package httpapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"os"
	"regexp"
	"strings"
	"time"
)

// readBody reads the request's body into c.body. If the body is too large, readBody stops reading and the
// connection closes after the response, because the rest of the body would be read as the next request.
func (c *call) readBody() error {
	c.body = c.body[:0]
	if c.r.Body == nil || c.r.Body == http.NoBody {
		return nil
	}
	limit, flag := c.api.limits.MaxBodyBytes, "--max-body-bytes"
	if c.route.rawBody {
		limit, flag = c.api.limits.MaxValueBytes, "--max-value-bytes"
	}
	if c.r.ContentLength > int64(limit) {
		c.w.Header().Set("Connection", "close")
		return bodyTooLarge(limit, flag)
	}
	buffer := bytes.NewBuffer(c.body)
	_, err := buffer.ReadFrom(http.MaxBytesReader(c.w, c.r.Body, int64(limit)))
	c.body = buffer.Bytes()
	if err != nil {
		c.w.Header().Set("Connection", "close")
		if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
			return bodyTooLarge(limit, flag)
		}
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return errBodyTimeout
		}
		return badInput("body", "is incomplete", "send as many bytes as the header announces")
	}
	// net/http cancels a request ReadTimeout after the start of its header, even if the whole body has arrived
	// and the handler is running. The handler may need RequestTimeout from now on. If less time may remain,
	// remove the deadline. The header may have taken up to HeaderTimeout before c.started.
	//
	// If the body arrives immediately, enough time remains: Limits.Validate checks that.
	l := &c.api.limits
	if time.Since(c.started) > l.ReadTimeout-l.HeaderTimeout-l.RequestTimeout {
		_ = c.controller().SetReadDeadline(time.Time{})
	}
	if len(c.body) == 0 || c.route.rawBody {
		return nil
	}
	return checkMediaType(c.r.Header.Get("Content-Type"))
}

// formType is the default content type of curl -d.
const formType = "application/x-www-form-urlencoded"

// checkMediaType accepts the content types of JSON. It also accepts formType, because curl users seldom set
// the type. The body must be JSON in any case.
func checkMediaType(header string) error {
	switch header {
	case "", "application/json", formType:
		return nil
	}
	media, _, err := mime.ParseMediaType(header)
	if err == nil && (media == "application/json" || media == formType || strings.HasSuffix(media, "+json")) {
		return nil
	}
	return fmt.Errorf("%w: send Content-Type: application/json, not %s", errMediaType, shorten(header))
}

const jsonSpace = " \t\r\n"

// isEmptyBody reports whether a body is absent, or is one that axios and PHP send instead of none: {}, [] or null.
func isEmptyBody(body []byte) bool {
	value := bytes.Trim(body, jsonSpace)
	if len(value) < 2 {
		return len(body) == 0
	}
	first, inner, last := value[0], value[1:len(value)-1], value[len(value)-1]
	if first == '{' && last == '}' || first == '[' && last == ']' {
		return len(bytes.TrimLeft(inner, jsonSpace)) == 0
	}
	return string(value) == "null"
}

// formPattern matches a form, such as the body of curl -d ttl=30s.
var formPattern = regexp.MustCompile(`^[a-z_]+=[^\s{}"]*$`)

// checkForm returns an error that suggests JSON or the query if body is a form.
func checkForm(body []byte) error {
	if !formPattern.Match(body) {
		return nil
	}
	return badInput("body", "is a form, not JSON", "send JSON, or put the fields into the query: ?"+shorten(string(body)))
}

// eachField calls set for each field of the JSON object in body, in order. raw is the field's value,
// without surrounding white space. Duplicate fields are passed on; set must reject them.
func eachField(body []byte, set func(key string, raw []byte) error) error {
	if !json.Valid(body) {
		if err := checkForm(body); err != nil {
			return err
		}
		reason := json.Unmarshal(body, new(json.RawMessage)) // json.Valid gives none
		return badInput("body", fmt.Sprintf("is not JSON: %v", reason), "send one JSON object")
	}
	decoder := json.NewDecoder(bytes.NewReader(body))
	if first, _ := decoder.Token(); first != json.Delim('{') {
		return badInput("body", "is not a JSON object", `send an object such as {"ttl": "30s"}`)
	}
	for decoder.More() { // the object is valid, so the decoder cannot fail
		token, _ := decoder.Token()
		key, _ := token.(string)
		var raw json.RawMessage
		_ = decoder.Decode(&raw)
		if err := set(key, raw); err != nil {
			return err
		}
	}
	return nil
}

func bodyTooLarge(limit int, flag string) error {
	return &fixError{kind: errBodyTooLarge, text: fmt.Sprintf("%v: the limit is %d bytes", errBodyTooLarge, limit), fix: "send less, or raise " + flag + " at the members"}
}
