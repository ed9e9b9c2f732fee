package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/paulmach/orb"

	"dongne/bench/proc"
	"dongne/bench/report"
	"dongne/geo/plane"
	"dongne/geo/region"
)

const (
	lookupGoal = 8.0    // times the lookups of tidwall's and S2's for a CPU second
	p99Goal    = 2.0    // µs
	heapGoal   = 20     // MB for a country
	swapGoal   = 2.2    // times that while it is replaced
	rightMin   = 99.99  // percent
	checkedMax = 20_000 // answers, and places on borders for PostGIS
)

// The figures of a lookup.
const (
	rate   = "per CPU s"
	p99    = "p99 µs"
	single = "border points in exactly one region" // percent of the places on borders
	heap   = "heap, MB"                            // that is live while the engine waits for questions
	swap   = "heap during a replacement, MB"
)

const percent = "%.2f %%"

// lookup compares systems by how they find the region of a place.
func (b *benchmark) lookup(ctx context.Context) error {
	rows := append(report.Rows(oursName, tidwallName, s2Name, orbName, h3Name), b.withPostGIS(ctx)[1])
	places := b.country.places(b.seed, b.places)
	truth, err := b.country.truth(places[:min(len(places), checkedMax)])
	if err != nil {
		return err
	}
	results := b.Compare(ctx, b.Rounds, rows, func(ctx context.Context, i int, _ string) (_ report.Figures, err error) {
		var l located
		if rows[i].Name == postgisName {
			l, err = b.postgis.measure(ctx, places, b.Duration())
		} else {
			l, err = proc.RunInWorker[located](ctx,
				task{rows[i].Name, b.country.text, b.country.set, b.seed, b.places, b.Duration()})
		}
		if err != nil {
			return nil, err
		}
		l.Figures["correct"] = percentRight(l.Answers, truth)
		return l.Figures, nil
	})
	ours := results.Row(oursName)
	if right := ours.Median("correct"); ours.SkipReason == "" && right < rightMin {
		b.Failed = errors.Join(b.Failed, fmt.Errorf("only %.3f %% of the lookups were correct", right))
	}
	results.Table("single point lookups",
		report.Integer(rate), report.Number(p99, "%.2f"), report.Integer("allocations"),
		report.Number("correct", percent), report.Number(single, percent), report.Number(heap, "%.1f"))
	for _, peer := range []string{tidwallName, s2Name} {
		b.Goal("lookups per CPU second ÷ "+peer, "≥", results.Ratio(oursName, peer, rate), lookupGoal)
	}
	b.Goal("p99 of lookups, µs", "≤", ours.Median(p99), p99Goal)
	b.Goal("border points in exactly one region, percent", "≥", ours.Median(single), 100)
	b.Goal("heap with one dataset, MB", "≤", ours.Median(heap), heapGoal)
	b.Goal("heap during a replacement ÷ heap with one dataset", "≤", ours.Median(swap)/ours.Median(heap),
		swapGoal)
	return nil
}

// measure asks PostGIS, whose heap is not ours to look at.
func (p *postgis) measure(ctx context.Context, places []orb.Point, d time.Duration) (l located, err error) {
	checked := places[:min(len(places), checkedMax)]
	if l.Answers, _, err = p.join(ctx, checked); err != nil {
		return l, err
	}
	all := p.country.border()
	var border []orb.Point
	for i := 0; i < len(all); i += 1 + len(all)/checkedMax {
		border = append(border, all[i])
	}
	_, counts, err := p.join(ctx, border)
	if err != nil {
		return l, err
	}
	singles := 0.0
	for _, n := range counts {
		if n == 1 {
			singles++
		}
	}
	cpu, err := proc.CPUSecondsPerCall(p.server.CPU, d, func(i int) error {
		_, err := p.locate(ctx, places[i%len(places)])
		return err
	})
	l.Figures = report.Figures{rate: 1 / cpu, single: 100 * singles / float64(len(counts))}
	return l, err
}

// truth returns the region of each place by the plain rule: a ray from inside a region crosses an
// odd number of its edges.
func (c *country) truth(places []orb.Point) ([]int32, error) {
	shapes, err := c.shapes()
	truth := slices.Repeat([]int32{region.None}, len(places))
	for number, s := range shapes {
		box := s.polygons.Bound()
		for i, at := range places {
			if box.Contains(at) && surrounded(plane.At(at[0], at[1]), s.polygons) {
				truth[i] = int32(number)
			}
		}
	}
	return truth, err
}

// percentRight returns the percentage of the first len(truth) results that match truth.
func percentRight(answers, truth []int32) float64 {
	right := 0.0
	for i, number := range truth {
		if answers[i] == number {
			right++
		}
	}
	return 100 * right / float64(len(truth))
}

// surrounded counts the edges to the east, exactly.
func surrounded(p plane.Point, polygons orb.MultiPolygon) (in bool) {
	for _, polygon := range polygons {
		for _, ring := range polygon {
			for i := range ring[1:] {
				a, b := plane.At(ring[i][0], ring[i][1]), plane.At(ring[i+1][0], ring[i+1][1])
				if a.Y > b.Y {
					a, b = b, a
				}
				if a.Y <= p.Y && p.Y < b.Y && plane.Orient(a, b, p) > 0 {
					in = !in
				}
			}
		}
	}
	return in
}
