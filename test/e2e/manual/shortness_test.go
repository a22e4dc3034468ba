//go:build linux

package manual

import (
	"regexp"
	"strings"
	"testing"
)

// The rule for a step needs no clock, and few other rules.
func TestQuickRecipesAreShort(t *testing.T) {
	const maxRules = 6
	rule := regexp.MustCompile(`(?m)^\d+\. `)
	clock := regexp.MustCompile(`(?i)clock_|monotonic|uptime|\bnow\(|\btime\(\)|nanoTime|currentTimeMillis|time\.Since`)
	for _, page := range []string{"sdk.md", "python.md", "typescript.md", "java.md", "http-api.md", "sidecar.md", "sidecar-leader.md"} {
		sections := strings.Split(readPage(t, "docs/programs/"+page), "\n## ")[1:]
		if !strings.HasPrefix(sections[0], "Recipe: ") {
			t.Errorf("%s does not begin with a recipe", page)
		}
		for _, section := range sections {
			title, _, _ := strings.Cut(section, "\n")
			if !strings.HasPrefix(title, "Recipe: ") {
				continue
			}
			if rules := len(rule.FindAllString(section, -1)); rules == 0 || rules > maxRules {
				t.Errorf("%s, %q has %d rules; want 1 to %d", page, title, rules, maxRules)
			}
			if found := clock.FindString(section); found != "" {
				t.Errorf("%s, %q reads a clock: %q", page, title, found)
			}
			if !strings.Contains(strings.ToLower(section), "you can stop") {
				t.Errorf("%s, %q does not say where its reader can stop", page, title)
			}
		}
	}
}
