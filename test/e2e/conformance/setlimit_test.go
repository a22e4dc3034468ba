//go:build linux

package conformance

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/drivertest"
)

// Each client's program follows the manual's section, and keeps running during a raise and a cut of the limit.
func TestChangeOfALimit(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile(filepath.Join(drivertest.Repository, "docs/reference/clients-reference.md"))
	if err != nil {
		t.Fatal(err)
	}
	block := regexp.MustCompile("```sh\nlockkeeper (\\S+) encoders 8\n```").FindSubmatch(page)
	if block == nil {
		t.Fatal("the page has no command that sets the limit of encoders to 8")
	}
	clients := installClients(t)
	s := newScene(t, clustertest.Start(t, 1, clustertest.Options{}), clients)
	eachClient(func(s *scene, c client) { changeLimit(s, c, string(block[1])) })(s)
}

func changeLimit(s *scene, c client, setLimit string) {
	old := command{Do: "semaphore", Name: newName("$pools"), Limit: 2, Permits: 1}
	set := func(limit string) { s.cluster.MustRun(s.t, setLimit, old.Name, limit) }
	d := s.start(c, longTTL)
	first := d.hold(old)

	changed := old
	changed.Limit = 3
	advice := "lockkeeper set-limit '" + old.Name + "' 3 "
	if e := d.send(changed).fails("other"); !strings.Contains(e.Message, advice) {
		s.t.Errorf("a call with another limit ends with %v; want the advice %s", e, advice)
	}

	// Step 1: calls without a limit work beside those with the old one.
	without := old
	without.Limit = 0
	second := d.hold(without)
	third := d.send(without)
	s.await(old, 2, 1)

	// Step 2: a raise serves the waiter.
	set("3")
	third.held()
	fourth := d.send(without)
	s.await(old, 3, 1)

	// A cut revokes nothing, and the waiter holds when the others have made room.
	set("1")
	for i, k := range []*call{first, second, third} {
		s.await(old, 3-i, 1)
		k.stillHeld()
		k.release()
	}
	fourth.held()
	d.send(without.within(0)).fails("held")
	fourth.release()
	d.hold(without).release()
	s.awaitFree(old)
}
