// Package redact removes credentials from messages. Users put secrets where a file's name, an address or an account
// belongs, and errors quote such input.
package redact

import (
	"io"
	"regexp"
	"strings"
)

// credentials match the texts that have the form of a credential, also if a message has cut off their end. The groups
// match the text around the credential, which stays.
var credentials = []*regexp.Regexp{
	regexp.MustCompile(`(lk_[\w.-]+?_)(?:[A-Z2-7]{16,}|[a-z2-7]{52})`),                 // the secret of an account
	regexp.MustCompile(`()\beyJ[\w-]{10,}\.[\w.-]*`),                                   // a JWT
	regexp.MustCompile(`()-----BEGIN [A-Z ]*PRIVATE KEY-----(?:[\w\s+/=:,-]|\\[nr])*`), // a key in PEM
	regexp.MustCompile(`()\bLS0tLS1CRUdJTi[\w+/=]+`),                                   // PEM in Base64, as in a Secret of Kubernetes
	regexp.MustCompile(`(\w:)[A-Za-z0-9+/]{27}=`),                                      // the digest of a ZooKeeper user
	regexp.MustCompile(`(://[^\s/:"]*:)(?:[^\s/"]|\\")+(@)`),                           // the password in a URL
}

// Text returns text with "[hidden]" in place of each credential.
func Text(text string) string {
	// Members call Text for each rejected request, and these signs are faster to find.
	if !strings.Contains(text, "lk_") && !strings.Contains(text, "eyJ") && !strings.Contains(text, "PRIVATE KEY") &&
		!strings.Contains(text, "LS0t") && !strings.ContainsAny(text, "=@") {
		return text
	}
	for _, c := range credentials {
		text = c.ReplaceAllString(text, "${1}[hidden]${2}")
	}
	return text
}

// A Writer passes each write through [Text]. One write must have a whole message, as those of package slog do.
type Writer struct{ W io.Writer }

func (w Writer) Write(p []byte) (int, error) {
	if _, err := io.WriteString(w.W, Text(string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}
