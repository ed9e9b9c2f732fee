package mutant

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"dongne/full/internal/gossip"
	"dongne/full/maelstrom/node"
)

func broadcastMutants() []Mutant {
	// The arguments set the Mutant's fields Name, Description, Nemesis, Rule and Spec, in that order. An
	// empty nemesis means that the bug shows without faults.
	mutant := func(name, description, nemesis, rule string, spec node.Spec) Mutant {
		return Mutant{name, "broadcast", description, nemesis, rule, spec, correct("broadcast")}
	}
	naive := func(name, description, nemesis string, o naiveOptions) Mutant {
		return Mutant{name, "broadcast", description, nemesis, "missing-final",
			naiveSpec(o), naiveSpec(naiveOptions{tries: unlimitedTries})}
	}
	return []Mutant{
		mutant("broadcast-hasty", "acknowledges a value one second before it stores it", "kill", "lost",
			wrap(correct("broadcast"), acknowledgeEarly)),
		mutant("broadcast-early", "returns a value in reads one second before it stores it",
			"kill", "lost",
			wrap(correct("broadcast"), func(p node.Program, _ node.Start) node.Program {
				return &delayedApply{Program: p, showsInReads: true}
			})),
		mutant("broadcast-forgetful", "leaves 7 out of its reads once it has more than 20 values",
			"", "lost",
			onRead(func(messages []json.RawMessage) []json.RawMessage {
				if len(messages) <= 20 {
					return messages
				}
				return slices.DeleteFunc(messages, func(value json.RawMessage) bool {
					return string(value) == "7"
				})
			})),
		mutant("broadcast-twice", "returns its first value twice",
			"", "duplicate", onRead(repeatFirst)),
		mutant("broadcast-phantom", "returns a value that no client sent", "", "phantom",
			onRead(func(messages []json.RawMessage) []json.RawMessage {
				return append(messages, json.RawMessage("-1000"))
			})),
		naive("broadcast-island", "never sends values to other nodes", "", naiveOptions{}),
		naive("broadcast-no-forward", "does not forward the values that it gets from other nodes",
			"", naiveOptions{tries: unlimitedTries, noForward: true}),
		naive("broadcast-skips", "does not send a client's value while it is sending an earlier one",
			"", naiveOptions{tries: unlimitedTries, skipsWhileBusy: true}),
		naive("broadcast-once", "sends each value to its neighbors once and never retries",
			"partition", naiveOptions{tries: 1}),
		naive("broadcast-four-tries", "gives up after four attempts to send a value to a neighbor",
			"partition", naiveOptions{tries: 4}),
		naive("broadcast-deaf-at-first",
			"acknowledges but discards the first value after a second of silence from a node",
			"partition", naiveOptions{tries: unlimitedTries, dropsAfterSilence: true}),
		mutant("broadcast-no-repair", "never runs anti-entropy", "partition", "missing-final",
			withMachine("broadcast", node.StartBroadcast, withoutRepair)),
		mutant("broadcast-only-when-busy", "gossips only while clients are sending it values",
			"partition", "missing-final",
			wrap(correct("broadcast"), func(p node.Program, _ node.Start) node.Program {
				return &gossipWhenBusy{Program: p}
			})),
	}
}

// protocolMutants returns programs that keep their workload's guarantee, but violate the Maelstrom
// protocol.
func protocolMutants() []Mutant {
	const repliesBeforeViolation = 20
	mutant := func(name, description, rule string, violate func(s node.Start, out *node.Output)) Mutant {
		spec := wrap(correct("broadcast"), func(p node.Program, s node.Start) node.Program {
			count := 0
			return outputFilter{p, func(out *node.Output) {
				before := count
				for range replies(*out) {
					count++
				}
				if before < repliesBeforeViolation && count >= repliesBeforeViolation {
					violate(s, out)
				}
			}}
		})
		return Mutant{name, "broadcast", description, "", rule, spec, correct("broadcast")}
	}
	return []Mutant{
		mutant("broadcast-babbler", "prints a line that is not JSON",
			"bad-line", func(_ node.Start, out *node.Output) {
				out.Print = append(out.Print, "all is well so far")
			}),
		mutant("broadcast-astray", "sends a message to a node that does not exist", "bad-address",
			func(_ node.Start, out *node.Output) {
				out.Send = append(out.Send, node.Message{To: "nobody", Body: node.Body{"type": "gossip"}})
			}),
		mutant("broadcast-impostor", "sends a message with another node's name as src", "bad-address",
			func(s node.Start, out *node.Output) {
				other := s.Nodes[(slices.Index(s.Nodes, s.ID)+1)%len(s.Nodes)]
				out.Print = append(out.Print,
					fmt.Sprintf(`{"src":%q,"dest":%q,"body":{"type":"gossip"}}`, other, s.ID))
			}),
		mutant("broadcast-quitter", "exits after its twentieth reply", "exited",
			func(_ node.Start, out *node.Output) { out.Exit = true }),
	}
}

// onRead returns a broadcast program that calls the given function to alter the values in each
// reply to a read.
func onRead(change func([]json.RawMessage) []json.RawMessage) node.Spec {
	return onReply(correct("broadcast"), "read_ok", func(_ int, reply node.Body) bool {
		reply["messages"] = change(slices.Clone(reply["messages"].([]json.RawMessage)))
		return true
	})
}

// withoutRepair returns a gossip profile whose anti-entropy never runs.
func withoutRepair(node.Start) gossip.Profile {
	profile := gossip.Fast
	profile.Tick = time.Hour
	return profile
}

// gossipWhenBusy drops the gossip messages of the wrapped Program, unless a broadcast request has
// arrived within the last gossipWindow.
type gossipWhenBusy struct {
	node.Program
	gossipUntil time.Duration
}

const gossipWindow = 300 * time.Millisecond

// Receive implements Program.
func (p *gossipWhenBusy) Receive(now time.Duration, src string, data json.RawMessage) {
	if r, errBody := node.ParseRequest(src, data); errBody == nil && r.Type == "broadcast" {
		p.gossipUntil = now + gossipWindow
	}
	p.Program.Receive(now, src, data)
}

// Ready implements Program.
func (p *gossipWhenBusy) Ready(now time.Duration) node.Output {
	out := p.Program.Ready(now)
	if now >= p.gossipUntil {
		out.Send = slices.DeleteFunc(out.Send, func(m node.Message) bool {
			_, isReply := m.Body.(node.Body)
			return !isReply
		})
	}
	return out
}
