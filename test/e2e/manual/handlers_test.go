//go:build linux

package manual

import (
	"context"
	"net"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// handlers returns each guide's request handler in a server. Its grace or confirmed step lasts longer than a test waits, so
// the lock becomes free only if the work is not interrupted.
func handlers(t *testing.T) []example {
	row := func(page, marker string, edits ...edit) example {
		return example{page, marker, "orders/42", givesUp, edits}
	}
	return []example{
		row("docs/programs/sdk.md", "shipOrder", edit{`WithWait\(.*?\)`, "WithWait(wait)"}, inFile(t, "server.go")),
		row("docs/programs/python.md", "FastAPI()", edit{`from fastapi.*`, ""}, edit{`Client\(`, "${0}grace=600, "}, inFile(t, "server.py")),
		row("docs/programs/typescript.md", "createServer", edit{`timeoutMs: \d+`, "timeoutMs: 1000 * process.env.WAIT"},
			edit{`listen\(\d+`, `listen(...process.env.LISTEN.split(":").reverse()`}, nodeClient,
			edit{`Lockkeeper\(\)`, "Lockkeeper({ graceMs: 600_000 })"}),
		row("docs/programs/java.md", "HttpExchange", edit{`(tryLock\(.*ofSeconds\()\d+`, `${1}Long.parseLong(System.getenv("WAIT"))`},
			edit{`confirm\(.*`, "confirm(Duration.ofMinutes(3));"}, inFile(t, "Server.java")),
	}
}

func TestHandlersLimitOnlyTheirWait(t *testing.T) {
	t.Parallel()
	cluster := clustertest.Start(t, 1, clustertest.Options{Flags: withoutExpiry})
	for _, handler := range handlers(t) {
		t.Run(handler.page, func(t *testing.T) {
			t.Parallel()
			p := handler.programs(t)[0]
			for name, play := range map[string]func(handlerRun){
				"the lock is free":                       handlerRun.lockIsFree,
				"the lock stays taken":                   handlerRun.lockStaysTaken,
				"the work fails":                         handlerRun.workFails,
				"the caller disconnects during the work": handlerRun.callerDisconnects,
			} {
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					r := handlerRun{newRun(t, cluster, p)}
					play(r)
					r.wantNothingLeft()
				})
			}
		})
	}
}

// A handlerRun is a run of a server with a guide's handler.
type handlerRun struct{ *run }

func (r handlerRun) startServer() {
	r.listen = freeAddress(r.t)
	r.start()
	clustertest.Eventually(r.t, poll.Timeout, "the server listens", func() bool {
		conn, err := new(net.Dialer).DialContext(r.t.Context(), "tcp", r.listen)
		if err == nil {
			conn.Close()
		}
		return err == nil || r.ended()
	})
}

// call returns the status of the handler's response, or 0 if there is none.
func (r handlerRun) call(ctx context.Context) int {
	ctx, cancel := context.WithTimeout(ctx, poll.Timeout)
	defer cancel()
	response, _ := httpcall.Send(ctx, httpcall.Request{Method: http.MethodPost, URL: "http://" + r.listen, Close: true})
	return response.StatusCode
}

// wantResponse calls the handler, and checks its status and how often the work has run in all.
func (r handlerRun) wantResponse(worked int32, isRight func(status int) bool) {
	r.t.Helper()
	if status := r.call(r.t.Context()); !isRight(status) || r.worked.Load() != worked {
		r.t.Errorf("the status is %d after %d runs of the work; want %d runs", status, r.worked.Load(), worked)
	}
}

func isSuccess(status int) bool { return status/100 == 2 }

func (r handlerRun) lockIsFree() {
	r.startServer()
	r.wantResponse(1, isSuccess)
	r.wantResponse(2, isSuccess)
}

func (r handlerRun) lockStaysTaken() {
	r.wait = shortTime
	r.takeLock()
	r.startServer()
	r.wantResponse(0, func(status int) bool { return status == http.StatusServiceUnavailable })
}

// workFails rejects 503, which would tell the caller that nothing has happened.
func (r handlerRun) workFails() {
	r.work = func() bool { return false }
	r.startServer()
	r.wantResponse(1, func(status int) bool { return !isSuccess(status) && status != http.StatusServiceUnavailable })
}

func (r handlerRun) callerDisconnects() {
	caller, disconnect := context.WithCancel(r.t.Context())
	defer disconnect()
	var finished atomic.Bool
	r.work = func() bool {
		disconnect()
		clustertest.Sleep(r.t, requestTime)
		if r.queue().Holder == nil {
			r.t.Error("the lock is released while the work runs")
		}
		finished.Store(true)
		return true
	}
	r.startServer()
	r.call(caller)
	clustertest.Eventually(r.t, poll.Timeout, "the work has finished", finished.Load)
}
