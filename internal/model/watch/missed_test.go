package watch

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
		lists Lists
		want  []Event
		arms  []Request
	}{
		{"91 deleted", Lists{Data: []string{"/gone"}}, []Event{{NodeDeleted, "/gone", -1}}, nil},
		{"91 changed", Lists{Data: []string{"/changed"}}, []Event{{NodeDataChanged, "/changed", -1}}, nil},
		{"91 unchanged", Lists{Data: []string{"/old"}}, nil, []Request{{"/old", Data}}},
		{"93 deleted and created again", Lists{Data: []string{"/anew"}}, []Event{{NodeDataChanged, "/anew", -1}}, nil},
		{"92 created", Lists{Exist: []string{"/born"}}, []Event{{NodeCreated, "/born", -1}}, nil},
		{"92 still missing", Lists{Exist: []string{"/no"}}, nil, []Request{{"/no", Data}}},
		{"92 child deleted", Lists{Children: []string{"/p"}}, []Event{{NodeChildrenChanged, "/p", -1}}, nil},
		{"92 same children", Lists{Children: []string{"/calm"}}, nil, []Request{{"/calm", Children}}},
		{"parent deleted", Lists{Children: []string{"/gone"}}, []Event{{NodeDeleted, "/gone", -1}}, nil},
		{
			"95 persistent and recursive",
			Lists{Persistent: []string{"/changed", "/no"}, Recursive: []string{"/"}},
			nil,
			[]Request{{"/changed", Persistent}, {"/no", Persistent}, {"/", Recursive}},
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
