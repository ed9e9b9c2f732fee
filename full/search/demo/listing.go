package demo

import (
	"fmt"
	"math"
	"math/bits"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"dongne/full/search/segment"
	"dongne/full/search/shard"
)

// Now is the reference time of the sample data. The newest listings are a few seconds older.
var Now = time.Date(2026, 7, 1, 0, 0, 0, 0, time.UTC)

const (
	maxAge        = 90 * 24 * time.Hour
	minTitleWords = 3
	maxTitleWords = 9
	rareWordCount = 1 << 19 // the number of distinct words that rareWord chooses from
)

// categoryWords is a category whose word lists have been split.
type categoryWords struct {
	category
	products, brands, modifiers, sizes, models []string
}

// commonWords has the words that can appear in any category.
type commonWords struct{ colors, openings, extras, endings, emojis, syllables []string }

// A generator writes random titles, bodies and queries.
type generator struct {
	rng        *rand.Rand
	categories []categoryWords
	shares     []float64 // the cumulative shares of the categories
	commonWords
	conditionWords [][]string // the words for each element of conditions
	text           []byte
	wordCount      int
}

func newGenerator(rng *rand.Rand) *generator {
	g := &generator{rng: rng}
	for _, k := range categories {
		g.categories = append(g.categories, categoryWords{
			category:  k,
			products:  strings.Fields(k.products),
			brands:    strings.Fields(k.brands),
			modifiers: strings.Fields(k.modifiers),
			sizes:     strings.Fields(k.sizes),
			models:    strings.Fields(k.models),
		})
	}
	g.shares = cumulativeSums(categories, func(k category) float64 { return float64(k.share) })
	g.commonWords = commonWords{
		strings.Fields(colors), strings.Fields(openings), strings.Fields(extras),
		strings.Fields(endings), strings.Fields(emojis), strings.Fields(syllables),
	}
	for _, c := range conditions {
		g.conditionWords = append(g.conditionWords, strings.Fields(c.words))
	}
	return g
}

// chance returns true with a probability of p percent.
func (g *generator) chance(p int) bool { return g.rng.IntN(100) < p }

// zipf returns a random number in [0, n). The number i is about 1/(i+1) times as likely as 0.
func (g *generator) zipf(n int) int {
	for doublings := bits.Len(uint(n)); ; {
		// Choose a power of two uniformly, and then a number between it and the next.
		powerOfTwo := 1 << g.rng.IntN(doublings)
		if i := powerOfTwo + g.rng.IntN(powerOfTwo) - 1; i < n {
			return i
		}
	}
}

// pick returns a random word, favoring the start of the list.
func (g *generator) pick(words []string) string { return words[g.zipf(len(words))] }

// addWord appends a word to the text, unless the text already has maxTitleWords words.
func (g *generator) addWord(word string) {
	if g.wordCount == maxTitleWords {
		return
	}
	g.wordCount++
	if g.wordCount > 1 {
		g.text = append(g.text, ' ')
	}
	g.text = append(g.text, word...)
}

// extendWord appends to the last word, without a space.
func (g *generator) extendWord(word string) { g.text = append(g.text, word...) }

// An item has the attributes of the thing for sale. Empty attributes are not mentioned.
type item struct {
	product, brand, size string
	condition            int
	free                 bool
}

func (g *generator) randomItem(cat *categoryWords) (it item) {
	it.product, it.brand, _ = strings.Cut(g.pick(cat.products), "/")
	it.condition, it.free = g.zipf(len(conditions)), g.chance(4)
	switch {
	case g.chance(40):
		it.brand = ""
	case it.brand == "":
		it.brand = g.pick(cat.brands)
	}
	if g.chance(40) {
		it.size = g.pick(cat.sizes)
	}
	return it
}

// title returns a title of three to nine words.
func (g *generator) title(cat *categoryWords, it *item) string {
	g.text, g.wordCount = g.text[:0], 0
	if g.chance(10) {
		g.addWord(g.pick(g.openings))
	}
	if it.brand != "" && g.chance(85) {
		g.addWord(it.brand)
	}
	detailsFirst := g.chance(35)
	if detailsFirst {
		g.addDetails(cat, it)
	}
	joinedToBrand := it.brand != "" && !detailsFirst && g.chance(12)
	g.addProduct(cat, it, joinedToBrand)
	if !detailsFirst {
		g.addDetails(cat, it)
	}
	switch {
	case it.free:
		g.addWord("무료나눔")
	case g.chance(60):
		if detailsFirst && g.chance(40) {
			g.extendWord(objectParticle(g.text))
		}
		g.addWord(g.pick(g.endings))
	}
	if g.chance(2) {
		g.addWord(g.pick(g.emojis))
	}
	for g.wordCount < minTitleWords {
		g.addWord(g.pick(g.extras))
	}
	return string(g.text)
}

