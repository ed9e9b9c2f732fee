package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"time"

	"dongne/bench/proc"
	"dongne/bench/report"
)

// engine is something to measure, in this process.
type engine interface {
	addTitles(first int, titles []string) error // numbered from first on; on disk when it returns
	optimize() error                            // brings the index into the form in which it answers best
	topHits(q searchQuery, hits []hit) ([]hit, error)
	countMatches(q searchQuery) (int, error) // titles that match
	close() error
}

// task is what a worker does: a process for one engine, so that memory is its own.
type task struct {
	System  string
	Dir     string
	Titles  titleSource
	Queries [][]searchQuery // each list is measured for itself
	Length  time.Duration   // that a list takes at least
	Profile string          // folder for CPU profiles; empty: none

	profileName string // of the profile
}

// workerResult is a worker's result.
type workerResult struct {
	Figures report.Figures
	Results [][]searchResult
}

// figureName returns the name of a figure of one list of questions.
func figureName(list int, name string) string { return fmt.Sprint(list, ": ", name) }

// searchResult is what an engine answers.
type searchResult struct {
	Hits  []hit
	Total int
}

const (
	batchTitles = 10_000 // that are made durable together
	mebibyte    = 1 << 20
)

func (t task) measure() (m workerResult, err error) {
	titles, err := t.Titles.load()
	if err != nil {
		return m, err
	}
	before, err := residentMemory(true)
	if err != nil {
		return m, err
	}
	e, err := engines[t.System](t.Dir)
	if err != nil {
		return m, err
	}
	defer func() { err = errors.Join(err, e.close()) }()
	stopProfile, err := startProfile(t.Profile, "indexing")
	if err == nil {
		m.Figures, err = indexTitles(e, titles, t.Dir)
		stopProfile()
	}
	if err != nil {
		return m, err
	}
	if err := t.measureQueries(e, &m); err != nil {
		return m, err
	}
	after, err := residentMemory(false)
	runtime.KeepAlive(titles) // they were there before, too
	m.Figures["peak MiB"] -= before / mebibyte
	m.Figures["MiB afterwards"] = (after - before) / mebibyte
	return m, err
}

// indexTitles returns what it costs until the last title is on disk, and until the index has its final form.
func indexTitles(e engine, titles []string, dir string) (report.Figures, error) {
	start := time.Now()
	cpu, err := proc.CPUSecondsDuring(proc.OwnCPU, func() (err error) {
		for first := 0; first < len(titles) && err == nil; first += batchTitles {
			err = e.addTitles(first, titles[first:min(first+batchTitles, len(titles))])
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	seconds := time.Since(start).Seconds()
	mergeCPU, err := proc.CPUSecondsDuring(proc.OwnCPU, e.optimize)
	if err != nil {
		return nil, err
	}
	peak, err := proc.StatusBytes("self", "VmHWM")
	if err != nil {
		return nil, err
	}
	textBytes := 0
	for _, title := range titles {
		textBytes += len(title)
	}
	disk, err := proc.DiskBytes(dir)
	return report.Figures{
		"seconds": seconds, "CPU s": cpu, "titles per CPU s": float64(len(titles)) / cpu,
		"CPU s with merges": cpu + mergeCPU,
		"MB on disk":        disk / 1e6, "disk ÷ text size": disk / float64(textBytes), "peak MiB": peak / mebibyte,
	}, err
}

// measureQueries has an engine answer all questions.
func (t task) measureQueries(e engine, m *workerResult) error {
	for i, list := range t.Queries {
		results, err := runQueries(e, list)
		if err != nil {
			return err
		}
		m.Results = append(m.Results, results)
		if err := t.timeQueries(e, i, m.Figures); err != nil {
			return err
		}
	}
	return nil
}

// runQueries answers every question once, to see what is answered.
func runQueries(e engine, queries []searchQuery) (results []searchResult, err error) {
	for _, q := range queries {
		var f searchResult
		if f.Hits, err = e.topHits(q, nil); err == nil {
			f.Total, err = e.countMatches(q)
		}
		if err != nil {
			return nil, fmt.Errorf("%v: %w", q, err)
		}
		results = append(results, f)
	}
	return results, nil
}

// timeQueries runs the queries of a list repeatedly, and adds their CPU time and latency to figures, in
// microseconds.
func (t task) timeQueries(e engine, list int, figures report.Figures) error {
	stopProfile, err := startProfile(t.Profile, fmt.Sprintf("%s%d", cmp.Or(t.profileName, "answers"), list))
	if err != nil {
		return err
	}
	defer stopProfile()
	hits := make([]hit, 0, topK)
	var latencies []time.Duration
	cpu, err := proc.CPUSecondsPerCall(proc.OwnCPU, t.Length, func(int) error {
		for _, q := range t.Queries[list] {
			start := time.Now()
			if _, err := e.topHits(q, hits[:0]); err != nil {
				return err
			}
			latencies = append(latencies, time.Since(start))
		}
		return nil
	})
	figures[figureName(list, "CPU")] = cpu * 1e6 / float64(len(t.Queries[list]))
	for name, millis := range report.Latency(latencies) {
		figures[figureName(list, name)] = millis * 1e3
	}
	return err
}

// startProfile writes a CPU profile into a folder, if there is one, until end is called.
func startProfile(dir, name string) (stop func(), err error) {
	if dir == "" {
		return func() {}, nil
	}
	file, err := os.Create(filepath.Join(dir, name+".pprof"))
	if err != nil {
		return nil, err
	}
	return func() {
		pprof.StopCPUProfile()
		file.Close()
	}, pprof.StartCPUProfile(file)
}

// residentMemory is what this process holds of memory after what it can do without is given back, in bytes. reset begins a new measurement of
// the peak.
func residentMemory(resetPeak bool) (float64, error) {
	debug.FreeOSMemory()
	if resetPeak {
		if err := os.WriteFile("/proc/self/clear_refs", []byte("5"), 0); err != nil {
			return 0, err
		}
	}
	return proc.StatusBytes("self", "VmRSS")
}
