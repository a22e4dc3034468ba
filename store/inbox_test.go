package store

import (
	"runtime"
	"sync"
	"testing"
)

func TestWindowShrinksWhileTheProcessIsCrowded(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	b := inbox{limit: DefaultMaxInFlight}
	check := func(size, want int) {
		t.Helper()
		if b.adaptWindow(size); b.window != want {
			t.Errorf("with %d goroutines, a window of %d becomes %d; want %d", runtime.NumGoroutine(), size, b.window, want)
		}
	}
	check(1000, 1000)

	var crowd sync.WaitGroup
	leave := make(chan struct{})
	for range crowdPerProcessor {
		crowd.Go(func() { <-leave })
	}
	check(1000, 200)
	check(100, minWindow)
	check(2, 2)
	close(leave)
	crowd.Wait()
}
