package main

import (
	"fmt"
	"math/rand/v2"
)

// An echo checks that every request gets its own text back. It is the simplest workload.
type echo struct{ *harness }

func newEcho(h *harness) workload { return echo{h} }

func (echo) setup(string) {}

func (e echo) step(client int, node string) {
	e.inPair(client, func(client int) {
		text := fmt.Sprint("Please echo ", rand.N(100_000))
		reply, result := e.call(client, node, object{"type": "echo", "echo": text})
		if reply == nil { // A fault has prevented it.
			return
		}
		if result != acknowledged || canonical(reply["echo"]) != encode(text) {
			f := invalid("An echo must return its text, but %s replied to %q with %.200v.",
				node, text, reply)
			e.stop(f.show(anyLine.with(text), e.exchange))
		}
	})
}

func (echo) finish() {}
