package node

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"dongne/full/internal/gossip"
)

func broadcastSpec() Spec {
	return Spec{
		Name: "broadcast",
		Help: "broadcasts values with chat's gossip " +
			"(--profile auto|topology|fast|balanced|frugal|lan, --delay 100ms, --message-bytes N)",
		Requests: []string{"topology", "broadcast", "read", "gossip"},
		New:      func(s Start) (Program, error) { return newBroadcastFromArgs(s) },
	}
}

// StartBroadcast returns a broadcast node that gossips with the given profile. It fails if a node's
// name is invalid or the disk is damaged.
func StartBroadcast(s Start, profile gossip.Profile) (Program, error) {
	return newBroadcast(s, profile)
}

func newBroadcastFromArgs(s Start) (*broadcast, error) {
	profile, err := parseProfile(s.Args, len(s.Nodes))
	if err != nil {
		return nil, err
	}
	return newBroadcast(s, profile)
}

func newBroadcast(s Start, profile gossip.Profile) (*broadcast, error) {
	names := append(slices.Clone(s.Nodes), s.ID)
	for _, name := range names {
		if err := gossip.ValidName(name); err != nil {
			return nil, err
		}
	}
	profile.MessageBytes = min(cmp.Or(profile.MessageBytes, maxEntriesBytes), gossipPayloadBytes(names))
	b := &broadcast{
		id:           s.ID,
		nodes:        s.Nodes,
		incarnation:  s.Incarnation,
		messageBytes: profile.MessageBytes,
		storage:      &gossip.MemoryStorage{},
		messages:     []json.RawMessage{},
		writes:       writeQueue{hasDisk: s.Durable},
	}
	restored, err := b.restore(s.Disk)
	if err != nil {
		return nil, err
	}
	b.gossip = gossip.New(gossip.Config{
		Self:        s.ID,
		Peers:       s.Nodes,
		Incarnation: s.Incarnation,
		Restored:    restored,
		Storage:     b.storage,
		Profile:     profile,
		Rand:        s.Rand,
	})
	return b, nil
}

// Audit implements Auditor. It checks three things that chat depends on:
//   - The peers have confirmed this node's log.
//   - The node knows the current version vectors of its peers.
//   - The node has not started an extra log.
//
// After a start, chat waits until the first two are true. The third matters because each extra log
// makes every version vector larger.
func (b *broadcast) Audit() error {
	if b.gossip.AwaitingConfirmation() {
		return errors.New("it is still waiting for its peers to confirm its log")
	}
	have := b.gossip.Have()
	for _, origin := range have.Origins() {
		if origin.Node == b.id && origin.Incarnation > b.incarnation {
			return errors.New("it has started a second log without a restart")
		}
	}
	for _, peer := range b.nodes {
		vector, _ := b.gossip.PeerVector(peer)
		if peer != b.id && !vector.Equal(have) {
			return fmt.Errorf("it has the entries %q, but assumes that %s has %q", have, peer, vector)
		}
	}
	return nil
}

// Rollbacks returns how often the node has detected that its disk is an old copy.
func (b *broadcast) Rollbacks() uint64 { return b.gossip.Stats().Rollbacks }

// maxStartupDelay is the longest that a new node waits before it gossips.
const maxStartupDelay = time.Second

// A startupDelay keeps a new node from gossiping until it receives a message or maxStartupDelay has
// passed. Maelstrom treats a message to a node that has not started yet as an error.
type startupDelay struct {
	over   bool
	endsAt time.Duration // 0 until the first call of advance
}

func (d *startupDelay) end() { d.over = true }

// advance starts the delay on its first call, and ends it when the time is up.
func (d *startupDelay) advance(now time.Duration) {
	if d.endsAt == 0 {
		d.endsAt = now + maxStartupDelay
	}
	if now >= d.endsAt {
		d.end()
	}
}
