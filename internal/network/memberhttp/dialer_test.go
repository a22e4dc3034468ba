package memberhttp

import (
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// A fakeConn is a connection to the address in it.
type fakeConn struct {
	net.Conn
	address string
}

// newFakeDialer returns a dialer without a network. The address "dead" drops packets, and "closed" refuses connections.
func newFakeDialer(t *testing.T, lookUp func(ctx context.Context) ([]string, error)) *Dialer {
	d := NewDialer()
	t.Cleanup(d.Close)
	d.lookUp = func(ctx context.Context, _ string) ([]string, error) { return lookUp(ctx) }
	d.connect = func(ctx context.Context, _, address string) (net.Conn, error) {
		host, _, _ := net.SplitHostPort(address)
		switch host {
		case "dead":
			<-ctx.Done()
			return nil, ctx.Err()
		case "closed":
			return nil, syscall.ECONNREFUSED
		}
		return fakeConn{address: host}, nil
	}
	return d
}

// reach returns the address that a new connection reaches within a second, or the error.
func reach(t *testing.T, d *Dialer) string {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	conn, err := d.DialContext(ctx, "tcp", "locks.example.com:7070")
	if err != nil {
		return err.Error()
	}
	return conn.(fakeConn).address
}

func TestEachConnectionBeginsAtAnotherAddress(t *testing.T) {
	for _, tt := range []struct {
		answers []string // of the name server, in turn
		want    string
	}{
		{[]string{"a b c"}, "a b c a"},
		{[]string{"a b c", "c a b", "b c a"}, "a c b a"},
		{[]string{"dead closed a b"}, "a b a b"},
		{[]string{"a b", "c"}, "a c a c"},
		{[]string{"closed"}, strings.TrimSpace(strings.Repeat(syscall.ECONNREFUSED.Error()+" ", 4))},
	} {
		synctest.Test(t, func(t *testing.T) {
			lookups := 0
			d := newFakeDialer(t, func(context.Context) ([]string, error) {
				lookups++
				return strings.Fields(tt.answers[(lookups-1)%len(tt.answers)]), nil
			})
			if got := []string{reach(t, d), reach(t, d), reach(t, d), reach(t, d)}; strings.Join(got, " ") != tt.want {
				t.Errorf("with the answers %q, the connections reach %q; want %s", tt.answers, got, tt.want)
			}
		})
	}
}

func TestTheLastAddressesServeWhileLookupsFailOrHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lookups atomic.Int64
		d := newFakeDialer(t, func(ctx context.Context) ([]string, error) {
			switch lookups.Add(1) {
			case 1:
				return nil, errors.New("no such host")
			case 2:
				time.Sleep(1500 * time.Millisecond) // longer than an attempt
				return []string{"a", "b"}, nil
			case 3:
				return nil, errors.New("server failure")
			}
			<-ctx.Done()
			return nil, ctx.Err()
		})
		want := []string{"dial tcp: no such host", "dial tcp: context deadline exceeded", "a", "b", "a", "b", "a"}
		var got []string
		for range want {
			got = append(got, reach(t, d))
		}
		if !slices.Equal(got, want) || lookups.Load() != 4 {
			t.Errorf("the connections reach %q with %d lookups; want %q with 4", got, lookups.Load(), want)
		}
	})
}

func TestErrorNamesASilentNameServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newFakeDialer(t, func(ctx context.Context) ([]string, error) { <-ctx.Done(); return nil, ctx.Err() })
		client, err := NewClient(&http.Transport{DialContext: d.DialContext}, nil, Files{})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		req, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://locks.example.com:7070", nil)
		_, err = client.Do(req)
		if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "the name server does not answer") {
			t.Errorf("Do = %v; want a timeout that names the name server", err)
		}
	})
}

func TestSecondLookupSkipsOnlyTheFirstNameServer(t *testing.T) {
	dial := withoutFirstServer().Dial
	for _, server := range []string{"127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:1"} {
		conn, err := dial(t.Context(), "udp", server) // sends nothing
		if err == nil {
			_ = conn.Close()
		}
		if errors.Is(err, errServerSkipped) != (server == "127.0.0.1:1") {
			t.Errorf("dial %s = %v; want only the first server skipped", server, err)
		}
	}
}

