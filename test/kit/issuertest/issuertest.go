// Package issuertest runs an OpenID Connect issuer for tests.
package issuertest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"encoding/pem"
	"maps"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
)

// An Issuer publishes its keys, and signs JWTs. Its methods are safe for concurrent use.
type Issuer struct {
	*httptest.Server

	mu      sync.Mutex
	key     jose.JSONWebKey  // the current one
	keys    []any            // published
	instead http.HandlerFunc // nil: the issuer answers
	fetches int              // of the keys
}

// Start starts an issuer with one key. It stops at the end of the test.
func Start(tb testing.TB) *Issuer {
	tb.Helper()
	i := &Issuer{}
	i.Rotate(tb, "first")
	mux := http.NewServeMux()
	mux.HandleFunc("/.well-known/openid-configuration", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(map[string]string{"issuer": i.URL, "jwks_uri": i.URL + "/keys"})
	})
	mux.HandleFunc("/keys", func(w http.ResponseWriter, _ *http.Request) {
		i.mu.Lock()
		defer i.mu.Unlock()
		i.fetches++
		_ = json.NewEncoder(w).Encode(map[string]any{"keys": i.keys})
	})
	i.Server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		i.mu.Lock()
		instead := i.instead
		i.mu.Unlock()
		if instead != nil {
			instead(w, r)
			return
		}
		mux.ServeHTTP(w, r)
	}))
	tb.Cleanup(i.Close)
	return i
}

// Instead makes h answer all requests in place of the issuer; nil ends that.
func (i *Issuer) Instead(h http.HandlerFunc) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.instead = h
}

// CA returns the CA of the issuer's certificate in PEM format.
func (i *Issuer) CA() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: i.Certificate().Raw})
}

// Rotate replaces the issuer's key. If id is empty, the new key has no id.
func (i *Issuer) Rotate(tb testing.TB, id string) {
	tb.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		tb.Fatal(err)
	}
	i.Use(jose.JSONWebKey{Key: private, KeyID: id, Algorithm: string(jose.ES256), Use: "sig"})
}

// Use makes the issuer sign with key, and replaces the published keys with key's public part and the keys in others.
func (i *Issuer) Use(key jose.JSONWebKey, others ...any) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.key, i.keys = key, append(others, key.Public())
}

// Fetches returns how many times the keys were read.
func (i *Issuer) Fetches() int {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.fetches
}

// Sign returns a JWT with these claims. Unless they say otherwise, the JWT is for the audience lockkeeper, and
// expires in an hour. A claim that is nil is left out.
func (i *Issuer) Sign(tb testing.TB, claims map[string]any) string {
	tb.Helper()
	all := map[string]any{"iss": i.URL, "aud": []string{"lockkeeper"}, "exp": time.Now().Add(time.Hour).Unix()}
	maps.Copy(all, claims)
	maps.DeleteFunc(all, func(_ string, v any) bool { return v == nil })
	payload, err := json.Marshal(all)
	if err != nil {
		tb.Fatal(err)
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	return SignWith(tb, i.key, payload)
}

// SignWith returns a JWT with any payload, signed with the private key and the algorithm that the key names.
func SignWith(tb testing.TB, key jose.JSONWebKey, payload []byte) string {
	tb.Helper()
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.SignatureAlgorithm(key.Algorithm), Key: key}, nil)
	if err != nil {
		tb.Fatal(err)
	}
	signed, err := signer.Sign(payload)
	if err != nil {
		tb.Fatal(err)
	}
	text, err := signed.CompactSerialize()
	if err != nil {
		tb.Fatal(err)
	}
	return text
}
