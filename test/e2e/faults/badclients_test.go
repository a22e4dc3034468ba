//go:build linux

package faults

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A disturbance is client behaviour that must not affect other clients.
type disturbance struct {
	name string
	run  func(t *testing.T, m *clustertest.Member)
}

// TestTimedBadClientsDoNotSlowDownOthers sends garbage, bodies of 100 MB and 10,000 requests at once to the
// leader, and leaves large answers unread. Meanwhile a well-behaved client at the same member and one at
// another member must get their answers in time.
func TestTimedBadClientsDoNotSlowDownOthers(t *testing.T) {
	// The header timeout starts when the member accepts a connection. It must last until all 10,000 clients
	// have connected and sent their headers.
	c := clustertest.Start(t, 3, clustertest.Options{Flags: []string{"--header-timeout", "60s", "--read-timeout", "80s"}})
	disturbLeader(t, c,
		disturbance{"garbage", sendGarbage},
		disturbance{"100 MB in a body", sendLargeBodies},
		disturbance{"10000 requests at once", sendManyRequests},
		disturbance{"answers never read", requestWithoutReading},
	)
}

// TestTimedPartialRequestsDoNotSlowDownOthers does the same with incomplete requests. The members have short
// timeouts.
func TestTimedPartialRequestsDoNotSlowDownOthers(t *testing.T) {
	runMeasured(t)
	c := clustertest.Start(t, 3, clustertest.Options{Flags: []string{"--request-timeout", "4s", "--header-timeout", "2s", "--read-timeout", "7s"}})
	enterPhase(t, waiting)
	disturbLeader(t, c, disturbance{"incomplete requests", sendPartialRequests})
}

// disturbLeader runs the disturbances one after the other against the leader of a cluster. It fails the
// test if another client is affected or the leader changes.
func disturbLeader(t *testing.T, c *clustertest.Cluster, disturbances ...disturbance) {
	t.Helper()
	for _, d := range disturbances {
		t.Run(d.name, func(t *testing.T) {
			m := c.WaitLeader(t)
			here, there := probeREST(t, c, m), probeREST(t, c, c.Others(m)[0])
			before := residentMemory(t, m)
			d.run(t, m)
			here.check(t, "at the disturbed member")
			there.check(t, "at another member")
			t.Logf("resident memory of the member: %d MiB before, %d MiB after, peak %d MiB", before.now>>20, residentMemory(t, m).now>>20, residentMemory(t, m).peak>>20)
			if leader := c.WaitLeader(t); leader != m {
				t.Errorf("leadership moved from %s to %s", m.Name, leader.Name)
			}
		})
	}
}

// disturbanceTime is the duration of a disturbance without an end of its own.
const disturbanceTime = 3 * time.Second

// sendGarbage sends random bytes and the first bytes of other protocols to each port of the member.
func sendGarbage(t *testing.T, m *clustertest.Member) {
	starts := []string{
		"", "GET / HTTP/1.1\r\nHost: x\r\nContent-Length: -1\r\n\r\n", "POST /v1/sessions HTTP/9.9\r\n\r\n",
		"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "\x16\x03\x01\x02\x00\x01\x00\x01\xfc", "\x00\x00\x00\x2d\x00\x00\x00\x00",
		"POST /v1/locks/a/acquire HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n",
	}
	n := repeatFor(t, disturbanceTime, 32, func(ctx context.Context, i int) error {
		address := []string{m.HTTP, m.Client, m.Peer}[i%3]
		conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
		if err != nil {
			return err
		}
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(100 * time.Millisecond))
		noise := make([]byte, 16<<10)
		_, _ = rand.Read(noise)
		// The member may close the connection at any time, so errors do not matter.
		_, _ = io.WriteString(conn, starts[i%len(starts)])
		_, _ = conn.Write(noise)
		_, _ = io.Copy(io.Discard, conn)
		return nil
	})
	t.Logf("%d connections with garbage", n)
}

// sendPartialRequests sends a part of a request over each of 1,000 connections and then nothing more. The
// member must close them all.
func sendPartialRequests(t *testing.T, m *clustertest.Member) {
	parts := []string{
		"P", "POST /v1/locks/half/acquire HTT", "POST /v1/sessions HTTP/1.1\r\nHost: x\r\nContent-Le",
		"POST /v1/sessions HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 50\r\n\r\n{\"ttl\":",
	}
	start := time.Now()
	var last atomic.Int64
	forEach(t, 1000, 1000, func(ctx context.Context, i int) error {
		conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", m.HTTP)
		if err != nil {
			return err
		}
		defer conn.Close()
		if _, err := io.WriteString(conn, parts[i%len(parts)]); err != nil {
			return err
		}
		_ = conn.SetReadDeadline(time.Now().Add(clustertest.WaitTimeout))
		if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
			return fmt.Errorf("a connection with an incomplete request is still open after %v", clustertest.WaitTimeout)
		}
		last.Store(max(last.Load(), int64(time.Since(start))))
		return nil
	})
	t.Logf("the last connection with an incomplete request was closed after %v", time.Duration(last.Load()))
}

