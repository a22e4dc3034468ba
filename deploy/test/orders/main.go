// Command orders is the application of "make pods". It works under the lock orders/42, as the recipe of docs/programs/sidecar.md does.
// If its pod has given it a token, it stands for an unchanged program, which only the sidecar's signal stops.
//
// Each line of its output has the Unix time in nanoseconds, an event and the token: "1798761600000000000 working 42".
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// stepTime is the time of one step of the work.
const stepTime = 100 * time.Millisecond

func main() {
	total := flag.Duration("work", 24*time.Hour, "time after which the work is done")
	finish := flag.Duration("finish", 25*time.Second, "time that a holder works after SIGTERM")
	flag.Parse()
	if err := run(*total, *finish); err != nil {
		log.Fatal(err)
	}
}

func run(total, finish time.Duration) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()

	// Like most servers, it closes its port at SIGTERM, before its work has ended.
	server := &http.Server{Addr: ":8080", Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
	go func() { log.Print(server.ListenAndServe()) }()
	context.AfterFunc(ctx, func() { _ = server.Close() })

	if token := cmp.Or(os.Getenv("LEADER_TOKEN"), os.Getenv("LOCK_TOKEN")); token != "" {
		return work(ctx, token, total, finish, func(string) error { return nil })
	}
	token := acquire(ctx, total+finish+time.Minute)
	if token == "" {
		return nil
	}
	defer release(token)
	return work(ctx, token, total, finish, confirm)
}

// work runs steps for the total time, or until finish after the end of ctx. It stops if beforeStep fails.
func work(ctx context.Context, token string, total, finish time.Duration, beforeStep func(token string) error) error {
	report := func(event string) { fmt.Fprintln(os.Stdout, time.Now().UnixNano(), event, token) }
	signaled, done := ctx.Done(), time.After(total)
	for {
		if err := beforeStep(token); err != nil {
			return err
		}
		report("working")
		select {
		case <-time.After(stepTime):
		case <-signaled:
			report("signaled")
			signaled, done = nil, time.After(finish)
		case <-done:
			report("done")
			return nil
		}
	}
}
