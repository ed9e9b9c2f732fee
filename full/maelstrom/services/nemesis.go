package services

import (
	"context"
	"os"
	"slices"
	"time"

	"dongne/full/internal/wait"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/rawjson"
	"dongne/full/maelstrom/report"
	"dongne/full/maelstrom/services/relay"
)

// A nemesis executes the steps of a fault plan in order, and records them in the history.
type nemesis struct {
	cluster *cluster
	record  *recorder
	log     func(format string, args ...any)
	faults  map[string]int // the number of faults that were started, by kind
	active  []string       // the kinds of faults that are in effect
	skewed  []string       // nodes whose clock is wrong

	copied       []string // nodes whose data directory has a backup copy
	restoreCount int
}

// run executes each step at its scheduled time, until ctx is done.
func (n *nemesis) run(ctx context.Context, steps []step) {
	for _, s := range steps {
		if wait.Sleep(ctx, s.at-n.record.now()) != nil {
			return
		}
		n.runStep(ctx, s)
	}
}

// heal ends all faults of the given kinds, and waits until the nodes listen. It ends partitions and
// pauses before it restarts killed processes, so that those processes can reach their store.
func (n *nemesis) heal(ctx context.Context, kinds []string) {
	for _, kind := range []string{clock, restore, partition, delay, pause, storeRestart, kill, storeFull} {
		if slices.Contains(kinds, kind) {
			// The second operation of each kind ends the fault.
			n.runStep(ctx, step{operation: faultOperations[kind][1]})
		}
	}
	n.cluster.awaitListening(ctx)
}

// progressLines has two lines for each kind of fault, which are printed when the fault starts and
// when it ends. The first line is a format string, whose argument describes the affected nodes.
var progressLines = map[string][2]string{
	partition:    {"Partitioned the network: %s.", "Healed the partition."},
	kill:         {"Killed %s.", "Restarted the killed processes."},
	pause:        {"Paused %s.", "Resumed the paused processes."},
	delay:        {"Started to delay the traffic of %s.", "Stopped delaying traffic."},
	clock:        {"Restarted %s with a wrong clock.", "Corrected the clocks."},
	storeFull:    {"Filled the store on %s.", "Freed the space in the store."},
	storeRestart: {"Shut down the store on %s.", "Started the store."},
	restore:      {"Copied the data of %s.", "Restored the copied data."},
}

// runStep carries out a step, records it in the history, and prints it if it begins or ends a fault.
func (n *nemesis) runStep(ctx context.Context, s step) {
	n.record.add(history.Op{
		Process: history.Nemesis,
		Type:    history.Info,
		F:       s.operation,
		Value:   rawjson.Marshal(s.invocationValue()),
	})
	result := rawjson.Marshal(n.applyStep(ctx, s))
	at := n.record.add(history.Op{
		Process: history.Nemesis,
		Type:    history.Info,
		F:       s.operation,
		Value:   result,
	})
	for kind, ops := range faultOperations {
		// ops[0] is the operation that starts a fault of this kind, and ops[1] ends it.
		switch {
		case s.operation == ops[0]:
			n.faults[kind]++
			n.active = append(n.active, kind)
			n.log("%6.1f s  "+progressLines[kind][0], at.Seconds(),
				report.Describe(kind, result, n.cluster.allNames()))
		case s.operation == ops[1] && slices.Contains(n.active, kind):
			n.active = slices.DeleteFunc(n.active, func(k string) bool { return k == kind })
			n.log("%6.1f s  %s", at.Seconds(), progressLines[kind][1])
		}
	}
}

// invocationValue returns the fault's parameters. The history records each step twice: as an
// invocation with this value, and as a completion that lists the affected nodes.
func (s *step) invocationValue() any {
	switch {
	case s.cut != nil && s.blackhole:
		return "blackhole"
	case s.cut != nil:
		return "refuse"
	case s.delay > 0:
		return s.delay.Round(time.Millisecond).String()
	case s.clockOffset != 0:
		return s.clockOffset.String()
	case s.nodes != nil:
		return s.nodes
	}
	return nil
}

// applyStep starts or ends a fault, and returns the value of the step's completion in the history.
func (n *nemesis) applyStep(ctx context.Context, s step) any {
	c := n.cluster
	switch s.operation {
	case "start-partition":
		mode := relay.Cut
		if s.blackhole {
			mode = relay.Blackhole
		}
		c.partition(s.cut, mode)
		return []any{"isolated", s.cut}
	case "stop-partition":
		c.healPartition()
		return "network-healed"
	case "kill":
		return []any{"killed", c.kill(s.nodes)}
	case "start":
		return []any{"started", c.startAll(ctx)}
	case "pause":
		return []any{"paused", c.pause(s.nodes)}
	case "resume":
		return []any{"resumed", c.resume()}
	case "start-delay":
		c.setDelay(s.delay, func(node string) bool { return slices.Contains(s.nodes, node) })
		return []any{"delayed", s.nodes}
	case "set-clocks":
		return []any{"ahead by " + s.clockOffset.String(), n.setClocks(ctx, s.nodes, s.clockOffset)}
	case "reset-clocks":
		return []any{"right", n.setClocks(ctx, n.skewed, 0)}
	case "fill-store":
		return []any{"full", c.storage.fill(ctx)}
	case "free-store":
		return []any{"free", c.storage.free(ctx, c.addFinding)}
	case "start-store-restart":
		return []any{"stopped", c.storage.shutDown()}
	case "stop-store-restart":
		return []any{"started", c.storage.launchDown()}
	case "copy-folders":
		return []any{"copied", n.backUpData(ctx, s.nodes)}
	case "restore-folders":
		return []any{"restored", n.restoreData(ctx)}
	case "stop-delay":
		c.setDelay(0, func(string) bool { return false })
		return "network-fast"
	}
	panic("services: unknown nemesis step " + s.operation)
}

// setClocks restarts the nodes with their clocks ahead by the given duration, and returns their
// names. It writes the duration to a file next to each node's data directory. In a binary built
// with the tag wrongclock, serve.Now adds that duration to the real time.
func (n *nemesis) setClocks(ctx context.Context, nodes []string, ahead time.Duration) []string {
	n.skewed = n.whileStopped(ctx, nodes, &n.cluster.clockChanges, func(dir string) error {
		return os.WriteFile(dir+clockSuffix, []byte(ahead.String()), 0o600)
	})
	return n.skewed
}
