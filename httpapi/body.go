package httpapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"os"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"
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
	for {
		if len(c.body) == cap(c.body) {
			c.body = append(c.body, make([]byte, max(512, len(c.body)))...)[:len(c.body)]
		}
		n, err := c.r.Body.Read(c.body[len(c.body):min(cap(c.body), limit+1)])
		c.body = c.body[:len(c.body)+n]
		if len(c.body) > limit {
			c.w.Header().Set("Connection", "close")
			return bodyTooLarge(limit, flag)
		}
		if err == io.EOF {
			break
		}
		if err != nil {
			c.w.Header().Set("Connection", "close")
			if errors.Is(err, os.ErrDeadlineExceeded) {
				return errBodyTimeout
			}
			return badInput("body", "is incomplete", "send as many bytes as the header announces")
		}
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
	rest := bytes.TrimLeft(body, jsonSpace)
	if rest[0] != '{' {
		return badInput("body", "is not a JSON object", `send an object such as {"ttl": "30s"}`)
	}
	// The JSON is valid, so from here on only the end of each name and value must be found.
	rest = bytes.TrimLeft(rest[1:], jsonSpace)
	for rest[0] != '}' {
		end := valueEnd(rest)
		key := jsonString(rest[:end])
		rest = bytes.TrimLeft(rest[end:], jsonSpace)
		rest = bytes.TrimLeft(rest[1:], jsonSpace) // the colon
		end = valueEnd(rest)
		if err := set(key, rest[:end]); err != nil {
			return err
		}
		rest = bytes.TrimLeft(rest[end:], jsonSpace)
		if rest[0] == ',' {
			rest = bytes.TrimLeft(rest[1:], jsonSpace)
		}
	}
	return nil
}

const jsonSpace = " \t\r\n"

// valueEnd returns the length of the JSON value at the beginning of b. b must begin with a valid value.
func valueEnd(b []byte) int {
	depth := 0
	for i := 0; i < len(b); i++ {
		switch b[i] {
		case '"':
			for i++; b[i] != '"'; i++ {
				if b[i] == '\\' {
					i++
				}
			}
			if depth == 0 {
				return i + 1
			}
		case '{', '[':
			depth++
		case '}', ']':
			if depth == 0 {
				return i // the end of the enclosing object or array ends a number or literal
			}
			if depth--; depth == 0 {
				return i + 1
			}
		case ',', ' ', '\t', '\r', '\n':
			if depth == 0 {
				return i
			}
		}
	}
	return len(b)
}

// jsonString decodes a JSON string, which must be valid.
func jsonString(raw []byte) (text string) {
	if inner := raw[1 : len(raw)-1]; bytes.IndexByte(inner, '\\') < 0 && utf8.Valid(inner) {
		return string(inner)
	}
	_ = json.Unmarshal(raw, &text)
	return text
}

func bodyTooLarge(limit int, flag string) error {
	return &fixError{kind: errBodyTooLarge, text: fmt.Sprintf("%v: the limit is %d bytes", errBodyTooLarge, limit), fix: "send less, or raise " + flag + " at the members"}
}
