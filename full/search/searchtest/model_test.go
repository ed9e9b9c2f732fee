package searchtest

import (
	"strings"
	"testing"
	"time"
)

// TestCheck checks that Model.Check accepts exactly the results that were possible while the search
// ran.
func TestCheck(t *testing.T) {
	m := &Model{}
	write := func(id string, l *Listing) func(string) error { return m.begin(map[string]*Listing{id: l}) }
	old := Listing{ID: "a", Region: "1"}
	moved := Listing{ID: "a", Region: "2"}
	other := Listing{ID: "b", Region: "1"}
	unacknowledged := Listing{ID: "c", Region: "1"}
	deleted := Listing{ID: "d", Region: "1"}
	// The function write begins a write, and returns a function that acknowledges it. Each line
	// calls that function immediately, with a log position in base 36.
	write("a", &old)("1")
	write("b", &other)("2")
	write("d", &deleted)("3")
	write("d", nil)("4")
	before, position := m.snapshot()
	write("a", &moved)("z")
	after, _ := m.snapshot()
	write("c", &unacknowledged) // never acknowledged
	inRegion := func(region string) *Query {
		return &Query{nil, func(l *Listing) bool { return l.Region == region }}
	}
	// Each case searches one region in a time range. The boolean is true if the result is allowed
	// to be incomplete.
	for _, c := range []struct {
		name         string
		region       string
		since, until time.Time
		got          []Listing
		partial      bool
		want         string // part of the error; empty if the result is valid
	}{
		{"before the move", "1", before, before, []Listing{old, other}, false, ""},
		{"after the move", "1", after, after, []Listing{other}, false, ""},
		{"during the move, old version", "1", before, after, []Listing{old, other}, false, ""},
		{"during the move, new version", "2", before, after, []Listing{moved}, false, ""},
		{"unacknowledged write present", "1", after, time.Now(), []Listing{other, unacknowledged}, false, ""},
		{"unacknowledged write absent", "1", after, time.Now(), []Listing{other}, false, ""},
		{"partial result", "1", before, before, nil, true, ""},

		{"missing", "1", before, after, []Listing{old}, false, "b is missing"},
		{"missing from its new region", "2", after, after, nil, false, "a is missing"},
		{"twice", "1", before, before, []Listing{old, other, old}, true, "a was returned twice"},
		{"stale version", "1", after, after, []Listing{old, other}, true, "a was returned as"},
		{"future version", "2", before, before, []Listing{moved}, true, "a was returned as"},
		{"does not match", "2", before, before, []Listing{other}, true,
			"b was returned, but does not match the query"},
		{"deleted", "1", before, before, []Listing{old, other, deleted}, true, "d was returned as"},
		{"never written", "1", before, before, []Listing{old, other, {ID: "e", Region: "1"}}, true,
			"e was returned as"},
	} {
		err := m.Check(inRegion(c.region), c.since, c.until, c.got, !c.partial)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: Check() = %v, want %q", c.name, err, c.want)
		}
	}
	if documents := m.Documents(); position != "4" || documents != 3 {
		t.Errorf("got position %s and %d documents, want 4 and 3", position, documents)
	}
}
