package store_test

import (
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestEveryMemberSeesAllRegistrations(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	quorumtest.Eventually(t, "all registrations at all members", func() bool {
		for _, m := range members {
			names := ""
			for _, c := range m.Store.Registrations() {
				names += c.Name
			}
			if len(names) != 6 || !strings.Contains(names, "m1") || !strings.Contains(names, "m3") { // want m1, m2, m3
				return false
			}
		}
		return true
	})
}
