package access_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// A payload is a Verifier that accepts every JWT until expires, with the claims in it.
type payload struct {
	json    string
	expires time.Time
}

func (p payload) Verify(context.Context, string) (*access.VerifiedJWT, error) {
	claims, err := access.ParseClaims([]byte(p.json))
	if err != nil {
		return nil, &access.AuthError{Problem: err.Error()}
	}
	return &access.VerifiedJWT{Claims: claims, Expires: p.expires}, nil
}

// newTree returns a tree with accounts, which are given as name and JSON.
func newTree(tb testing.TB, accounts ...string) *znode.Tree {
	tb.Helper()
	t := znode.NewTree()
	t.LoadNode(znode.AccountsPath, znode.Content{})
	for pair := range slices.Chunk(accounts, 2) {
		t.LoadNode(znode.AccountsPath+"/"+pair[0], znode.Content{Data: []byte(pair[1]), ACL: []znode.ACL{{Perms: znode.PermAll, Scheme: "super"}}})
	}
	if err := t.Finish(); err != nil {
		tb.Fatal(err)
	}
	return t
}

var accountsOnly = access.Policy{RequireAccount: true}

func TestClaimsProveAccounts(t *testing.T) {
	tree := newTree(t,
		"billing", `{"role":"user","names":["orders"],"claims":["sub=system:serviceaccount:billing:worker"]}`,
		"oncall", `{"role":"operator","names":["*"],"claims":["groups=oncall","email=ann@example.com"]}`,
		"other", `{"role":"admin","claims":["sub=system:serviceaccount:other:worker","groups","=oncall","groups="]}`,
		"main", `{"role":"user","names":["deploy"],"required_claims":["repository=acme/app","ref=refs/heads/main"]}`,
		"nested", `{"role":"user","names":["pods"],"claims":["kubernetes.io.namespace=billing","realm_access.roles=locks"]}`,
		"scoped", `{"role":"viewer","names":["*"],"claims":["scope=locks","scp=locks","scope=read write"]}`,
		"typed", `{"role":"viewer","names":["*"],"claims":["email_verified=true","employee=9007199254740993","query=a=b"]}`,
	)
	for _, tc := range []struct {
		name, payload string
		want          []string
	}{
		{"subject", `{"sub":"system:serviceaccount:billing:worker"}`, []string{"billing"}},
		{"element of a list", `{"sub":"ann","groups":["dev","oncall"]}`, []string{"oncall"}},
		{"several accounts", `{"sub":"system:serviceaccount:billing:worker","groups":"oncall"}`, []string{"billing", "oncall"}},
		{"all required claims", `{"repository":"acme/app","ref":"refs/heads/main"}`, []string{"main"}},
		{"one of the required claims", `{"repository":"other/app","ref":"refs/heads/main"}`, nil},
		{"field of an object with a dot", `{"kubernetes.io":{"namespace":"billing"}}`, []string{"nested"}},
		{"list in an object", `{"realm_access":{"roles":["mail","locks"]}}`, []string{"nested"}},
		{"true", `{"email_verified":true}`, []string{"typed"}},
		{"large number", `{"employee":9007199254740993}`, []string{"typed"}},
		{"value with an equals sign", `{"query":"a=b"}`, []string{"typed"}},
		{"one of several scopes", `{"scope":"profile locks"}`, []string{"scoped"}},
		{"one of Microsoft's scopes", `{"scp":"locks profile"}`, []string{"scoped"}},
		{"all scopes together", `{"scope":"read write"}`, []string{"scoped"}},
		{"part of a scope", `{"scope":"profile locks:read"}`, nil},
		{"word of another claim", `{"groups":"not oncall"}`, nil},
		{"another subject", `{"sub":"system:serviceaccount:billing:worker2"}`, nil},
		{"value of another claim", `{"sub":"oncall"}`, nil},
		{"another case", `{"Groups":["oncall"]}`, nil},
		{"nested", `{"groups":[["oncall"],{"a":"oncall"},null],"a":{"groups":"oncall"}}`, nil},
		{"no claims", `{}`, nil},
	} {
		t.Run(tc.name, func(t *testing.T) {
			accounts := access.NewAccounts(func(fn func(*znode.Tree, int64)) { fn(tree, 1) }).WithVerifier(payload{tc.payload, time.Now().Add(time.Hour)})
			c, err := accounts.Identify(t.Context(), accountsOnly, nil, "Bearer a.b.c")
			if tc.want == nil {
				if !errors.Is(err, access.ErrUnauthenticated) {
					t.Errorf("Identify() = %v, %v; want ErrUnauthenticated", c, err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(tc.want, c.Accounts); diff != "" || c.Proof != access.JWT || len(c.Credentials) != len(tc.want) {
				t.Errorf("accounts (-want +got):\n%s; proof %s, credentials %v", diff, c.Proof, c.Credentials)
			}
		})
	}
}

func TestOpenConnectionsLoseTheirJWT(t *testing.T) {
	const billing = `{"role":"user","names":["orders"],"claims":["sub=worker"]}`
	for _, tc := range []struct {
		name    string
		expires time.Duration
		later   *znode.Tree
		want    bool
	}{
		{"unchanged", time.Hour, newTree(t, "billing", billing), true},
		{"account with other names", time.Hour, newTree(t, "billing", strings.Replace(billing, "orders", "stock", 1)), true},
		{"expired", -time.Second, newTree(t, "billing", billing), false},
		{"claim removed", time.Hour, newTree(t, "billing", `{"role":"user","names":["orders"],"claims":["sub=other"]}`), false},
		{"account removed", time.Hour, newTree(t), false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			tree := newTree(t, "billing", billing)
			accounts := access.NewAccounts(func(fn func(*znode.Tree, int64)) { fn(tree, 1) }).WithVerifier(payload{`{"sub":"worker"}`, time.Now().Add(tc.expires)})
			c, err := accounts.Identify(t.Context(), accountsOnly, nil, "Bearer a.b.c")
			if err != nil {
				t.Fatal(err)
			}
			if tree = tc.later; accounts.IsValid(c) != tc.want {
				t.Errorf("IsValid() = %v; want %v", !tc.want, tc.want)
			}
		})
	}
}

// Every header must get a client or an error that explains it without repeating the secret.
func FuzzAuthorization(f *testing.F) {
	for _, s := range []string{"", "Bearer", "bearer  a.b.c ", "Bearer lk_billing_X", "Bearer lk_a.b.c_X", "Basic YTpi", "Bearer lk__", "Bearer lk_\xff_x", "\x00 .."} {
		f.Add(s)
	}
	tree := newTree(f, "billing", `{"role":"user","names":["*"],"secrets":[{"sha256":"`+access.HashSecret("lk_billing_X")+`"}],"claims":["sub=worker"]}`)
	accounts := access.NewAccounts(func(fn func(*znode.Tree, int64)) { fn(tree, 1) })
	withJWTs := accounts.WithVerifier(payload{`{"sub":"worker"}`, time.Now().Add(time.Hour)})
	f.Fuzz(func(t *testing.T, header string) {
		scheme, text, _ := strings.Cut(header, " ")
		text = strings.TrimSpace(text)
		isSecret, isJWT := text == "lk_billing_X", !strings.HasPrefix(text, "lk_") && strings.Count(text, ".") == 2
		for _, a := range []*access.Accounts{accounts, withJWTs} {
			c, err := a.Identify(t.Context(), accountsOnly, nil, header)
			if valid := strings.EqualFold(scheme, "Bearer") && (isSecret || isJWT && a == withJWTs); (err == nil) != valid || (c != nil) != valid {
				t.Fatalf("Identify(%q) = %v, %v; want a client: %v", header, c, err, valid)
			}
			if e, ok := errors.AsType[*access.AuthError](err); err != nil && (!ok || e.Problem == "" || e.Fix == "" || len(text) > 20 && strings.Contains(e.Problem+e.Fix, text)) {
				t.Errorf("Identify(%q): %#v; want an explanation without the secret", header, err)
			}
		}
	})
}

// Clients log the member's errors, so a secret without "Bearer" must not be in them.
func TestSecretWithoutBearerIsNotRepeated(t *testing.T) {
	const secret = "lk_billing_7QMZ"
	tree := newTree(t)
	accounts := access.NewAccounts(func(fn func(*znode.Tree, int64)) { fn(tree, 1) })
	if _, err := accounts.Identify(t.Context(), accountsOnly, nil, secret); err == nil || strings.Contains(err.Error(), secret) {
		t.Errorf("the error is %v; want one without the secret", err)
	}
}

// Claims must be those of the payload: each value can be found again in it.
func FuzzParseClaims(f *testing.F) {
	for _, s := range []string{`{"sub":"a","groups":["b",1,true,null,{}]}`, `null`, `[]`, `{"exp":1e999}`, `{"a":1,"a":2}`, `{"":""}`, "{\"\xff\":\"\xff\"}", `{"a":[[]]}`} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, payload []byte) {
		claims, err := access.ParseClaims(payload)
		if err != nil && claims != nil {
			t.Errorf("ParseClaims(%q) = %v, %v; want no claims with an error", payload, claims, err)
		}
		for name, values := range claims {
			tree := newTree(t, "a", `{"role":"viewer","names":["*"]}`)
			tree.Accounts()["a"].Claims = []string{name + "=" + values[0]}
			accounts := access.NewAccounts(func(fn func(*znode.Tree, int64)) { fn(tree, 1) }).WithVerifier(payloadOf(claims))
			if _, err := accounts.Identify(t.Context(), accountsOnly, nil, "Bearer a.b.c"); err != nil && !strings.Contains(name, "=") {
				t.Errorf("an account with the claim %q=%q does not match %q: %v", name, values[0], payload, err)
			}
		}
	})
}

// payloadOf is a Verifier that returns its own claims.
type payloadOf access.Claims

func (p payloadOf) Verify(context.Context, string) (*access.VerifiedJWT, error) {
	return &access.VerifiedJWT{Claims: access.Claims(p)}, nil
}
