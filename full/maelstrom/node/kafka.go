package node

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"dongne/full/internal/queue"
	"dongne/full/internal/sharedlog"
)

// maxKafkaPollBytes limits the total size of the messages that one poll returns. The next poll
// returns the rest.
const maxKafkaPollBytes = 256 << 10

func kafkaSpec() Spec {
	return Spec{
		Name:     "kafka",
		Help:     "keeps a message log for each key with the logs service's queue and " + logHelp,
		Requests: []string{"send", "poll", "commit_offsets", "list_committed_offsets", "forward"},
		New:      func(s Start) (Program, error) { return StartKafka(s, NewKafka()) },
	}
}

// KafkaMachine is the state machine that a kafka node replicates.
type KafkaMachine = sharedlog.StateMachine[KafkaRequest, KafkaResult]

// KafkaPrepared is the result of preparing one request in a KafkaMachine.
type KafkaPrepared = sharedlog.Prepared[KafkaResult]

// StartKafka returns a kafka node. It fails if an argument is invalid.
func StartKafka(s Start, m KafkaMachine) (Program, error) { return startLogged(s, m, translateKafka) }

// A KafkaRequest is a client's request, in the form in which nodes forward it.
type KafkaRequest struct {
	ID      CallID           `json:"i"`
	Kind    string           `json:"k"` // the type of the client's request
	Key     string           `json:"y,omitempty"`
	Message json.RawMessage  `json:"m,omitempty"`
	Offsets map[string]int64 `json:"o,omitempty"` // the offsets to poll from or to commit, by key
	Keys    []string         `json:"s,omitempty"` // the keys whose committed offsets to list
}

// A KafkaResult is the result of a KafkaRequest. If the request was rejected, Refused has the
// reason.
type KafkaResult struct {
	Refused  string                    `json:"x,omitempty"`
	Offset   int64                     `json:"o,omitempty"`
	Offsets  map[string]int64          `json:"c,omitempty"`
	Messages map[string][]KafkaMessage `json:"m,omitempty"`
}

// A KafkaMessage is an offset and a message, as a poll returns them.
type KafkaMessage [2]json.RawMessage

func translateKafka(id CallID, r Request) (KafkaRequest, func(KafkaResult) Body, Body) {
	var fields struct {
		Key     *string
		Msg     json.RawMessage
		Offsets map[string]int64
		Keys    []string
	}
	errBody := r.decode(&fields)
	q := KafkaRequest{ID: id, Kind: r.Type, Offsets: fields.Offsets, Keys: fields.Keys}
	switch {
	case !slices.Contains([]string{"send", "poll", "commit_offsets", "list_committed_offsets"}, r.Type):
		return q, nil, r.Unsupported()
	case errBody != nil:
		return q, nil, errBody
	case r.Type == "send" && fields.Key == nil:
		return q, nil, r.missing("key")
	case r.Type == "send" && fields.Msg == nil:
		return q, nil, r.missing("msg")
	case r.Type == "list_committed_offsets" && fields.Keys == nil:
		return q, nil, r.missing("keys")
	case (r.Type == "poll" || r.Type == "commit_offsets") && fields.Offsets == nil:
		return q, nil, r.missing("offsets")
	case r.Type == "send":
		q.Key, q.Message = *fields.Key, fields.Msg
	}
	for key, offset := range fields.Offsets {
		if offset < 0 {
			return q, nil, ErrorBody(CodeMalformedRequest,
				"the %s request has the negative offset %d for key %q", r.Type, offset, key)
		}
	}
	return q, func(result KafkaResult) Body { return kafkaReply(r.Type, result) }, nil
}

func kafkaReply(kind string, result KafkaResult) Body {
	reply := Body{"type": kind + "_ok"}
	switch {
	case result.Refused != "":
		return ErrorBody(CodeAbort, "%s", result.Refused)
	case kind == "send":
		reply["offset"] = result.Offset
	case kind == "poll" && result.Messages == nil:
		reply["msgs"] = Body{}
	case kind == "poll":
		reply["msgs"] = result.Messages
	case kind == "list_committed_offsets" && result.Offsets == nil:
		reply["offsets"] = Body{}
	case kind == "list_committed_offsets":
		reply["offsets"] = result.Offsets
	}
	return reply
}

