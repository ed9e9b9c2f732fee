//go:build system

package simulate

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/mutant"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/node"
	"dongne/full/maelstrom/rawjson"
	"dongne/full/maelstrom/sim"
)

// Each case breaks a part of the harness itself, so that the network or a service violates its
// guarantee. A program that relies on that guarantee must then fail. The same program must pass if
// nothing is broken.
func TestBrokenNetworkOrServiceIsDetected(t *testing.T) {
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
		rule             string // the checker rule that must detect it
		part             string // the name of a service, or "network"
		mutate           func(network.Service) network.Service
	}{
		{
			part: "network", broken: "loses messages without a fault",
			workload: "broadcast", spec: find("broadcast-once").Spec, rule: "missing-final",
		},
		{
			part: "lin-kv", broken: "cas is not atomic", mutate: withNonAtomicCAS,
			workload: "lin-kv", spec: find("linkv-seq-kv").Twin, rule: "not-linearizable",
		},
		{
			part: "seq-kv", broken: "cas is not atomic", mutate: withNonAtomicCAS,
			workload: "g-counter", spec: find("counter-retries").Twin, rule: "wrong-sum",
		},
		{
			part: "seq-kv", broken: "hides a client's own writes", mutate: withForgottenClients,
			workload: "g-counter", spec: find("counter-stale").Twin, rule: "wrong-sum",
		},
		{
			part: "lww-kv", broken: "acknowledges writes that it drops", mutate: withDroppedWrites,
			workload: "echo", spec: echoViaStore("lww-kv"), rule: "unanswered",
		},
		{
			part: "lin-tso", broken: "repeats timestamps", mutate: withRepeatedTimestamps,
			workload: "unique-ids", spec: idsFromTSO(), rule: "duplicate",
		},
	} {
		t.Run(c.part+" "+c.broken, func(t *testing.T) {
			detected := false
			for seed := uint64(1); seed <= 3 && !detected; seed++ {
				s := schedule(c.workload, seed)
				if baseline := playWith(t, s, c.spec); baseline.Strict != check.True {
					t.Fatalf("seed %d: the run with nothing broken failed with %q, want it to pass",
						seed, baseline.Reasons)
				}
				detected = playModified(t, s, c.spec, func(w *world) {
					if c.mutate == nil {
						w.latency = withMessageLoss(w.latency)
					} else {
						w.services[c.part] = c.mutate(w.services[c.part])
					}
				}).Breaks(c.rule)
			}
			if !detected {
				t.Errorf("no seed broke the rule %q, want at least one", c.rule)
			}
		})
	}
}

// withMessageLoss delays one message in fifty beyond the end of the run.
func withMessageLoss(latency sim.Latency) sim.Latency {
	return func(rng *rand.Rand, m sim.Message) time.Duration {
		if rng.IntN(50) == 0 {
			return 24 * time.Hour
		}
		return latency(rng, m)
	}
}

// callService sends a request to a service, and returns its reply.
func callService(s network.Service, src string, query jsonObject) json.RawMessage {
	reply, _ := s.Handle(src, rawjson.Marshal(query))
	return reply
}

// An interceptor handles requests of one type in place of a service.
type interceptor struct {
	network.Service
	kind   string
	handle func(src string, query jsonObject) json.RawMessage
}

// Handle implements network.Service.
func (i interceptor) Handle(src string, body json.RawMessage) (json.RawMessage, bool) {
	var query jsonObject
	if json.Unmarshal(body, &query) == nil && query["type"] == i.kind {
		return i.handle(src, query), true
	}
	return i.Service.Handle(src, body)
}

// withNonAtomicCAS splits each compare-and-set into two steps. The comparison happens immediately,
// but the write is delayed until the next compare-and-set has made its comparison.
func withNonAtomicCAS(service network.Service) network.Service {
	var delayedWrite jsonObject
	return interceptor{service, "cas", func(src string, q jsonObject) json.RawMessage {
		write := jsonObject{"type": "write", "key": q["key"], "value": q["to"]}
		q["to"] = q["from"]
		reply := callService(service, src, q)
		if delayedWrite != nil {
			callService(service, src, delayedWrite)
			delayedWrite = nil
		}
		if string(reply) == `{"type":"cas_ok"}` {
			delayedWrite = write
		}
		return reply
	}}
}

// withForgottenClients treats every read as coming from a new client.
func withForgottenClients(service network.Service) network.Service {
	count := 0
	return interceptor{service, "read", func(_ string, q jsonObject) json.RawMessage {
		count++
		return callService(service, fmt.Sprint("client", count), q)
	}}
}

// withDroppedWrites acknowledges every tenth write without applying it.
func withDroppedWrites(service network.Service) network.Service {
	count := 0
	return interceptor{service, "write", func(src string, q jsonObject) json.RawMessage {
		count++
		if count%10 == 0 {
			return json.RawMessage(`{"type":"write_ok"}`)
		}
		return callService(service, src, q)
	}}
}

// withRepeatedTimestamps returns the previous timestamp again for every tenth request.
func withRepeatedTimestamps(service network.Service) network.Service {
	var last json.RawMessage
	count := 0
	return interceptor{service, "ts", func(src string, q jsonObject) json.RawMessage {
		count++
		if count%10 != 0 {
			last = callService(service, src, q)
		}
		return last
	}}
}