// sendLargeBodies sends bodies of 100 MB, every second one without a Content-Length.
func sendLargeBodies(t *testing.T, m *clustertest.Member) {
	const size = 100 << 20
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	var rejected atomic.Int64
	n := repeatFor(t, disturbanceTime, 8, func(ctx context.Context, i int) error {
		body := io.LimitReader(endlessText{}, size)
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, m.URL()+"/v1/locks/large/acquire", body)
		if err != nil {
			return err
		}
		req.Header.Set("Content-Type", "application/json")
		if i%2 == 0 {
			req.ContentLength = size
		}
		resp, err := client.Do(req)
		if err != nil {
			return nil // the member may close the connection before it has read the whole body
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusRequestEntityTooLarge {
			return fmt.Errorf("the answer to a body of 100 MB is %s; want 413", resp.Status)
		}
		rejected.Add(1)
		return nil
	})
	t.Logf("%d bodies of 100 MB: %d answered with 413, the other connections closed early", n, rejected.Load())
}

// endlessText is a reader of endless text.
type endlessText struct{}

func (endlessText) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = 'x'
	}
	return len(b), nil
}

// sendManyRequests sends 10,000 requests at once, each over its own connection. Most must get their lock.
// Others may be answered with 429 or 503.
func sendManyRequests(t *testing.T, m *clustertest.Member) {
	const requests = 10_000
	var mu sync.Mutex
	answers := map[string]int{}
	release := make(chan struct{})
	var connected, wg sync.WaitGroup
	connected.Add(requests)
	send := func(i int) string {
		conn, err := (&net.Dialer{Timeout: 30 * time.Second}).DialContext(t.Context(), "tcp", m.HTTP)
		connected.Done()
		if err != nil {
			return "no connection"
		}
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(clustertest.WaitTimeout))
		<-release
		body := `{"ttl":"2s"}`
		_, err = fmt.Fprintf(conn, "POST /v1/locks/many/%d/acquire HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", i, len(body), body)
		if err != nil {
			return "closed before the request"
		}
		resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			return "no answer"
		}
		resp.Body.Close()
		return resp.Status[:3]
	}
	for i := range requests {
		wg.Go(func() {
			a := send(i)
			mu.Lock()
			defer mu.Unlock()
			answers[a]++
		})
	}
	connected.Wait()
	start := time.Now()
	close(release)
	wg.Wait()
	t.Logf("answers to %d requests at once: %v after %v", requests, answers, time.Since(start))
	for a, n := range answers {
		switch a {
		case "200", "429", "503":
		case "closed before the request", "no answer", "no connection":
			if n > requests/50 {
				t.Errorf("%d of %d requests: %s", n, requests, a)
			}
		default:
			t.Errorf("%d of %d requests were answered with status %s", n, requests, a)
		}
	}
	if answers["200"] < requests/2 {
		t.Errorf("%d of %d requests got their lock; want at least half", answers["200"], requests)
	}
}

// requestWithoutReading requests large answers and event streams over 200 connections, and reads none of
// them.
func requestWithoutReading(t *testing.T, m *clustertest.Member) {
	client := clustertest.NewClient(clustertest.ClientOptions{Endpoints: []string{m.URL()}})
	defer client.Close()
	forEach(t, 1000, 64, func(ctx context.Context, i int) error {
		_, err := client.Acquire(ctx, fmt.Sprintf("large/%d", i), clustertest.Acquire{TTL: time.Minute, Reason: strings.Repeat("r", 1000)})
		return err
	})
	ctx, cancel := context.WithTimeout(t.Context(), 2*disturbanceTime)
	defer cancel()
	var wg sync.WaitGroup
	for i := range 200 {
		path := "/v1/locks?limit=1000"
		if i%4 == 0 {
			path = "/v1/events?prefix=probe/"
		}
		wg.Go(func() { floodWithoutReading(ctx, m.HTTP, path) })
	}
	wg.Wait()
}

// floodWithoutReading sends requests over one connection until ctx ends, and does not read the answers.
func floodWithoutReading(ctx context.Context, address, path string) {
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
	if err != nil {
		return
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	_ = conn.(*net.TCPConn).SetReadBuffer(4 << 10)
	for range 50 {
		if _, err := fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: x\r\n\r\n", path); err != nil {
			return // the member has closed the connection
		}
	}
	<-ctx.Done()
}