// Kafka is the state machine of the kafka workload. It is the logs service's queue, and has the
// same commands. It uses one partition per key, and a single consumer group whose name is "". A
// committed offset is the offset of the last message that was read, not of the next one.
type Kafka struct{ queue.Machine }

// NewKafka returns a machine without messages.
func NewKafka() *Kafka {
	return &Kafka{queue.Machine{State: queue.NewState(), Memory: queue.Memory{}}}
}

// Prepare implements sharedlog.StateMachine. A poll sees the state before the slot that is being
// prepared. That state includes everything that had been acknowledged when the poll arrived.
func (m *Kafka) Prepare(at sharedlog.Position, requests []KafkaRequest) []KafkaPrepared {
	prepared := make([]KafkaPrepared, len(requests))
	for i, q := range requests {
		prepared[i] = m.prepareOne(at, q)
	}
	return prepared
}

func (m *Kafka) prepareOne(at sharedlog.Position, q KafkaRequest) KafkaPrepared {
	command := queue.Request{ID: fmt.Sprint(q.ID.Client, "/", q.ID.Number)}
	switch q.Kind {
	case "poll":
		return KafkaPrepared{Done: true, Result: KafkaResult{Messages: m.Poll(q.Offsets)}}
	case "list_committed_offsets":
		return KafkaPrepared{Done: true, Result: KafkaResult{Offsets: m.committedOffsets(q.Keys)}}
	case "commit_offsets":
		for _, key := range slices.Sorted(maps.Keys(q.Offsets)) {
			if committed, ok := m.State.Committed("", key); !ok || committed < q.Offsets[key] {
				command.Commits = append(command.Commits,
					queue.Commit{Partition: key, Offset: q.Offsets[key]})
			}
		}
		if len(command.Commits) == 0 {
			return KafkaPrepared{Done: true}
		}
	default:
		command.Sends = []queue.Send{{Partition: q.Key, Messages: []queue.Message{{Value: q.Message}}}}
	}
	p := m.Machine.Prepare(at, [][]byte{queue.Encode(&command)})[0]
	return KafkaPrepared{Done: p.Done, Result: toKafkaResult(p.Result), Commands: p.Commands}
}

func toKafkaResult(r queue.Result) KafkaResult {
	if len(r.Placed) == 0 {
		return KafkaResult{Refused: string(r.Refused)}
	}
	return KafkaResult{Offset: r.Placed[0].Offset}
}

// Apply implements sharedlog.StateMachine.
func (m *Kafka) Apply(b *sharedlog.Batch) []KafkaResult {
	results := make([]KafkaResult, len(b.Commands))
	for i, r := range m.Machine.Apply(b) {
		results[i] = toKafkaResult(r)
	}
	return results
}

// Poll returns each key's messages, starting at the given offset, up to maxKafkaPollBytes in total.
// It omits keys that have no such messages.
func (m *Kafka) Poll(offsets map[string]int64) map[string][]KafkaMessage {
	all, bytesLeft := map[string][]KafkaMessage{}, maxKafkaPollBytes
	for _, key := range slices.Sorted(maps.Keys(offsets)) {
		runs := m.State.Find(key, offsets[key], bytesLeft, bytesLeft)
		found, err := queue.Read(m.Memory, runs, offsets[key], bytesLeft)
		if err != nil {
			panic("node: " + err.Error()) // the queue is in memory and is never trimmed
		}
		for _, message := range found {
			offset := fmt.Append(nil, message.Offset)
			all[key] = append(all[key], KafkaMessage{offset, message.Value})
			bytesLeft -= len(offset) + len(message.Value)
		}
	}
	return all
}

func (m *Kafka) committedOffsets(keys []string) map[string]int64 {
	all := map[string]int64{}
	for _, key := range keys {
		if offset, ok := m.State.Committed("", key); ok {
			all[key] = offset
		}
	}
	return all
}
