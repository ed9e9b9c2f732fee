//go:build system

package simulate

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"dongne/internal/sim"
	"dongne/maelstrom/check"
	"dongne/maelstrom/mutant"
	"dongne/maelstrom/network"
	"dongne/maelstrom/node"
	"dongne/maelstrom/raw"
)

// The harness has mutants too: where its network or a service breaks its promise, programs that rely on it are wrong, and so it
// shows. Where nothing is broken they are right.
func TestBrokenHarness(t *testing.T) {
	find := func(name string) mutant.Mutant {
		m, ok := mutant.Find(name)
		if !ok {
			t.Fatalf("there is no mutant %s", name)
		}
		return m
	}
	for _, c := range []struct {
		broken, workload string
		spec             node.Spec
		rule             string // by which it is noticed
		part             string // a service, or the network
		mutate           func(network.Service) network.Service
	}{
		{"loses messages without a fault", "broadcast", find("broadcast-once").Spec, "missing-final", "network", nil},
		{"compares, and sets later", "lin-kv", find("linkv-seq-kv").Twin, "not-linearizable", "lin-kv", setsLater},
		{"compares, and sets later", "g-counter", find("counter-retries").Twin, "wrong-sum", "seq-kv", setsLater},
		{"shows a client less than it has written", "g-counter", find("counter-stale").Twin, "wrong-sum", "seq-kv", forgetsClients},
		{"acknowledges what it does not store", "echo", storing("lww-kv"), "unanswered", "lww-kv", ignoresWrites},
		{"goes back", "unique-ids", stamping(), "duplicate", "lin-tso", goesBack},
	} {
		t.Run(c.part+" "+c.broken, func(t *testing.T) {
			noticed := false
			for seed := uint64(1); seed <= 3 && !noticed; seed++ {
				s := schedule(c.workload, seed)
				if right := playWith(t, s, c.spec); right.Ours != check.True {
					t.Fatalf("seed %d, with nothing broken: %q", seed, right.Reasons)
				}
				noticed = playChanged(t, s, c.spec, func(w *world) {
					if c.mutate == nil {
						w.latency = losing(w.latency)
					} else {
						w.services[c.part] = c.mutate(w.services[c.part])
					}
				}).Breaks(c.rule)
			}
			if !noticed {
				t.Errorf("nobody notices")
			}
		})
	}
}

// losing lets one message in fifty be on its way for ever.
func losing(latency sim.Latency) sim.Latency {
	return func(r *rand.Rand, m sim.Message) time.Duration {
		if r.IntN(50) == 0 {
			return 24 * time.Hour
		}
		return latency(r, m)
	}
}

// ask asks a service as a client would.
func ask(s network.Service, src string, question members) json.RawMessage {
	reply, _ := s.Handle(src, raw.Marshal(question))
	return reply
}

// An impostor answers requests of one type instead of the service.
type impostor struct {
	network.Service
	kind   string
	answer func(src string, question members) json.RawMessage
}

// Handle implements network.Service.
func (i impostor) Handle(src string, body json.RawMessage) (json.RawMessage, bool) {
	var question members
	if json.Unmarshal(body, &question) == nil && question["type"] == i.kind {
		return i.answer(src, question), true
	}
	return i.Service.Handle(src, body)
}

// setsLater lets a cas compare, and sets when the next one has compared too.
func setsLater(right network.Service) network.Service {
	var late members
	return impostor{right, "cas", func(src string, q members) json.RawMessage {
		write := members{"type": "write", "key": q["key"], "value": q["to"]}
		q["to"] = q["from"]
		reply := ask(right, src, q)
		if late != nil {
			ask(right, src, late)
			late = nil
		}
		if string(reply) == `{"type":"cas_ok"}` {
			late = write
		}
		return reply
	}}
}

// forgetsClients takes every reader for somebody new.
func forgetsClients(right network.Service) network.Service {
	count := 0
	return impostor{right, "read", func(_ string, q members) json.RawMessage {
		count++
		return ask(right, fmt.Sprint("somebody", count), q)
	}}
}

func ignoresWrites(right network.Service) network.Service {
	count := 0
	return impostor{right, "write", func(src string, q members) json.RawMessage {
		if count++; count%10 == 0 {
			return json.RawMessage(`{"type":"write_ok"}`)
		}
		return ask(right, src, q)
	}}
}

func goesBack(right network.Service) network.Service {
	var last json.RawMessage
	count := 0
	return impostor{right, "ts", func(src string, q members) json.RawMessage {
		if count++; count%10 != 0 {
			last = ask(right, src, q)
		}
		return last
	}}
}
