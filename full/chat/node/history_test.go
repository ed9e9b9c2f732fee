package node

import (
	"strings"
	"testing"

	"dongne/full/chat/room"
	"dongne/full/internal/testutil/testcheck"

	"github.com/google/go-cmp/cmp"
)

// Prefetching accepts saved, unsaved and deleted messages, and does not change what is read.
func TestPrefetchedContentsEqualSingleReads(t *testing.T) {
	n := open(t, t.TempDir())
	defer n.Close()
	id := write(t, n, group("ann", "bob"))
	for i := range 20 {
		message := write(t, n, post("ann", id, strings.Repeat("x", 1+400*i)))
		if i%7 == 0 {
			write(t, n, room.Event{Kind: room.Deleted, By: "ann", Room: id, Message: message})
		}
		if i == 15 {
			testcheck.NoError(t, n.checkpoint.Save())
		}
	}
	var got, want [][]byte
	testcheck.NoError(t, n.view(func() error {
		refs, _, err := n.state.History(id, "ann", 0, 0, 50)
		for _, ref := range refs {
			want = append(want, n.journal.copyContent(ref))
		}
		n.journal.prefetchContents(refs)
		got = n.journal.copyContents(refs)
		return err
	}))
	if diff := cmp.Diff(want, got); diff != "" || len(got) != 20 {
		t.Errorf("copyContents returned %d events, want 20 (-want +got):\n%s", len(got), diff)
	}
}
