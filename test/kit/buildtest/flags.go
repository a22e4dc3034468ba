//go:build linux

package buildtest

import "os"

// releaseFlags are those of scripts/go-flags.txt. A build with other flags compiles etcd again, which takes minutes.
const releaseFlags = "-trimpath -tags=nomsgpack -gcflags=all=-dwarf=false"

// Environ returns an environment in which the go command builds as for a release, without the flags of this test run.
func Environ() []string {
	return append(os.Environ(), "CGO_ENABLED=0", "GOFLAGS=-buildvcs=false "+releaseFlags, "GOWORK=off", "GOGC=400")
}
