//go:build linux

package manual

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// The longest step adds 59 minutes to the recipe's TTL. The member has its default limits.
func TestRESTRecipeWorksWithTheTTLForTheLongestStep(t *testing.T) {
	t.Parallel()
	skiptest.RequirePrograms(t, "python3")
	const page = "docs/programs/http-api.md"
	r := newRun(t, clustertest.Start(t, 1, clustertest.Options{}), httpRecipe(t, page, edit{`ttl="1m"`, `ttl="60m"`}))
	r.start()
	r.want(outcome{worked: recipeSteps, succeeded: true})
}
