// The driver of the Go SDK and of a fence with a Store. ../README.md describes its protocol.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"path"
	"path/filepath"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/sdk/fence"
)

const brief = 10 * time.Millisecond

var ctx = context.Background()

func main() {
	client := dial("churn")
	local := fence.NewLocal(fence.LocalConfig{Store: fileStore(os.Args[2])})
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		name := lines.Text()
		useRecipes(client, name)
		giveUp(client, name)
		useSessions(client, name)
		hold := must(client.Mutex(name + "/forced").Lock(ctx))
		useFence(local, name, hold.Token())
		fmt.Println("says held")
		<-hold.Lost()
		_ = hold.Unlock(ctx) // returns the loss
		fmt.Println("says done")
	}
}

func dial(owner string) *sdk.Client {
	return must(sdk.Dial(ctx, os.Args[1:2], sdk.WithOwner(owner), sdk.WithTTL(2*time.Minute),
		sdk.WithGrace(brief), // each round waits for it at a close
		sdk.WithLogger(slog.New(slog.DiscardHandler))))
}

func useRecipes(c *sdk.Client, name string) {
	owner := sdk.WithLockOwner(name)
	work := func(context.Context, sdk.Token) error { return nil }
	expect(c.Mutex(name+"/lock", owner, sdk.WithMaxHold(time.Hour)).Do(ctx, work), nil)
	expect(c.Mutex(name+"/reentrant", owner, sdk.WithReentrant()).Do(ctx, work), nil)
	expect(must(c.RWMutex(name+"/shared", owner).RLock(ctx)).Unlock(ctx), nil)
	expect(must(c.MultiLock([]string{name + "/a", name + "/b"}, owner).Lock(ctx)).Unlock(ctx), nil)
	expect(must(c.Semaphore(name+"/semaphore", owner, sdk.WithLimit(2)).Acquire(ctx, 1)).Unlock(ctx), nil)
	must(c.Once(ctx, name+"/job", time.Millisecond, work, owner))

	election := c.Election(name+"/election", owner)
	observation := must(election.Observe(ctx))
	defer observation.Close()
	expect(must(election.Campaign(ctx, name)).Resign(ctx), nil)
}

func giveUp(c *sdk.Client, name string) {
	busy := c.Mutex(name+"/busy", sdk.WithLockOwner(name))
	_, err := busy.TryLock(ctx)
	expect(err, sdk.ErrHeld)

	limited, cancel := context.WithTimeout(ctx, brief)
	defer cancel()
	_, err = c.MultiLock([]string{name + "/c", name + "/busy"}).Lock(limited)
	expect(err, context.DeadlineExceeded)

	cancelled, cancel := context.WithCancel(ctx)
	defer cancel()
	_, err = c.Mutex(name+"/busy", sdk.OnWait(func(sdk.Wait) { cancel() })).Lock(cancelled)
	expect(err, context.Canceled)
}

// useSessions closes a session and a client that hold locks.
func useSessions(c *sdk.Client, name string) {
	session, other := must(c.OpenSession(ctx)), dial(name)
	must(session.Mutex(name + "/session").Lock(ctx))
	must(other.Mutex(name + "/client").Lock(ctx))
	expect(errors.Join(session.Close(ctx), other.Close(ctx)), nil)
}

func useFence(local *fence.Local, name string, token sdk.Token) {
	leave := must(local.Enter(ctx, name, token))
	defer leave()
	expect(local.Check(ctx, name, token-1), sdk.ErrStaleToken)
	limited, cancel := context.WithTimeout(ctx, time.Millisecond)
	defer cancel()
	_, err := local.Enter(limited, name, token+1)
	expect(err, sdk.ErrUncertain)
}

// A fileStore is a directory with a file for each fence, so that the saved tokens are not on the heap.
type fileStore string

func (s fileStore) file(name string) string { return filepath.Join(string(s), path.Dir(name)) }

func (s fileStore) Load(_ context.Context, name string) (token sdk.Token, err error) {
	text, err := os.ReadFile(s.file(name))
	if errors.Is(err, os.ErrNotExist) {
		return 0, nil
	}
	if err == nil {
		_, err = fmt.Sscan(string(text), &token)
	}
	return token, err
}

func (s fileStore) Save(_ context.Context, name string, token sdk.Token) error {
	return os.WriteFile(s.file(name), fmt.Appendf(nil, "%d", token), 0o600)
}

func must[T any](value T, err error) T {
	expect(err, nil)
	return value
}

func expect(err, want error) {
	if !errors.Is(err, want) {
		log.Panicf("got %v; want %v", err, want)
	}
}
