package notice

import "fmt"

// issuerFailures is the number of consecutive failed fetches from which a member that still has keys reports its issuer.
const issuerFailures = 3

// An Issuer describes a member's last fetches of keys from the issuer of JWTs.
type Issuer struct {
	URL      string
	Problem  string // why the last fetch has returned no usable key; empty: it has returned one
	Failures int    // number of consecutive fetches that have failed
	HasKeys  bool
}

func issuerFailed(m *Measurements) []Notice {
	i := &m.Issuer
	if i.Problem == "" || i.HasKeys && i.Failures < issuerFailures {
		return nil
	}
	effect := "It accepts no JWT."
	if i.HasKeys {
		effect = "It keeps the keys that it knows, and learns of no new or withdrawn key."
	}
	return []Notice{{
		Kind: IssuerFailed,
		Text: fmt.Sprintf("%s gets no keys from %s, the issuer of JWTs: %.400s. %s", m.Member, i.URL, i.Problem, effect),
		Fix:  fmt.Sprintf("Check the issuer, the network from %s to it, and --oidc-issuer, --oidc-ca-file and --oidc-token-file.", m.Member),
	}}
}
