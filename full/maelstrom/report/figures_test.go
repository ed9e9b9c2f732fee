package report

import (
	"slices"
	"testing"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"
)

// The figure "messages per operation" counts only the messages between servers. This holds in the
// headline, in the full list, and in the renamed figures of a released version.
func TestMessagesPerOperationHasOneMeaning(t *testing.T) {
	run := &history.Run{Ops: operation(0, "read", 0, 10, history.OK),
		Journal: history.Journal{All: history.Count{Sent: 6}, Servers: history.Count{Sent: 4}}}
	released := []history.Setting{
		{Name: "messages per operation", Value: "6.00"}, {Name: "of them between servers", Value: "4.00"},
	}
	renameReleasedFigures(released)
	want := history.Setting{Name: "messages per operation", Value: "4.00"}
	for _, list := range [][]history.Setting{
		Headline(run, check.Results{}), allFigures(run, check.Results{}), released,
	} {
		i := slices.IndexFunc(list, func(s history.Setting) bool { return s.Name == want.Name })
		if i < 0 || list[i] != want {
			t.Errorf("figures = %v, want %v", list, want)
		}
	}
}

// Upstream counts a value as stable if the very last read has it, even if another node lacks it.
// Propagation must not report latencies for such a run.
func TestPropagationWithMissingValue(t *testing.T) {
	workload := edn.Of("stable-count", 5, "lost-count", 0, "stable-latencies", edn.Map{{Key: 1, Value: 19992}})
	results := check.Results{Fields: edn.Of("workload", workload), Missing: []check.Missing{{Node: "n1"}}}
	if latencies, complete := Propagation(results); complete || latencies != nil {
		t.Errorf("Propagation = %v, %v, want no latencies", latencies, complete)
	}
}
