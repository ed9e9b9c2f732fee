package check

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// A Missing has the node, the missing value, and the index in the history of the read's completion.
func TestResultsListMissingValues(t *testing.T) {
	value := func(text string) json.RawMessage { return json.RawMessage(text) }
	for _, c := range []struct {
		name, workload, script string
		want                   []Missing
	}{
		{"nothing is missing", "broadcast", "n1 broadcast 7\nfinal\nn1 read [7]\nn2 read [7]", nil},
		{"one node lacks one value", "broadcast",
			"n1 broadcast 7\nn1 broadcast 8\nfinal\nn1 read [7,8]\nn2 read [7]", []Missing{{"n2", value("8"), 7}}},
		{"an element of a set", "g-set", "n1 add 7\nfinal\nn1 read [7]\nn2 read []",
			[]Missing{{"n2", value("7"), 5}}},
		{"lost before the end", "g-set", "n1 add 7\nn2 read []", []Missing{{"n2", value("7"), 3}}},
		{"one node lacks an unacknowledged value", "broadcast",
			"n1 info broadcast net-timeout 7\nfinal\nn1 read [7]\nn2 read []",
			[]Missing{{"n2", value("7"), 5}}},
		{"two nodes lack an unacknowledged value", "broadcast",
			"n1 info broadcast net-timeout 7\nfinal\nn1 read [7]\nn2 read []\nn3 read []",
			[]Missing{{"n2", value("7"), 5}, {"n3", value("7"), 7}}},
		{"sum too low", "g-counter", "n1 add 3\nn1 add 4\nfinal\nn1 read 7\nn2 read 4",
			[]Missing{{"n2", value("3"), 7}}},
		{"sum too high", "pn-counter", "n1 add 3\nn1 add -4\nfinal\nn2 read 3", []Missing{{"n2", value("-4"), 5}}},
		{"the nearest of several sums", "g-counter",
			"n1 add 3\nn1 info add net-timeout 5\nfinal\nn2 read 6", []Missing{{"n2", value("2"), 5}}},
	} {
		if diff := cmp.Diff(c.want, Check(parseScript(c.workload, c.script), Options{}).Missing); diff != "" {
			t.Errorf("%s: Missing of a run mismatch (-want +got)\n%s", c.name, diff)
		}
	}
}
