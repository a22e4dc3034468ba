package main

import (
	"bufio"
	"io"
	"strings"
	"testing"
)

func TestGRPCDoesNotWaitForStandardError(t *testing.T) {
	unread, stderr := io.Pipe()
	defer unread.Close()
	newApp(nil, nil, io.Discard, stderr).grpcLogger().Error("too many pings")
	if line, err := bufio.NewReader(unread).ReadString('\n'); !strings.Contains(line, "too many pings") {
		t.Errorf("standard error has %q, %v; want gRPC's error", line, err)
	}
}
