package node

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"dongne/full/internal/peer"
)

// Every user with a stream is online on a full node and on its peer, also just after another left.
func TestPresenceOfFullNode(t *testing.T) {
	config := testConfig(t.TempDir())
	config.Now = func() time.Time { return now }
	n, other := openWith(t, config), open(t, t.TempDir())
	defer n.Close()
	defer other.Close()
	var want []string
	for i := range maxStreams + 1 {
		s := &subscriber{user: fmt.Sprintf("%064d", i)}
		if err := n.addSubscriber(s); err != nil {
			t.Fatal(err)
		}
		n.markOnline(s.user)
		if i == 0 {
			other.receiveEphemeral("n2", ephemeral{Online: []string{s.user}})
			n.removeSubscriber(s)
		} else {
			want = append(want, s.user)
		}
	}
	list := ephemeral{Online: slices.Sorted(maps.Keys(n.presence.local)), Complete: true}
	if size := len(encodeJSON(list)); size >= peer.MaxMessageBytes {
		t.Errorf("the list has %d bytes, want under %d", size, peer.MaxMessageBytes)
	}
	other.receiveEphemeral("n2", list)
	if got := slices.Sorted(maps.Keys(other.presence.remote["n2"])); !slices.Equal(got, want) {
		t.Errorf("the peer has %d online users, want the %d with a stream", len(got), len(want))
	}
}
