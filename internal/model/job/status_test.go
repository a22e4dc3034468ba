package job

import (
	"encoding/json"
	"strings"
	"testing"
)

// fixedReader returns a Reader whose reads of the record return the given texts in turn, and then the last one.
func fixedReader(notBefore string, holder int64, records ...string) Reader {
	return Reader{
		Value: func(suffix string) ([]byte, error) {
			if suffix == NotBefore {
				return []byte(notBefore), nil
			}
			record := records[0]
			records = records[min(1, len(records)-1):]
			return []byte(record), nil
		},
		Holder: func() (int64, error) { return holder, nil },
	}
}

func TestSummary(t *testing.T) {
	const (
		begun   = `{"token":7,"host":"web-1","start_ms":1000,"not_before_ms":9000`
		running = begun + `}`
		failed  = begun + `,"result":"failed","exit_code":3,"end_ms":2000,"last_success_ms":500}`
	)
	for _, test := range []struct {
		name   string
		reader Reader
		want   string // the beginning of the summary; empty: no job
	}{
		{"a name without data is no job", fixedReader("", 0, ""), ""},
		{"other data is no job", fixedReader("tomorrow", 0, `{"color":"red"}`), ""},
		{
			"an ended run has all fields", fixedReader("9000\n", 0, failed),
			"the last run failed with exit code 3 on web-1 (1970-01-01T00:00:01Z to 1970-01-01T00:00:02Z); " +
				"last recorded success 1970-01-01T00:00:00Z; end of the gap 1970-01-01T00:00:09Z",
		},
		{"a run that holds the lock is running", fixedReader("9000", 7, running), "the last run is running on web-1"},
		{"a run has died if another client holds the lock", fixedReader("9000", 8, running), "the last run died"},
		{"a run that ends between the reads has not died", fixedReader("9000", 0, running, failed), "the last run failed"},
		{
			"another gap belongs to a run without a record", fixedReader("9999", 0, failed),
			"the last run has no known result (its client has written no record)",
		},
		{"a run has died before it stored its gap", fixedReader("900", 0, running), "the last run died"},
		{
			"a run can end without a known result", fixedReader("9000", 0, begun+`,"result":"unknown","end_ms":2000}`),
			"the last run has no known result on web-1 (1970-01-01T00:00:01Z to 1970-01-01T00:00:02Z)",
		},
		{"other data with a token is no job", fixedReader("", 0, `{"token":7}`), ""},
		{"without a gap, a later run may have no record", fixedReader("", 0, failed), "the last recorded run failed"},
		{"a damaged record is none", fixedReader("9000", 0, `{"token":"7"}`), "the last run has no known result ("},
		{"an unknown result is not shown", fixedReader("9000", 0, begun+`,"result":"\u001b[2J"}`), "the last run has no known result on web-1"},
		{"a host stays text", fixedReader("9000", 7, begun+`,"host":"a\n\u001b[2J\u202e"}`), `the last run is running on "a\n\x1b[2J\u202e" (`},
		{"a time out of range is left out", fixedReader("9000", 7, begun+`,"end_ms":9000000000000000000}`), "the last run is running on web-1 (started"},
	} {
		t.Run(test.name, func(t *testing.T) {
			s, err := test.reader.Status()
			if err != nil || (s == nil) != (test.want == "") || s != nil && !strings.HasPrefix(s.Summary, test.want) {
				t.Errorf("Status = %+v, %v; want %q", s, err, test.want)
			}
			if _, err := json.Marshal(s); err != nil {
				t.Error(err)
			}
		})
	}
}
