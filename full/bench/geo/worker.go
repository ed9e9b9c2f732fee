package main

import (
	"runtime"
	"time"

	"github.com/paulmach/orb"

	"dongne/full/bench/proc"
	"dongne/full/bench/report"
)

// A task is the measurement of one engine. It runs in a worker process, so that the engine's heap
// can be measured in isolation.
type task struct {
	System                   string
	GeoJSONFile, DatasetFile string
	Seed                     uint64
	Points                   int
	Duration                 time.Duration
}

// A lookupResult holds an engine's figures, and the region that it found for each point.
type lookupResult struct {
	Figures report.Figures
	Regions []int32
}

// measure loads the engine. It then measures the engine's heap, how many border points the engine
// finds in exactly one region, and the speed of its lookups.
func (t task) measure() (result lookupResult, err error) {
	c := &country{geoJSONFile: t.GeoJSONFile, datasetFile: t.DatasetFile}
	if err := c.loadDataset(); err != nil {
		return result, err
	}
	points, border := c.randomPoints(t.Seed, t.Points), c.borderPoints()
	// Drop the dataset, so that only the engine's own data is counted in the heap.
	c.coverage = nil
	before := liveHeapBytes()
	e, err := engines[t.System](c)
	if err != nil {
		return result, err
	}
	c.coverage = nil // the engine keeps its own reference if it needs one
	result.Figures = report.Figures{heapFigure: (liveHeapBytes() - before) / 1e6}
	if t.System == dongneName {
		// Loading a second dataset while the engine holds the first one imitates a replacement.
		peak, err := peakHeapBytes(c.loadDataset)
		if err != nil {
			return result, err
		}
		result.Figures[swapHeapFigure] = (peak - before) / 1e6
		c.coverage = nil
	}
	inOneRegion := 0.0
	for _, p := range border {
		if e.count(p) == 1 {
			inOneRegion++
		}
	}
	result.Figures[oneRegionFigure] = 100 * inOneRegion / float64(len(border))
	err = t.timeLookups(e, points, &result)
	return result, err
}

// timeLookups records the region of each point, and measures the lookup rate.
func (t task) timeLookups(e engine, points []orb.Point, result *lookupResult) error {
	for _, p := range points {
		result.Regions = append(result.Regions, e.locate(p))
	}
	cpu, err := proc.CPUSecondsPerCall(proc.OwnCPU, t.Duration, func(int) error {
		for _, p := range points {
			e.locate(p)
		}
		return nil
	})
	result.Figures[rateFigure] = float64(len(points)) / cpu
	return err
}

// liveHeapBytes collects garbage and returns the size of the live heap.
func liveHeapBytes() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}

// peakHeapBytes samples the live heap continuously while f runs, and returns the maximum.
func peakHeapBytes(f func() error) (peak float64, err error) {
	done := make(chan error)
	go func() { done <- f() }()
	for {
		select {
		case err := <-done:
			return max(peak, liveHeapBytes()), err
		default:
			peak = max(peak, liveHeapBytes())
		}
	}
}
