//go:build linux

package manual

import (
	"context"
	"os/exec"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// Two goroutines share a client, and each creates its mutex as the page advises.
func TestAdvisedReentrantLockExcludesGoroutines(t *testing.T) {
	t.Parallel()
	advice := example{page: "docs/reference/clients-reference.md", marker: "WithReentrant"}.block(t).text
	for _, c := range []struct{ name, text, want string }{
		{"the advice keeps the other goroutine out", advice, "again: ours\nother: held\nother: held\nother: ours\n"},
		{
			"without its owner, the other goroutine gets in",
			apply(advice, edit{`sdk\.WithLockOwner\(owner\)`, "sdk.WithReason(owner)"}),
			"again: ours\nother: ours\nother: ours\nother: ours\n",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			command := buildGo(t, writeProgram(t, "main.go", strings.Replace(twoGoroutines, "FRAGMENT", c.text, 1)))
			member := clustertest.Start(t, 1, clustertest.Options{Flags: []string{"--min-ttl", "10m"}}).Members[0]
			ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
			defer cancel()
			out, err := exec.CommandContext(ctx, command[0], member.HTTP).Output()
			if err != nil || string(out) != c.want {
				t.Errorf("the program ends with %v, and prints:\n%swant:\n%s", err, out, c.want)
			}
		})
	}
}

// twoGoroutines holds the lock twice, then once, and then not at all. Each time, another goroutine tries to take it.
const twoGoroutines = `package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"sync"

	"github.com/lockkeeper/lockkeeper/sdk"
)

func newLock(c *sdk.Client) *sdk.Mutex {
	FRAGMENT
	return lock
}

func must(err error) {
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

func main() {
	ctx := context.Background()
	c, err := sdk.Dial(ctx, os.Args[1:])
	must(err)
	tryInAnotherGoroutine := func() {
		var other sync.WaitGroup
		defer other.Wait()
		other.Go(func() {
			hold, err := newLock(c).TryLock(ctx)
			if errors.Is(err, sdk.ErrHeld) {
				fmt.Println("other: held")
				return
			}
			must(err)
			fmt.Println("other: ours")
			must(hold.Unlock(ctx))
		})
	}

	lock := newLock(c)
	must(lock.Do(ctx, func(ctx context.Context, _ sdk.Token) error {
		defer tryInAnotherGoroutine()
		return lock.Do(ctx, func(context.Context, sdk.Token) error {
			fmt.Println("again: ours")
			tryInAnotherGoroutine()
			return nil
		})
	}))
	tryInAnotherGoroutine()
}
`
