//go:build linux

package holds

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// noticeTime is how long a sidecar may take to notice that a caller has left, after it has answered a later request.
const noticeTime = 250 * time.Millisecond

var errHungUp = errors.New("the caller has hung up")

// A sidecar is the address of a sidecar. Its process may be replaced.
type sidecar string

// start starts a process at the address, and returns when that has reached a member.
func (at sidecar) start(binary string, log io.Writer, endpoints []string, flags ...string) (*exec.Cmd, error) {
	cmd := exec.CommandContext(context.Background(), binary, "sidecar", "--listen", string(at), "--log-level", "warn",
		"--endpoints", strings.Join(endpoints, ","))
	cmd.Args = append(cmd.Args, flags...)
	cmd.Stderr, cmd.SysProcAttr = log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), clustertest.WaitTimeout)
	defer cancel()
	if !clustertest.Poll(ctx, func() bool { return at.state().Member != "" }) {
		kill(cmd)
		return nil, errors.New("the sidecar reaches no member")
	}
	return cmd, nil
}

func kill(cmd *exec.Cmd) {
	_ = cmd.Process.Kill() // it may have ended
	_ = cmd.Wait()         // the error only says that it was killed
}

type sidecarState struct {
	Member, Session string
	Holds           []struct {
		Name     string
		Token    int64
		Deadline time.Time
	}
}

// state returns the answer to GET /state. It is empty while no process runs.
func (at sidecar) state() (state sidecarState) {
	_, _ = at.ask(context.Background(), question{method: http.MethodGet, path: "/state"}, &state)
	return state
}

// A question is a request to a sidecar.
type question struct {
	method, path string
	body         fields
	keepsReading bool // when the caller leaves, it closes only its sending side
}

// send sends a request on a connection of its own.
func (at sidecar) send(q question) (*net.TCPConn, error) {
	var body []byte
	if q.body != nil {
		body, _ = json.Marshal(q.body) // only strings, numbers, and lists and maps of strings
	}
	request, err := http.NewRequestWithContext(context.Background(), q.method, "http://"+string(at)+q.path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	conn, err := new(net.Dialer).DialContext(request.Context(), "tcp", string(at))
	if err != nil {
		return nil, err
	}
	if err := request.Write(conn); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn.(*net.TCPConn), nil
}

// ask sends a request and decodes its answer. The caller leaves when ctx ends.
//
// A grant may stay if the sidecar has written it before it could notice that. So a caller hangs up in two steps, which
// look like one to the sidecar: it closes its sending side, and the rest after noticeTime. ask returns an answer that
// arrives in between. late reports that an answer has come after that, for a caller that keeps reading.
func (at sidecar) ask(ctx context.Context, q question, answer any) (late bool, err error) {
	conn, err := at.send(q)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	if !awaitAnswer(ctx, conn) {
		_ = conn.CloseWrite() // the sidecar may have closed the connection
		at.state()
		noticed, cancel := context.WithTimeout(context.WithoutCancel(ctx), noticeTime)
		defer cancel()
		if late = !awaitAnswer(noticed, conn); late && !q.keepsReading {
			return false, errHungUp
		}
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return late, err
	}
	defer response.Body.Close()
	if response.StatusCode < http.StatusBadRequest {
		return late, json.NewDecoder(response.Body).Decode(answer)
	}
	problem := &clustertest.Problem{Endpoint: "the sidecar", Status: response.StatusCode}
	return late, errors.Join(problem, json.NewDecoder(response.Body).Decode(problem))
}

// awaitAnswer waits until conn is readable or ctx ends, and reports whether it is readable. It asks the kernel after the
// wait, so a delay in this process cannot make an answer seem late.
func awaitAnswer(ctx context.Context, conn *net.TCPConn) (readable bool) {
	raw, _ := conn.SyscallConn() // fails only for a nil connection
	peek := func(fd uintptr) bool {
		_, _, err := syscall.Recvfrom(int(fd), make([]byte, 1), syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
		readable = !errors.Is(err, syscall.EAGAIN)
		return readable
	}
	interrupted := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(interrupted)
		_ = conn.SetReadDeadline(time.Now())
	})
	if errors.Is(raw.Read(peek), os.ErrDeadlineExceeded) {
		_ = raw.Control(func(fd uintptr) { peek(fd) })
	}
	if !stop() {
		<-interrupted
		_ = conn.SetReadDeadline(time.Time{})
	}
	return readable
}

// followEvents opens GET /app. follow calls handle for each event, and returns when the stream has ended.
func (at sidecar) followEvents(handle func(event string, e entry)) (follow func(), err error) {
	conn, err := at.send(question{method: http.MethodGet, path: "/app"})
	if err != nil {
		return nil, err
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("subscribe to the sidecar's events: %w", err), conn.Close())
	}
	return func() {
		defer conn.Close()
		for lines := bufio.NewScanner(response.Body); lines.Scan(); {
			var event struct {
				Event string
				entry
			}
			if data, ok := strings.CutPrefix(lines.Text(), "data: "); ok && json.Unmarshal([]byte(data), &event) == nil {
				handle(event.Event, event.entry)
			}
		}
	}, nil
}
