// Search benchmarks the search service against its peers, Bleve and SQLite's FTS5, each configured
// for speed. The input is generated listings. The benchmark has these parts, which -only selects:
//
//   - titles: the cost of indexing titles, with each batch on disk before the next one, and of
//     finding the top ten titles with all or any of two or three words. Every engine stores and
//     returns the titles. The peers' indexes are merged into a single segment, and dongne's index
//     is not. Each timed query is newly drawn. Only Bleve also counts all matches, which it cannot
//     turn off.
//   - word: the cost of searching for a common word with the default matching, compared with
//     matching only the whole word.
//   - meaning: relevance for Korean queries, compared with the peers in their configurations for
//     Korean. With -language and -titles, it uses public English or German product titles, whose
//     sources are listed in the judgments directory. All relevance judgments are model-labelled.
//   - service: the service over HTTP, with concurrent writes and deliberately slow queries.
//
// With -titles FILE, the titles and word parts use real titles. Results are compared with a naive
// search of all documents, and scores are also compared with FTS5's.
//
// The CPU time covers each engine's entire process, including garbage collection. The benchmark
// loads the installed SQLite library, and skips SQLite if there is none.
//
// To run it, use "go run ./search" in the bench directory. It stops when -budget runs out, and
// lists the measurements that it had no time for. The exit code is nonzero if anything fails.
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
	documents  int
	queryCount int // number of verified queries of each kind
	seed       uint64
	titlesFile string
	language   string // language of the titles, if they have relevance judgments
}

func main() {
	proc.RunIfWorker(task.measure)
	var o options
	// By default, each measurement takes 1 second.
	o.Register(1, "meaning", "titles", "word", "service")
	flag.IntVar(&o.documents, "n", 50_000, "number of listings to generate")
	flag.IntVar(&o.queryCount, "asks", 200, "number of queries of each kind whose results are verified")
	flag.Uint64Var(&o.seed, "seed", 1, "random seed for the listings and queries")
	flag.StringVar(&o.titlesFile, "titles", "",
		"file with one real title per line, for the titles and word parts; if unset, titles are generated")
	flag.StringVar(&o.language, "language", "",
		"language of -titles (en or de), for the meaning part; if unset, it generates Korean titles")
	flag.Parse()
	report.Main("search", o.Options, o.run)
}

// benchmark is the state that all parts share.
type benchmark struct {
	*report.Report
	options
	program string // path of the search binary
}

func (o options) titleSource() titleSource {
	return titleSource{File: o.titlesFile, Seed: o.seed, Count: o.documents}
}

// run measures the selected parts and prints the results. If an engine fails, its row and the
// returned error report the failure.
func (o options) run(ctx context.Context, r *report.Report) error {
	fmt.Fprintf(r.Out, "seed %d\n\n", o.seed)

	r.Step("building search")
	program, err := proc.Build(ctx, r.Dir, "dongne/full/search")
	if err != nil {
		return err
	}
	b := &benchmark{Report: r, options: o, program: program}
	// Each number is the part's weight, which determines its share of the time budget.
	r.Part("meaning", 1, b.runMeaningPart)
	r.Part("word", 1, b.runWordPart)
	r.Part("service", 1, b.runServicePart)
	r.Part("titles", 6, b.runTitlesPart)
	return r.Run(ctx, o.Options)
}
