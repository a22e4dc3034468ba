package lock

import (
	"encoding/json"
	"testing"
)

func TestOwnerOf(t *testing.T) {
	for _, n := range []contenderData{
		{},
		{Protocol: "rest"},
		{Owner: "ann", Protocol: "rest"},
		{Owner: `a"\n`, Protocol: "rest"},
		{Owner: "a", Reason: `","door":"x"}`},
		{Owner: "ann", Protocol: "rest", Entries: []string{"a"}},
		{Reason: "why", Protocol: "stream"},
		{Owner: "<&>", Protocol: "rest"},
		{Owner: "ann", Metadata: map[string]string{"owner": "bob"}, Protocol: "rest"},
	} {
		data, err := n.encode()
		if err != nil {
			t.Fatal(err)
		}
		if got, want := string(ownerOf(data)), decodeContenderData(data).Owner; got != want || got != n.Owner {
			t.Errorf("ownerOf(%s) = %q; want %q", data, got, want)
		}
	}
	for _, data := range []string{"", `{"door":"}`, `{"door":""}`, `{"owner":"}`, `{"owner":""}`, "10.0.0.7", `{"owner":"x"`, `{"a":1}`, `{"owner":"x"}`, `{"owner":"x"}}`, `{"owner":"x",}`, `,"owner":"x"}`, `{"owner":1,"door":"x"}`, "\xff"} {
		if got, want := string(ownerOf([]byte(data))), decodeContenderData([]byte(data)).Owner; got != want {
			t.Errorf("ownerOf(%q) = %q; want %q", data, got, want)
		}
	}
}

// FuzzOwnerOf checks that ownerOf agrees with the JSON parser for data that Lockkeeper writes.
func FuzzOwnerOf(f *testing.F) {
	f.Add("ann", "why", "rest")
	f.Fuzz(func(t *testing.T, owner, reason, protocol string) {
		for _, c := range []contenderData{
			{Owner: owner, Reason: reason, Protocol: protocol},
			{Owner: owner, Reason: reason, Protocol: protocol, Metadata: map[string]string{"owner": reason}, Entries: []string{protocol}},
		} {
			data, err := json.Marshal(&c)
			if err != nil {
				t.Fatal(err)
			}
			if got, want := string(ownerOf(data)), decodeContenderData(data).Owner; got != want {
				t.Errorf("ownerOf(%s) = %q; want %q", data, got, want)
			}
		}
	})
}
