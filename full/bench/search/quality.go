package main

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"dongne/full/bench/report"
)

// korean is the language of the synthetic collection.
const korean = "ko"

// ndcgDepth is the number of hits that count toward NDCG (normalized discounted cumulative gain),
// which measures the quality of a ranking.
const ndcgDepth = 10

// grade is the relevance of a title to a query.
type grade int

const (
	unrelated   grade = iota
	related           // an accessory, or a product that is made from the requested one
	synonym           // the requested product, under another name or an abbreviation
	directMatch       // the requested product, under the query's own words or their inflections
)

// gain returns the grade's contribution to NDCG.
func (g grade) gain() float64 { return [...]float64{related: 1, synonym: 7, directMatch: 7}[g] }

// collection is a set of titles, and queries with relevance judgments for them.
type collection struct {
	language string // ISO 639-1 code
	titles   []string
	queries  []judgedQuery
	maxHits  int // number of hits to request for each query
}

// judgedQuery is a query with its relevance judgments.
type judgedQuery struct {
	text    string
	heldOut bool          // the query was not used to develop the matching
	grades  map[int]grade // by title number
}

// countTitles returns the number of titles that have at least the given grade.
func (q judgedQuery) countTitles(minGrade grade) (count float64) {
	for _, g := range q.grades {
		if g >= minGrade {
			count++
		}
	}
	return count
}

// score returns the figures for the hits of the query. The hits are title numbers in ranked order.
// NDCG is the normalized discounted cumulative gain (Järvelin and Kekäläinen, 2002).
func (q judgedQuery) score(hits []int) report.Figures {
	var grades []grade
	// For each grade, count the hits with that grade or a higher one. The lowest grade is
	// unrelated, so its count is the number of all hits.
	var hitsWithAtLeast [directMatch + 1]float64
	for _, number := range hits {
		grades = append(grades, q.grades[number])
		for g := range q.grades[number] + 1 {
			hitsWithAtLeast[g]++
		}
	}
	ideal := slices.Sorted(maps.Values(q.grades))
	slices.Reverse(ideal)
	return report.Figures{
		"recall":               hitsWithAtLeast[directMatch] / q.countTitles(directMatch),
		"recall with synonyms": hitsWithAtLeast[synonym] / q.countTitles(synonym),
		"precision":            hitsWithAtLeast[related] / max(hitsWithAtLeast[unrelated], 1),
		"NDCG@10":              sumGains(grades) / sumGains(ideal),
	}
}

// sumGains returns the discounted cumulative gain of a ranking.
func sumGains(ranking []grade) (sum float64) {
	for rank, g := range ranking[:min(len(ranking), ndcgDepth)] {
		sum += g.gain() / math.Log2(float64(rank+2))
	}
	return sum
}

// quality is the result of evaluating one engine.
type quality struct {
	figures report.Figures // means over the queries
	worst   []string       // queries with a recall of 0.5 or less; held-out queries are not listed
}

// evaluate runs every query with the given search function, which returns title numbers in ranked
// order. Each figure is the mean over all queries, except that the precision omits queries without
// hits.
func (c *collection) evaluate(search func(query string) ([]int, error)) (quality, error) {
	result := quality{figures: report.Figures{}}
	counts := map[string]float64{}
	for _, q := range c.queries {
		hits, err := search(q.text)
		if err != nil {
			return quality{}, fmt.Errorf("%q: %w", q.text, err)
		}
		figures := q.score(hits)
		if len(hits) == 0 {
			delete(figures, "precision")
		}
		if q.heldOut {
			figures.Add("held-out ", maps.Clone(figures))
		} else if figures["recall"] <= 0.5 {
			result.worst = append(result.worst, fmt.Sprintf("%s %.2f", q.text, figures["recall"]))
		}
		for name, value := range figures {
			result.figures[name] += value
			counts[name]++
		}
	}
	for name, count := range counts {
		result.figures[name] /= count
	}
	return result, nil
}
