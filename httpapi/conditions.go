package httpapi

import (
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// conditionPattern matches a condition's name and the first word of its value, in a form or in JSON, even if that is
// nested or invalid.
var conditionPattern = regexp.MustCompile(
	`(?i)(?:^|[{,&])[\s"']*(?:if[_-]?)?(token|lock|version|consistency|min_revision)["']?\s*[:=][\s"']*(\w*)`)

// checkIgnoredBody is for routes that read only the query q. It rejects a body with one of the route's conditions, unless q
// has that condition too. Other bodies pass, because programs rely on that.
func (c *call) checkIgnoredBody(q url.Values, conditions ...string) error {
	for _, found := range conditionPattern.FindAllSubmatch(c.body, -1) {
		name, value := strings.ToLower(string(found[1])), string(found[2])
		if name == "token" {
			name = paramIfToken
		}
		inQuery := q.Has(name) && (name == paramLock || q.Get(name) == value) // a lock's name is more than a word
		if !inQuery && slices.Contains(conditions, name) {
			return badInput(name, "is in the body, which this request does not read", "move it to the query")
		}
	}
	return nil
}

// checkConditionHeaders rejects a write with a conditional header that its route would ignore. Only accounts have ETags.
func (c *call) checkConditionHeaders() error {
	if c.route.method == http.MethodGet || strings.HasPrefix(c.route.pattern, "/v1/accounts/") {
		return nil
	}
	for _, header := range [...]string{"If-Match", "If-None-Match"} {
		value := c.r.Header.Get(header)
		if value == "" || value == "*" && c.route.method != http.MethodPut { // only PUT both creates and overwrites
			continue
		}
		return badInput(header, "is only for accounts", "put the condition into the query: version=3 or version=none for data, token for a hold")
	}
	return nil
}
