package httpapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// An accountBody is an account as clients see it: with an id in place of each secret.
type accountBody struct {
	Account      string       `json:"account"`
	Role         znode.Role   `json:"role"`
	Names        []string     `json:"names,omitempty"`
	Secrets      []secretBody `json:"secrets,omitempty"`
	Certificates []string     `json:"certificates,omitempty"`
	Claims       []string     `json:"claims,omitempty"`
	Note         string       `json:"note,omitempty"`

	RequiredClaims []string `json:"required_claims,omitempty"`
	Version        int64    `json:"version"`
	Secret         string   `json:"secret,omitempty"` // only in the response that creates it
	Warning        string   `json:"warning,omitempty"`
}

type secretBody struct {
	ID      string    `json:"id"` // the beginning of the secret's hash
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires,omitzero"`
}

func newAccountBody(a *znode.Account) accountBody {
	body := accountBody{Account: a.Name, Role: a.Role, Names: a.Names, Certificates: a.Certificates, Claims: a.Claims, Note: a.Note}
	body.RequiredClaims, body.Version, body.Warning = a.RequiredClaims, a.Version, claimsWarning(a.Claims)
	for _, s := range a.Secrets {
		body.Secrets = append(body.Secrets, secretBody{ID: s.SHA256[:min(8, len(s.SHA256))], Created: s.Created, Expires: s.Expires})
	}
	return body
}

// claimsWarning returns a warning if claims have different names. Such a list often means that all are required.
func claimsWarning(claims []string) string {
	nameOf := func(claim string) string { name, _, _ := strings.Cut(claim, "="); return name }
	for _, claim := range claims {
		if nameOf(claim) != nameOf(claims[0]) {
			return fmt.Sprintf("each claim is enough alone, so every JWT with %q has this account; to require all claims, use required_claims (--required-claim)", claim)
		}
	}
	return ""
}

// sendAccount sends an account, and a new secret unless that is empty.
func (c *call) sendAccount(a *znode.Account, secret string) error {
	body := newAccountBody(a)
	body.Secret = secret
	c.w.Header().Set("ETag", fmt.Sprintf(`"%d"`, a.Version))
	c.w.Header().Set("Cache-Control", "no-store")
	return c.sendJSON(body, c.api.cfg.Revision())
}

// accountCondition returns the condition for a change of an account, from If-Match or If-None-Match.
func (c *call) accountCondition() (access.Condition, error) {
	match, noneMatch := strings.Join(c.r.Header.Values("If-Match"), ","), strings.Join(c.r.Header.Values("If-None-Match"), ",")
	switch {
	case match == "" && noneMatch == "":
		return access.Unconditional, nil
	case match == "" && noneMatch == "*":
		return access.Absent, nil
	case noneMatch != "":
		return 0, badInput("If-None-Match", "must be *, without If-Match", "send If-None-Match: * to create an account only if it does not exist")
	case match == "*":
		return access.Existing, nil
	}
	version, err := strconv.ParseInt(strings.Trim(strings.TrimPrefix(match, "W/"), `"`), 10, 64) // proxies that compress add W/
	if err != nil || version <= 0 {
		return 0, badInput("If-Match", "is not one version of an account", "send the header ETag of an earlier response")
	}
	return access.Condition(version), nil
}

func (c *call) listAccounts() error {
	if err := c.noFields(); err != nil {
		return err
	}
	list, err := c.api.cfg.AccountManager.List(c.requestContext())
	if err != nil {
		return err
	}
	bodies := make([]accountBody, len(list))
	for i, a := range list {
		bodies[i] = newAccountBody(a)
	}
	return c.sendJSON(struct {
		Accounts []accountBody `json:"accounts"`
		Revision int64         `json:"revision"`
	}{bodies, c.api.cfg.Revision()}, c.api.cfg.Revision())
}

