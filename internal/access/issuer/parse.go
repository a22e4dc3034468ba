package issuer

import (
	"cmp"
	"context"
	"crypto"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/go-jose/go-jose/v4"
	strictjson "github.com/go-jose/go-jose/v4/json"

	"github.com/lockkeeper/lockkeeper/internal/access"
)

// maxDropped limits the dropped keys that a keySet remembers, and so the log messages of one fetch.
const maxDropped = 10

// A droppedKey is a published key that may be for signatures, but that the member cannot use.
type droppedKey struct {
	id, reason  string
	unsupported bool // its type or curve is unknown here, which is no fault of the issuer
}

// parseKeys returns the keys for signatures in a JSON Web Key Set. It drops those that it cannot use. The set may be
// empty, because an issuer can withdraw its only key. It returns an error only if the text is no key set.
func parseKeys(text []byte) (*keySet, error) {
	var set struct {
		Keys json.RawMessage `json:"keys"` // issuers that are written in Go send null for an empty list
	}
	if err := json.Unmarshal(text, &set); err != nil {
		return nil, fmt.Errorf("the keys are not valid: %w", err)
	}
	var list []json.RawMessage
	if json.Unmarshal(set.Keys, &list) != nil {
		return nil, errors.New("the response has no keys: it lacks the list \"keys\"")
	}
	s := &keySet{text: text, byID: map[string][]crypto.PublicKey{}, verified: map[[sha256.Size]byte]*access.VerifiedJWT{}}
	for _, raw := range list {
		key, err := parseKey(raw)
		if err != nil {
			s.drop(raw, err)
			continue
		}
		if key.Use == "enc" {
			continue
		}
		s.byID[""] = append(s.byID[""], key.Key)
		if key.KeyID != "" {
			s.byID[key.KeyID] = append(s.byID[key.KeyID], key.Key)
		}
	}
	// Some issuers change the order with each response, and the log should not repeat itself.
	slices.SortFunc(s.dropped, func(a, b droppedKey) int { return cmp.Or(cmp.Compare(a.id, b.id), cmp.Compare(a.reason, b.reason)) })
	s.dropped = slices.Clone(s.dropped[:min(len(s.dropped), maxDropped)])
	return s, nil
}

// checkUsable returns an error if the set has no key.
func (s *keySet) checkUsable() error {
	if len(s.byID) > 0 {
		return nil
	}
	problem := "the issuer has no keys for signatures"
	for _, key := range s.dropped {
		problem += fmt.Sprintf("; the key %q is dropped: %s", key.id, key.reason)
	}
	return errors.New(problem)
}

// parseKey parses a public JSON Web Key. It ignores the key's certificate: trust in the key comes from the TLS connection
// to the issuer, and Go rejects some certificates that issuers publish, such as those with a negative serial number.
func parseKey(raw json.RawMessage) (key jose.JSONWebKey, err error) {
	var fields map[string]json.RawMessage
	if err := strictjson.Unmarshal(raw, &fields); err != nil { // unlike encoding/json, it rejects a field that is given twice
		return key, err
	}
	for _, name := range []string{"x5c", "x5t", "x5t#S256", "x5u"} {
		delete(fields, name)
	}
	if raw, err = json.Marshal(fields); err != nil {
		return key, err
	}
	if err := key.UnmarshalJSON(raw); err != nil {
		return key, err
	}
	if !key.IsPublic() {
		return key, errors.New("it is a private or symmetric key, with which anyone could sign")
	}
	return key, nil
}

// drop records why a key cannot be used, unless it is meant for encryption.
func (s *keySet) drop(raw json.RawMessage, reason error) {
	var key struct {
		ID         string   `json:"kid"`
		Use        string   `json:"use"`
		Operations []string `json:"key_ops"`
	}
	_ = json.Unmarshal(raw, &key) // a malformed field stays empty
	if key.Use == "enc" || len(key.Operations) > 0 && !slices.Contains(key.Operations, "verify") {
		return
	}
	s.dropped = append(s.dropped, droppedKey{shortID(key.ID), fmt.Sprintf("%.200v", reason), errors.Is(reason, jose.ErrUnsupportedKeyType)})
}

func (s *keySet) hasDropped(id string) bool {
	return slices.ContainsFunc(s.dropped, func(key droppedKey) bool { return key.id == shortID(id) })
}

func shortID(id string) string { return fmt.Sprintf("%.100s", id) }

// logDropped logs the dropped keys of a fetch, except those that were known before it.
func (i *Issuer) logDropped(fetched, known *keySet) {
	for _, key := range fetched.dropped {
		if slices.Contains(known.dropped, key) {
			continue
		}
		level := slog.LevelWarn
		if key.unsupported {
			level = slog.LevelInfo
		}
		i.cfg.Logger.Log(context.Background(), level, "a key of the issuer is dropped; JWTs that it has signed are rejected",
			"issuer", i.cfg.URL, "kid", key.id, "reason", key.reason)
	}
}
