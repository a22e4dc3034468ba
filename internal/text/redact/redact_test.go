package redact

import (
	"fmt"
	"strings"
	"testing"
)

func TestText(t *testing.T) {
	random := strings.Repeat("QX7A", 13)
	key := "-----BEGIN EC PRIVATE KEY-----\nMHcCAQEE+/\nAwEH==\n-----END EC PRIVATE KEY-----\n"
	for text, want := range map[string]string{
		"lk_my_team_" + random + " does not exist":      "lk_my_team_[hidden] does not exist",
		fmt.Sprintf("%.40q", "lk_billing_"+random):      `"lk_billing_[hidden]"`,
		"lookup lk_a_" + strings.ToLower(random):        "lookup lk_a_[hidden]",
		"open eyJhbGciOiJSUzI1NiJ9.eyJhIjoxfQ.c2ln: no": "open [hidden]: no",
		fmt.Sprintf("%q is no file", key):               `"[hidden]" is no file`,
		"key " + key:                                    "key [hidden]",
		"LS0tLS1CRUdJTiBQUklWQVRFIEtFWS0tLS0t is long":  "[hidden] is long",
		"open super:" + random[:27] + "=: no":           "open super:[hidden]: no",
		`"https://ann:a\"b@example.com"`:                `"https://ann:[hidden]@example.com"`,
		"https://ann:pass@word@example.com/x":           "https://ann:[hidden]@example.com/x",
	} {
		if got := Text(text); got != want {
			t.Errorf("Text(%q) = %q; want %q", text, got, want)
		}
	}
	for _, text := range []string{"it begins with lk_", "bulk_orders_2026", "https://192.0.2.1:7070/v1/locks/ann@example.com", `as "super:DIGEST"`, "email=ann@example.com"} {
		if got := Text(text); got != text {
			t.Errorf("Text(%q) = %q; want no change", text, got)
		}
	}
}