// addProduct writes the product's name with the varied spacing of real listings (전기자전거, 전기 자전거,
// 삼천리자전거, 아이폰14), and occasionally with a typo. If joined is set, it omits the preceding space.
func (g *generator) addProduct(cat *categoryWords, it *item, joined bool) {
	add := g.addWord
	if joined {
		add = g.extendWord
	}
	if g.chance(30) {
		add(g.pick(cat.modifiers))
		add = g.addWord
		if g.chance(65) {
			add = g.extendWord
		}
	}
	if g.rng.IntN(150) == 0 {
		add(g.typo(it.product))
	} else {
		add(it.product)
	}
	if len(cat.models) == 0 || !g.chance(45) {
		return
	}
	if g.chance(40) {
		g.extendWord(strconv.Itoa(g.zipf(30) + 1))
		return
	}
	g.addWord(g.pick(cat.models))
	g.extendWord(strconv.Itoa(g.zipf(9999) + 1))
}

func (g *generator) addDetails(cat *categoryWords, it *item) {
	if g.chance(30) {
		g.addWord(g.pick(g.colors))
	}
	if it.size != "" && g.chance(85) {
		g.addWord(it.size)
	}
	if g.chance(40) {
		g.addWord(g.pick(g.conditionWords[it.condition]))
	}
	if g.chance(27) {
		g.addWord(g.rareWord())
	}
	if g.chance(30) {
		g.addWord(g.pick(g.extras))
	}
}

// rareWord returns an invented word that imitates a name, such as the name of a shop or of a
// character in a book. It draws the word's frequency rank, and derives the syllables from a hash of
// that rank. More frequent words are shorter.
func (g *generator) rareWord() string {
	n := g.zipf(rareWordCount)
	hash, word := uint64(n+1)*0x9e3779b97f4a7c15, make([]byte, 0, 16)
	for range 2 + bits.Len(uint(n))/8 {
		word = append(word, g.syllables[hash>>32%uint64(len(g.syllables))]...)
		hash *= 0xd1342543de82ef95
	}
	return string(word)
}

// body returns a few sentences about a product.
func (g *generator) body(product string) string {
	g.text = g.text[:0]
	for i := g.zipf(10); i < len(sentences); i += 1 + g.zipf(len(sentences)) {
		if len(g.text) > 0 {
			g.text = append(g.text, ' ')
		}
		for _, r := range sentences[i] {
			switch r {
			case '@':
				g.extendWord(product)
			case '#':
				g.extendWord(strconv.Itoa(g.zipf(99) + 1))
			default:
				g.text = append(g.text, string(r)...)
			}
		}
	}
	return string(g.text)
}

// price returns a round price from a log-normal distribution with the given median.
func (g *generator) price(median int) int64 {
	won := float64(median) * math.Exp(0.8*g.rng.NormFloat64())
	unit := 1000.0
	for won > 50*unit {
		unit *= 10
	}
	if won > 10*unit && g.chance(40) {
		unit *= 5
	}
	return int64(max(1, math.Round(won/unit)) * unit)
}

// Listings returns a function that generates an endless sequence of listings. The sequence depends
// only on the seed and the regions, which must not be empty.
func Listings(seed uint64, regions []shard.Region) func() segment.Document {
	g := newGenerator(rand.New(rand.NewPCG(seed, listingStream)))
	sampler := newRegionSampler(regions, func(r shard.Region) float64 { return r.Documents })
	n := 0
	return func() segment.Document {
		n++
		cat := &g.categories[drawIndex(g.rng, g.shares)]
		it := g.randomItem(cat)
		d := segment.Document{
			ID:       fmt.Sprintf("l%06d", n),
			Title:    g.title(cat, &it),
			Category: cat.name,
			Price:    g.price(cat.price),
		}
		if it.free {
			d.Price = 0
		} else if g.chance(1) {
			d.Price = -1
		}
		if g.chance(35) {
			d.Body = g.body(it.product)
		}
		region := drawIndex(g.rng, sampler.cumulative)
		d.Region = regions[region].ID
		d.Placed = g.chance(94)
		if d.Placed {
			d.Lon, d.Lat = sampler.randomPoint(g.rng, region)
		}
		d.Created = Now.UnixMilli() - 1000*(1+g.rng.Int64N(int64(maxAge/time.Second)))
		d.Fields = itemFields(&it, g.chance(80))
		return d
	}
}

func itemFields(it *item, withCondition bool) []segment.Field {
	fields := make([]segment.Field, 0, 3)
	if it.brand != "" {
		fields = append(fields, segment.Field{Name: "brand", Value: it.brand})
	}
	if withCondition {
		fields = append(fields, segment.Field{Name: "condition", Value: conditions[it.condition].name})
	}
	if it.size != "" {
		fields = append(fields, segment.Field{Name: "size", Value: it.size})
	}
	if len(fields) == 0 {
		return nil
	}
	return fields
}
