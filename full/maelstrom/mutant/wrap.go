package mutant

import (
	"encoding/json"
	"iter"
	"slices"
	"time"

	"dongne/full/maelstrom/node"
	"dongne/full/maelstrom/rawjson"
)

// correct returns the correct program of a workload.
func correct(workload string) node.Spec {
	spec, _ := node.Find(workload)
	return spec
}

// withMachine returns the workload's program, started with another state machine or configuration.
func withMachine[M any](workload string, start func(node.Start, M) (node.Program, error),
	machine func(node.Start) M) node.Spec {
	spec := correct(workload)
	spec.New = func(s node.Start) (node.Program, error) { return start(s, machine(s)) }
	return spec
}

// withStart returns a copy of spec that calls the given function to alter the node.Start of each
// process.
func withStart(spec node.Spec, change func(*node.Start)) node.Spec {
	original := spec.New
	spec.New = func(s node.Start) (node.Program, error) {
		change(&s)
		return original(s)
	}
	return spec
}

// withArgs returns a copy of spec whose programs get the given arguments before their own
// command-line arguments.
func withArgs(spec node.Spec, args ...string) node.Spec {
	return withStart(spec, func(s *node.Start) { s.Args = slices.Concat(args, s.Args) })
}

// hidePeers hides the other nodes from a program.
func hidePeers(s *node.Start) { s.Nodes = []string{s.ID} }

// peersOf returns the names of the other nodes.
func peersOf(s node.Start) []string {
	return slices.DeleteFunc(slices.Clone(s.Nodes), func(name string) bool { return name == s.ID })
}

// repeatFirst appends the first value again.
func repeatFirst(values []json.RawMessage) []json.RawMessage {
	return append(values, values[:min(1, len(values))]...)
}

// wrap returns a copy of spec that calls the given function to wrap each program that it creates.
func wrap(spec node.Spec, wrapper func(node.Program, node.Start) node.Program) node.Spec {
	original := spec.New
	spec.New = func(s node.Start) (node.Program, error) {
		p, err := original(s)
		if err != nil {
			return nil, err
		}
		return wrapper(p, s), nil
	}
	return spec
}

// An outputFilter calls its alter function on each Output of the wrapped Program.
type outputFilter struct {
	node.Program
	alter func(*node.Output)
}

// Ready implements Program.
func (a outputFilter) Ready(now time.Duration) node.Output {
	out := a.Program.Ready(now)
	a.alter(&out)
	return out
}

// replies yields the body of each outgoing message. Despite the name, this includes requests to
// services. It skips gossip messages, whose bodies are not a node.Body.
func replies(out node.Output) iter.Seq[node.Body] {
	return func(yield func(node.Body) bool) {
		for _, m := range out.Send {
			if b, ok := m.Body.(node.Body); ok && !yield(b) {
				return
			}
		}
	}
}

// onReply returns a program that calls the change function on each reply of the given type. The
// function also gets the number of the reply, counting from 1. The reply is dropped if the function
// returns false.
func onReply(spec node.Spec, kind string, change func(count int, reply node.Body) bool) node.Spec {
	return wrap(spec, func(p node.Program, _ node.Start) node.Program {
		count := 0
		return outputFilter{p, func(out *node.Output) {
			out.Send = slices.DeleteFunc(out.Send, func(m node.Message) bool {
				b, ok := m.Body.(node.Body)
				if !ok || b["type"] != kind {
					return false
				}
				count++
				return !change(count, b)
			})
		}}
	})
}

// delayedApply holds each broadcast or add request for applyDelay before the wrapped Program
// receives the request. In the meantime, it pretends that the request was applied. If the field
// acknowledges is set, it acknowledges the request. If showsInReads is set, it includes the value
// in reads.
type delayedApply struct {
	node.Program
	acknowledges, showsInReads bool
	held                       []heldRequest
	acks                       node.Outbox
}

type heldRequest struct {
	until time.Duration
	src   string
	data  json.RawMessage
	value json.RawMessage
}

const applyDelay = time.Second

func acknowledgeEarly(p node.Program, _ node.Start) node.Program {
	return &delayedApply{Program: p, acknowledges: true}
}

// Receive implements Program.
func (p *delayedApply) Receive(now time.Duration, src string, data json.RawMessage) {
	r, errBody := node.ParseRequest(src, data)
	// Only a broadcast or an add has a message, an element or a delta. Everything else is passed on
	// immediately.
	if errBody != nil || r.Message == nil && r.Element == nil && r.Delta == nil {
		p.Program.Receive(now, src, data)
		return
	}
	if p.acknowledges {
		p.acks.Reply(r, node.Body{"type": r.Type + "_ok"})
		data = withoutMsgID(data)
	}
	p.held = append(p.held, heldRequest{now + applyDelay, src, slices.Clone(data), r.Message})
}

// withoutMsgID returns the request without its msg_id, so that it gets no response.
func withoutMsgID(data json.RawMessage) json.RawMessage {
	members := rawjson.Unmarshal[map[string]json.RawMessage](data)
	delete(members, "msg_id")
	return rawjson.Marshal(members)
}

// Ready implements Program.
func (p *delayedApply) Ready(now time.Duration) node.Output {
	for len(p.held) > 0 && p.held[0].until <= now {
		p.Program.Receive(now, p.held[0].src, p.held[0].data)
		p.held = p.held[1:]
	}
	out := p.Program.Ready(now)
	for reply := range replies(out) {
		if messages, ok := reply["messages"].([]json.RawMessage); ok && p.showsInReads {
			for _, h := range p.held {
				messages = append(messages, h.value)
			}
			reply["messages"] = messages
		}
	}
	out.Send = append(out.Send, p.acks.Ready(now).Send...)
	return out
}

// Wake implements Program.
func (p *delayedApply) Wake() time.Duration {
	wake := p.Program.Wake()
	if len(p.held) > 0 && (wake < 0 || p.held[0].until < wake) {
		return p.held[0].until
	}
	return wake
}

// withFalseErrors replaces every seventh reply of the given type with an error. The error falsely
// claims that the request had no effect.
func withFalseErrors(spec node.Spec, kind string, code int) node.Spec {
	return onReply(spec, kind, func(count int, reply node.Body) bool {
		if count%7 == 0 {
			delete(reply, "txn")
			reply["type"], reply["code"], reply["text"] = "error", code, "it did not happen"
		}
		return true
	})
}
