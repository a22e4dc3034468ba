//go:build linux

package consoletest

import (
	"net/http"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// After a failed write, the times of a diagnosis are no measurement.
func TestMeasurementsShowAFailedWrite(t *testing.T) {
	t.Parallel()
	const problem = "a test write has failed: read-only file system"
	d := map[string]any{
		"disk_problem": problem, "fsync_median": "1s", "fsync_worst": "1s", "free_disk": -1,
		"data_bytes": 1, "max_database_bytes": 100, "lag": 0, "peers": []any{},
	}
	c := clustertest.Start(t, 1, clustertest.Options{})
	p := open(t, startBrowser(t), withAnswer(t, c.Members[0], "/v1/diagnosis", http.StatusOK, d))
	p.click("Members")
	p.click("Measure")
	p.wait("! " + problem)
}
