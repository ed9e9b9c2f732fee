package mutant

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"dongne/full/internal/sharedlog"
	"dongne/full/maelstrom/node"
	"dongne/full/maelstrom/rawjson"
)

func kafkaMutants() []Mutant {
	// The arguments set the Mutant's fields Name, Description, Nemesis, Rule and Spec, in that order. An
	// empty nemesis means that the bug shows without faults. A node.KafkaMessage is the pair
	// [offset, message].
	mutant := func(name, description, nemesis, rule string, spec node.Spec) Mutant {
		return Mutant{name, "kafka", description, nemesis, rule, spec, correct("kafka")}
	}
	return []Mutant{
		mutant("kafka-islands", "keeps its own logs and never shares them with other nodes",
			"", "conflict", isolatedKafka()),
		mutant("kafka-keyless", "appends a message twice if two nodes propose it", "loss", "duplicate",
			onRequest(func(slot uint64, q *node.KafkaRequest) {
				q.ID.Client += fmt.Sprint("@", slot)
			})),
		mutant("kafka-guesses", "returns the message that it expects next, before a client sends it",
			"", "phantom",
			onPoll(func(_ node.Start, all []node.KafkaMessage) []node.KafkaMessage {
				last := all[len(all)-1]
				offset := rawjson.Marshal(parseInt(last[0]) + 1)
				message := rawjson.Marshal(parseInt(last[1]) + 1)
				return append(all, node.KafkaMessage{offset, message})
			})),
		mutant("kafka-denies", "applies every tenth send but replies with an error", "", "refused",
			onReply(correct("kafka"), "send_ok", func(count int, reply node.Body) bool {
				if count%10 == 0 {
					delete(reply, "offset")
					maps.Copy(reply, node.ErrorBody(node.CodeAbort, "not now"))
				}
				return true
			})),
		mutant("kafka-forgets", "never returns the third message of a key", "", "lost",
			onPoll(func(_ node.Start, all []node.KafkaMessage) []node.KafkaMessage {
				isThird := func(m node.KafkaMessage) bool { return string(m[0]) == "2" }
				return slices.DeleteFunc(all, isThird)
			})),
		mutant("kafka-holds-back", "returns a message only after a later one exists", "", "lost",
			onPoll(func(_ node.Start, all []node.KafkaMessage) []node.KafkaMessage {
				return all[:len(all)-1]
			})),
		mutant("kafka-stops", "returns only the first three messages of a key on the last node",
			"", "missing-final",
			onPoll(func(s node.Start, all []node.KafkaMessage) []node.KafkaMessage {
				return slices.DeleteFunc(all, func(m node.KafkaMessage) bool {
					return s.ID == s.Nodes[len(s.Nodes)-1] && parseInt(m[0]) > 2
				})
			})),
		mutant("kafka-again", "starts a poll one message before the requested offset", "", "back",
			onRequest(shiftPollOffsets(-1))),
		mutant("kafka-newest-first", "returns the newest message first", "", "back",
			onPoll(func(_ node.Start, all []node.KafkaMessage) []node.KafkaMessage {
				slices.Reverse(all)
				return all
			})),
		mutant("kafka-behind", "starts a poll one message after the requested offset", "", "skipped",
			onRequest(shiftPollOffsets(1))),
		mutant("kafka-thins-out", "returns only the first and last message of a poll", "", "skipped",
			onPoll(func(_ node.Start, all []node.KafkaMessage) []node.KafkaMessage {
				return slices.Delete(all, 1, max(1, len(all)-1))
			})),
		mutant("kafka-crosses", "swaps the offsets of each pair of messages", "", "misordered",
			withMachine("kafka", node.StartKafka, func(node.Start) node.KafkaMachine {
				return offsetSwappingKafka{node.NewKafka()}
			})),
		mutant("kafka-reticent", "does not reply to list_committed_offsets until an offset is committed",
			"", "unanswered",
			onReply(correct("kafka"), "list_committed_offsets_ok", func(_ int, reply node.Body) bool {
				offsets, _ := reply["offsets"].(map[string]int64)
				return len(offsets) > 0
			})),
		mutant("kafka-commits-ahead", "reports committed offsets that are too high by two",
			"", "bad-reply",
			onReply(correct("kafka"), "list_committed_offsets_ok", func(_ int, reply node.Body) bool {
				offsets, _ := reply["offsets"].(map[string]int64)
				for key := range offsets {
					offsets[key] += 2
				}
				return true
			})),
	}
}

