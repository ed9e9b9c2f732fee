package gossipsim

import (
	"fmt"
	"math/rand/v2"
	"time"

	"dongne/internal/gossip"
	"dongne/internal/sim"
)

// Random returns the scenario for a seed. It has 2 to 5 nodes, or occasionally 25, and up to four
// faults that may overlap. The topology and the latency distribution are random too.
func Random(seed uint64) Options {
	r := sim.New(seed, nil).Rand("scenario")
	o := Options{
		Seed:     seed,
		Nodes:    2 + r.IntN(4),
		Profile:  randomProfile(r),
		Rate:     10 + 60*r.Float64(),
		Busy:     1500 * time.Millisecond,
		Converge: time.Second,
	}
	if r.IntN(50) == 0 {
		o.Nodes = 25
	}
	mean := time.Duration(1+r.IntN(12)) * time.Millisecond
	distributions := []func(time.Duration) sim.Latency{sim.Constant, sim.Uniform, sim.Exponential}
	o.Latency = distributions[r.IntN(3)](mean)
	if r.IntN(2) == 0 {
		o.Disk = time.Duration(r.IntN(4000)) * time.Microsecond
	}
	o.Quiet = max(time.Second, time.Duration(o.Nodes+1)*o.Profile.Tick)
	var names []string
	for i := range o.Nodes {
		names = append(names, fmt.Sprintf("n%d", i))
	}
	for range r.IntN(5) {
		o.Faults = append(o.Faults, randomFault(r, names))
	}
	return o
}

// randomProfile returns a gossip profile with which nodes fetch their missing entries within a
// second. Most of the profiles have the flat topology.
func randomProfile(r *rand.Rand) gossip.Profile {
	p := gossip.LAN
	switch r.IntN(8) {
	case 0:
		p.Topology, p.Fanout = gossip.Tree, 1+r.IntN(3)
	case 1, 2:
		p.Topology = gossip.Hub
		p.HubInterval = 20 * time.Millisecond
		p.Suspicion = 120 * time.Millisecond
		p.Delay = time.Duration(r.IntN(2)) * 15 * time.Millisecond
	case 3:
		p.MessageBytes = 400 // a repair takes many messages
	}
	return p
}

func randomFault(r *rand.Rand, names []string) sim.Fault {
	f := sim.Fault{
		At:  time.Duration(r.IntN(1200)) * time.Millisecond,
		For: time.Duration(20+r.IntN(600)) * time.Millisecond,
	}
	victim := []string{names[r.IntN(len(names))]}
	f.Probability = 0.05 + 0.6*r.Float64()
	switch r.IntN(9) {
	case 0, 1:
		partition := sim.Partitions[r.IntN(len(sim.Partitions))]
		f.Kind = sim.Partition
		f.Cut = partition(r, names)
		f.Probability = 0
	case 2:
		f.Kind = []sim.Kind{sim.Loss, sim.Duplication}[r.IntN(2)]
	case 3:
		f.Kind, f.Delay = sim.Reordering, time.Duration(1+r.IntN(200))*time.Millisecond
	case 4:
		f.Kind, f.Delay, f.Nodes = sim.Slowness, time.Duration(1+r.IntN(100))*time.Millisecond, victim
	case 5:
		f.Kind, f.Nodes = sim.Pause, victim
	case 6, 7:
		f.Kind, f.Nodes = sim.Kill, victim
		f.State = []sim.State{sim.Kept, sim.Kept, sim.Lost, sim.RolledBack}[r.IntN(4)]
	case 8:
		f.Kind, f.Nodes, f.Delay = sim.SlowDisk, victim, time.Duration(1+r.IntN(200))*time.Millisecond
		if r.IntN(3) == 0 {
			f.Kind = sim.FullDisk
		}
	}
	return f
}
