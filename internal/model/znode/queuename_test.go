package znode

import (
	"regexp"
	"strconv"
	"strings"
	"testing"
)

func TestQueueSequence(t *testing.T) {
	tests := []struct {
		name  string
		child string
		seq   int64
		ok    bool
	}{
		{"Curator mutex", "_c_0f0f-lock-0000000007", 7, true},
		{"go-zookeeper", "_c_0f0f0f0f-lock-0000000012", 12, true},
		{"kazoo", "ab__lock__0000000003", 3, true},
		{"kazoo read", "ab__rlock__0000000004", 4, true},
		{"alias", "k0123456789abcdef0123456789abcdef__lock__0000000001", 0, false},
		{"no alias, because the id is not hexadecimal", "k0123456789abcdef0123456789abcdeg__lock__0000000001", 1, true},
		{"Curator read", "_c_x-__READ__0000000005", 5, true},
		{"Curator write", "_c_x-__WRIT__0000000006", 6, true},
		{"bare", "lock-0000000000", 0, true},
		{"eleven digits", "lock-12345678901", 12345678901, true},
		{"overflowed in ZooKeeper", "lock--2147483648", -2147483648, true},
		{"more than int64", "lock-99999999999999999999", 1<<63 - 1, true},
		{"less than int64", "lock--99999999999999999999", -1 << 63, true},
		{"nine digits", "lock-000000007", 0, false},
		{"lease", "_c_x-lease-0000000007", 0, false},
		{"Curator latch", "_c_x-latch-0000000007", 7, true},
		{"number only", "0000000007", 0, false},
		{"text after the number", "lock-0000000007x", 0, false},
		{"two minus signs", "lock---0000000007", 0, false},
		{"empty", "", 0, false},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			if seq, ok := QueueSequence(test.child); seq != test.seq || ok != test.ok {
				t.Errorf("QueueSequence(%q) = %d, %v; want %d, %v", test.child, seq, ok, test.seq, test.ok)
			}
		})
	}
	if n := testing.AllocsPerRun(100, func() { QueueSequence("_c_0f0f-lock-0000000007") }); n != 0 {
		t.Errorf("QueueSequence allocates %v times; want 0", n)
	}
}

var queueNameRule = regexp.MustCompile(`(?:lock-|latch-|__lock__|__rlock__|__READ__|__WRIT__)(-?[0-9]{10,})\z`)

func FuzzQueueSequence(f *testing.F) {
	for _, name := range []string{"lock-0000000007", "a__lock__0000000001", "lock--0000000001", "x0000000001", "lock-99999999999999999999", "lock-000"} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		seq, ok := QueueSequence(name)
		m := queueNameRule.FindStringSubmatch(name)
		if m != nil && isAliasName(strings.TrimSuffix(name, m[1])) {
			m = nil
		}
		if ok != (m != nil) {
			t.Fatalf("QueueSequence(%q) ok = %v; want %v", name, ok, m != nil)
		}
		if ok {
			// If the number is out of range, ParseInt also returns the nearest one.
			if want, _ := strconv.ParseInt(m[1], 10, 64); seq != want {
				t.Errorf("QueueSequence(%q) = %d; want %d", name, seq, want)
			}
		}
	})
}

func TestAppendSequence(t *testing.T) {
	tests := []struct {
		name string
		seq  int64
		want string
	}{
		{"zero", 0, "/p/c-0000000000"},
		{"nine", 9, "/p/c-0000000009"},
		{"ten", 10, "/p/c-0000000010"},
		{"largest with ten digits", 9999999999, "/p/c-9999999999"},
		{"eleven digits", 10000000000, "/p/c-10000000000"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			got := appendSequence("/p/c-", test.seq)
			if got != test.want {
				t.Errorf("appendSequence(%d) = %q; want %q", test.seq, got, test.want)
			}
			if _, digits := cutSequence(got); parseSequence(digits) != test.seq {
				t.Errorf("the number at the end of %q is %q; want %d", got, digits, test.seq)
			}
		})
	}
}
