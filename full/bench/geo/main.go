// Geo benchmarks the geo service against other geometry libraries and PostGIS, which are called its
// peers, and compares the ratios with goals. The input is a synthetic country of 1,000 regions, and
// the systems take turns within one run. The benchmark has these parts, which -only selects:
//
//   - lookup: finding the region of a point, including points on borders, and memory use. The peers
//     are tidwall's geometry with its R-tree, S2, orb and PostGIS.
//   - http: requests of 10,000 points, compared with a join in PostGIS, and requests of one point,
//     compared with an empty handler.
//
// All systems get the same polygons, and the peers get settings that favor them. Most figures are
// CPU time, including all threads and garbage collection, because other processes may share the
// machine.
//
// The libraries are Go modules in go.mod. PostGIS is Debian's postgresql-15-postgis-3, and is
// skipped if it is unavailable.
//
// To run it, use "go run ./geo" in the bench directory. It stops when -budget runs out, and lists
// the measurements that it had no time for. The exit code is nonzero if anything fails.
package main

import (
	"context"
	"flag"
	"fmt"

	"dongne/full/bench/proc"
	"dongne/full/bench/report"
)

// options are the flags.
type options struct {
	report.Options
	regions      int
	lookupPoints int
	seed         uint64
}

const setupShare = 0.4 // maximum fraction of the time for starting the peers

// serverVariable is an environment variable that makes this program run the geo service instead of
// the benchmark.
const serverVariable = "DONGNE_BENCH_GEO"

func main() {
	runIfChild()
	var o options
	// By default, each measurement takes 1 second.
	o.Register(1, "lookup", "http")
	flag.IntVar(&o.regions, "regions", 1000, "number of regions in the synthetic country")
	flag.IntVar(&o.lookupPoints, "places", 20_000, "number of points to look up in the lookup part")
	flag.Uint64Var(&o.seed, "seed", 1, "random seed for the country and the points")
	flag.Parse()
	report.Main("geo", o.Options, o.run)
}

// runIfChild runs a worker or the geo service and exits, if the benchmark started this process for
// that purpose.
func runIfChild() {
	proc.RunIfWorker(task.measure)
	proc.RunIfChild(serverVariable, serveGeo)
}

// A benchmark holds the state of one run.
type benchmark struct {
	*report.Report
	options
	country *country
	postgis *postgis
}

// run runs the selected parts and prints the results. If a system fails, its row shows the error,
// and run also returns it.
func (o options) run(ctx context.Context, r *report.Report) error {
	b := &benchmark{Report: r, options: o}
	fmt.Fprintf(r.Out, "seed %d\n\n", o.seed)

	r.Step("generating a country of %s regions", report.FormatCount(o.regions))
	if err := b.generateCountry(ctx); err != nil {
		return err
	}
	b.postgis = &postgis{country: b.country, report: r}
	defer b.postgis.stop()
	b.setUp(ctx)
	// Each number is the part's weight, which determines its share of the time budget.
	r.Part("http", 4, b.runHTTPPart)
	r.Part("lookup", 8, b.runLookupPart)
	return r.Run(ctx, o.Options)
}

// setUp starts PostGIS. That is slow, so all parts share it.
func (b *benchmark) setUp(ctx context.Context) {
	ctx, cancel := report.WithTimeShare(ctx, setupShare)
	defer cancel()
	b.Step("loading the country into PostGIS")
	if err := b.postgis.open(ctx); err != nil {
		b.postgis.skipReason = setupSkipReason(ctx, b.Report, postgisName, err)
	}
}

// dongneAndPostGISRows returns two rows to compare: dongne at index 0, and PostGIS at index 1.
func (b *benchmark) dongneAndPostGISRows(ctx context.Context) []report.Row {
	return []report.Row{
		{Name: dongneName},
		{Name: postgisName, SkipReason: b.postgis.reconnectIfClosed(ctx)},
	}
}
