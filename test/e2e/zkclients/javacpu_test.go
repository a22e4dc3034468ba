//go:build linux

package zkclients

import (
	"os/exec"
	"slices"
	"strconv"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/drivertest"
)

// BenchmarkJavaWaiters reports the CPU time that a JVM needs to queue 1,000 threads for one lock and to serve each once.
// The kinds of lock take turns in one JVM. Each figure is the median of the rounds after the first, which warms it up.
func BenchmarkJavaWaiters(b *testing.B) {
	const threads, rounds = 1000, 5
	kinds := []string{"Hold", "Lock", "InterProcessMutex"}
	cluster := clustertest.Start(b, 1, clustertest.Options{})
	java := drivertest.Java(b, "testdata/Waiters.java", append([]string{"-XX:TieredStopAtLevel=4"}, drivertest.QuietJava...)...)
	java = append(java, cluster.Members[0].ZooKeeper, strconv.Itoa(threads))
	program := childtest.Start(b, exec.CommandContext(b.Context(), java[0], java[1:]...))
	millis := map[string][]float64{}
	for b.Loop() {
		for round := range 1 + rounds {
			for _, kind := range kinds {
				var took float64
				program.Send(b, kind)
				program.Scan(b, "took %f", &took)
				if round > 0 {
					millis[kind] = append(millis[kind], took)
				}
			}
		}
	}
	b.ReportMetric(0, "ns/op") // hides the wall time
	for _, kind := range kinds {
		b.Logf("%s: %v ms", kind, millis[kind])
		b.ReportMetric(slices.Sorted(slices.Values(millis[kind]))[len(millis[kind])/2], kind+"-cpu-ms")
	}
}
