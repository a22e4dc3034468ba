package wire

import (
	"encoding/binary"
	"fmt"
	"io"
	"unicode/utf8"
)

// The maximum lengths of the lists and maps in one frame. They limit the memory that a small message can make its
// receiver allocate. [Decoder.Next] rejects a frame that exceeds one, with [ErrTooMany].
const (
	MaxContenders = 1 << 12
	MaxSessions   = 1 << 16 // in a Touch, the request with keepalives
	MaxLost       = 1 << 16 // in the answer to a Touch
	MaxPairs      = 1 << 10 // in each map, such as Labels
	MaxNames      = 1 << 12 // in each list of texts, such as Names
	MaxLinks      = 1 << 12
	MaxHolds      = 1 << 12 // in a Touch and in its answer
)

// A Decoder reads the frames of one WebSocket message, whose content is a protobuf Batch. The message's bytes must
// not change before the last Next; the frames have copies. The zero Decoder has an empty message. A Decoder is not
// safe for concurrent use.
//
// A Batch is only a list of frames. It is unrelated to the batches of writes that the leader commits.
type Decoder struct {
	rest []byte
}

// NewDecoder returns a Decoder for the content of a WebSocket message.
func NewDecoder(message []byte) Decoder { return Decoder{rest: message} }

// Next decodes the next frame into f and overwrites all fields. It returns [io.EOF] at the end of the message.
// It returns a [*FormatError] if the bytes are malformed. The content of f is then undefined, the remaining frames
// cannot be read, and the next call returns io.EOF. Next ignores unknown fields. If a field that is not a list or a map
// occurs twice, the last value counts.
func (d *Decoder) Next(f *Frame) error {
	for len(d.rest) > 0 {
		r := reader{b: d.rest}
		number, wireType := r.tag()
		_, body := r.value(wireType)
		if r.err != nil {
			return d.fail("batch", number, r.err)
		}
		d.rest = r.b
		if number != batchFrames || wireType != typeBytes {
			continue
		}
		f.Reset()
		if number, err := decodeMessage(body, f.decodeField); err != nil {
			return d.fail("frame", number, err)
		}
		return nil
	}
	return io.EOF
}

func (d *Decoder) fail(message string, field int, err error) error {
	d.rest = nil
	return &FormatError{Message: message, Field: field, Err: err}
}

// A FormatError describes bytes that do not match stream.proto. Err says what is wrong, for example
// [ErrTruncated].
type FormatError struct {
	Message string // "batch" or "frame"
	Field   int    // the number of the field; 0 if that could not be read
	Err     error
}

func (e *FormatError) Error() string {
	return fmt.Sprintf("field %d of the %s: %v", e.Field, e.Message, e.Err)
}

// Unwrap returns Err.
func (e *FormatError) Unwrap() error { return e.Err }

// decodeMessage calls decodeField for each field in body, with its tag (number<<3 | wire type) and its value: the
// number v or the bytes data, depending on the wire type. decodeField ignores unknown tags. With an error,
// decodeMessage returns the field's number.
func decodeMessage(body []byte, decodeField func(tag int, v uint64, data []byte) error) (number int, err error) {
	r := reader{b: body}
	for len(r.b) > 0 {
		number, wireType := r.tag()
		v, data := r.value(wireType)
		if r.err != nil {
			return number, r.err
		}
		if err := decodeField(number<<3|wireType, v, data); err != nil {
			return number, err
		}
	}
	return 0, nil
}

func decodeText(data []byte) (string, error) {
	if !utf8.Valid(data) {
		return "", ErrNotUTF8
	}
	return string(data), nil
}

// decodeTexts decodes an element of a list of texts, and appends it to list.
func decodeTexts(data []byte, list *[]string) error {
	s, err := decodeText(data)
	if *list = append(*list, s); err == nil && len(*list) > MaxNames {
		return ErrTooMany
	}
	return err
}

// decodePair decodes an element of a map, which is a message with a key and a value, and adds it to m.
func decodePair(data []byte, m *map[string]string) error {
	var key, value string
	_, err := decodeMessage(data, func(tag int, _ uint64, data []byte) (err error) {
		switch tag {
		case 1<<3 | typeBytes:
			key, err = decodeText(data)
		case 2<<3 | typeBytes:
			value, err = decodeText(data)
		}
		return err
	})
	if err != nil {
		return err
	}
	if *m == nil {
		*m = make(map[string]string)
	}
	if (*m)[key] = value; len(*m) > MaxPairs {
		return ErrTooMany
	}
	return nil
}

// decodeFixed64s decodes numbers in packed form, and appends them to list.
func decodeFixed64s(data []byte, list *[]uint64) error {
	n := len(data) / 8
	switch {
	case len(data)%8 != 0:
		return ErrTruncated
	case len(*list)+n > MaxSessions:
		return ErrTooMany
	}
	if *list == nil && n > 0 {
		*list = make([]uint64, 0, n)
	}
	for ; len(data) > 0; data = data[8:] {
		*list = append(*list, binary.LittleEndian.Uint64(data))
	}
	return nil
}

// decodeElement decodes an element of a list of messages, and appends it to list.
func decodeElement[T any](data []byte, list *[]T, limit int, decodeField func(*T, int, uint64, []byte) error) error {
	if len(*list) == limit {
		return ErrTooMany
	}
	*list = append(*list, *new(T))
	element := &(*list)[len(*list)-1]
	_, err := decodeMessage(data, func(tag int, v uint64, data []byte) error { return decodeField(element, tag, v, data) })
	return err
}
