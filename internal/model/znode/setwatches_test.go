package znode

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestMissedEvents(t *testing.T) {
	w := newTestTree(t)
	w.must(create("/old"), create("/changed"), create("/gone"), create("/anew"), create("/p"), create("/p/c"), create("/calm"))
	since := w.zxid
	w.must(set("/changed", "x"), remove("/gone"), remove("/anew"), create("/anew"), remove("/p/c"), create("/born"))
	tests := []struct {
		name  string
		lists WatchLists
		want  []Event
		arms  []WatchRequest
	}{
		{"91 deleted", WatchLists{Data: []string{"/gone"}}, []Event{{NodeDeleted, "/gone", -1}}, nil},
		{"91 changed", WatchLists{Data: []string{"/changed"}}, []Event{{NodeDataChanged, "/changed", -1}}, nil},
		{"91 unchanged", WatchLists{Data: []string{"/old"}}, nil, []WatchRequest{{"/old", WatchData}}},
		{"93 deleted and created again", WatchLists{Data: []string{"/anew"}}, []Event{{NodeDataChanged, "/anew", -1}}, nil},
		{"92 created", WatchLists{Exist: []string{"/born"}}, []Event{{NodeCreated, "/born", -1}}, nil},
		{"92 still missing", WatchLists{Exist: []string{"/no"}}, nil, []WatchRequest{{"/no", WatchData}}},
		{"92 child deleted", WatchLists{Children: []string{"/p"}}, []Event{{NodeChildrenChanged, "/p", -1}}, nil},
		{"92 same children", WatchLists{Children: []string{"/calm"}}, nil, []WatchRequest{{"/calm", WatchChildren}}},
		{"parent deleted", WatchLists{Children: []string{"/gone"}}, []Event{{NodeDeleted, "/gone", -1}}, nil},
		{
			"95 persistent and recursive",
			WatchLists{Persistent: []string{"/changed", "/no"}, Recursive: []string{"/"}},
			nil,
			[]WatchRequest{{"/changed", WatchPersistent}, {"/no", WatchPersistent}, {"/", WatchRecursive}},
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			missed, rearm := MissedEvents(w.tree, since, &test.lists)
			if diff := cmp.Diff(test.want, missed); diff != "" {
				t.Errorf("missed events (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(test.arms, rearm); diff != "" {
				t.Errorf("watches to set again (-want +got):\n%s", diff)
			}
		})
	}
}
