// Package freeport finds free TCP ports for test servers that must know their port before they listen.
package freeport

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"testing"
)

// Ports come from the range [low, high). It lies below the range that systems use for outgoing connections,
// so no client takes a port before the server listens. It lies above 16,009, because the tests of
// go-zookeeper use fixed ports up to there.
const low, high = 16_100, 30_000

// Ports returns n ports on 127.0.0.1 that have no listener. On Unix the ports stay reserved until tb ends:
// other calls of Ports do not return them, not even in other processes.
func Ports(tb testing.TB, n int) []int {
	tb.Helper()
	ports, release, err := Reserve(n)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(release)
	return ports
}

// Reserve is like Ports, for a TestMain, which has no [testing.TB]. The ports stay reserved until release is called.
func Reserve(n int) (ports []int, release func(), err error) {
	var releases []func()
	release = func() {
		for _, r := range releases {
			r()
		}
	}
	for try := 0; len(ports) < n; try++ {
		if try > 1000 {
			release()
			return nil, nil, errors.New("found no free port after 1000 attempts")
		}
		port := low + rand.IntN(high-low)
		unlock, ok := reserve(port)
		if !ok {
			continue
		}
		l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			unlock()
			continue
		}
		releases = append(releases, unlock)
		if err := l.Close(); err != nil {
			release()
			return nil, nil, err
		}
		ports = append(ports, port)
	}
	return ports, release, nil
}
