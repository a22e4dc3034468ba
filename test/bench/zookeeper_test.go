package main

import (
	"io"
	"net"
	"sync"
	"testing"
)

// A real ZooKeeper behaves like this server in only some of its starts.
func TestWaitForZooKeeperRetriesAProbeThatStaysOpen(t *testing.T) {
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var server sync.WaitGroup
	defer server.Wait()
	defer listener.Close()
	server.Go(func() {
		first, err := listener.Accept()
		if err != nil {
			return
		}
		defer first.Close()
		_, _ = io.WriteString(first, "This ZooKeeper instance is not currently serving requests\n")
		for {
			next, err := listener.Accept()
			if err != nil {
				return
			}
			_, _ = io.ReadFull(next, make([]byte, len("srvr")))
			_, _ = io.WriteString(next, "Mode: standalone\n")
			_ = next.Close()
		}
	})
	if err := waitForZooKeeper(t.Context(), listener.Addr().String()); err != nil {
		t.Fatal(err)
	}
}
