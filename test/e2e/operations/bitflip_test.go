//go:build linux

package operations

import (
	"cmp"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestFlippedBitsHarmOnlyTheirMember stops or kills a member, flips one bit in its files, and starts it again. It must
// have the right data, or refuse with the remedy, which the test then follows. The other two serve all the time.
// LK_TEST_FLIPS sets the number of flips, and LK_TEST_FLIP_SEED their seed.
func TestFlippedBitsHarmOnlyTheirMember(t *testing.T) {
	t.Parallel()
	flips, seed := numberFromEnvironment(t, "LK_TEST_FLIPS", "4"), numberFromEnvironment(t, "LK_TEST_FLIP_SEED", "1")
	random := rand.New(rand.NewPCG(seed, 0))
	s := startDamageScene(t)
	refusals := 0
	s.unconfirmedRefuses = true
	for i := range flips {
		if i%2 == 0 {
			s.victim.Stop(t)
		} else {
			s.victim.Kill(t)
		}
		flip := clustertest.FlipBit(t, random, s.victim.DataDir)
		if refusal := s.start(t, flip); refusal != "" {
			t.Logf("after %s: %s", flip, refusal)
			refusals++
			s.replaceVictim(t)
		}
	}
	t.Logf("the member refused after %d of %d flips", refusals, flips)
}

func numberFromEnvironment(t *testing.T, name, fallback string) uint64 {
	t.Helper()
	n, err := strconv.ParseUint(cmp.Or(os.Getenv(name), fallback), 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}
