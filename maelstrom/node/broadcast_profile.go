package node

import (
	"time"

	"dongne/internal/gossip"
)

const (
	// maxFlatNodes is the largest cluster in which the auto profile pushes to all nodes directly.
	maxFlatNodes = 8
	// autoHubInterval is the auto profile's HubInterval in larger clusters. With 100 ms of latency,
	// a value then arrives within 400 ms, at 2 messages per operation. Challenge 3d of Gossip
	// Glomers allows 600 ms, which leaves 200 ms for a busy machine.
	autoHubInterval = 200 * time.Millisecond
	// maxTick limits the tick, so that 25 nodes converge within 5 s after a partition heals.
	maxTick = 800 * time.Millisecond
	// hubTickMargin is how much longer than the hub interval the tick may be, even if it then
	// exceeds maxTick. With a tick longer than that interval, the hub's batches replace all other
	// digests.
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