// parseInt parses text as a JSON integer. It returns 0 if text is anything else.
func parseInt(text json.RawMessage) int64 {
	n, _ := rawjson.Integer(text)
	return n
}

// onPoll returns a kafka program that alters each reply to a poll. It calls the given function once
// per key, and replaces that key's messages with the result.
func onPoll(change func(node.Start, []node.KafkaMessage) []node.KafkaMessage) node.Spec {
	return wrap(correct("kafka"), func(p node.Program, s node.Start) node.Program {
		return outputFilter{p, func(out *node.Output) {
			for reply := range replies(*out) {
				all, _ := reply["msgs"].(map[string][]node.KafkaMessage)
				for key := range all {
					all[key] = change(s, all[key])
				}
			}
		}}
	})
}

// isolatedKafka makes every node act as the only node, and store its log under a name of its own.
func isolatedKafka() node.Spec {
	return wrap(withStart(correct("kafka"), hidePeers), func(p node.Program, s node.Start) node.Program {
		return outputFilter{p, func(out *node.Output) {
			for b := range replies(*out) {
				if key, ok := b["key"]; ok {
					b["key"] = fmt.Sprint(s.ID, "/", key)
				}
			}
		}}
	})
}

// A requestAlteringKafka alters each request before it handles it.
type requestAlteringKafka struct {
	*node.Kafka
	alter func(slot uint64, q *node.KafkaRequest)
}

// onRequest returns a kafka program that calls the given function to alter each request.
func onRequest(alter func(slot uint64, q *node.KafkaRequest)) node.Spec {
	return withMachine("kafka", node.StartKafka, func(node.Start) node.KafkaMachine {
		return requestAlteringKafka{node.NewKafka(), alter}
	})
}

// Prepare implements sharedlog.StateMachine.
func (m requestAlteringKafka) Prepare(
	at sharedlog.Position, requests []node.KafkaRequest,
) []node.KafkaPrepared {
	requests = slices.Clone(requests)
	for i := range requests {
		m.alter(at.Slot, &requests[i])
	}
	return m.Kafka.Prepare(at, requests)
}

func shiftPollOffsets(shift int64) func(uint64, *node.KafkaRequest) {
	return func(_ uint64, q *node.KafkaRequest) {
		if q.Kind != "poll" {
			return
		}
		q.Offsets = maps.Clone(q.Offsets)
		for key, offset := range q.Offsets {
			q.Offsets[key] = max(0, offset+shift)
		}
	}
}

// An offsetSwappingKafka swaps offsets 0 and 1, 2 and 3, and so on, by flipping the lowest bit.
type offsetSwappingKafka struct{ *node.Kafka }

// Prepare implements sharedlog.StateMachine.
func (m offsetSwappingKafka) Prepare(
	at sharedlog.Position, requests []node.KafkaRequest,
) []node.KafkaPrepared {
	prepared := m.Kafka.Prepare(at, requests)
	for i, q := range requests {
		switch result := &prepared[i].Result; {
		case q.Kind == "send":
			result.Offset ^= 1
		case q.Kind == "poll":
			result.Messages = map[string][]node.KafkaMessage{}
			for key, offset := range q.Offsets {
				m.pollSwapped(key, offset, result.Messages)
			}
		}
	}
	return prepared
}

// pollSwapped adds the messages of a key to the result, with swapped offsets. It omits the messages
// whose swapped offset is less than minOffset.
func (m offsetSwappingKafka) pollSwapped(key string, minOffset int64, result map[string][]node.KafkaMessage) {
	for _, message := range m.Poll(map[string]int64{key: minOffset &^ 1})[key] {
		offset := parseInt(message[0]) ^ 1
		if offset >= minOffset {
			result[key] = append(result[key], node.KafkaMessage{rawjson.Marshal(offset), message[1]})
		}
	}
	slices.SortFunc(result[key], func(a, b node.KafkaMessage) int {
		return cmp.Compare(parseInt(a[0]), parseInt(b[0]))
	})
}

// Apply implements sharedlog.StateMachine.
func (m offsetSwappingKafka) Apply(b *sharedlog.Batch) []node.KafkaResult {
	results := m.Kafka.Apply(b)
	for i := range results {
		results[i].Offset ^= 1
	}
	return results
}
