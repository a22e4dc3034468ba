//go:build linux

package manual

import (
	"regexp"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// The longest step adds 59 minutes to the times of a recipe. The member has its default limits.
func TestRecipesWorkWithTheTimesForTheLongestStep(t *testing.T) {
	t.Parallel()
	skiptest.RequirePrograms(t, "python3")
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	rule := regexp.MustCompile("add the extra time.* to (`ttl`|`--ttl`, `max_hold`) and the 50,000 ms, up to a .* of one hour")
	timeLeft := edit{`50_000`, "50_000 + 59 * 60_000"}
	for page, prepare := range map[string]func(*testing.T) *run{
		"docs/http-api.md": func(t *testing.T) *run {
			return newRun(t, cluster, httpRecipe(t, "docs/http-api.md", timeLeft, edit{`ttl="1m"`, `ttl="60m"`}))
		},
		lastRelease.page("docs/sidecar.md"): func(t *testing.T) *run { // this sidecar has a TTL of one hour
			return newSidecarRecipe(t, cluster, lastRelease, timeLeft, edit{`max_hold="5m"`, `max_hold="64m"`}).run
		},
	} {
		t.Run(page, func(t *testing.T) {
			t.Parallel()
			if !rule.MatchString(readPage(t, page)) {
				t.Fatalf("this test follows the rule %q, which the page does not have", rule)
			}
			r := prepare(t)
			r.start()
			r.want(outcome{worked: recipeSteps, succeeded: true})
		})
	}
}
