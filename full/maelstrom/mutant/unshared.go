package mutant

import (
	"encoding/json"
	"time"

	"dongne/full/maelstrom/node"
)

// unsharedMutants returns programs that discard data or do not share it with other nodes. The
// checkers of upstream Maelstrom accept these programs. For the two kafka mutants, our checker
// might report only a note instead of a failure.
func unsharedMutants() []Mutant {
	kafka, registers := correct("kafka"), correct("txn-rw-register")
	return []Mutant{
		{Name: "kafka-drops-commits", Workload: "kafka", Rule: "commits-lost", Twin: kafka,
			Description: "acknowledges commits and discards them",
			Spec: onReply(kafka, "list_committed_offsets_ok", func(_ int, reply node.Body) bool {
				reply["offsets"] = map[string]int64{}
				return true
			})},
		{Name: "kafka-local-commits", Workload: "kafka", Rule: "commits-not-shared", Twin: kafka,
			Description: "keeps committed offsets only on the node that received them",
			Spec: wrap(kafka, func(p node.Program, _ node.Start) node.Program {
				return &localCommits{Program: p, offsets: map[string]int64{}}
			})},
		{Name: "register-islands", Workload: "txn-rw-register", Rule: "not-replicated", Twin: registers,
			Description: "never replicates its writes to the other nodes",
			Spec:        withStart(withArgs(registers, "--profile", "available"), hidePeers)},
	}
}

// localCommits handles committed offsets in memory, and passes all other messages to its Program.
type localCommits struct {
	node.Program
	offsets map[string]int64
	replies node.Outbox
}

// Receive implements Program.
func (p *localCommits) Receive(now time.Duration, src string, data json.RawMessage) {
	var fields struct {
		Keys    []string
		Offsets map[string]int64
	}
	r, errBody := node.ParseRequest(src, data)
	valid := errBody == nil && json.Unmarshal(data, &fields) == nil
	switch {
	case valid && r.Type == "commit_offsets":
		for key, offset := range fields.Offsets {
			p.offsets[key] = max(p.offsets[key], offset)
		}
		p.replies.Reply(r, node.Body{"type": "commit_offsets_ok"})
	case valid && r.Type == "list_committed_offsets":
		offsets := map[string]int64{}
		for _, key := range fields.Keys {
			if offset, ok := p.offsets[key]; ok {
				offsets[key] = offset
			}
		}
		p.replies.Reply(r, node.Body{"type": "list_committed_offsets_ok", "offsets": offsets})
	default:
		p.Program.Receive(now, src, data)
	}
}

// Ready implements Program.
func (p *localCommits) Ready(now time.Duration) node.Output {
	out := p.Program.Ready(now)
	out.Send = append(out.Send, p.replies.Ready(now).Send...)
	return out
}
