// Roller is the SDK client of the rolling-upgrade tests, which compile it with the SDK of the released version of
// Lockkeeper. It acquires and releases locks until its standard input ends. CuratorClient.java in clienttest does the
// same with Curator.
//
// The arguments are the endpoints, the TTL in milliseconds, the names of three locks and the journal's path. Only this
// client uses the first lock, all clients contend for the second, and this client holds the third until it exits.
//
// Output lines that begin with "says " are messages to the test; see package childtest.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// pause is how long the client sleeps after it releases the first lock, and while it holds the second. Without it, the
// clients take all CPU time.
const pause = 25 * time.Millisecond

func main() {
	endpoints, own, shared, kept, file := strings.Split(os.Args[1], ","), os.Args[3], os.Args[4], os.Args[5], os.Args[6]
	ttl, err := strconv.Atoi(os.Args[2])
	check(err)
	journal, err := os.OpenFile(file, os.O_APPEND|os.O_WRONLY, 0)
	check(err)
	ctx := context.Background()
	client, err := sdk.Dial(ctx, endpoints, sdk.WithTTL(time.Duration(ttl)*time.Millisecond), sdk.WithOnState(func(h *sdk.Hold, now sdk.State) {
		if now == sdk.Jeopardy || now == sdk.Lost {
			log.Fatalf("the hold of %s is in state %v", h.Name(), now)
		}
	}))
	check(err)
	hold, err := client.Mutex(kept).Lock(ctx)
	check(err)
	fmt.Println("says ready", int64(hold.Token()))

	running, stop := context.WithCancel(ctx)
	go func() { // ends with the process
		_, _ = io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	turns, longest := 0, time.Duration(0)
	var ownLoop sync.WaitGroup
	ownLoop.Go(func() {
		for ; running.Err() == nil; turns++ {
			begun := time.Now()
			turn(ctx, client, own, func(sdk.Token) {})
			longest = max(longest, time.Since(begun))
			time.Sleep(pause)
		}
	})
	for running.Err() == nil {
		turn(ctx, client, shared, func(token sdk.Token) {
			// Each line of the journal has a verb and the client's name. This client is named "release", after the
			// released version. The line "holds" also has the fencing token. The test reads the journal to check that
			// the lock never has two holders.
			for _, line := range []string{"enter release", fmt.Sprint("holds release ", int64(token)), "leave release"} {
				_, err := fmt.Fprintln(journal, line)
				check(err)
			}
			time.Sleep(pause)
		})
	}
	ownLoop.Wait()
	check(hold.Err())
	check(hold.Unlock(ctx))
	check(client.Close(ctx))
	// The last number is how often Curator's connection was suspended; this client always reports 0.
	fmt.Println("says held", turns, longest.Milliseconds(), 0)
}

// turn acquires the lock, calls do and releases the lock.
func turn(ctx context.Context, client *sdk.Client, name string, do func(sdk.Token)) {
	hold, err := client.Mutex(name).Lock(ctx)
	check(err)
	do(hold.Token())
	check(hold.Unlock(ctx))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
