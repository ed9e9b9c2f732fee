package main

import (
	"math"
	"strings"
	"testing"
)

func TestJudgmentsScoreHits(t *testing.T) {
	titles := []string{"Red BAG", "2handbags", "red purse", "baggage tag", "red cabbage"}
	queries, err := applyJudgments(`# comment
topic: bag
queries: bag
names: bag, handbags
synonyms: purse
related: baggage tag

topic: red
names: red

topic: red + bag
held-out: red bag
`, titles)
	if err != nil {
		t.Fatal(err)
	}
	// The query "bag" finds an unrelated title, a direct match and a related title, in that order.
	// The query "red bag" finds nothing, which halves every mean except the precision.
	hits := map[string][]int{"bag": {4, 0, 3}}
	c := collection{queries: queries}
	got, err := c.evaluate(func(query string) ([]int, error) { return hits[query], nil })
	if err != nil {
		t.Fatal(err)
	}
	// A direct match or a synonym has a gain of 7, and a related title has 1. The gain of the hit
	// at rank r is divided by log2(r + 1). The ideal ranking has titles 0, 1, 2 and 3.
	gain := 7/math.Log2(3) + 1/math.Log2(4)
	ideal := 7 + 7/math.Log2(3) + 7/math.Log2(4) + 1/math.Log2(5)
	for name, want := range map[string]float64{
		"recall": 0.25, "recall with synonyms": 1.0 / 6, "precision": 2.0 / 3, "NDCG@10": gain / ideal / 2,
	} {
		if math.Abs(got.figures[name]-want) > 1e-9 {
			t.Errorf("%s = %v, want %v", name, got.figures[name], want)
		}
	}
	combined := queries[1]
	if !combined.heldOut || combined.countTitles(directMatch) != 1 || combined.countTitles(related) != 2 {
		t.Errorf("the combined topic is %+v, want it held out with titles 0 and 2", combined)
	}
}

func TestJudgmentFilesRejectOtherTitles(t *testing.T) {
	for _, name := range []string{"judgments/en.txt", "judgments/de.txt"} {
		judgments, err := judgmentFiles.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		_, err = applyJudgments(string(judgments), []string{"자전거"})
		if err == nil || !strings.Contains(err.Error(), "no title is relevant") {
			t.Errorf("applyJudgments(%s) with other titles: error %v, want one about the titles", name, err)
		}
	}
}
