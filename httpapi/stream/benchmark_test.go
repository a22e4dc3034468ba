package stream_test

import (
	"fmt"
	"sync"
	"testing"

	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// BenchmarkAcquireRelease measures an acquire and a release over one stream to a real member, with client and
// server in one process.
func BenchmarkAcquireRelease(b *testing.B) {
	for _, callers := range []int{1, 64, 256} {
		b.Run(fmt.Sprint(callers, "callers"), func(b *testing.B) {
			m := membertest.StartOne(b)
			_, url := serve(b, m, stream.Limits{})
			p, s := dialWithSession(b, url)
			var wg sync.WaitGroup
			b.ReportAllocs()
			b.ResetTimer()
			for i := range callers {
				n := b.N / callers
				if i < b.N%callers {
					n++
				}
				wg.Go(func() {
					name := fmt.Sprint("cycle/", i)
					for range n {
						h := p.mustOK(wire.Frame{Kind: wire.Acquire, Session: s, Name: name, WaitMS: -1})
						p.mustOK(wire.Frame{Kind: wire.Release, Session: s, Name: name, Token: h.Token})
					}
				})
			}
			wg.Wait()
		})
	}
}

// BenchmarkKeepAlive measures one keepalive for a thousand sessions of a stream.
func BenchmarkKeepAlive(b *testing.B) {
	m := membertest.StartOne(b)
	_, url := serve(b, m, stream.Limits{})
	p, _ := dialWithSession(b, url)
	for range 999 {
		p.mustOK(wire.Frame{Kind: wire.Open, TTLMS: 60_000})
	}
	b.ReportAllocs()
	for b.Loop() {
		if f := p.mustOK(wire.Frame{Kind: wire.Touch}); len(f.Lost) > 0 {
			b.Fatalf("%d sessions were lost", len(f.Lost))
		}
	}
}

// BenchmarkOpenClose measures opening and closing sessions over one stream.
func BenchmarkOpenClose(b *testing.B) {
	const callers = 64
	m := membertest.StartOne(b)
	_, url := serve(b, m, stream.Limits{})
	p, _ := dialWithSession(b, url)
	var wg sync.WaitGroup
	b.ResetTimer()
	for range callers {
		wg.Go(func() {
			for range b.N/callers + 1 {
				s := p.mustOK(wire.Frame{Kind: wire.Open}).Session
				p.mustOK(wire.Frame{Kind: wire.Close, Session: s})
			}
		})
	}
	wg.Wait()
}
