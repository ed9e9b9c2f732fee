package ledger

import (
	"testing"

	"dongne/full/internal/history"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/testutil/testcheck"
)

func TestAdvanceFeed(t *testing.T) {
	s := NewState(0, 1)
	results := s.Apply(sharedlog.Position{Slot: 1, Time: 1e9}, []Request{
		{Action: &AdvanceFeed{To: "7"}},
		{Action: &AdvanceFeed{To: "3"}}, // from a slower process, which still expects the position ""
	})
	if results[0].Rejection != 0 || results[1].Rejection != PreconditionFailed {
		t.Errorf("the results are %+v, want only the second one rejected", results)
	}
	loaded, err := Load(0, 1, history.New(), s.Capture()())
	testcheck.NoError(t, err)
	if got := loaded.FeedPosition(); got != "7" {
		t.Errorf("the position after loading a checkpoint is %q, want 7", got)
	}
}
