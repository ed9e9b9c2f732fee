// Logs benchmarks the logs service against VictoriaLogs, and prints the ratios. The input is one
// day of synthetic marketplace logs. It has these parts, which -only selects:
//
//   - ours: the CPU, memory and disk cost of ingestion, with each batch on disk before it is
//     acknowledged, and query times. The queries are a rare trace ID, two words and a level within
//     one hour, phrases, histograms, the newest lines, counts by field, percentiles, and a word
//     that does not occur.
//   - cold: finding a trace ID with empty caches, in a bucket that takes 50 ms per request.
//   - victoria: the CPU time of ingestion and queries, compared with VictoriaLogs.
//   - logql: the CPU time of two LogQL dashboard queries, one with json and one with pattern,
//     compared with VictoriaLogs. Both systems receive the same requests of Loki's push API.
//
// Every query result is compared with a naive scan of the lines. Each query is repeated, so the
// times are for warm caches.
//
// For the comparison with VictoriaLogs, set -public (or PUBLIC_LINES) to a directory of *.log
// files, such as the samples of logpai/loghub. The benchmark repeats the lines of these files, and
// varies the numbers in them. Without such a directory, both systems get the synthetic lines. The
// benchmark builds VictoriaLogs with go install.
//
// To simulate a full day, use -lines 5000000. The peer then needs a larger -budget.
//
// To run it, use "go run ./logs" in the bench directory. It stops when -budget runs out, and lists
// the measurements that it had no time for. The exit code is nonzero if anything fails.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"

	"dongne/full/bench/proc"
	"dongne/full/bench/report"
)

// options are the flags.
type options struct {
	report.Options
	lines     int
	maxRuns   int // the maximum number of runs of a query
	seed      uint64
	publicDir string
}

func main() {
	var o options
	// By default, each measurement takes half a second.
	o.Register(0.5, "ours", "victoria", "logql", "cold")
	flag.IntVar(&o.lines, "lines", 100_000, "number of log lines to generate")
	flag.IntVar(&o.maxRuns, "asks", 100,
		"how many times to run each query; fewer if that takes longer than -seconds")
	flag.Uint64Var(&o.seed, "seed", 1, "random seed for the log lines")
	flag.StringVar(&o.publicDir, "public", os.Getenv("PUBLIC_LINES"),
		"`directory` of *.log files, such as logpai/loghub's samples, for the comparison with VictoriaLogs")
	flag.Parse()
	report.Main("logs", o.Options, o.run)
}

// run measures and prints the results. A system's failure appears in its row and in the error.
func (o options) run(ctx context.Context, r *report.Report) error {
	r.Step("building logs")
	program, err := proc.Build(ctx, r.Dir, "dongne/full/logs")
	if err != nil {
		return err
	}
	return o.measure(ctx, r, program)
}

// measure measures the given executable of the logs service, and the peers.
func (o options) measure(ctx context.Context, r *report.Report, program string) error {
	b := benchmark{Report: r, options: o, program: program}
	fmt.Fprintf(r.Out, "seed %d\n\n", o.seed)
	r.Step("generating %s lines and computing the expected results", report.FormatCount(o.lines))
	d, err := generateDataset(ctx, o.seed, o.lines)
	if err != nil {
		return err
	}
	// The number after a part's name is its weight, which determines its share of the time budget.
	r.Part("ours", 2, func(ctx context.Context) error { return b.runOursPart(ctx, d) })
	r.Part("cold", 1, func(ctx context.Context) error { return b.runColdPart(ctx, d) })
	r.Part("victoria", 4, b.runVictoriaPart)
	r.Part("logql", 3, b.runLogQLPart)
	return r.Run(ctx, o.Options)
}
