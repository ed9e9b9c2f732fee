package demo

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"dongne/full/internal/text"
)

// TestSampleDataIsStable compares hashes of the sample data with fixed values, because a change to
// the data would invalidate the published benchmark results.
func TestSampleDataIsStable(t *testing.T) {
	regions := Regions(1, DefaultRegions)
	country, listings, queries := sha256.New(), sha256.New(), sha256.New()
	json.NewEncoder(country).Encode(regions)
	for next, i := Listings(1, regions), 0; i < 10_000; i++ {
		d := next()
		listings.Write(d.Append(nil))
	}
	for next, i := Queries(1, regions), 0; i < 1000; i++ {
		json.NewEncoder(queries).Encode(next())
	}
	got := fmt.Sprintf("%x %x %x", country.Sum(nil)[:4], listings.Sum(nil)[:4], queries.Sum(nil)[:4])
	if want := "d806ab9a b9d37fe7 db9b6fa3"; got != want {
		t.Errorf("hashes of regions, listings and queries = %s, want %s", got, want)
	}
	if other := Listings(2, regions)(); other.Title == Listings(1, regions)().Title {
		t.Error("seeds 1 and 2 generate the same first title, want different ones")
	}
}

// TestListingsAreValidAndVaried checks that the service would accept each listing, and that the
// word frequencies are realistic.
func TestListingsAreValidAndVaried(t *testing.T) {
	regions := Regions(1, DefaultRegions)
	next, seen, words, tokens := Listings(1, regions), map[string]int{}, map[string]int{}, 0
	const listingCount = 20_000
	for range listingCount {
		d := next()
		count := len(strings.Fields(d.Title))
		tooLong := len(d.ID) > 128 || len(d.Title) > 500 || len(d.Body) > 20_000 || len(d.Fields) > 3
		badTitle := count < minTitleWords || count > maxTitleWords
		badAge := d.Created >= Now.UnixMilli() || d.Created < Now.Add(-maxAge-time.Second).UnixMilli()
		badValue := d.Price < -1 || !utf8.ValidString(d.Title+d.Body)
		if seen[d.ID] > 0 || tooLong || badTitle || badAge || badValue {
			t.Fatalf("generated a duplicate listing or one that exceeds a limit: %+v", d)
		}
		for i, f := range d.Fields {
			if f.Value == "" || len(f.Value) > 100 || i > 0 && f.Name <= d.Fields[i-1].Name {
				t.Fatalf("generated a listing with empty, long or unsorted fields: %+v", d)
			}
		}
		seen[d.ID]++
		for start, end := text.Next(d.Title, 0); start < len(d.Title); start, end = text.Next(d.Title, end) {
			words[d.Title[start:end]]++
			tokens++
		}
	}
	maxFrequency := 0
	for _, n := range words {
		maxFrequency = max(maxFrequency, n)
	}
	if len(words) < 6_000 || len(words) > 15_000 {
		t.Errorf("got %d distinct words in %d tokens, want 6,000 to 15,000", len(words), tokens)
	}
	if maxFrequency > listingCount/4 {
		t.Errorf("the most frequent word occurs %d times, want at most %d", maxFrequency, listingCount/4)
	}
	if words["자전거"] < listingCount/200 || words["자전거를"] == 0 || words["전기자전거"] == 0 {
		t.Errorf("자전거, 자전거를 and 전기자전거 occur %d, %d and %d times; want at least %d, 1 and 1",
			words["자전거"], words["자전거를"], words["전기자전거"], listingCount/200)
	}
}

func TestQueriesAreValidAndUseAllStyles(t *testing.T) {
	next, styles := Queries(1, Regions(1, 100)), map[InputStyle]int{}
	for range 1000 {
		q := next()
		words := len(strings.Fields(q.Text))
		hasOneArea := (q.Regions == nil) != (q.Near == nil)
		if words < 1 || words > 3 || !hasOneArea {
			t.Fatalf("generated %+v, want one to three words and either Regions or Near", q)
		}
		styles[q.Style]++
	}
	if len(styles) != 5 || styles[Plain] < 700 {
		t.Errorf("input styles = %v, want all five and at least 700 plain", styles)
	}
}
