package main

import (
	"os"
	"testing"

	"github.com/paulmach/orb"

	"dongne/full/bench/report"
	"dongne/full/bench/report/reporttest"
)

func TestMain(m *testing.M) {
	runIfChild()
	os.Exit(m.Run())
}

var tinyOptions = options{
	Options: report.Options{Seconds: 0.05, Rounds: 1}, regions: 60, lookupPoints: 500, seed: 1,
}

func TestRunPrintsEveryFigure(t *testing.T) {
	reporttest.Run(t, tinyOptions.run, "building the dataset from GeoJSON, CPU s: ",
		"÷ tidwall's geometry, with its R-tree: ",
		"÷ S2, with a ShapeIndex: ",
		"border points in exactly one region, percent: 100.00 ",
		"heap with one dataset, MB: ", "heap during a replacement ÷ heap with one dataset: ",
		"points per CPU second in HTTP batches: ",
		"÷ a join in PostGIS: ",
		"HTTP lookups per CPU second ÷ an empty handler: ")
}

// newSmallBenchmark returns a benchmark with a country of a few regions.
func newSmallBenchmark(t *testing.T) *benchmark {
	b := &benchmark{Report: &report.Report{Out: t.Output(), Dir: t.TempDir()}, options: tinyOptions}
	if err := b.generateCountry(t.Context()); err != nil {
		t.Fatal(err)
	}
	return b
}

func TestPercentCorrectCountsMistakes(t *testing.T) {
	b := newSmallBenchmark(t)
	points := b.country.randomPoints(1, 200)
	regions := make([]int32, len(points))
	for i, point := range points {
		regions[i] = dongneEngine{b.country.coverage}.locate(point)
	}
	withMistake := append([]int32{regions[0] + 1}, regions[1:]...)
	expected, err := b.country.expectedRegions(points)
	good, bad := percentCorrect(regions, expected), percentCorrect(withMistake, expected)
	// One mistake in 200 points is 0.5 percent.
	if err != nil || good != 100 || bad != 99.5 {
		t.Errorf("percentCorrect = %v, and %v with one mistake (error %v); want 100 and 99.5", good, bad, err)
	}
}

func TestCheckBatchResponseRejectsWrongRegions(t *testing.T) {
	c := newSmallBenchmark(t).country
	// The point is inside region 0, whose ID is r0001.
	point := toDegrees(c.coverage.Measurements(finestLayer, 0).Label)
	for response, valid := range map[string]bool{
		`{"items":[{"ids":["r0001"]}]}`: true,
		`{"items":[{"ids":["r0002"]}]}`: false,
		`{"items":[{"ids":[]}]}`:        false,
		`{"items":[]}`:                  false,
	} {
		if err := c.checkBatchResponse([]orb.Point{point}, []byte(response)); (err == nil) != valid {
			t.Errorf("checkBatchResponse(%s) = %v, want an error: %t", response, err, !valid)
		}
	}
}
