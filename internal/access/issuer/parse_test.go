package issuer

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/go-jose/go-jose/v4"

	"github.com/lockkeeper/lockkeeper/test/kit/issuertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func newKey(t *testing.T, id string) jose.JSONWebKey {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return jose.JSONWebKey{Key: private, KeyID: id, Algorithm: "ES256"}
}

// withFields returns the JSON of a key, in which fields replace or add to its own.
func withFields(t *testing.T, key jose.JSONWebKey, fields map[string]any) json.RawMessage {
	t.Helper()
	text, err := key.MarshalJSON()
	if err != nil {
		t.Fatal(err)
	}
	var all map[string]any
	if err := json.Unmarshal(text, &all); err != nil {
		t.Fatal(err)
	}
	maps.Copy(all, fields)
	if text, err = json.Marshal(all); err != nil {
		t.Fatal(err)
	}
	return text
}

func TestOnlyTheKeyItselfDecidesWhetherItIsUsed(t *testing.T) {
	key := newKey(t, "key")
	certificate := map[string]any{"x5c": []string{"AAAA"}, "x5t": "%", "x5t#S256": "AA", "x5u": "%"}
	public := func(fields map[string]any) json.RawMessage { return withFields(t, key.Public(), fields) }
	for _, tc := range []struct {
		name     string
		key      json.RawMessage
		accepted bool
		level    string // of the log's only message; empty: none
		reason   string
	}{
		{"the certificate cannot be parsed", public(certificate), true, "", ""},
		{"the key is private", withFields(t, key, certificate), false, "WARN", "private"},
		{"the point is not on the curve", public(map[string]any{"y": strings.Repeat("A", 43)}), false, "WARN", "curve"},
		{"a field is given twice", append([]byte(`{"use":"enc",`), public(map[string]any{"use": "sig"})[1:]...), false, "WARN", "duplicate"},
		{"the curve is unknown", public(map[string]any{"crv": "secp256k1"}), false, "INFO", "unsupported"},
		{"the key is for encryption", public(map[string]any{"use": "enc"}), false, "", ""},
		{"an unknown key is for encryption", public(map[string]any{"use": "enc", "crv": "X25519"}), false, "", ""},
		{"an unknown key does not verify", public(map[string]any{"key_ops": []string{"deriveKey"}, "crv": "X25519"}), false, "", ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var log quorumtest.LogBuffer
			s := issuertest.Start(t)
			s.Use(key)
			jwt := s.Sign(t, nil)
			s.Use(newKey(t, "other"), tc.key)
			i := start(t, s, func(i *Issuer) { i.cfg.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
			switch {
			case tc.accepted:
				waitFor(t, i, jwt)
			case tc.level == "":
				wantRefused(t, i, jwt, `no key with the id "key"`)
			default:
				wantRefused(t, i, jwt, `cannot use the key "key"`, "log")
			}
			for _, id := range []string{"second", "third"} { // further fetches, of changed sets
				s.Use(newKey(t, id), tc.key)
				waitFor(t, i, s.Sign(t, nil))
			}
			got := log.String()
			if tc.level == "" && got != "" {
				t.Errorf("the log has %s; want nothing", got)
			}
			if tc.level != "" && (strings.Count(got, "\n") != 1 || !strings.Contains(got, tc.level) || !strings.Contains(got, tc.reason)) {
				t.Errorf("the log has %s; want one message of the level %s with %q", got, tc.level, tc.reason)
			}
		})
	}
}

// The error is the text of a notice, which members send to each other whenever it changes.
func TestErrorWithoutUsableKeysIsShortAndIndependentOfTheirOrder(t *testing.T) {
	var keys, texts []string
	for i := range 1000 {
		keys = append(keys, fmt.Sprintf(`{"kty":"RSA","kid":"%d"}`, i))
	}
	for range 2 {
		set, err := parseKeys([]byte(`{"keys":[` + strings.Join(keys, ",") + `]}`))
		if err != nil {
			t.Fatal(err)
		}
		texts = append(texts, fmt.Sprint(set.checkUsable()))
		slices.Reverse(keys)
	}
	if texts[0] != texts[1] || strings.Count(texts[0], "missing n/e") != maxDropped {
		t.Errorf("the errors are %q; want the same %d reasons", texts, maxDropped)
	}
}
