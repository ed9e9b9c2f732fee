package check

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Results.Missing lists each missing value with the node and the read that lacked it. Each
// operation in a script takes two indexes in the history, one for its invocation and one for its
// completion. For a counter, the value is the amount by which the read was too low.
func TestResultsListMissingValues(t *testing.T) {
	value := func(text string) json.RawMessage { return json.RawMessage(text) }
	for _, c := range []struct {
		name, workload, script string
		want                   []Missing
	}{
		{
			name:     "nothing is missing",
			workload: "broadcast",
			script:   "n1 broadcast 7\nfinal\nn1 read [7]\nn2 read [7]",
			want:     nil,
		},
		{
			name:     "one node lacks one value",
			workload: "broadcast",
			script:   "n1 broadcast 7\nn1 broadcast 8\nfinal\nn1 read [7,8]\nn2 read [7]",
			want:     []Missing{{Node: "n2", Value: value("8"), Read: 7}},
		},
		{
			name:     "an element of a set",
			workload: "g-set",
			script:   "n1 add 7\nfinal\nn1 read [7]\nn2 read []",
			want:     []Missing{{Node: "n2", Value: value("7"), Read: 5}},
		},
		{
			name:     "lost before the end",
			workload: "g-set",
			script:   "n1 add 7\nn2 read []",
			want:     []Missing{{Node: "n2", Value: value("7"), Read: 3}},
		},
		{
			name:     "one node lacks an unacknowledged value",
			workload: "broadcast",
			script:   "n1 info broadcast net-timeout 7\nfinal\nn1 read [7]\nn2 read []",
			want:     []Missing{{Node: "n2", Value: value("7"), Read: 5}},
		},
		{
			name:     "two nodes lack an unacknowledged value",
			workload: "broadcast",
			script:   "n1 info broadcast net-timeout 7\nfinal\nn1 read [7]\nn2 read []\nn3 read []",
			want: []Missing{
				{Node: "n2", Value: value("7"), Read: 5},
				{Node: "n3", Value: value("7"), Read: 7},
			},
		},
		{
			name:     "sum too low",
			workload: "g-counter",
			script:   "n1 add 3\nn1 add 4\nfinal\nn1 read 7\nn2 read 4",
			want:     []Missing{{Node: "n2", Value: value("3"), Read: 7}},
		},
		{
			name:     "sum too high",
			workload: "pn-counter",
			script:   "n1 add 3\nn1 add -4\nfinal\nn2 read 3",
			want:     []Missing{{Node: "n2", Value: value("-4"), Read: 5}},
		},
		{
			name:     "the nearest of several sums",
			workload: "g-counter",
			script:   "n1 add 3\nn1 info add net-timeout 5\nfinal\nn2 read 6",
			want:     []Missing{{Node: "n2", Value: value("2"), Read: 5}},
		},
	} {
		if diff := cmp.Diff(c.want, Check(parseScript(c.workload, c.script), Options{}).Missing); diff != "" {
			t.Errorf("%s: Missing of a run mismatch (-want +got)\n%s", c.name, diff)
		}
	}
}
