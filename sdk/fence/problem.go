package fence

import (
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/lockkeeper/lockkeeper/internal/text/safejson"
	"github.com/lockkeeper/lockkeeper/sdk"
)

// problemURN is the prefix of a problem's type, as in Lockkeeper's REST API. The problem's code follows it.
const problemURN = "urn:lockkeeper:problem:"

// headerFix says how to correct a missing or invalid header.
const headerFix = "acquire the lock, and send the token of the hold in the header " + Header + ", in decimal digits"

// A problem is the answer to a rejected request, in the format of RFC 9457. It has the same fields as the
// problems of Lockkeeper's REST API.
type problem struct {
	Type    string    `json:"type"`
	Title   string    `json:"title"`
	Status  int       `json:"status"`
	Code    string    `json:"code"`
	Detail  string    `json:"detail"`
	Field   string    `json:"field,omitempty"`
	Fix     string    `json:"fix,omitempty"`
	Name    string    `json:"name,omitempty"`
	Token   sdk.Token `json:"token,omitempty"`
	Highest sdk.Token `json:"highest,omitempty"`
}

func tokenRequiredProblem() *problem {
	return &problem{
		Status: http.StatusPreconditionRequired, Code: "token_required", Title: "A fencing token is required",
		Detail: "the header " + Header + " is missing", Field: Header, Fix: headerFix,
	}
}

func badHeaderProblem(detail string) *problem {
	return &problem{
		Status: http.StatusBadRequest, Code: "bad_request", Title: "The request is not understood",
		Detail: "the header " + Header + " " + detail, Field: Header, Fix: headerFix,
	}
}

// badRequestProblem reports that there is no valid fence name for the request. err is the error of
// [Config].Name or an [*sdk.InputError] of the check.
func badRequestProblem(err error) *problem {
	return &problem{
		Status: http.StatusBadRequest, Code: "bad_request", Title: "The request is not understood",
		Detail: err.Error(),
	}
}

func staleTokenProblem(e *StaleError) *problem {
	return &problem{
		Status: http.StatusPreconditionFailed, Code: "stale_token", Title: "The fence has seen a higher token",
		Detail: e.Error(), Field: Header, Fix: "stop: the lock has been granted again after this token; acquire it again and start over",
		Name: e.Fence, Token: e.Token, Highest: e.Highest,
	}
}

// uncertainProblem reports that the check failed, but not why. The cause is in the log, for operators.
func uncertainProblem(name string, token sdk.Token) *problem {
	return &problem{
		Status: http.StatusServiceUnavailable, Code: "uncertain", Title: "The token could not be checked",
		Detail: fmt.Sprintf("it is unknown whether token %d is stale for fence %q; the request was not processed", token, name),
		Fix:    "send the same request again", Name: name, Token: token,
	}
}

// tooManyFencesProblem reports that a [Local] is full. Only the owner of the HTTP service can fix that.
func tooManyFencesProblem(name string, token sdk.Token) *problem {
	return &problem{
		Status: http.StatusInsufficientStorage, Code: "too_many_fences", Title: "The service has no room for another fence",
		Detail: fmt.Sprintf("the service cannot check tokens for the new fence %q; the request was not processed", name),
		Fix:    "in the service, set LocalConfig.Store without MaxNames, or raise LocalConfig.MaxNames", Name: name, Token: token,
	}
}

// write sends the problem. It ignores write errors: they mean that the client has disconnected.
func (p *problem) write(w http.ResponseWriter) {
	p.Type = problemURN + p.Code
	body, err := json.Marshal(p)
	if err != nil { // cannot happen: all fields are texts and numbers
		http.Error(w, p.Title, p.Status)
		return
	}
	body = safejson.Escape(body)
	h := w.Header()
	h.Set("Content-Type", "application/problem+json")
	h.Set("Cache-Control", "no-store")
	if p.Status == http.StatusServiceUnavailable {
		h.Set("Retry-After", "1")
	}
	w.WriteHeader(p.Status)
	_, _ = w.Write(append(body, '\n'))
}
