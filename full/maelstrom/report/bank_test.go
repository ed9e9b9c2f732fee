package report

import (
	"slices"
	"testing"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"
)

func TestOnlyBankRunsHavePaymentFigures(t *testing.T) {
	bank := check.Results{Fields: edn.Of("workload", edn.Of(
		"done-count", 1308,
		"refused-count", 125,
		"unknown-count", 3,
		"repeat-count", 52,
	))}
	got := allFigures(&history.Run{}, bank)
	for _, want := range []history.Setting{
		{Name: "payments committed", Value: "1,308"},
		{Name: "payments rejected", Value: "125"},
		{Name: "payments with unknown outcome", Value: "3"},
		{Name: "payments sent again", Value: "52"},
	} {
		if !slices.Contains(got, want) {
			t.Errorf("allFigures() = %v, want it to include %v", got, want)
		}
	}
	otherWorkload := check.Results{Fields: edn.Of("workload", edn.Map{})}
	if others := allFigures(&history.Run{}, otherWorkload); len(others) != 1 {
		t.Errorf("allFigures(other workload) = %v, want only the number of operations", others)
	}
}
