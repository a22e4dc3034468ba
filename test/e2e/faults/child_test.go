//go:build linux

package faults

import (
	"context"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// childVariable is the environment variable with the members' endpoints. It is set only in child processes,
// which run this test binary.
const childVariable = "FAULTS_CHILD_ENDPOINTS"

// startChild runs one test of this binary in a child process.
func startChild(t *testing.T, endpoints []string, test string, env ...string) *childtest.Child {
	t.Helper()
	return childtest.Run(t, test, append(env, childVariable+"="+strings.Join(endpoints, ","))...)
}

// childClient returns an SDK client for a child process. In any other process it skips the test.
func childClient(t *testing.T, opts ...sdk.Option) *sdk.Client {
	t.Helper()
	endpoints := os.Getenv(childVariable)
	if endpoints == "" {
		t.Skip("runs only as a child process of another test")
	}
	return dial(t, strings.Split(endpoints, ","), opts...)
}

// dial returns an SDK client that logs to the test's output. It is closed when the test ends.
func dial(t *testing.T, endpoints []string, opts ...sdk.Option) *sdk.Client {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), clustertest.WaitTimeout)
	defer cancel()
	opts = append([]sdk.Option{sdk.WithLogger(slog.New(slog.NewTextHandler(t.Output(), nil)))}, opts...)
	client, err := sdk.Dial(ctx, endpoints, opts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), clustertest.WaitTimeout)
		defer cancel()
		if err := client.Close(ctx); err != nil {
			t.Errorf("close the client: %v", err)
		}
	})
	return client
}

// startProgram starts a program in another language as a child process.
func startProgram(t *testing.T, command []string, args ...string) *childtest.Child {
	t.Helper()
	// Do not use the test's context: it ends before the cleanup, which must wait for the process.
	return childtest.Start(t, exec.CommandContext(context.Background(), command[0], append(command[1:len(command):len(command)], args...)...))
}
