package main

import (
	"fmt"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/pprof"
	"strconv"
	"syscall"
)

// The test adds this file to its Go programs. At SIGWINCH, a program writes two files to CHURN_REPORTS: PID has its live heap
// in bytes, and PID.pprof has its heap profile.
func init() {
	runtime.MemProfileRate = 32 << 10
	asked := make(chan os.Signal, 1)
	signal.Notify(asked, syscall.SIGWINCH)
	go func() {
		for range asked {
			if err := reportHeap(filepath.Join(os.Getenv("CHURN_REPORTS"), strconv.Itoa(os.Getpid()))); err != nil {
				log.Fatal(err)
			}
		}
	}()
}

func reportHeap(path string) error {
	runtime.GC()
	runtime.GC() // a sync.Pool keeps its items for one collection
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	profile, err := os.Create(path + ".pprof")
	if err != nil {
		return err
	}
	defer profile.Close()
	if err := pprof.WriteHeapProfile(profile); err != nil {
		return err
	}
	return os.WriteFile(path, fmt.Appendln(nil, stats.HeapAlloc), 0o600)
}