func (c *call) getAccount() error {
	if err := c.noFields(); err != nil {
		return err
	}
	a, err := c.api.cfg.AccountManager.Get(c.requestContext(), c.param)
	if err != nil {
		return err
	}
	return c.sendAccount(a, "")
}

func (c *call) putAccount() error {
	a, withSecret := znode.Account{Name: c.param}, false
	if err := c.decodeFields(map[string]any{
		"role": &a.Role, "names": &a.Names, "certificates": &a.Certificates, "claims": &a.Claims, "required_claims": &a.RequiredClaims,
		"note": &a.Note, "new_secret": &withSecret,
	}); err != nil {
		return err
	}
	cond, err := c.accountCondition()
	if err != nil {
		return err
	}
	var changed *znode.Account
	var secret string
	if withSecret {
		secret, changed, err = c.api.cfg.AccountManager.SetWithSecret(c.requestContext(), a, cond)
	} else {
		changed, err = c.api.cfg.AccountManager.Set(c.requestContext(), a, cond)
	}
	if err != nil {
		return err
	}
	return c.sendAccount(changed, secret)
}

func (c *call) removeAccount() error {
	if err := c.noFields(); err != nil {
		return err
	}
	cond, err := c.accountCondition()
	if err != nil {
		return err
	}
	if err := c.api.cfg.AccountManager.Remove(c.requestContext(), c.param, cond); err != nil {
		return err
	}
	revision := c.api.cfg.Revision()
	return c.sendJSON(stateBody{Account: c.param, State: "removed", Revision: revision}, revision)
}

// defaultGrace is how long the earlier secrets of an account stay valid after a new one was made.
const defaultGrace = 24 * time.Hour

func (c *call) addSecret() error {
	grace, expires := Duration(defaultGrace), Duration(0)
	if err := c.decodeFields(map[string]any{"grace": &grace, "expires": &expires}); err != nil {
		return err
	}
	if grace < 0 {
		return badInput("grace", "is negative", "give a duration such as 24h, or 0s to end the earlier secrets now")
	}
	if expires < 0 {
		return badInput("expires", "is negative", "give a duration such as 720h, or leave it out for no limit")
	}
	cond, err := c.accountCondition()
	if err != nil {
		return err
	}
	secret, a, err := c.api.cfg.AccountManager.AddSecret(c.requestContext(), c.param, time.Duration(grace), time.Duration(expires), cond)
	if err != nil {
		return err
	}
	return c.sendAccount(a, secret)
}

// decodeFields decodes the fields of the request's JSON body, if it has one.
func (c *call) decodeFields(targets map[string]any) error {
	if _, err := c.query(); err != nil || isEmptyBody(c.body) {
		return err
	}
	seen := map[string]bool{}
	return eachField(c.body, func(key string, raw []byte) error {
		if seen[key] {
			return badInput(shorten(key), "is given twice", "give it once")
		}
		seen[key] = true
		into := targets[key]
		if into == nil {
			return unknownKey(key, "field", slices.Sorted(maps.Keys(targets)))
		}
		if string(raw) == "null" {
			return nullField(key)
		}
		if err := json.Unmarshal(raw, into); err != nil {
			if _, wrongType := errors.AsType[*json.UnmarshalTypeError](err); wrongType {
				return badInput(key, "has the wrong type", "send "+exampleOf(into))
			}
			return badInput(key, "cannot be used: "+err.Error(), "send another value")
		}
		return nil
	})
}

// exampleOf returns an example of the JSON that a field needs.
func exampleOf(field any) string {
	switch field.(type) {
	case *Duration:
		return `a duration such as "24h"`
	case *bool:
		return "true or false"
	case *[]string:
		return `a list such as ["orders"]`
	}
	return `a text such as "user"`
}

// whoAmI says which account the client has, and what it may do.
func (c *call) whoAmI() error {
	if err := c.noFields(); err != nil {
		return err
	}
	return c.sendJSON(c.api.cfg.Accounts.Describe(c.r.Context()), c.api.cfg.Revision())
}
