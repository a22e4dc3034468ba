package sidecar

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/network/idleconn"
	"github.com/lockkeeper/lockkeeper/internal/network/probe"
)

// Addresses are the addresses of a running sidecar, with the actual ports. An address is empty if its
// listener is off.
type Addresses struct{ Listen, StatusListen string }

// errListenerFailed matches the error of a listener that failed while the sidecar was running.
var errListenerFailed = errors.New("a listener has failed")

type listenerServer struct {
	server *http.Server
	wg     sync.WaitGroup
}

// openListeners opens the configured listeners and serves them. ctx is the parent of all request contexts.
// fail is called if a listener fails later.
func (s *sidecar) openListeners(ctx context.Context, fail context.CancelCauseFunc) (servers []*listenerServer, addrs Addresses, err error) {
	defer func() {
		if err != nil {
			for _, srv := range servers {
				_ = srv.server.Close()
				srv.wg.Wait()
			}
		}
	}()
	if s.cfg.Listen != Off {
		l, socket, err := s.listenForApp()
		if err != nil {
			return servers, addrs, fmt.Errorf("listen: %w", err)
		}
		s.warnOfFewConns()
		s.appAddr, addrs.Listen = l.Addr(), l.Addr().String()
		if socket != "" {
			addrs.Listen = unixPrefix + socket
		}
		callers := s.newCallerCheck(ctx, l.Addr())
		servers = append(servers, s.startServer(ctx, l, s.appHandler(callers), callers, fail))
	}
	if s.cfg.StatusListen != Off {
		l, err := net.Listen("tcp", s.cfg.StatusListen)
		if err != nil {
			return servers, addrs, fmt.Errorf("status-listen: %w", err)
		}
		addrs.StatusListen = l.Addr().String()
		servers = append(servers, s.startServer(ctx, l, probe.WithoutRedirects(s.commonRoutes(false)), nil, fail))
	}
	return servers, addrs, nil
}

// listenForApp opens the listener for the application. socket is the path of a unix socket, or empty.
func (s *sidecar) listenForApp() (l net.Listener, socket string, err error) {
	socket, unix := strings.CutPrefix(s.cfg.Listen, unixPrefix)
	if !unix {
		l, err = net.Listen("tcp", s.cfg.Listen)
		return l, "", err
	}
	// Replace the socket that a killed sidecar has left behind, but not one that is in use.
	if conn, err := net.DialTimeout("unix", socket, time.Second); err == nil {
		_ = conn.Close()
		return nil, "", fmt.Errorf("%s: another process listens on this socket", socket)
	}
	if info, err := os.Lstat(socket); err == nil && info.Mode()&os.ModeSocket != 0 {
		_ = os.Remove(socket)
	}
	if l, err = net.Listen("unix", socket); err != nil {
		return nil, "", err
	}
	if err := os.Chmod(socket, s.cfg.SocketMode); err != nil {
		return nil, "", errors.Join(err, l.Close())
	}
	return l, socket, nil
}

func (s *sidecar) startServer(
	ctx context.Context, l net.Listener, h http.Handler, callers *callerCheck, fail context.CancelCauseFunc,
) *listenerServer {
	limited := idleconn.Limit(l, s.cfg.Limits.maxConns())
	srv := &listenerServer{server: &http.Server{
		Handler:           limited.TakeTurns(h),
		ReadHeaderTimeout: 5 * time.Second, ReadTimeout: time.Minute, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 64 << 10,
		BaseContext: func(net.Listener) context.Context { return ctx },
		ConnContext: func(ctx context.Context, conn net.Conn) context.Context {
			return callers.connContext(context.WithValue(ctx, connKey{}, idleconn.Unwrap(conn)), conn)
		},
		ConnState: limited.ConnState,
		ErrorLog:  slog.NewLogLogger(s.log.Handler(), slog.LevelDebug),
	}}
	srv.wg.Go(func() {
		if err := srv.server.Serve(limited); !errors.Is(err, http.ErrServerClosed) {
			fail(fmt.Errorf("%w: %w", errListenerFailed, err))
		}
	})
	return srv
}

// minDefaultConns is the lowest default of [Limits.MaxConns].
const minDefaultConns = 256

func (l *Limits) maxConns() int { return cmp.Or(l.MaxConns, l.defaultConns()) }

// defaultConns leaves room for releases. Each waiting request and each event stream occupies a connection.
func (l *Limits) defaultConns() int {
	return max(minDefaultConns, 2*l.MaxRequests, l.MaxRequests+2*l.MaxListeners)
}

func (s *sidecar) warnOfFewConns() {
	if l := &s.cfg.Limits; l.maxConns()-l.MaxRequests <= l.MaxListeners {
		s.log.Warn("waiting requests and event streams can use all connections, and block releases; leave out --max-conns, or raise it",
			"max_conns", l.maxConns(), "recommended", l.defaultConns())
	}
}

// normalizePath returns r with a path that needs no redirect, and reports whether it belongs to the REST API. Such a path
// loses only its extra leading slashes, because cleaning the rest could change a name.
func normalizePath(r *http.Request) (_ *http.Request, isAPI bool) {
	rest := strings.TrimLeft(r.URL.Path, "/")
	if !strings.HasPrefix(rest, "v1/") {
		return probe.CleanPath(r), false
	}
	if strings.HasPrefix(r.URL.Path, "//") {
		r = r.Clone(r.Context())
		r.URL.Path, r.URL.RawPath = "/"+rest, "/"+strings.TrimLeft(r.URL.EscapedPath(), "/")
	}
	return r, true
}

// close closes the listener and waits until all requests are answered. When ctx ends, it aborts them.
func (srv *listenerServer) close(ctx context.Context) error {
	err := srv.server.Shutdown(ctx)
	if err != nil {
		err = srv.server.Close()
	}
	srv.wg.Wait()
	return err
}
