package gossip

import "time"

// A Profile trades messages against latency. Tick must be positive. For the other durations, zero
// means no wait.
type Profile struct {
	// Tick is the interval at which a node sends a digest to one peer.
	Tick time.Duration
	// Settle is the time that a pushed entry gets to arrive. If a peer's digest lacks only entries
	// that are younger than this, no repair is sent.
	Settle time.Duration
	// Pull is how long a node waits before it requests entries that it saw in a peer's vector.
	Pull time.Duration
	// MessageBytes limits the payload of a message. A single entry is sent even if it is larger.
	// The default is 512 KiB.
	MessageBytes int

	// Topology determines which peers get a push.
	Topology Topology
	// Delay is how long a new entry waits before its push, so that several entries share a message.
	Delay time.Duration

	// HubInterval is the minimum time between two batches of a hub.
	HubInterval time.Duration
	// Lead makes a spoke upload this long before it expects the hub's next batch. If it is zero,
	// the spoke uploads after Delay.
	Lead time.Duration
	// Suspicion is how long a spoke waits for an acknowledgement before it changes to the next hub.
	Suspicion time.Duration
}

func (p Profile) withDefaults() Profile {
	if p.MessageBytes <= 0 {
		p.MessageBytes = 512 << 10
	}
	return p
}

// The presets Fast, Balanced and Frugal are tuned for about 25 nodes that are 100 ms apart.
var (
	// Fast pushes every entry to all nodes immediately.
	Fast = Profile{
		Topology: Flat,
		Tick:     2 * time.Second,
		Settle:   300 * time.Millisecond,
		Pull:     100 * time.Millisecond,
	}
	// Balanced sends a ninth as many messages as Fast, at three to five times the latency.
	Balanced = Profile{
		Topology:    Hub,
		Tick:        2 * time.Second,
		Settle:      900 * time.Millisecond,
		Pull:        100 * time.Millisecond,
		HubInterval: 300 * time.Millisecond,
		Suspicion:   1200 * time.Millisecond,
	}
	// Frugal sends a third as many messages as Balanced. Its Lead is a round trip plus 40 ms, so an
	// entry waits once, at its writer, and not again at the hub.
	Frugal = Profile{
		Topology:    Hub,
		Tick:        2 * time.Second,
		Settle:      1800 * time.Millisecond,
		Pull:        100 * time.Millisecond,
		HubInterval: 1150 * time.Millisecond,
		Lead:        240 * time.Millisecond,
		Suspicion:   2900 * time.Millisecond,
	}
	// LAN is for a few nodes that are milliseconds apart. It pushes to all nodes immediately, and
	// repairs a loss within a second.
	LAN = Profile{
		Topology: Flat,
		Tick:     150 * time.Millisecond,
		Settle:   100 * time.Millisecond,
		Pull:     40 * time.Millisecond,
	}
)
