package httpapi

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/lockkeeper/lockkeeper/internal/safejson"
	"github.com/lockkeeper/lockkeeper/lease"
)

// A jsonWriter builds JSON in a buffer. On the hot path of acquire and release, it avoids the reflection
// and the garbage of encoding/json.
//
// Most methods write a field of a JSON object: a name and a value. Those that begin with opt write nothing if
// the value is empty.
type jsonWriter struct {
	b          []byte
	arrived    time.Time // when the request arrived
	ttlWarning string    // written after each granted TTL; empty: the request's ttl is within the limits, or there is none

	reservedUntil map[lease.ID]time.Time // the known ends of the response's reservations; see beginLocks
}

func (o *jsonWriter) reset() { o.b, o.reservedUntil = o.b[:0], nil }

func (o *jsonWriter) open()  { o.b = append(o.b, '{') }
func (o *jsonWriter) close() { o.b = append(o.b, '}') }

// comma writes a comma if another field or array element precedes.
func (o *jsonWriter) comma() {
	if n := len(o.b); n > 0 && o.b[n-1] != '{' && o.b[n-1] != '[' {
		o.b = append(o.b, ',')
	}
}

// key writes a field's name, which must need no escaping.
func (o *jsonWriter) key(name string) {
	o.comma()
	o.b = append(o.b, '"')
	o.b = append(o.b, name...)
	o.b = append(o.b, '"', ':')
}

func (o *jsonWriter) array(name string, n int, element func(i int)) {
	o.key(name)
	o.b = append(o.b, '[')
	for i := range n {
		o.comma()
		element(i)
	}
	o.b = append(o.b, ']')
}

// objects writes an array of n objects. fields writes the fields of each.
func (o *jsonWriter) objects(name string, n int, fields func(i int)) {
	o.array(name, n, func(i int) {
		o.open()
		fields(i)
		o.close()
	})
}

func (o *jsonWriter) str(name, value string) {
	o.key(name)
	o.b = appendString(o.b, value)
}

func (o *jsonWriter) optStr(name, value string) {
	if value != "" {
		o.str(name, value)
	}
}

func (o *jsonWriter) optStrings(name string, list []string) {
	if len(list) > 0 {
		o.array(name, len(list), func(i int) { o.b = appendString(o.b, list[i]) })
	}
}

func (o *jsonWriter) num(name string, value int64) {
	o.key(name)
	o.b = strconv.AppendInt(o.b, value, 10)
}

func (o *jsonWriter) optNum(name string, value int64) {
	if value != 0 {
		o.num(name, value)
	}
}

func (o *jsonWriter) flag(name string, value bool) {
	o.key(name)
	o.b = strconv.AppendBool(o.b, value)
}

func (o *jsonWriter) optFlag(name string, value bool) {
	if value {
		o.flag(name, true)
	}
}

func (o *jsonWriter) duration(name string, value time.Duration) { o.str(name, value.String()) }

func (o *jsonWriter) ttl(granted time.Duration) {
	o.duration("ttl", granted)
	o.num("ttl_ms", granted.Milliseconds())
	o.optStr("warning", o.ttlWarning)
}

// deadline writes a session's deadline, unless it is zero, and how long after the request's arrival that is, rounded down.
// Clients rely on the second figure. It must come from the monotonic readings of the two times: the time of day can jump
// forward during a wait, and outside Linux so can clock.Boot.
func (o *jsonWriter) deadline(at time.Time) {
	o.optTime("deadline", at)
	o.optNum("deadline_after_ms", max(0, at.Sub(o.arrived).Milliseconds()))
}

// protocol writes a client's protocol, also under its older name.
func (o *jsonWriter) protocol(name string) {
	o.optStr("protocol", name)
	o.optStr("door", name)
}

func (o *jsonWriter) optTime(name string, value time.Time) {
	if value.IsZero() {
		return
	}
	o.key(name)
	o.b = append(o.b, '"')
	o.b = value.UTC().AppendFormat(o.b, time.RFC3339Nano)
	o.b = append(o.b, '"')
}

func (o *jsonWriter) optSession(name string, id lease.ID) {
	if id != 0 {
		o.key(name)
		o.b = append(o.b, '"')
		o.b = appendHex(o.b, uint64(id))
		o.b = append(o.b, '"')
	}
}

func (o *jsonWriter) optMap(name string, pairs map[string]string) {
	if len(pairs) == 0 {
		return
	}
	o.key(name)
	o.open()
	for _, k := range slices.Sorted(maps.Keys(pairs)) {
		o.comma()
		o.b = appendString(o.b, k)
		o.b = append(o.b, ':')
		o.b = appendString(o.b, pairs[k])
	}
	o.close()
}

const hexDigits = "0123456789abcdef"

// appendHex appends n in the format of [lease.FormatID].
func appendHex(b []byte, n uint64) []byte {
	for shift := 60; shift >= 0; shift -= 4 {
		b = append(b, hexDigits[n>>shift&15])
	}
	return b
}

// appendString appends s as a JSON string. It replaces invalid UTF-8 with U+FFFD.
func appendString(b []byte, s string) []byte {
	b = append(b, '"')
	for i, r := range s {
		switch {
		case r == '"' || r == '\\':
			b = append(b, '\\', byte(r))
		case r >= ' ' && r <= '~':
			b = append(b, byte(r))
		case r == '\n':
			b = append(b, '\\', 'n')
		case r < ' ' || safejson.NeedsEscape(r):
			b = append(b, '\\', 'u', hexDigits[r>>12], hexDigits[r>>8&15], hexDigits[r>>4&15], hexDigits[r&15])
		case r == utf8.RuneError && !strings.HasPrefix(s[i:], string(utf8.RuneError)): // an invalid byte
			b = append(b, `\ufffd`...)
		default:
			b = utf8.AppendRune(b, r)
		}
	}
	return append(b, '"')
}
