package api

import (
	"fmt"
	"testing"

	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/query"
)

func TestOnlyNamesBeyondTheLookupLimitAreAssumedToBeFields(t *testing.T) {
	parse := func(_ string, isField func(string) bool) (*query.Query, error) {
		for n := 1; n <= maxFieldLookups+1; n++ {
			name := fmt.Sprint("unknown", n)
			if got, want := isField(name), n > maxFieldLookups; got != want {
				t.Errorf("isField(%q) = %v, want %v", name, got, want)
			}
		}
		return query.Parse("*")
	}
	_, err := handlers{engine: &fakeEngine{}}.parseQuery(t.Context(), parse, "", timeRange{})
	testcheck.NoError(t, err)
}
