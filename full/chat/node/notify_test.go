package node

import (
	"strings"
	"testing"

	"dongne/full/chat/notify"
)

// A node that lags behind must not mistake a message that it lacks for a deleted one, or the
// message's webhook event would be lost.
func TestCurrentOfUnknownMessage(t *testing.T) {
	n := open(t, t.TempDir())
	defer n.Close()
	// The position refers to entry 5 of node n2, which this node does not have.
	m := notify.Message{ID: "0sn59w8fg01vb", Room: "fvadadh0cafps", Position: "n2.1:5"}
	_, _, err := n.Current(m, []string{"junho"})
	if err == nil || !strings.Contains(err.Error(), "not reached") {
		t.Errorf("Current before the node has caught up = %v, want an error", err)
	}
	m.Position = n.End()
	if _, recipients, err := n.Current(m, []string{"junho"}); err != nil || recipients != nil {
		t.Errorf("Current after the node has caught up = %v, %v; want no recipients", recipients, err)
	}
}
