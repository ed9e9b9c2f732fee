//go:build system

package service

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/testsize"
	"dongne/full/internal/text"
	"dongne/full/search/api"
	"dongne/full/search/demo"
	"dongne/full/search/shard"
)

// testDifferential loads the same generated listings into both engines, and compares the outcomes
// of generated searches. It ignores the order of the hits, because the engines' scores differ.
func testDifferential(t *testing.T, index *testIndex) {
	const listings = 1900 // in a larger index, the word counts can be approximate after a write
	searches := testsize.Number(t, "DONGNE_SEARCHES", testsize.Fewer(1600))
	seed := testsize.Seed(t)
	regions := demo.Regions(seed, 30)
	nextListing := demo.Listings(seed, regions)
	var lines []string
	for range listings {
		listing := nextListing()
		lines = append(lines, bulkLine(api.DocumentOf(&listing)))
	}
	builtIn, writer := startBuiltIn(t), index.start()
	for _, s := range []*subject{builtIn, writer} {
		s.Put("/regions", map[string]any{"items": regions}).Want(204)
		s.load(lines...)
		s.page("", "")
	}
	// This engine starts after the load, so it must read its vocabulary from the cluster.
	reader := index.start()

	generator := searchGenerator{rand.New(rand.NewPCG(seed, 0)), demo.Queries(seed, regions), regions}
	covered := map[string]int{}
	for i := range searches {
		q, parameters := generator.next()
		want := builtIn.readAll(q, parameters, 100)
		got := []*subject{writer, reader}[i%2].readAll(q, parameters, 100)
		slices.Sort(want.Hits)
		slices.Sort(got.Hits)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("q=%s&%s (-built-in +cluster):\n%.1000s", q, parameters, diff)
		}
		for feature, present := range features(want) {
			if present {
				covered[feature]++
			}
		}
	}
	t.Logf("%d searches had %v", searches, covered)
	for feature := range features(outcome{}) {
		if covered[feature] == 0 {
			t.Errorf("no generated search had %s", feature)
		}
	}
}

// features reports which features an outcome has. The generated searches must cover each of them.
func features(o outcome) map[string]bool {
	return map[string]bool{
		"hits":          o.Total > 0,
		"no hits":       len(o.Hits) == 0,
		"several pages": len(o.Hits) > 100,
		"corrections":   o.Corrected,
		"place names":   len(o.Places) > 0,
		"missing words": len(o.Hits) > o.Total,
	}
}

// A searchGenerator adds operators, place names and filters to the sample queries.
type searchGenerator struct {
	random  *rand.Rand
	sample  func() demo.Query
	regions []shard.Region
}

// next returns the arguments for subject.search.
func (g searchGenerator) next() (q, parameters string) {
	sample, other := g.sample(), g.sample().Text
	q = sample.Text
	q = g.pick(q, q, q, q, // repeated so that the plain query is more likely
		q+" "+other,
		"("+q+") OR ("+other+")",
		q+" -"+g.pick("팝니다", "삼성", `"상태 좋은"`),
		`"`+q+`"`,
		string([]rune(q)[:1])+"*",
		"팝니다 -("+q+")",
		strings.ReplaceAll(q, " ", ""),
		text.InLatin(q),
		g.regions[g.random.IntN(len(g.regions))].Name+" "+g.pick(q, "팝니다"),
		g.regions[0].Parent+" "+q,
	)
	area := "region=" + strings.Join(sample.Regions, ",")
	if near := sample.Near; near != nil {
		area = fmt.Sprintf("lon=%v&lat=%v&km=%v", near.Lon, near.Lat, near.Km)
	}
	return q, strings.Join([]string{
		"facet=category,region,fields.brand",
		// A choice is repeated to make it more likely. The empty string omits the parameter.
		g.pick("", "", area),
		g.pick("", "", "", "", "", "match=words"),
		g.pick("", "", "", "sort=newest", "sort=cheapest", "sort=dearest"),
		g.pick("", "", "", "filter=price:10000..200000", "filter=created_at:2026-05-01.. -price:0..0"),
	}, "&")
}

func (g searchGenerator) pick(choices ...string) string {
	return choices[g.random.IntN(len(choices))]
}
