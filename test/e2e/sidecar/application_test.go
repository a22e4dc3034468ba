//go:build linux

package sidecar

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
)

// applicationCommand is the argument that makes the test binary an application. The next one is an application as JSON.
const applicationCommand = "application"

// The signals that an application handles.
const (
	lossSignal   = syscall.SIGUSR1 // --notify-signal
	stopSignal   = syscall.SIGTERM // it closes its port and stops its heartbeat, but continues its work
	finishSignal = syscall.SIGUSR2 // its work ends: it releases its lock, and exits
)

const applicationInterval = 250 * time.Millisecond // between two heartbeats, keepalives or connections

// An application is a process that offers a sign of life to each detector, and works under a lock. It cannot interrupt
// its work: it ignores a loss, and relies on the safe time.
type application struct {
	Sidecar, Health    string // addresses
	PIDFile, Heartbeat string
	Journal            journal
	Lock               string        // empty: it takes none
	MaxHold            time.Duration // 0: no limit
	Election           string
	LeaderURL          string // it polls this URL, and relies on each deadline; empty: it does not poll
	ExitsOnSignal      bool   // lossSignal ends it
	HasWorker          bool   // a child process takes the lock and polls, and outlives it
	IsWorker           bool
}

// runApplication is the main function of an application. Its goroutines end with the process.
func runApplication(settings string) error {
	var a application
	if err := json.Unmarshal([]byte(settings), &a); err != nil {
		return err
	}
	serving, stop := signal.NotifyContext(context.Background(), stopSignal)
	defer stop()
	working, finish := signal.NotifyContext(context.Background(), finishSignal)
	defer finish()
	losses := make(chan os.Signal, 1)
	signal.Notify(losses, lossSignal)
	if !a.IsWorker {
		if err := a.showLife(serving); err != nil {
			return err
		}
	}
	result := make(chan error)
	if a.HasWorker {
		worker := a
		worker.HasWorker, worker.IsWorker = false, true
		a.Lock, a.LeaderURL = "", ""
		go func() { result <- worker.runAsChild() }()
	}
	if a.LeaderURL != "" {
		go func() { result <- a.pollLeader() }()
	}
	if a.Lock != "" {
		go func() { result <- a.work(working) }()
	}
	for {
		select {
		case err := <-result:
			return err
		case <-losses:
			if err := a.Journal.add(record{Event: signalled}); err != nil || a.ExitsOnSignal {
				return err
			}
		}
	}
}

func (a *application) runAsChild() error {
	settings, err := json.Marshal(a)
	if err != nil {
		return err
	}
	return exec.Command(os.Args[0], applicationCommand, string(settings)).Run()
}

// pollLeader records each deadline of /leader.
func (a *application) pollLeader() error {
	for ; ; time.Sleep(applicationInterval) {
		response, err := httpcall.Send(context.Background(), httpcall.Request{URL: a.LeaderURL})
		if err != nil {
			continue
		}
		var leader struct{ Deadline time.Time }
		err = json.Unmarshal(response.Body, &leader)
		if err != nil || response.StatusCode != http.StatusOK {
			continue
		}
		if err := a.Journal.add(record{Event: confirmed, Name: a.Election, SafeTime: leader.Deadline}); err != nil {
			return err
		}
	}
}

// showLife starts the signs of life. The port and the heartbeat end with ctx, and the others with the process.
func (a *application) showLife(ctx context.Context) error {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", a.Health)
	if err != nil {
		return err
	}
	server := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), ReadHeaderTimeout: time.Minute}
	go func() { _ = server.Serve(listener) }() // Close ends it
	context.AfterFunc(ctx, func() { _ = server.Close() })
	go clustertest.PollEvery(ctx, applicationInterval, func() bool { return os.WriteFile(a.Heartbeat, []byte("alive"), 0o600) != nil })

	request, err := http.NewRequestWithContext(context.WithoutCancel(ctx), http.MethodGet, "http://"+a.Sidecar+"/app", nil)
	if err != nil {
		return err
	}
	go func() {
		for range time.Tick(applicationInterval) {
			if response, err := http.DefaultClient.Do(request); err == nil {
				_, _ = io.Copy(io.Discard, response.Body) // until the sidecar ends
				_ = response.Body.Close()
			}
		}
	}()
	return os.WriteFile(a.PIDFile, fmt.Appendln(nil, os.Getpid()), 0o600)
}

// work holds the lock until ctx ends, and records each safe time. It continues its keepalives after an error, so a
// sidecar that forwards them after a loss never frees the lock.
func (a *application) work(ctx context.Context) error {
	client := clustertest.NewClient(clustertest.ClientOptions{Endpoints: []string{"http://" + a.Sidecar}, NoRetry: true})
	defer client.Close()
	action, body := "/acquire", map[string]any{}
	if a.MaxHold > 0 {
		body["max_hold"] = a.MaxHold.String()
	}
	post := func(action string) (clustertest.Hold, error) {
		return client.Request(context.WithoutCancel(ctx), http.MethodPost, "/v1/locks/"+a.Lock+action, body, 0)
	}
	for ; ctx.Err() == nil; time.Sleep(applicationInterval) {
		hold, err := post(action)
		if err != nil {
			continue
		}
		action, body = "/keepalive", map[string]any{"token": hold.Token}
		if err := a.Journal.add(record{Event: confirmed, Name: a.Lock, SafeTime: hold.SafeTime()}); err != nil {
			return err
		}
	}
	recorded := a.Journal.add(record{Event: workEnded})
	_, err := post("/release")
	return errors.Join(recorded, err)
}
