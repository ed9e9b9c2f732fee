package main

import (
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"time"

	"dongne/full/bench/proc"
	"dongne/full/bench/report"
)

// An engine is an in-process search index to measure.
type engine interface {
	// addTitles indexes the titles, and gives them consecutive numbers that start at the argument
	// first. The titles are on disk when it returns.
	addTitles(first int, titles []string) error
	optimize() error // brings the index into its fastest form
	topHits(q searchQuery, hits []hit) ([]hit, error)
	countMatches(q searchQuery) (int, error) // returns the number of matching titles
	close() error
}

// A task is the measurement of one engine. It runs in a worker process, so that the engine's memory
// can be measured in isolation.
type task struct {
	System   string
	Dir      string
	Titles   titleSource
	Queries  [][]searchQuery // each list is verified, and stands for one kind of query to time
	Duration time.Duration   // minimum time to measure each kind
}

// A workerResult holds an engine's figures, and its result for each query of each list.
type workerResult struct {
	Figures report.Figures
	Results [][]searchResult
}

// figureName returns the name of the CPU time of one list of queries.
func figureName(list int) string { return fmt.Sprint(list, ": CPU") }

// A searchResult is an engine's response to one query.
type searchResult struct {
	Hits  []hit
	Total int
}

const (
	batchTitles  = 10_000 // titles per durable commit
	timedQueries = 50_000
	mebibyte     = 1 << 20
)

func (t task) measure() (m workerResult, err error) {
	titles, err := t.Titles.load()
	if err != nil {
		return m, err
	}
	before, err := resetPeakMemory()
	if err != nil {
		return m, err
	}
	e, err := engines[t.System](t.Dir)
	if err != nil {
		return m, err
	}
	defer func() { err = errors.Join(err, e.close()) }()
	m.Figures, err = indexTitles(e, titles, t.Dir)
	if err != nil {
		return m, err
	}
	if err := t.measureQueries(e, titles, &m); err != nil {
		return m, err
	}
	m.Figures["peak MiB"] -= before / mebibyte
	return m, nil
}

// indexTitles indexes the titles and optimizes the index. It returns the CPU time without and with
// the optimization, the disk use and the peak memory.
func indexTitles(e engine, titles []string, dir string) (report.Figures, error) {
	cpu, err := proc.CPUSecondsDuring(proc.OwnCPU, func() (err error) {
		for first := 0; first < len(titles) && err == nil; first += batchTitles {
			err = e.addTitles(first, titles[first:min(first+batchTitles, len(titles))])
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	mergeCPU, err := proc.CPUSecondsDuring(proc.OwnCPU, e.optimize)
	if err != nil {
		return nil, err
	}
	peak, err := proc.StatusBytes("self", "VmHWM")
	if err != nil {
		return nil, err
	}
	disk, err := proc.DiskBytes(dir)
	return report.Figures{
		"CPU s":             cpu,
		"CPU s with merges": cpu + mergeCPU,
		"MB on disk":        disk / 1e6,
		"peak MiB":          peak / mebibyte,
	}, err
}

// measureQueries runs each list of queries, and adds the results to m. It then times other queries
// of the same kind, because repeated ones would measure an engine's caches.
func (t task) measureQueries(e engine, titles []string, m *workerResult) error {
	for i, list := range t.Queries {
		results, err := runQueries(e, list)
		if err != nil {
			return err
		}
		m.Results = append(m.Results, results)
		// The first pass only fills the caches, as the queries of other users would.
		for pass := range uint64(2) {
			queries := randomQueries(t.Titles.Seed+1+pass, titles, timedQueries, list[0].MatchAny)
			m.Figures[figureName(i)], err = t.timeQueries(e, queries)
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// runQueries runs every query once and returns the results, for verification.
func runQueries(e engine, queries []searchQuery) (results []searchResult, err error) {
	for _, q := range queries {
		var result searchResult
		result.Hits, err = e.topHits(q, nil)
		if err == nil {
			result.Total, err = e.countMatches(q)
		}
		if err != nil {
			return nil, fmt.Errorf("%v: %w", q, err)
		}
		results = append(results, result)
	}
	return results, nil
}

// timeQueries runs queries until t.Duration has passed, and returns their mean CPU time in
// microseconds. It repeats none unless it runs out of them.
func (t task) timeQueries(e engine, queries []searchQuery) (float64, error) {
	const batch = 100 // so that even a slow engine gets a mix of cheap and expensive queries
	hits := make([]hit, 0, topK)
	cpu, err := proc.CPUSecondsPerCall(proc.OwnCPU, t.Duration, func(i int) error {
		for _, q := range queries[i*batch%len(queries):][:batch] {
			if _, err := e.topHits(q, hits[:0]); err != nil {
				return err
			}
		}
		return nil
	})
	return cpu * 1e6 / batch, err
}

// resetPeakMemory releases unused memory to the operating system, and resets the kernel's record of
// this process's peak RSS (VmHWM). It returns the current RSS in bytes.
func resetPeakMemory() (float64, error) {
	debug.FreeOSMemory()
	// Writing "5" resets the peak; see proc(5).
	if err := os.WriteFile("/proc/self/clear_refs", []byte("5"), 0); err != nil {
		return 0, err
	}
	return proc.StatusBytes("self", "VmRSS")
}
