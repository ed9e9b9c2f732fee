package node

import (
	"time"

	"dongne/full/internal/gossip"
)

const (
	// maxFlatNodes is the largest cluster in which the auto profile pushes to all nodes directly.
	maxFlatNodes = 8
	// autoHubInterval is the auto profile's HubInterval in larger clusters, where one node (the
	// hub) relays values in batches. With 100 ms of latency, a value then arrives within 400 ms,
	// and an operation costs 2 messages. Challenge 3d of Gossip Glomers allows 600 ms, which leaves
	// 200 ms for a busy machine.
	autoHubInterval = 200 * time.Millisecond
	// maxTick limits the tick, which is the interval of anti-entropy, so that 25 nodes converge
	// within 5 s after a partition heals.
	maxTick = 800 * time.Millisecond
	// A tick is allowed to exceed maxTick if it is at most hubTickMargin longer than the hub
	// interval. This saves messages: when the tick is longer than the hub interval, the hub's
	// batches make separate anti-entropy messages unnecessary.
	hubTickMargin = 150 * time.Millisecond
)

// parseProfile returns the gossip profile that the arguments select.
func parseProfile(args []string, nodeCount int) (gossip.Profile, error) {
	name := "auto"
	var delay time.Duration
	var messageBytes int
	err := parseOptions(args,
		choiceOption("--profile", &name, "auto", "topology", "fast", "balanced", "frugal", "lan"),
		durationOption("--delay", &delay),
		countOption("--message-bytes", &messageBytes, 1, maxEntriesBytes))
	if err != nil {
		return gossip.Profile{}, err
	}
	profile := namedProfile(name, nodeCount)
	profile.Tick = min(profile.Tick, max(maxTick, profile.HubInterval+hubTickMargin))
	profile.Delay = delay
	profile.MessageBytes = messageBytes
	return profile, nil
}

func namedProfile(name string, nodeCount int) gossip.Profile {
	profile := gossip.Fast
	switch name {
	case "auto":
		if nodeCount > maxFlatNodes {
			profile = gossip.Balanced
			profile.HubInterval = autoHubInterval
		}
	case "topology":
		profile.Topology = gossip.Tree
	case "balanced":
		profile = gossip.Balanced
	case "frugal":
		profile = gossip.Frugal
	case "lan":
		profile = gossip.LAN
	}
	return profile
}
