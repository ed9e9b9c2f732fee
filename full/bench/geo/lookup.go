package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/paulmach/orb"

	"dongne/full/bench/proc"
	"dongne/full/bench/report"
	"dongne/full/geo/plane"
	"dongne/full/geo/region"
)

const (
	lookupGoal        = 8.0 // minimum ratio to tidwall's and S2's lookups per CPU second
	heapGoalMB        = 20  // maximum MB for one dataset
	swapGoal          = 2.2 // maximum ratio of the heap during a replacement to the normal heap
	minCorrectPercent = 99.99
	// maxCheckedPoints limits how many lookup results are verified, and how many border points are
	// looked up in PostGIS.
	maxCheckedPoints = 20_000
)

// These are the names of the figures that the lookup part reports.
const (
	rateFigure      = "per CPU s"
	oneRegionFigure = "border points in exactly one region" // in percent
	heapFigure      = "heap, MB"                            // the live heap of an idle engine
	swapHeapFigure  = "heap during a replacement, MB"
)

const percentFormat = "%.2f %%"

// runLookupPart compares the speed, accuracy and memory use of point lookups.
func (b *benchmark) runLookupPart(ctx context.Context) error {
	postgisRow := b.dongneAndPostGISRows(ctx)[1]
	rows := append(report.Rows(dongneName, tidwallName, s2Name, orbName), postgisRow)
	points := b.country.randomPoints(b.seed, b.lookupPoints)
	expected, err := b.country.expectedRegions(points[:min(len(points), maxCheckedPoints)])
	if err != nil {
		return err
	}
	measure := func(ctx context.Context, i int, _ string) (_ report.Figures, err error) {
		var result lookupResult
		if rows[i].Name == postgisName {
			result, err = b.postgis.measure(ctx, points, b.Duration())
		} else {
			result, err = proc.RunInWorker[lookupResult](ctx, task{
				System:      rows[i].Name,
				GeoJSONFile: b.country.geoJSONFile,
				DatasetFile: b.country.datasetFile,
				Seed:        b.seed,
				Points:      b.lookupPoints,
				Duration:    b.Duration(),
			})
		}
		if err != nil {
			return nil, err
		}
		result.Figures["correct"] = percentCorrect(result.Regions, expected)
		return result.Figures, nil
	}
	results := b.Compare(ctx, b.Rounds, rows, measure)
	ours := results.Row(dongneName)
	if correct := ours.Median("correct"); ours.SkipReason == "" && correct < minCorrectPercent {
		b.Failed = errors.Join(b.Failed, fmt.Errorf("only %.3f %% of the lookups were correct", correct))
	}
	results.Table("finding the region of a point, inside the process",
		report.Integer(rateFigure),
		report.Number("correct", percentFormat), report.Number(oneRegionFigure, percentFormat),
		report.Number(heapFigure, "%.1f"))
	for _, peer := range []string{tidwallName, s2Name} {
		b.Goal("lookups per CPU second ÷ "+peer, "≥", results.Ratio(dongneName, peer, rateFigure), lookupGoal)
	}
	b.Goal("border points in exactly one region, percent", "≥", ours.Median(oneRegionFigure), 100)
	b.Goal("heap with one dataset, MB", "≤", ours.Median(heapFigure), heapGoalMB)
	heapRatio := ours.Median(swapHeapFigure) / ours.Median(heapFigure)
	b.Goal("heap during a replacement ÷ heap with one dataset", "≤", heapRatio, swapGoal)
	return nil
}

// measure measures lookups in PostGIS. It does not measure memory.
func (p *postgis) measure(
	ctx context.Context, points []orb.Point, d time.Duration,
) (result lookupResult, err error) {
	checked := points[:min(len(points), maxCheckedPoints)]
	result.Regions, _, err = p.locateAll(ctx, checked)
	if err != nil {
		return result, err
	}
	all := p.country.borderPoints()
	var border []orb.Point
	// Take an evenly spaced sample of the border points.
	for i := 0; i < len(all); i += 1 + len(all)/maxCheckedPoints {
		border = append(border, all[i])
	}
	_, counts, err := p.locateAll(ctx, border)
	if err != nil {
		return result, err
	}
	inOneRegion := 0.0
	for _, n := range counts {
		if n == 1 {
			inOneRegion++
		}
	}
	cpu, err := proc.CPUSecondsPerCall(p.server.CPU, d, func(i int) error {
		_, err := p.locate(ctx, points[i%len(points)])
		return err
	})
	result.Figures = report.Figures{
		rateFigure:      1 / cpu,
		oneRegionFigure: 100 * inOneRegion / float64(len(counts)),
	}
	return result, err
}

// expectedRegions finds each point's region by ray casting, independently of all engines.
func (c *country) expectedRegions(points []orb.Point) ([]int32, error) {
	shapes, err := c.readShapes()
	expected := slices.Repeat([]int32{region.None}, len(points))
	for number, s := range shapes {
		box := s.polygons.Bound()
		for i, point := range points {
			if box.Contains(point) && polygonsContain(plane.At(point[0], point[1]), s.polygons) {
				expected[i] = int32(number)
			}
		}
	}
	return expected, err
}

// percentCorrect returns the percentage of the elements of want that equal the element of got at
// the same index. got may be longer than want.
func percentCorrect(got, want []int32) float64 {
	correct := 0.0
	for i, number := range want {
		if got[i] == number {
			correct++
		}
	}
	return 100 * correct / float64(len(want))
}

// polygonsContain reports whether p is inside the polygons. That is the case if a ray from p to the
// east crosses an odd number of edges. It uses exact integer arithmetic.
func polygonsContain(p plane.Point, polygons orb.MultiPolygon) (inside bool) {
	for _, polygon := range polygons {
		for _, ring := range polygon {
			for i := range ring[1:] {
				a, b := plane.At(ring[i][0], ring[i][1]), plane.At(ring[i+1][0], ring[i+1][1])
				if a.Y > b.Y {
					a, b = b, a
				}
				// The ray crosses the edge if the edge spans p's latitude and p is west of the
				// edge.
				if a.Y <= p.Y && p.Y < b.Y && plane.Orient(a, b, p) > 0 {
					inside = !inside
				}
			}
		}
	}
	return inside
}
