package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"

	"dongne/full/bench/load"
	"dongne/full/bench/proc"
	"dongne/full/bench/report"
)

// The goals for relevance.
const (
	koreanRecallGoal = 0.95
	publicRecallGoal = 0.9
	ndcgGoal         = 0.85
	missesGoal       = 0.5 // maximum ratio of dongne's missed titles to the better peer's
)

// runMeaningPart compares the relevance of the engines' results.
func (b *benchmark) runMeaningPart(ctx context.Context) (err error) {
	c := generateCollection(b.seed)
	if b.language != "" {
		c, err = loadCollection(b.titlesFile, b.language)
		if err != nil {
			return err
		}
	}
	var worstQueries []string
	evaluate := func(ctx context.Context, row int, dir string) (_ report.Figures, err error) {
		var result quality
		switch row {
		case 0: // dongne
			result, err = b.evaluateService(ctx, dir, c)
			worstQueries = result.worst
		case 1: // Bleve
			result, err = evaluateBleve(dir, c)
		default: // SQLite
			result, err = evaluateSQLite(dir, c)
		}
		return result.figures, err
	}
	rows := withPeers(bleveName+", with its "+c.bleveAnalyzer()+" analyzer",
		fts5Name+", with prefix queries")
	b.reportQuality(c, b.Compare(ctx, 1, rows, evaluate))
	if len(worstQueries) > 0 {
		fmt.Fprintf(b.Out, "queries with a recall of 0.5 or less: %s\n\n", strings.Join(worstQueries, ", "))
	}
	return nil
}

// reportQuality prints the table of results and checks the goals.
func (b *benchmark) reportQuality(c *collection, results report.Results) {
	names, recallGoal := []string{"recall", "precision", "NDCG@10"}, koreanRecallGoal
	if c.language != korean {
		names = append(names, "held-out recall", "held-out precision", "recall with synonyms")
		recallGoal = publicRecallGoal
	}
	var columns []report.Column
	for _, name := range names {
		columns = append(columns, report.Number(name, "%.3f"))
	}
	title := fmt.Sprintf("%d synthetic queries on %s titles; the relevance judgments are model-labelled",
		len(c.queries), report.FormatCount(len(c.titles)))
	results.Table(title, append(columns, report.Integer("CPU µs"))...)
	ours := results.Rows[0]
	if ours.SkipReason != "" {
		return
	}
	recall := ours.Median("recall")
	peerRecall := max(results.Rows[1].Median("recall"), results.Rows[2].Median("recall"))
	b.Goal("recall", "≥", recall, recallGoal)
	b.Goal("NDCG@10", "≥", ours.Median("NDCG@10"), ndcgGoal)
	b.Goal("missed titles ÷ the better peer", "≤", (1-recall)/(1-peerRecall), missesGoal)
}

// evaluateService measures the relevance of the search service, and the CPU time that it takes to
// return the first page of a query.
func (b *benchmark) evaluateService(ctx context.Context, dir string, c *collection) (quality, error) {
	s, err := b.startService(ctx, dir)
	if err != nil {
		return quality{}, err
	}
	defer s.Stop()
	if err := s.loadListings(ctx, []byte(`{"items":[]}`), titleLines(c.titles)); err != nil {
		return quality{}, err
	}
	var paths []string
	for _, q := range c.queries {
		paths = append(paths, "/search?all=true&q="+url.QueryEscape(q.text))
	}
	var rates report.Figures
	// Measure twice and keep the second result, because the service is still indexing and merging
	// during the first run.
	for range 2 {
		rates, err = s.measureSearches(ctx, paths, 1, b.Duration())
		if err != nil {
			return quality{}, err
		}
	}
	result, err := c.evaluate(func(query string) ([]int, error) { return s.findTitles(ctx, c, query) })
	if err != nil {
		return quality{}, err
	}
	result.figures["CPU µs"] = 1e6 / rates[proc.PerCPU]
	return result, nil
}

// findTitles returns the numbers of the titles that the service finds for a query. It reads pages
// until it has c.maxHits hits or there are no more.
func (s service) findTitles(ctx context.Context, c *collection, query string) (hits []int, err error) {
	params := url.Values{"q": {query}, "all": {"true"}, "limit": {"100"}}
	for len(hits) < c.maxHits {
		body, err := load.Get(ctx, s.Addr, "/search?"+params.Encode())
		if err != nil {
			return nil, err
		}
		var page struct {
			Items []struct {
				Document struct {
					ID int `json:"id,string"`
				}
			}
			Next string
		}
		if err := json.Unmarshal(body, &page); err != nil {
			return nil, err
		}
		for _, item := range page.Items {
			hits = append(hits, item.Document.ID)
		}
		if page.Next == "" {
			break
		}
		params.Set("cursor", page.Next)
	}
	return hits, nil
}
