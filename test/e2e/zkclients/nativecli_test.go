//go:build linux

package zkclients

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A cliClient is the nativeClient that runs lockkeeper's commands.
type cliClient struct {
	t       *testing.T // the commands are killed when this test ends
	cluster *clustertest.Cluster
}

func newCLIClient(t *testing.T, c *clustertest.Cluster) nativeClient { return &cliClient{t, c} }

func (c *cliClient) String() string { return "command line" }

// exitNotAcquired is the exit code of lock and elect if another session holds the lock.
const exitNotAcquired = 112

// holderScript prints its token and runs until it reads a line.
const holderScript = `echo held "$LOCKKEEPER_TOKEN"; read line`

func (c *cliClient) acquire(ctx context.Context, name string, req request) (*nativeHold, error) {
	args := []string{"lock", name}
	if req.value != "" {
		args = []string{"elect", name, "--value", req.value}
	}
	flag := func(name string, value any, given bool) {
		if given {
			args = append(args, fmt.Sprintf("--%s=%v", name, value))
		}
	}
	flag("mode", req.mode, req.mode != "")
	flag("compat", req.compat, req.compat != "")
	flag("owner", req.owner, req.owner != "")
	flag("lock-delay", req.lockDelay, req.lockDelay != 0)
	flag("ttl", req.ttl, req.ttl != 0)
	flag("permits", req.permits, req.permits != 0)
	flag("limit", req.limit, req.limit != 0)
	flag("try", req.try, req.try)
	for _, also := range req.also {
		flag("also", also, true)
	}
	ctx, cancel := context.WithCancel(ctx)
	cmd := c.command(ctx, appendArgs(args, "--", "sh", "-c", holderScript)...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr // read after Wait
	wait := sync.OnceValue(func() error {
		err := cmd.Wait()
		if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == exitNotAcquired {
			return errHeld
		} else if err != nil {
			return fmt.Errorf("lockkeeper %q: %w\n%s", args, err, &stderr)
		}
		return nil
	})
	c.t.Cleanup(func() {
		cancel()
		_ = wait() // may return an error because the command was killed
	})
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	h := &nativeHold{name: name}
	line, _ := bufio.NewReader(out).ReadString('\n') // if the script did not run, wait returns the reason
	if _, err := fmt.Sscanf(line, "held %d\n", &h.token); err != nil {
		return nil, errors.Join(wait(), ctx.Err())
	}
	h.release = func(context.Context) error {
		_, err := io.WriteString(in, "\n")
		return errors.Join(err, wait())
	}
	h.kill = func() { _ = cmd.Process.Kill() }
	return h, nil
}

// command returns a command of lockkeeper that knows all members.
func (c *cliClient) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, clustertest.Binary(c.t), args...)
	cmd.Env = append(os.Environ(), "LOCKKEEPER_ENDPOINTS="+strings.Join(c.cluster.Endpoints(), ","))
	return cmd
}

// run runs a command and returns its output.
func (c *cliClient) run(ctx context.Context, args ...string) (string, error) {
	out, err := c.command(ctx, args...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("lockkeeper %q: %w\n%s", args, err, out)
	}
	return strings.TrimSpace(string(out)), nil
}

func (c *cliClient) forceRelease(ctx context.Context, name string) error {
	_, err := c.run(ctx, "release", name, "--force", "--reason", "test")
	return err
}

func (c *cliClient) leader(ctx context.Context, name string) (string, error) {
	return c.run(ctx, "leader", name, "--value")
}

func (c *cliClient) closeBarrier(ctx context.Context, name string) error {
	_, err := c.run(ctx, "barrier", "set", name)
	return err
}

func (c *cliClient) openBarrier(ctx context.Context, name string) error {
	_, err := c.run(ctx, "barrier", "remove", name)
	return err
}

func (c *cliClient) waitBarrier(ctx context.Context, name string) error {
	_, err := c.run(ctx, "barrier", "wait", name)
	return err
}
