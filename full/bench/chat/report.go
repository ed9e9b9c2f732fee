package main

import (
	"context"
	"fmt"

	"dongne/full/bench/proc"
	"dongne/full/bench/report"
)

// These goals are ratios of dongne's figure to the figure of NATS.
const (
	fanOutGoal  = 3.0 // minimum, relative to the fastest version of NATS core
	durableGoal = 4.0 // minimum, relative to JetStream
)

// benchmark measures every system in turn, several times, and prints the medians.
type benchmark struct {
	*report.Report
	options
	systems
}

func rows(all []system) (rows []report.Row) {
	for _, sys := range all {
		rows = append(rows, report.Row{Name: sys.name, SkipReason: sys.skipReason})
	}
	return rows
}

func (b *benchmark) runFanOutPart(ctx context.Context) error {
	all := append([]system{b.chat}, b.core...)
	inFlight := make([]int, len(all)) // chosen in the first round, and reused in later ones
	results := b.Compare(ctx, b.Rounds, rows(all),
		func(ctx context.Context, i int, dir string) (report.Figures, error) {
			figures, err := measureFanOut(ctx, b.Report, all[i], dir, b.options, inFlight[i])
			inFlight[i] = int(figures["in flight"])
			return figures, err
		})
	results.Table(b.Title("fan-out: %d publishers, %d streams, latency at %d messages/s", b.publishers,
		b.streams, latencyRate),
		report.Integer("in flight"),
		report.Integer("deliveries/s").WithRange(),
		report.Integer("per CPU s of the server"),
		report.Millis("p99"))
	fastest := 0.0
	for _, sys := range b.core {
		fastest = max(fastest, results.Median(sys.name, "deliveries/s"))
	}
	b.Goal("deliveries per second ÷ NATS core", "≥", results.Median(b.chat.name, "deliveries/s")/fastest,
		fanOutGoal)
	return nil
}

func (b *benchmark) runDurablePart(ctx context.Context) error {
	all := []system{b.chat, b.jetStream}
	var disk proc.DiskRates
	results := b.Compare(ctx, b.Rounds, rows(all),
		func(ctx context.Context, i int, dir string) (report.Figures, error) {
			if err := disk.Measure(ctx, dir, b.Duration()/4); err != nil {
				return nil, err
			}
			return measureDurable(ctx, all[i], dir, b.options)
		})
	results.Table(b.Title("durable: %d publishers, each waiting for its acknowledgment", b.durablePublishers),
		report.Integer("messages/s").Of(proc.Rate).WithRange(),
		report.Integer("per CPU s of the server").Of(proc.PerCPU),
		report.Number("disk flushes/message", "%.3f").Of(proc.DiskFlushes))
	fmt.Fprintf(b.Out, "  %v\n\n", disk)
	b.Goal("durable messages per second ÷ JetStream", "≥",
		results.Ratio(b.chat.name, b.jetStream.name, proc.Rate), durableGoal)
	return nil
}
