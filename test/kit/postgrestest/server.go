//go:build linux

// Package postgrestest starts a PostgreSQL server for tests.
package postgrestest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// timeout limits the start and the stop of a server.
const timeout = poll.Timeout

// ErrMissing means that PostgreSQL is not installed.
var ErrMissing = errors.New("PostgreSQL is not installed; install Debian's package postgresql")

// A Server is a running PostgreSQL server. It listens only on a Unix socket in its own directory.
type Server struct {
	bin  string // directory of PostgreSQL's programs
	dir  string
	cmd  *exec.Cmd
	done chan struct{} // closed when the server has exited
	err  error         // of the server's process; read it only after done
}

// Start starts a server and waits until it accepts connections. The caller must call Stop. The error matches
// [ErrMissing] if PostgreSQL is not installed.
func Start() (p *Server, err error) {
	initdb, err := findInitdb()
	if err != nil {
		return nil, err
	}
	attrs, err := processAttributes()
	if err != nil {
		return nil, err
	}
	// tb.TempDir would not work: the server's user cannot read it, and its path may be too long for a socket.
	dir, err := os.MkdirTemp("", "postgres-")
	if err != nil {
		return nil, err
	}
	p = &Server{bin: filepath.Dir(initdb), dir: dir, done: make(chan struct{})}
	if attrs.Credential != nil {
		if err := os.Chown(dir, int(attrs.Credential.Uid), int(attrs.Credential.Gid)); err != nil {
			return nil, errors.Join(err, os.RemoveAll(dir))
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	prepare := exec.CommandContext(ctx, initdb, "--pgdata="+p.data(), "--username=postgres", "--auth=trust", "--no-sync", "--encoding=UTF8", "--locale=C")
	prepare.SysProcAttr, prepare.Dir = attrs, dir
	if out, err := prepare.CombinedOutput(); err != nil {
		return nil, errors.Join(fmt.Errorf("initdb: %w: %s", err, out), os.RemoveAll(dir))
	}
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	defer log.Close() // the server has its own descriptor
	p.cmd = exec.Command(filepath.Join(p.bin, "postgres"), "-D", p.data(), "-k", dir, "-c", "listen_addresses=", "-c", "fsync=off")
	p.cmd.SysProcAttr, p.cmd.Dir, p.cmd.Stdout, p.cmd.Stderr = attrs, dir, log, log
	if err := p.cmd.Start(); err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	go func() { // ends when the server exits; Stop waits for it
		defer close(p.done)
		p.err = p.cmd.Wait()
	}()
	if err := p.waitReady(ctx); err != nil {
		return nil, errors.Join(err, p.Stop())
	}
	return p, nil
}

func (p *Server) data() string { return filepath.Join(p.dir, "data") }

// Address returns the connection string for a driver.
func (p *Server) Address() string {
	return "host=" + p.dir + " port=5432 user=postgres dbname=postgres sslmode=disable"
}

// waitReady waits until the server accepts connections.
func (p *Server) waitReady(ctx context.Context) error {
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		failure := exec.CommandContext(ctx, filepath.Join(p.bin, "pg_isready"), "--quiet", "--host="+p.dir).Run()
		if failure == nil {
			return nil
		}
		select {
		case <-tick.C:
		case <-p.done:
			return fmt.Errorf("postgres exited: %w: %s", p.err, p.log())
		case <-ctx.Done():
			return fmt.Errorf("postgres does not accept connections: %w: %s", failure, p.log())
		}
	}
}

// log returns the first 8 KiB of the server's log.
func (p *Server) log() []byte {
	f, err := os.Open(filepath.Join(p.dir, "log"))
	if err != nil {
		return []byte(err.Error())
	}
	defer f.Close()
	text, _ := io.ReadAll(io.LimitReader(f, 8<<10))
	return text
}

// Stop shuts the server down, which closes all connections, and removes its directory.
func (p *Server) Stop() error {
	_ = p.cmd.Process.Signal(syscall.SIGINT) // fast shutdown; fails if the server has exited
	select {
	case <-p.done:
	case <-time.After(timeout):
		_ = p.cmd.Process.Kill()
		<-p.done
	}
	return errors.Join(p.err, os.RemoveAll(p.dir))
}

// findInitdb finds initdb in PATH or in Debian's directories. The server binary of the same version is beside
// it.
func findInitdb() (string, error) {
	if path, err := exec.LookPath("initdb"); err == nil {
		return filepath.EvalSymlinks(path)
	}
	found, err := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	if err != nil || len(found) == 0 {
		return "", fmt.Errorf("%w: no initdb in PATH, nor in /usr/lib/postgresql/*/bin", ErrMissing)
	}
	return found[len(found)-1], nil
}

// processAttributes returns the attributes of the server's processes. They are killed when this process
// exits. PostgreSQL refuses to run as root, so root runs it as the user that Debian's package creates.
func processAttributes() (*syscall.SysProcAttr, error) {
	attrs := &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if os.Geteuid() != 0 {
		return attrs, nil
	}
	u, err := user.Lookup("postgres")
	if err != nil {
		return nil, fmt.Errorf("%w: its user is missing: %w", ErrMissing, err)
	}
	uid, err := strconv.ParseUint(u.Uid, 10, 32)
	if err != nil {
		return nil, err
	}
	gid, err := strconv.ParseUint(u.Gid, 10, 32)
	if err != nil {
		return nil, err
	}
	attrs.Credential = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
	return attrs, nil
}
