package jobindex_test

import (
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockkeeper/lockkeeper/internal/model/job"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// failTogether creates the records of failed jobs in one request, as a ZooKeeper client can.
func (s *scene) failTogether(names ...string) {
	s.t.Helper()
	r := job.Record{Token: 7, StartMS: time.Now().UnixMilli(), Result: job.Failed}
	var ops []znode.Op
	for _, name := range names {
		ops = append(ops, znode.Op{
			Kind: znode.OpCreate, Path: "/" + name + job.LastRun, Data: r.Encode(),
			ACL: znode.OpenACL, Node: znode.Persistent, Parents: true,
		})
	}
	if _, err := s.Store.Do(s.t.Context(), &znode.Request{Ops: ops}); err != nil {
		s.t.Fatal(err)
	}
}

// seriesNames returns the label name of each job's series, by its label id.
func (s *scene) seriesNames() map[string]string {
	s.t.Helper()
	registry := prometheus.NewRegistry()
	registry.MustRegister(s.Jobs.Collector(10, true))
	families, err := registry.Gather()
	if err != nil {
		s.t.Fatal(err)
	}
	names := map[string]string{}
	for _, series := range families[0].GetMetric() {
		labels := series.GetLabel() // sorted: id, name, trouble
		names[labels[0].GetValue()] = labels[1].GetValue()
	}
	delete(names, "(other)")
	return names
}

// With another id, the job's alert would end as if the job had recovered.
func TestSeriesKeepsItsIDWhileOtherRunsFail(t *testing.T) {
	s := newScene(t)
	s.begin("backup/db", false)(job.Failed) // creates the directories of both jobs
	before := s.seriesNames()
	s.begin("backup", false)(job.Failed)
	s.begin("backup/db", false)(job.Failed)
	after := s.seriesNames()
	if len(before) != 1 || len(after) != 2 {
		t.Fatalf("the series are %v, and then %v; want one, and then two", before, after)
	}
	for id, name := range before {
		if after[id] != name {
			t.Errorf("the id of %s has changed from %s: %v", name, id, after)
		}
	}
}

func TestSeriesOfVeryLongNamesAreShortAndDistinct(t *testing.T) {
	s := newScene(t)
	long := `"\{` + strings.Repeat("ä", 5000)
	s.failTogether(long+"1", long+"2")
	names := s.seriesNames()
	if len(names) != 2 {
		t.Errorf("%d series; want 2", len(names))
	}
	for _, name := range names {
		if want := long[:1023] + "…"; name != want {
			t.Errorf("the label has %d bytes; want %d", len(name), len(want))
		}
	}
}
