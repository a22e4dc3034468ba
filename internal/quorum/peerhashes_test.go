package quorum

import "testing"

func TestVerdictOfHashes(t *testing.T) {
	const own = 'a'
	for _, tt := range []struct {
		name    string
		members int
		others  string // a letter for each hash
		want    verdict

		atOnce, afterAskingAll, sends bool // when the member serves, and whether it sends its database
	}{
		{"no answer confirms nothing", 3, "", verdictAlone, false, false, true},
		{"two of three are a majority", 3, "a", verdictMajority, true, true, true},
		{"a majority overrules a damaged member", 3, "ba", verdictMajority, true, true, true},
		{"one against one decides nothing", 3, "b", verdictDisputed, false, false, false},
		{"one of two members stops no other", 2, "b", verdictDisputed, false, false, false},
		{"three different hashes stop no member", 3, "bc", verdictDisputed, false, false, false},
		{"two of three outvote the third", 3, "bb", verdictOutvoted, false, false, false},
		{"half of the members are no majority", 4, "a", verdictPlurality, false, true, true},
		{"half of the members outvote no other", 4, "bb", verdictDisputed, false, false, false},
		{"two of five prevail over one", 5, "ab", verdictPlurality, false, true, true},
		{"two of five prevail over two that differ", 5, "abc", verdictPlurality, false, true, true},
		{"two equal hashes do not suffice in a tie", 5, "abb", verdictDisputed, false, false, false},
		{"three of five outvote two", 5, "abbb", verdictOutvoted, false, false, false},
		{"three of five are a majority", 5, "abba", verdictMajority, true, true, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var others []peerHash
			for _, hash := range tt.others {
				others = append(others, peerHash{hash: uint32(hash)})
			}
			v := verdictOf(own, others, tt.members)
			if v != tt.want || v.confirms(false) != tt.atOnce || v.confirms(true) != tt.afterAskingAll || v.undisputed() != tt.sends {
				t.Errorf("verdict %d, confirms %v and %v, undisputed %v; want %+v", v, v.confirms(false), v.confirms(true), v.undisputed(), tt)
			}
		})
	}
}
