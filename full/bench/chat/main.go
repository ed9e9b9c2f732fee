// Chat benchmarks the chat service against NATS, and prints the ratios. The systems take turns
// within one run. It has these parts, which -only selects:
//
//   - fanout: 8 publishers send 100-byte messages to 1,000 streams in one room.
//   - durable: 64 publishers that each wait until their message is on disk, compared with the
//     disk's fdatasync rate.
//   - history: memory, startup time and speed with 1 and 10 million messages in 100,000 rooms.
//     This part needs about 8 GB of disk space, and runs only if the -only flag selects it.
//
// The system to compare with (the peer) is Debian's nats-server. If it is not installed, it is
// skipped, and the report shows how to install it. To sync every write, JetStream needs the setting
// "sync_interval: always" of nats-server 2.10 or later, so the benchmark also builds the version
// that go.mod pins.
//
// The servers run as child processes on loopback, with empty data directories. The same code reads
// the streams of every system.
//
// To run it, use "go run ./chat" in the bench directory. It stops when -budget runs out, and lists
// the measurements that it had no time for. The exit code is nonzero if anything fails.
package main

import (
	"context"
	"flag"

	"dongne/full/bench/load"
	"dongne/full/bench/proc"
	"dongne/full/bench/report"
)

// options are the flags.
type options struct {
	report.Options
	streams           int
	publishers        int
	durablePublishers int
	messages          int
	rooms             int
	limitMiB          int
}

func main() {
	load.RunReaderIfChild()
	var o options
	// The arguments are the default of -seconds and the names of the parts.
	o.Register(2, "fanout", "durable", "history")
	flag.IntVar(&o.streams, "streams", 1000, "number of streams in the fanout part, at most 1,900")
	flag.IntVar(&o.publishers, "publishers", 8, "number of publishers in the fanout part")
	flag.IntVar(&o.durablePublishers, "ackers", 64, "number of publishers in the durable and history parts")
	flag.IntVar(&o.messages, "messages", 10_000_000, "number of messages in the history part's large log")
	flag.IntVar(&o.rooms, "rooms", 100_000, "number of rooms in the history part")
	flag.IntVar(&o.limitMiB, "limit", 0,
		"memory limit for chat in the history part, in MiB; it needs permission to create a cgroup")
	flag.Parse()
	report.Main("chat", o.Options, o.run)
}

// run runs the selected parts and prints the results. If a system fails, its row shows the error,
// and run also returns it.
func (o options) run(ctx context.Context, r *report.Report) error {
	b := benchmark{Report: r, options: o}
	var err error
	if o.Only == "history" { // the history part does not need NATS
		r.Step("building chat")
		b.program, err = proc.Build(ctx, r.Dir, "dongne/full/chat")
	} else {
		r.Step("building chat and nats-server")
		b.systems, err = findSystems(ctx, r.Dir)
	}
	if err != nil {
		return err
	}
	// The numbers are weights, which decide each part's share of the time budget.
	r.Part("durable", 2, b.runDurablePart)
	r.Part("fanout", 5, b.runFanOutPart)
	if o.Only != "" {
		r.Part("history", 20, b.runHistoryPart)
	}
	return r.Run(ctx, o.Options)
}
