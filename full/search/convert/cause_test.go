package convert_test

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/search/convert"
)

func TestCausesGroupSimilarReasons(t *testing.T) {
	var causes convert.Causes
	// The reasons belong to lines 10 to 15. Reasons that differ only in a number or a quoted value
	// have the same cause, unless the quoted value is a key at the start.
	for i, reason := range []string{
		`price: -1 is too low`, `price: "a \" 1" is none`, `price: "b" is none`, `"a": unknown`,
		`"b": unknown`, `price: -2.5 is too low`,
	} {
		causes.Add(convert.Cause{Reason: reason, Count: 1, Lines: []int64{int64(i + 10)}})
	}
	causes.Add(convert.Cause{Reason: `price: -3 is too low`, Count: 9, Lines: []int64{1, 2, 3, 4, 5}})
	want := []*convert.Cause{
		{Reason: "price: -1 is too low", Count: 11, Lines: []int64{10, 15, 1, 2, 3}},
		{Reason: `price: "a \" 1" is none`, Count: 2, Lines: []int64{11, 12}},
		{Reason: `"a": unknown`, Count: 1, Lines: []int64{13}},
		{Reason: `"b": unknown`, Count: 1, Lines: []int64{14}},
	}
	if diff := cmp.Diff(want, causes.All); diff != "" {
		t.Errorf("causes mismatch (-want +got):\n%s", diff)
	}
	for i := range 200 {
		causes.Add(convert.Cause{Reason: fmt.Sprintf("%c", 'a'+i), Count: 1, Lines: []int64{1}})
	}
	if len(causes.All) != 100 {
		t.Errorf("%d causes are kept, want 100", len(causes.All))
	}
}
