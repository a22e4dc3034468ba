package sidecar

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
)

// A client that disconnects at any moment of a grant does not keep the lock. The exception is a response that
// was already sent: then GET /state shows the hold.
func TestDisconnectDuringAGrantReleasesTheLock(t *testing.T) {
	t.Parallel()
	t.Run("while the member's grant is on its way", func(t *testing.T) {
		answer, sendAnswer := context.WithCancel(t.Context())
		defer sendAnswer()
		app := startSidecarBehind(t, "/acquire", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
			relay(w, r, member, func() { <-answer.Done() })
		})
		name := testName(t, "l")
		granted := acquireAndDisconnect(t, app, name, func() {
			eventually(t, "the member has granted the lock", func() bool { return holderToken(t, name) != 0 })
		})
		if granted {
			t.Fatal("the sidecar has answered 200 without the member's answer")
		}
		sendAnswer()
		waitUntilFree(t, name)
	})
	t.Run("at any moment", func(t *testing.T) {
		r := startSidecar(t)
		for i := range 60 {
			name := testName(t, fmt.Sprint(i))
			granted := acquireAndDisconnect(t, r.appURL, name, func() { time.Sleep(time.Duration(i) * 200 * time.Microsecond) })
			if !granted {
				waitUntilFree(t, name)
				continue
			}
			if got, want := heldByRequests(t, r), fmt.Sprint("lock ", name, " ", holderToken(t, name)); !strings.Contains(got, want) {
				t.Errorf("after a grant, /state shows %q; want %q in it", got, want)
			}
		}
	})
}

// acquireAndDisconnect sends an acquire, calls wait and disconnects. It closes only its own direction, which looks the
// same to the sidecar. So it can report whether the sidecar has sent a grant.
func acquireAndDisconnect(t *testing.T, app, name string, wait func()) (granted bool) {
	t.Helper()
	conn := must(net.Dial("tcp", strings.TrimPrefix(app, "http://")))
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(testTimeout))
	fmt.Fprintf(conn, "POST /v1/locks/%s/acquire HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n", name)
	wait()
	conn.(*net.TCPConn).CloseWrite()
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatalf("read the response: %v", err)
	}
	defer resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}
