// Command orders is the application of "make pods". It waits for the lock orders/42 at its sidecar, unless its pod has given
// it a token, and then works. It sends no keepalive and no release, so only its pod keeps it safe.
//
// Each line of its output has the Unix time in nanoseconds, an event and the token: "1798761600000000000 working 42".
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"
)

func main() {
	work := flag.Duration("work", 24*time.Hour, "time after which the work is done")
	finish := flag.Duration("finish", 25*time.Second, "time that a holder works after SIGTERM")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()

	// Like most servers, it closes its port at SIGTERM, before its work has ended.
	server := &http.Server{Addr: ":8080", Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
	go func() { log.Print(server.ListenAndServe()) }()
	context.AfterFunc(ctx, func() { _ = server.Close() })

	tick := time.Tick(100 * time.Millisecond)
	token := cmp.Or(os.Getenv("LEADER_TOKEN"), os.Getenv("LOCK_TOKEN"))
	for token == "" {
		if ctx.Err() != nil {
			return
		}
		var err error
		token, err = acquire(ctx)
		if err != nil {
			log.Print(err)
			<-tick
		}
	}

	report := func(event string) { fmt.Fprintln(os.Stdout, time.Now().UnixNano(), event, token) }
	signaled, done := ctx.Done(), time.After(*work)
	for {
		report("working")
		select {
		case <-tick:
		case <-signaled:
			report("signaled")
			signaled, done = nil, time.After(*finish)
		case <-done:
			report("done")
			return
		}
	}
}

// acquire waits for the lock, and returns its token.
func acquire(ctx context.Context) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://127.0.0.1:7071/v1/locks/orders/42/acquire?wait=1m", http.NoBody)
	if err != nil {
		return "", err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return "", fmt.Errorf("acquire: %s", resp.Status)
	}
	var hold struct{ Token json.Number }
	err = json.NewDecoder(resp.Body).Decode(&hold)
	return hold.Token.String(), err
}
