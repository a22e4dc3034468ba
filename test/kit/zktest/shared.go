package zktest

import (
	"os"
	"sync"
	"testing"
)

// A Shared is a resource that takes long to start, such as a cluster, and that several tests use at the
// same time. The first test starts it, and the last one stops it.
type Shared[T any] struct {
	// Start starts the resource. It must pass tb.Cleanup a function that stops the resource; that function runs after
	// the last test that uses the resource.
	Start func(tb testing.TB) T

	mu      sync.Mutex
	users   int
	started bool
	value   T
	tb      sharedTB
}

// Use returns the resource, which stays available until the test ends. Call Use before t.Parallel, so that
// the resource is not stopped between two tests.
func (s *Shared[T]) Use(t *testing.T) T {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.users++
	t.Cleanup(func() { s.release(t) })
	if !s.started {
		s.tb.TB = t
		s.value = s.Start(&s.tb)
		s.started = true
	}
	return s.value
}

func (s *Shared[T]) release(t *testing.T) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tb.failed = s.tb.failed || t.Failed()
	if s.users--; s.users > 0 {
		return
	}
	s.tb.runCleanups(t)
	s.started, s.tb = false, sharedTB{}
}

// A sharedTB is the testing.TB of a shared resource, which one test starts and another may stop.
type sharedTB struct {
	testing.TB // the test that is starting or stopping the resource
	cleanups   []func()
	failed     bool
}

// Cleanup is part of testing.TB.
func (s *sharedTB) Cleanup(f func()) { s.cleanups = append(s.cleanups, f) }

// Failed is part of testing.TB. It reports whether any test that used the resource has failed.
func (s *sharedTB) Failed() bool { return s.failed || s.TB.Failed() }

// TempDir is part of testing.TB.
func (s *sharedTB) TempDir() string {
	dir, err := os.MkdirTemp("", "lockkeeper-shared-")
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			s.Error(err)
		}
	})
	return dir
}

func (s *sharedTB) runCleanups(t *testing.T) {
	s.TB = t
	for i := len(s.cleanups) - 1; i >= 0; i-- {
		s.cleanups[i]()
	}
}
