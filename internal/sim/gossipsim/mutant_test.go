//go:build system

package gossipsim

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/internal/gossip"
)

// Each mutant breaks one invariant. The checker must report the expected violation within 400
// seeds.
func TestMutantsAreCaught(t *testing.T) {
	for _, m := range []struct {
		name, want string
		start      func(gossip.Config) Core
		store      func(gossip.Storage) gossip.Storage
	}{
		{name: "reuses sequence numbers", want: "used twice", start: func(c gossip.Config) Core {
			c.Incarnation = 1 // a correct node has a different incarnation at every start
			return gossip.New(c)
		}},
		{
			name: "forgets an entry", want: "but the cluster has",
			store: func(s gossip.Storage) gossip.Storage { return lossyStorage{s} },
		},
		{
			name: "delivers twice", want: "delivered twice",
			start: wrap(func(n *gossip.Node) Core { return duplicatingNode{n} }),
		},
		{
			name: "skips an entry", want: "delivered after",
			start: wrap(func(n *gossip.Node) Core { return &skippingNode{Node: n} }),
		},
		{
			name: "invents an entry", want: "never appended",
			start: wrap(func(n *gossip.Node) Core { return corruptingNode{n} }),
		},
		{
			name: "ignores causes", want: "before its causes",
			start: wrap(func(n *gossip.Node) Core { return acausalNode{n} }),
		},
		{
			name: "advertises entries before they are durable", want: "advertised",
			start: wrap(func(n *gossip.Node) Core { return earlyAckNode{n} }),
		},
		{
			name: "sends entries before they are durable", want: "before it was durable",
			start: wrap(func(n *gossip.Node) Core { return earlyAckNode{n} }),
		},
		{
			name: "never stops sending entries", want: "after all nodes converged",
			start: wrap(func(n *gossip.Node) Core { return &resendingNode{Node: n} }),
		},
		{
			name: "never stops sending digests", want: "the idle nodes sent",
			start: wrap(func(n *gossip.Node) Core { return doubleSendingNode{n} }),
		},
		{name: "never heals", want: "but the cluster has", start: func(c gossip.Config) Core {
			c.Profile.Tick = time.Hour
			return gossip.New(c)
		}},
		{
			name: "misses a rollback", want: "did not detect it",
			start: wrap(func(n *gossip.Node) Core { return rollbackHidingNode{n} }),
		},
		{
			name: "reports false rollbacks", want: "a rollback that did not happen",
			start: wrap(func(n *gossip.Node) Core { return falseRollbackNode{n} }),
		},
		{
			name: "never trims", want: "cannot trim",
			start: wrap(func(n *gossip.Node) Core { return neverTrimmingNode{n} }),
		},
		{
			name: "buffers without a limit", want: "holds back",
			start: wrap(func(n *gossip.Node) Core { return unboundedBufferNode{n} }),
		},
	} {
		t.Run(m.name, func(t *testing.T) {
			for seed := uint64(1); seed <= 400; seed++ {
				o := Random(seed)
				o.Start, o.Store = m.start, m.store
				if o.Nodes < 25 && strings.Contains(strings.Join(Run(o).Violations, "\n"), m.want) {
					return
				}
			}
			t.Errorf("no seed reported %q", m.want)
		})
	}
}

// If the nodes use randomness that does not come from the seed, two runs of the same seed must have
// different hashes.
func TestNondeterminismChangesHash(t *testing.T) {
	o, starts := Random(1), uint64(0)
	o.Start = func(c gossip.Config) Core {
		starts++
		c.Rand = rand.New(rand.NewPCG(starts, 0))
		return gossip.New(c)
	}
	if first, second := Run(o).Hash, Run(o).Hash; first == second {
		t.Errorf("two runs with different randomness both have the hash %x, want different hashes", first)
	}
}

func wrap(mutate func(*gossip.Node) Core) func(gossip.Config) Core {
	return func(c gossip.Config) Core { return mutate(gossip.New(c)) }
}

// lossyStorage never returns the fifth entry of an origin.
type lossyStorage struct{ gossip.Storage }

func (f lossyStorage) Entries(o gossip.Origin, after uint64, maxBytes int) []gossip.Entry {
	if after == 4 {
		return nil
	}
	entries := f.Storage.Entries(o, after, maxBytes)
	return slices.DeleteFunc(slices.Clone(entries), func(e gossip.Entry) bool { return after < 4 && e.Seq > 4 })
}

