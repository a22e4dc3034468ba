package safejson_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/text/safejson"
)

func TestWriterEscapesAndKeepsTheValue(t *testing.T) {
	const text = "\\\x7f~\u0080\u009f\u00a0\u2027\u2028\u2029é"
	const want = `"\\\u007f~\u0080\u009f` + "\u00a0\u2027" + `\u2028\u2029é"`
	raw := []byte(`"\` + text + `"`)
	var out strings.Builder
	if n, err := (safejson.Writer{W: &out}).Write(raw); n != len(raw) || err != nil || out.String() != want {
		t.Errorf("Write = %d, %v, and writes %q; want %d and %q", n, err, out.String(), len(raw), want)
	}
	var back string
	if err := json.Unmarshal([]byte(out.String()), &back); err != nil || back != text {
		t.Errorf("the result decodes to %q, %v; want %q", back, err, text)
	}
}

func TestNoRaceOrdinaryJSONIsNotCopied(t *testing.T) {
	text := []byte(`{"owner":"größer ✓"}`)
	if n := testing.AllocsPerRun(10, func() { safejson.Escape(text) }); n != 0 {
		t.Errorf("Escape allocates %v times", n)
	}
}