func TestPreferNearPicksAmongTheNearestAddressesOfAName(t *testing.T) {
	distances := map[string]time.Duration{"far": 20 * time.Millisecond, "a": 5 * time.Millisecond, "b": 5 * time.Millisecond}
	wins := map[string]int{}
	for range 100 {
		synctest.Test(t, func(t *testing.T) {
			d := newFakeDialer(t, func(context.Context) ([]string, error) { return []string{"far", "a", "b"}, nil })
			d.connect = func(ctx context.Context, _, address string) (net.Conn, error) {
				host, _, _ := net.SplitHostPort(address)
				select {
				case <-time.After(distances[host]):
					return fakeConn{address: host}, nil
				case <-ctx.Done():
					return nil, ctx.Err()
				}
			}
			d.PreferNear(true)
			conn, err := d.DialContext(t.Context(), "tcp", "locks.example.com:7070")
			if err != nil {
				t.Fatal(err)
			}
			won := conn.(fakeConn).address
			wins[won]++
			if next := []string{reach(t, d), reach(t, d)}; slices.Contains(next, won) {
				t.Errorf("after %s, the next connections reach %q; want the other addresses", won, next)
			}
		})
	}
	if wins["far"] > 0 || wins["a"] == 0 || wins["b"] == 0 {
		t.Errorf("the first connections reach %v; want both near addresses, and no other", wins)
	}
}

func TestPreferNearAppliesOnceToEachAddressWhileItIsOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newFakeDialer(t, func(context.Context) ([]string, error) { return []string{"a", "b"}, nil })
		var attempts atomic.Int32
		d.connect = func(context.Context, string, string) (net.Conn, error) {
			attempts.Add(1)
			time.Sleep(5 * NearDelay)
			conn, _ := net.Pipe()
			return conn, nil
		}
		wantAttempts := func(connection, port string, want int32) {
			t.Helper()
			_, err := d.DialContext(t.Context(), "tcp", "locks.example.com:"+port)
			if got := attempts.Swap(0); err != nil || got != want {
				t.Errorf("%s tries %d addresses (%v); want %d", connection, got, err, want)
			}
		}
		d.PreferNear(true)
		wantAttempts("the first connection", "7070", 2)
		wantAttempts("the second connection", "7070", 1)
		wantAttempts("the first connection to another port", "7071", 2)
		d.PreferNear(false)
		wantAttempts("a connection without the preference", "7072", 1)
	})
}

func TestLateAnswerJoinsTheRunningDial(t *testing.T) {
	const lookupTime = 150 * time.Millisecond
	for _, tt := range []struct {
		name, before, after, want string
		took                      time.Duration
	}{
		{"the new address is tried at once", "dead", "new", "new", lookupTime},
		{"it goes before the other old ones", "dead old", "new", "new", lookupTime},
		{"an unchanged answer hurries no attempt", "dead old", "dead old", "old", lookupPatience + nextAddressDelay},
		{"no such host keeps the addresses", "dead old", "", "old", lookupPatience + nextAddressDelay},
		{"a refusal waits for no answer", "closed", "closed", syscall.ECONNREFUSED.Error(), lookupPatience},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var lookups atomic.Int64
				d := newFakeDialer(t, func(context.Context) ([]string, error) {
					if lookups.Add(1) == 1 {
						return strings.Fields(tt.before), nil
					}
					time.Sleep(lookupTime)
					if tt.after == "" {
						return nil, &net.DNSError{Err: "no such host", IsNotFound: true}
					}
					return strings.Fields(tt.after), nil
				})
				d.Prepare([]string{"http://locks.example.com:7070"})
				synctest.Wait()
				began := time.Now()
				if got := reach(t, d); got != tt.want || time.Since(began) != tt.took {
					t.Errorf("the connection reaches %q after %v; want %q after %v", got, time.Since(began), tt.want, tt.took)
				}
				if got := reach(t, d); got != tt.want {
					t.Errorf("the next connection reaches %q; want %q", got, tt.want)
				}
				time.Sleep(lookupTime) // the last lookup ends
			})
		})
	}
}

func TestPortsShareTheAddressesOfAHostButNotTheirTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lookups atomic.Int64
		d := newFakeDialer(t, func(context.Context) ([]string, error) {
			if lookups.Add(1) > 1 {
				return nil, errors.New("server failure")
			}
			return []string{"a", "b"}, nil
		})
		var got []string
		for _, port := range []string{"2380", "2379", "2380", "2379"} {
			conn, err := d.DialContext(t.Context(), "tcp", "locks.example.com:"+port)
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, conn.(fakeConn).address)
		}
		if want := []string{"a", "a", "b", "b"}; !slices.Equal(got, want) {
			t.Errorf("the connections reach %q; want %q", got, want)
		}
	})
}
