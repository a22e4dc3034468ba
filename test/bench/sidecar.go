package main

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// appAlways is the detector that costs nothing.
const appAlways = "--app-always"

// startSidecar starts a sidecar for one member, and returns its address. The caller must stop it.
func startSidecar(ctx context.Context, b *bench, binary, member string) (*program, string, error) {
	return startSidecarWith(ctx, b, binary, member, appAlways)
}

// startSidecarWith is startSidecar with other flags, which must select a detector.
func startSidecarWith(ctx context.Context, b *bench, binary, member string, flags ...string) (*program, string, error) {
	s, err := startProgram(ctx, b.newDir("sidecar"), binary,
		append([]string{"sidecar", "--listen", hostPort(nearHost, 0), "--endpoints", member}, flags...)...)
	if err != nil {
		return nil, "", err
	}
	line, err := s.readLine()
	for field := range strings.FieldsSeq(line) {
		if url, ok := strings.CutPrefix(field, "listen="); ok {
			return s, strings.TrimPrefix(url, "http://"), nil
		}
	}
	return nil, "", errors.Join(fmt.Errorf("lockkeeper sidecar printed %q instead of its address", line), err, s.kill())
}

// startIdleApp starts a process in its own Unix session, as the sidecar's guide advises, and writes its PID file.
// The caller must call stop.
func (b *bench) startIdleApp(ctx context.Context) (pidFile string, stop func() error, err error) {
	app := exec.CommandContext(ctx, "cat")
	app.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	input, err := app.StdinPipe()
	if err != nil {
		return "", nil, err
	}
	if err := app.Start(); err != nil {
		return "", nil, err
	}
	stop = func() error { return errors.Join(input.Close(), app.Wait()) }
	dir := b.newDir("app")
	pidFile = filepath.Join(dir, "app.pid")
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(pidFile, fmt.Appendln(nil, app.Process.Pid), 0o600)); err != nil {
		return "", nil, errors.Join(err, stop())
	}
	return pidFile, stop, nil
}

// sidecarCosts starts a new sidecar. It returns its resident memory in MiB while it is idle, and the number of connections that it
// opens until the workers of c have run. A link counts them. It takes CPU time, so rates come from another sidecar.
func (b *bench) sidecarCosts(ctx context.Context, c *comparison, binary, member string) (memory, connections float64, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	near, err := netip.ParseAddrPort(member)
	if err != nil {
		return 0, 0, err
	}
	l, err := new(network).openLink(ctx, false, int(near.Port()))
	if err != nil {
		return 0, 0, err
	}
	defer l.close()
	s, address, err := startSidecar(ctx, b, binary, hostPort(farHost, int(near.Port())))
	if err != nil {
		return 0, 0, err
	}
	defer func() { err = errors.Join(err, s.stop()) }()
	if err := sleep(ctx, settleTime); err != nil { // not scaled: the sidecar opens its stream and its session meanwhile
		return 0, 0, err
	}
	memory, _, err = processMemory(s.cmd.Process.Pid)
	if err != nil {
		return 0, 0, err
	}
	mutexes, err := httpMutexes(address, viaSidecar)(ctx, c.lockNames())
	if err != nil {
		return 0, 0, err
	}
	_, err = runLockCycles(ctx, mutexes, b.scaleTime(c.duration), s.cpu, cycleLatency, false)
	return memory, float64(l.accepted.Load()), err
}