// duplicatingNode delivers the first entry of each batch twice.
type duplicatingNode struct{ *gossip.Node }

func (n duplicatingNode) Receive(now time.Duration, from string, m gossip.Message) []gossip.Entry {
	entries := n.Node.Receive(now, from, m)
	if len(entries) > 0 {
		entries = append(entries, entries[0])
	}
	return entries
}

func (n duplicatingNode) Persisted(time.Duration, int) {}

// skippingNode drops the first entry that it receives.
type skippingNode struct {
	*gossip.Node
	skipped bool
}

func (n *skippingNode) Receive(now time.Duration, from string, m gossip.Message) []gossip.Entry {
	entries := n.Node.Receive(now, from, m)
	if !n.skipped && len(entries) > 0 {
		n.skipped = true
		return entries[1:]
	}
	return entries
}

func (n *skippingNode) Persisted(time.Duration, int) {}

// corruptingNode replaces the payload of every entry that it receives.
type corruptingNode struct{ *gossip.Node }

func (n corruptingNode) Receive(now time.Duration, from string, m gossip.Message) []gossip.Entry {
	entries := n.Node.Receive(now, from, m)
	for i := range entries {
		entries[i].Data = []byte("invented")
	}
	return entries
}

// acausalNode ignores the dependencies of the entries that it receives.
type acausalNode struct{ *gossip.Node }

func (n acausalNode) Receive(now time.Duration, from string, m gossip.Message) []gossip.Entry {
	for i := range m.Entries {
		m.Entries[i].Deps = nil
	}
	return n.Node.Receive(now, from, m)
}

// earlyAckNode treats entries as durable before they are written to disk.
type earlyAckNode struct{ *gossip.Node }

func (n earlyAckNode) Append(now time.Duration, data []byte) gossip.Entry {
	e := n.Node.Append(now, data)
	n.Node.Persisted(now, 1)
	return e
}

func (n earlyAckNode) Receive(now time.Duration, from string, m gossip.Message) []gossip.Entry {
	entries := n.Node.Receive(now, from, m)
	n.Node.Persisted(now, len(entries))
	return entries
}

func (n earlyAckNode) Persisted(time.Duration, int) {}

// Ready also sends entries that are not in the storage yet.
func (n earlyAckNode) Ready(now time.Duration) []gossip.Envelope {
	out := n.Node.Ready(now)
	for i := range out {
		for o, seq := range out[i].Message.Vector {
			out[i].Message.Entries = append(out[i].Message.Entries, gossip.Entry{Origin: o, Seq: seq})
		}
	}
	return out
}

// resendingNode attaches the last entries that it sent to every later message.
type resendingNode struct {
	*gossip.Node
	last []gossip.Entry
}

func (n *resendingNode) Ready(now time.Duration) []gossip.Envelope {
	out := n.Node.Ready(now)
	for i := range out {
		if e := out[i].Message.Entries; len(e) > 0 {
			n.last = e
		}
		out[i].Message.Entries = n.last
	}
	return out
}

// doubleSendingNode sends every message twice.
type doubleSendingNode struct{ *gossip.Node }

func (n doubleSendingNode) Ready(now time.Duration) []gossip.Envelope {
	out := n.Node.Ready(now)
	return append(out, out...)
}

type rollbackHidingNode struct{ *gossip.Node }

func (n rollbackHidingNode) Stats() gossip.Stats {
	s := n.Node.Stats()
	s.Rollbacks = 0
	return s
}

type falseRollbackNode struct{ *gossip.Node }

func (n falseRollbackNode) Stats() gossip.Stats {
	s := n.Node.Stats()
	s.Rollbacks++
	return s
}

type neverTrimmingNode struct{ *gossip.Node }

func (neverTrimmingNode) Stable() gossip.Vector { return nil }

// unboundedBufferNode reports a buffer of early entries that keeps growing.
type unboundedBufferNode struct{ *gossip.Node }

func (n unboundedBufferNode) Stats() gossip.Stats {
	s := n.Node.Stats()
	s.HeldNow += 10 * int(s.Pushed)
	return s
}
