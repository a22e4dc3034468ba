package znode

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestExpandACL(t *testing.T) {
	ann := Credential{"digest", "ann:hash"}
	bob := Credential{"digest", "bob:hash"}
	auth := []Credential{{"ip", "192.0.2.1"}, ann, {"super", ""}, bob}
	tests := []struct {
		name string // for the numbers, see testTree
		list []ACL
		auth []Credential
		want []ACL // nil: the list is invalid
	}{
		{"open", OpenACL, nil, OpenACL},
		{"35 null", nil, nil, nil},
		{"35 empty", []ACL{}, nil, nil},
		{"world has no id but anyone", []ACL{{PermAll, "world", "me"}}, nil, nil},
		{"35 unknown scheme", []ACL{{PermAll, "foo", "bar"}}, nil, nil},
		{"super", []ACL{{PermAll, "super", "x:y"}}, auth, nil},
		{
			"duplicates are removed, the order stays",
			[]ACL{{1, "digest", "b:c"}, {PermAll, "world", "anyone"}, {1, "digest", "b:c"}, {2, "digest", "b:c"}},
			nil,
			[]ACL{{1, "digest", "b:c"}, {PermAll, "world", "anyone"}, {2, "digest", "b:c"}},
		},
		{"duplicates of the open ACL", []ACL{OpenACL[0], OpenACL[0]}, nil, OpenACL},
		{
			"108 auth becomes the digest identities",
			[]ACL{{3, "auth", "ignored"}},
			auth,
			[]ACL{{3, "digest", "ann:hash"}, {3, "digest", "bob:hash"}},
		},
		{
			"108 auth becomes the certificate and the account",
			[]ACL{{3, "auth", ""}},
			[]Credential{{"ip", "192.0.2.1"}, {RoleScheme, "none"}, {"x509", "CN=a"}, {AccountScheme, "billing"}},
			[]ACL{{3, "x509", "CN=a"}, {3, AccountScheme, "billing"}},
		},
		{"35 auth without a digest identity", []ACL{{PermAll, "auth", ""}}, []Credential{{"ip", "10.0.0.1"}}, nil},
		{"one invalid entry rejects the list", []ACL{OpenACL[0], {1, "digest", "x"}}, nil, nil},
		{"permission bits are not validated", []ACL{{1 << 20, "world", "anyone"}}, nil, []ACL{{1 << 20, "world", "anyone"}}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			got, ok := expandACL(test.list, test.auth)
			if ok != (test.want != nil) {
				t.Fatalf("expandACL(%v) accepts it: %v; want %v", test.list, ok, !ok)
			}
			if diff := cmp.Diff(test.want, got); ok && diff != "" {
				t.Errorf("expandACL(%v) (-want +got):\n%s", test.list, diff)
			}
		})
	}
}

func TestValidID(t *testing.T) {
	tests := []struct {
		name, scheme, id string
		ok               bool
	}{
		{"digest", "digest", "ann:hash=", true},
		{"digest without user", "digest", ":hash", true},
		{"digest with trailing colon", "digest", "a:b:", true},
		{"digest without hash", "digest", "a:", false},
		{"digest with three parts", "digest", "a:b:c", false},
		{"digest without colon", "digest", "a", false},
		{"empty digest", "digest", "", false},
		{"IPv4", "ip", "10.1.2.3", true},
		{"IPv4 network", "ip", "10.1.0.0/16", true},
		{"all IPv4 addresses", "ip", "0.0.0.0/0", true},
		{"IPv4 with too many bits", "ip", "10.1.0.0/33", false},
		{"IPv4 with signed bits", "ip", "10.1.0.0/+8", false},
		{"IPv4 with a slash but no bits", "ip", "10.1.0.0/", false},
		{"IPv6", "ip", "2001:db8:0:0:0:0:0:1", true},
		{"IPv6 network", "ip", "2001:db8:0:0:0:0:0:0/32", true},
		{"host name", "ip", "localhost", false},
		{"zone", "ip", "fe80::1%eth0", false},
		{"x509", "x509", "CN=ann", true},
		{"x509 with several attributes", "x509", `CN=ann\, bob+UID=7,O="a,b",1.2.3=#0c0178`, true},
		{"x509 without attribute", "x509", "ann", false},
		{"x509 with an unknown attribute", "x509", "foo=ann", false},
		{"x509 with an empty part", "x509", "CN=ann,,O=acme", false},
		{"account", "account", "billing", true},
		{"empty account", "account", "", false},
		{"role, which only members give", "role", "admin", false},
		{"super, which needs no entry", "super", "", false},
		{"sasl, which no connection can prove", "sasl", "ann", false},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			if ok := validID(test.scheme, test.id); ok != test.ok {
				t.Errorf("validID(%q, %q) = %v; want %v", test.scheme, test.id, ok, test.ok)
			}
		})
	}
}

