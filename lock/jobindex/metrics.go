package jobindex

import (
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockkeeper/lockkeeper/internal/model/job"
)

// otherJobs is the id of the series that counts the jobs without a series of their own.
const otherJobs = "(other)"

// maxLabelBytes limits a name in a label. A ZooKeeper client's job can have a name of up to a megabyte.
const maxLabelBytes = 1 << 10

// Collector returns a series for each of the first limit failed jobs, one for each of the first limit overdue jobs, and the
// numbers of the rest. A scrape visits no other job. withNames adds the names of the jobs that no ACL hides.
func (x *Index) Collector(limit int, withNames bool) prometheus.Collector {
	desc := prometheus.NewDesc("lockkeeper_jobs_troubled_by_job",
		"1 for each troubled job, up to --max-job-series; the id (other) counts the rest. Names need an account or --metrics-job-names.",
		[]string{"trouble", "id", "name"}, nil)
	// The id is the czxid of the value that causes the trouble: the same at all members, and no clue to the name.
	causes := map[string]string{"failed": job.LastRun, "overdue": job.Expect}
	return prometheus.CollectorFunc(func(out chan<- prometheus.Metric) {
		x.mu.Lock()
		sets := map[string]*jobSet{"failed": x.failed.Copy(), "overdue": x.overdue.Copy()}
		x.mu.Unlock()
		for trouble, set := range sets {
			jobs, uses := first(set, limit), map[int64]int{}
			for _, j := range jobs {
				czxid := j.value(causes[trouble]).czxid
				id, name := strconv.FormatInt(czxid, 10), ""
				uses[czxid]++
				if n := uses[czxid]; n > 1 { // one request has created the values of several jobs
					id += "-" + strconv.Itoa(n)
				}
				if withNames && !j.hidden() {
					name = nameLabel(j.Name)
				}
				out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, 1, trouble, id, name)
			}
			out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(set.Len()-len(jobs)), trouble, otherJobs, "")
		}
	})
}

func nameLabel(name string) string {
	if len(name) > maxLabelBytes {
		name = name[:maxLabelBytes] + "…"
	}
	return strings.ToValidUTF8(name, "")
}
