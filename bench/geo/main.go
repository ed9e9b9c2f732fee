// Geo measures our geo beside others, on one made-up country of 1,000 regions, in turn in one run, and holds the
// ratios against the goals:
//
//   - lookup: places asked for their region, the corners and edges' middles of borders, and memory: tidwall's geometry with its R-tree, S2,
//     H3's cells, orb, and PostGIS;
//   - simplify: which neighbours are still neighbours with a quarter of the points: mapshaper, orb;
//   - triangles: between 100,000 points: d3-delaunay;
//   - adjacency, tiles: PostGIS by ST_Touches and ST_AsMVT;
//   - http: our service, 10,000 points a request, beside a join of sets in PostGIS; and one a request, beside a handler that does nothing;
//   - swaps: one question a request while a data set replaces another, beside the same without.
//
// Run it in the folder bench: go run ./geo. All get the same polygons, and settings in their favour. Figures are of CPU time, of all threads and
// garbage collection, since other programs may use the machine, too. The peers that are not in go.mod are Debian's postgresql-15-postgis-3 and, by
// npm, what node/package.json names; they are left out where they are not to be had. It ends within -budget; what no time was left for is named. The exit code is not zero when anything fails.
package main

import (
	"context"
	"flag"
	"fmt"
	"path/filepath"

	"dongne/bench/proc"
	"dongne/bench/report"
)

// options are the flags.
type options struct {
	report.Options
	regions int
	places  int // asked for their regions
	seeds   int // of triangles
	swaps   int // of data sets
	seed    uint64
}

// quick is what a test has time for.
var quick = options{Options: report.Options{Seconds: 0.05, Rounds: 1}, regions: 60, places: 500, seeds: 1000, swaps: 4, seed: 1}

const setUpShare = 0.4 // of the time, at most, for starting peers

// serverVariable tells this program to be geo.
const serverVariable = "DONGNE_BENCH_GEO"

func main() {
	child()
	var o options
	o.Register(1, "lookup", "simplify", "triangles", "adjacency", "tiles", "http", "swaps")
	flag.IntVar(&o.regions, "regions", 1000, "regions of the country")
	flag.IntVar(&o.places, "places", 20_000, "places that are asked for their region")
	flag.IntVar(&o.seeds, "points", 100_000, "points between which there are triangles")
	flag.IntVar(&o.swaps, "swaps", 150, "times that one data set replaces another while clients ask")
	flag.Uint64Var(&o.seed, "seed", 1, "of the country and the places")
	small := flag.Bool("quick", false, "a small run of everything, whose figures say nothing")
	flag.Parse()
	if *small {
		all := o.Options
		all.Seconds, all.Rounds = quick.Seconds, quick.Rounds
		o = quick
		o.Options = all
	}
	report.Main("geo", o.Options, o.run)
}

// child is the whole program when it is a child of the benchmark.
func child() {
	proc.Worker(task.measure)
	proc.Child(serverVariable, serveGeo)
}

// benchmark measures and prints.
type benchmark struct {
	*report.Report
	options
	country *country
	postgis *postgis
	node    *node
}

// run measures and prints. What goes wrong with a system stands in its row, and in the error.
func (o options) run(ctx context.Context, r *report.Report) error {
	b := &benchmark{Report: r, options: o}
	fmt.Fprintf(r.Out, "seed %d\n\n", o.seed)

	r.Step("making up a country of %s regions", report.Count(o.regions))
	if err := b.makeCountry(ctx); err != nil {
		return err
	}
	b.postgis, b.node = &postgis{country: b.country, report: r}, &node{dir: filepath.Join(r.Dir, "node")}
	defer b.postgis.stop()
	b.setUp(ctx)
	r.Part("adjacency", 1, b.adjacency)
	r.Part("tiles", 2, b.tiles)
	r.Part("http", 4, b.http)
	r.Part("swaps", 3, b.swapping)
	r.Part("triangles", 2, b.triangles)
	r.Part("simplify", 3, b.simplify)
	r.Part("lookup", 8, b.lookup)
	return r.Run(ctx, o.Options)
}

// setUp starts the peers that the wanted parts need and that take long to start.
func (b *benchmark) setUp(ctx context.Context) {
	ctx, cancel := report.Share(ctx, setUpShare)
	defer cancel()
	if b.Wants("simplify") || b.Wants("triangles") {
		b.Step("installing mapshaper and d3-delaunay")
		if err := proc.NPM(ctx, nodeFiles, b.Dir); err != nil {
			b.node.absent = absence(ctx, b.Report, "what runs on Node.js", err)
		}
	}
	if b.Wants("lookup") || b.Wants("adjacency") || b.Wants("tiles") || b.Wants("http") {
		b.Step("filling PostGIS")
		if err := b.postgis.open(ctx); err != nil {
			b.postgis.absent = absence(ctx, b.Report, postgisName, err)
		}
	}
}

// withPostGIS returns the rows of a comparison between ours and PostGIS.
func (b *benchmark) withPostGIS(ctx context.Context) []report.Row {
	return []report.Row{{Name: oursName}, {Name: postgisName, Absent: b.postgis.ready(ctx)}}
}
