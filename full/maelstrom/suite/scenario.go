package suite

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/sim"
	"dongne/full/maelstrom/simulate"
	"dongne/full/maelstrom/workload"
)

const clientsPerNode = 2

// schedule returns the settings that the real run and the simulated runs start from.
func (c Check) schedule(seed uint64, nodeCount int, rate float64) (simulate.Schedule, error) {
	var nodes []string
	for i := range nodeCount {
		nodes = append(nodes, fmt.Sprint("n", i))
	}
	clients := clientsPerNode * nodeCount
	topology, err := workload.Topology("total", nodes)
	options := workload.Options{Nodes: nodeCount, Concurrency: clients, Rate: rate, Topology: topology}
	rules := c.rules
	rules.Progress = true
	return simulate.Schedule{
		Workload:            c.workload,
		Args:                slices.Clone(c.args),
		Nodes:               nodes,
		Options:             options,
		Rules:               rules,
		Seed:                seed,
		Concurrency:         clients,
		Rate:                rate,
		TimeLimit:           10 * time.Second,
		Timeout:             5 * time.Second,
		Recovery:            3 * time.Second,
		Kinds:               slices.Clone(c.kinds),
		Interval:            time.Second,
		Latency:             10 * time.Millisecond,
		LatencyDistribution: network.Exponential,
		Disk:                500 * time.Microsecond,
		FinalWrites:         true,
	}, err
}

// scenario derives the settings of a simulated run from its seed, because using the same settings
// for all seeds hides bugs. For example, a node with a bug might recover a lost message only when
// later messages arrive. Constant traffic hides that bug, but a quiet chat room would expose it.
func (c Check) scenario(seed uint64) (simulate.Schedule, error) {
	rng := sim.Stream(seed, "scenario")
	s, err := c.schedule(seed, pick(rng, 2, 3, 3, 4, 5), pick(rng, 2.0, 10, 50, 100))
	if err != nil {
		return s, err
	}
	if rng.IntN(2) == 0 {
		s.Kinds = append(s.Kinds, "kill")
	}
	if rng.IntN(2) == 0 {
		s.IdleAt = pick(rng, 2*time.Second, 4*time.Second, 7*time.Second)
		s.IdleFor = pick(rng, 2*time.Second, 4*time.Second)
	}
	c.vary(rng, &s)
	return s, nil
}

// describeScenario describes the settings of a simulated run that help to understand its failure.
func describeScenario(s simulate.Schedule) string {
	text := fmt.Sprintf("%s with %s; faults: %s", units.Count(len(s.Nodes), "node"),
		strings.Join(s.Args, " "), strings.Join(s.Kinds, ", "))
	if s.Restored != "" {
		text += "; " + s.Restored + " restarts from old backups"
	}
	return text
}

// pick returns one of the choices at random.
func pick[T any](rng *rand.Rand, choices ...T) T { return choices[rng.IntN(len(choices))] }
