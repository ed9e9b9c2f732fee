package demo

import (
	"cmp"
	"math/rand/v2"
	"strconv"
	"strings"

	"dongne/full/search/segment"
	"dongne/full/search/shard"
)

// An InputStyle is the way that a query's main word is typed.
type InputStyle string

// The input styles.
const (
	Plain    InputStyle = "plain"    // 전기 자전거
	Particle InputStyle = "particle" // 자전거를
	Initials InputStyle = "initials" // ㅈㅈㄱ
	Half     InputStyle = "half"     // 자전ㄱ
	Typo     InputStyle = "typo"     // 자전고
)

// NearKm is the radius of the generated circle searches.
const NearKm = 6

// A Query is a sample search.
type Query struct {
	Text    string // one to three words
	Style   InputStyle
	Regions []string      // a region and its neighbors; nil if Near is set
	Near    *segment.Near // a circle around a region
}

// Queries returns a function that generates an endless sequence of searches. They use the same
// words as the listings, with about the same frequencies.
func Queries(seed uint64, regions []shard.Region) func() Query {
	g := newGenerator(rand.New(rand.NewPCG(seed, queryStream)))
	sampler := newRegionSampler(regions, func(r shard.Region) float64 { return r.Queries })
	return func() Query {
		q := Query{Style: Plain}
		if g.chance(25) {
			q.Style = []InputStyle{Particle, Half, Initials, Typo}[g.zipf(4)]
		}
		q.Text = g.queryText(q.Style)
		r := regions[drawIndex(g.rng, sampler.cumulative)]
		if g.chance(50) {
			q.Regions = append([]string{r.ID}, r.Neighbors...)
		} else {
			q.Near = &segment.Near{Lon: r.Lon, Lat: r.Lat, Km: NearKm}
		}
		return q
	}
}

func (g *generator) queryText(style InputStyle) string {
	cat := &g.categories[drawIndex(g.rng, g.shares)]
	g.text, g.wordCount = g.text[:0], 0
	product, brand, _ := strings.Cut(g.pick(cat.products), "/")
	if g.chance(25) {
		g.addWord(cmp.Or(brand, g.pick(cat.brands)))
	}
	if g.chance(20) {
		g.addWord(g.pick(cat.modifiers))
	}
	letters := []rune(product)
	last := len(letters) - 1
	switch style {
	case Plain:
		if len(cat.models) > 0 && g.chance(20) {
			product += strconv.Itoa(g.zipf(30) + 1)
		}
	case Particle:
		product += objectParticle([]byte(product))
	case Initials:
		product = strings.Map(initialConsonant, product)
	case Half:
		product = string(append(letters[:last], initialConsonant(letters[last])))
	case Typo:
		product = g.typo(product)
	}
	g.addWord(product)
	if g.wordCount < 3 && g.chance(10) {
		g.addWord(g.pick(g.colors))
	}
	return string(g.text)
}
