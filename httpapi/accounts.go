package httpapi

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/znode"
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
}

type secretBody struct {
	ID      string    `json:"id"` // the beginning of the secret's hash
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires,omitzero"`
}

func newAccountBody(a *znode.Account) accountBody {
	body := accountBody{Account: a.Name, Role: a.Role, Names: a.Names, Certificates: a.Certificates, Claims: a.Claims, Note: a.Note}
	for _, s := range a.Secrets {
		body.Secrets = append(body.Secrets, secretBody{ID: s.SHA256[:min(8, len(s.SHA256))], Created: s.Created, Expires: s.Expires})
	}
	return body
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
	return c.sendJSON(newAccountBody(a), c.api.cfg.Revision())
}

func (c *call) putAccount() error {
	a := znode.Account{Name: c.param}
	if err := c.decodeFields(map[string]any{
		"role": &a.Role, "names": &a.Names, "certificates": &a.Certificates, "claims": &a.Claims, "note": &a.Note,
	}); err != nil {
		return err
	}
	changed, err := c.api.cfg.AccountManager.Set(c.requestContext(), a)
	if err != nil {
		return err
	}
	return c.sendJSON(newAccountBody(changed), c.api.cfg.Revision())
}

func (c *call) removeAccount() error {
	if err := c.noFields(); err != nil {
		return err
	}
	if err := c.api.cfg.AccountManager.Remove(c.requestContext(), c.param); err != nil {
		return err
	}
	o := c.beginObject()
	o.str("account", c.param)
	o.str("state", "removed")
	return c.ok(c.api.cfg.Revision())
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
	secret, a, err := c.api.cfg.AccountManager.AddSecret(c.requestContext(), c.param, time.Duration(grace), time.Duration(expires))
	if err != nil {
		return err
	}
	c.w.Header().Set("Cache-Control", "no-store")
	return c.sendJSON(struct {
		Secret string `json:"secret"`
		accountBody
	}{secret, newAccountBody(a)}, c.api.cfg.Revision())
}

// decodeFields decodes the fields of the request's JSON body, if it has one.
func (c *call) decodeFields(targets map[string]any) error {
	if _, err := c.query(); err != nil || len(c.body) == 0 {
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
			return badInput(key, "is null", "leave it out")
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