func TestPermits(t *testing.T) {
	ann, bob := Credential{"digest", "ann:1"}, Credential{"digest", "bob:2"}
	tests := []struct {
		name string // for the numbers, see testTree
		list []ACL
		auth []Credential
		perm Perm
		want bool
	}{
		{"empty list", nil, nil, PermAdmin, true},
		{"world", OpenACL, nil, PermAdmin, true},
		{"world without the permission", readACL, nil, PermWrite, false},
		{"107 only the granted permissions", []ACL{{PermWrite, "digest", "ann:1"}}, []Credential{ann}, PermRead, false},
		{"identity", []ACL{{PermRead, "digest", "ann:1"}}, []Credential{ann}, PermRead, true},
		{"other identity", []ACL{{PermRead, "digest", "ann:1"}}, []Credential{bob}, PermRead, false},
		{"second identity", []ACL{{PermRead, "digest", "ann:1"}}, []Credential{bob, ann}, PermRead, true},
		{"same id in another scheme", []ACL{{PermRead, "digest", "ann:1"}}, []Credential{{"sasl", "ann:1"}}, PermRead, false},
		{"109 super", readACL, []Credential{{"super", ""}}, PermAdmin, true},
		{"one of two permissions is enough", readACL, nil, PermRead | PermAdmin, true},
		{"ip", []ACL{{PermRead, "ip", "10.1.2.3"}}, []Credential{{"ip", "10.1.2.3"}}, PermRead, true},
		{"107 address in the network", []ACL{{PermRead, "ip", "10.1.0.0/16"}}, []Credential{{"ip", "10.1.2.3"}}, PermRead, true},
		{"network given by one of its addresses", []ACL{{PermRead, "ip", "10.1.7.7/16"}}, []Credential{{"ip", "10.1.2.3"}}, PermRead, true},
		{"address outside the network", []ACL{{PermRead, "ip", "10.1.0.0/16"}}, []Credential{{"ip", "10.2.2.3"}}, PermRead, false},
		{"an IPv4 network has no IPv6 address", []ACL{{PermRead, "ip", "0.0.0.0/0"}}, []Credential{{"ip", "2001:db8::1"}}, PermRead, false},
		{"malformed credential", []ACL{{PermRead, "ip", "0.0.0.0/0"}}, []Credential{{"ip", "?"}}, PermRead, false},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			if got := Permits(test.list, test.auth, test.perm); got != test.want {
				t.Errorf("Permits(%v, %v, %v) = %v; want %v", test.list, test.auth, test.perm, got, test.want)
			}
		})
	}
}

func TestMaskACL(t *testing.T) {
	list := []ACL{{PermAll, "digest", "ann:secret"}, OpenACL[0], {PermRead, "sasl", "a:b"}}
	want := []ACL{{PermAll, "digest", "ann:x"}, OpenACL[0], {PermRead, "sasl", "a:b"}}
	if diff := cmp.Diff(want, MaskACL(list)); diff != "" {
		t.Errorf("60 MaskACL (-want +got):\n%s", diff)
	}
	if list[0].ID != "ann:secret" {
		t.Error("MaskACL changed its argument")
	}
}
