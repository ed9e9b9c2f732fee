package demo

import (
	"fmt"
	"math"
	"math/bits"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"dongne/search/segment"
	"dongne/search/shard"
)

// Now is the reference time of the sample data. The newest listings are a few seconds older.
var Now = time.Date(2026, 7, 1, 0, 0, 0, 0, time.UTC)

const (
	maxAge        = 90 * 24 * time.Hour
	minTitleWords = 3
	maxTitleWords = 9
	rareWordCount = 1 << 19 // the number of distinct generated words, in addition to the lists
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
	words          int
}

func newGenerator(rng *rand.Rand) *generator {
	w := &generator{rng: rng}
	for _, k := range categories {
		w.categories = append(w.categories, categoryWords{k, strings.Fields(k.products), strings.Fields(k.brands), strings.Fields(k.modifiers),
			strings.Fields(k.sizes), strings.Fields(k.models)})
	}
	w.shares = cumulativeSums(categories, func(k category) float64 { return float64(k.share) })
	w.commonWords = commonWords{strings.Fields(colors), strings.Fields(openings), strings.Fields(extras), strings.Fields(endings),
		strings.Fields(emojis), strings.Fields(syllables)}
	for _, c := range conditions {
		w.conditionWords = append(w.conditionWords, strings.Fields(c.words))
	}
	return w
}

// chance returns true with a probability of p percent.
func (w *generator) chance(p int) bool { return w.rng.IntN(100) < p }

// zipf returns a number below n. The i-th number is about 1/i times as likely as the first.
func (w *generator) zipf(n int) int {
	for doublings := bits.Len(uint(n)); ; {
		// Choose a power of two uniformly, and then a number between it and the next.
		half := 1 << w.rng.IntN(doublings)
		if i := half + w.rng.IntN(half) - 1; i < n {
			return i
		}
	}
}

// pick returns a random word, favoring the start of the list.
func (w *generator) pick(words []string) string { return words[w.zipf(len(words))] }

// addWord appends a word to the text, unless that already has maxTitleWords.
func (w *generator) addWord(word string) {
	if w.words == maxTitleWords {
		return
	}
	w.words++
	if w.words > 1 {
		w.text = append(w.text, ' ')
	}
	w.text = append(w.text, word...)
}

// extendWord appends to the last word, without a space.
func (w *generator) extendWord(word string) { w.text = append(w.text, word...) }

// An item has the attributes of the thing for sale. Empty attributes are not mentioned.
type item struct {
	product, brand, size string
	condition            int
	free                 bool
}

func (w *generator) randomItem(k *categoryWords) (o item) {
	o.product, o.brand, _ = strings.Cut(w.pick(k.products), "/")
	o.condition, o.free = w.zipf(len(conditions)), w.chance(4)
	switch {
	case w.chance(40):
		o.brand = ""
	case o.brand == "":
		o.brand = w.pick(k.brands)
	}
	if w.chance(40) {
		o.size = w.pick(k.sizes)
	}
	return o
}

// title returns a title of three to nine words.
func (w *generator) title(k *categoryWords, o *item) string {
	w.text, w.words = w.text[:0], 0
	if w.chance(10) {
		w.addWord(w.pick(w.openings))
	}
	if o.brand != "" && w.chance(85) {
		w.addWord(o.brand)
	}
	detailsFirst := w.chance(35)
	if detailsFirst {
		w.addDetails(k, o)
	}
	w.addProduct(k, o, o.brand != "" && !detailsFirst && w.chance(12))
	if !detailsFirst {
		w.addDetails(k, o)
	}
	switch {
	case o.free:
		w.addWord("무료나눔")
	case w.chance(60):
		if detailsFirst && w.chance(40) {
			w.extendWord(objectParticle(w.text))
		}
		w.addWord(w.pick(w.endings))
	}
	if w.chance(2) {
		w.addWord(w.pick(w.emojis))
	}
	for w.words < minTitleWords {
		w.addWord(w.pick(w.extras))
	}
	return string(w.text)
}

// addProduct writes the product's name with the varied spacing of real listings (전기자전거, 전기 자전거,
// 삼천리자전거, 아이폰14), and occasionally with a typo. If joined is set, it omits the preceding space.
func (w *generator) addProduct(k *categoryWords, o *item, joined bool) {
	add := w.addWord
	if joined {
		add = w.extendWord
	}
	if w.chance(30) {
		add(w.pick(k.modifiers))
		add = w.addWord
		if w.chance(65) {
			add = w.extendWord
		}
	}
	if w.rng.IntN(150) == 0 {
		add(w.typo(o.product))
	} else {
		add(o.product)
	}
	if len(k.models) == 0 || !w.chance(45) {
		return
	}
	if w.chance(40) {
		w.extendWord(strconv.Itoa(w.zipf(30) + 1))
		return
	}
	w.addWord(w.pick(k.models))
	w.extendWord(strconv.Itoa(w.zipf(9999) + 1))
}

func (w *generator) addDetails(k *categoryWords, o *item) {
	if w.chance(30) {
		w.addWord(w.pick(w.colors))
	}
	if o.size != "" && w.chance(85) {
		w.addWord(o.size)
	}
	if w.chance(40) {
		w.addWord(w.pick(w.conditionWords[o.condition]))
	}
	if w.chance(27) {
		w.addWord(w.rareWord())
	}
	if w.chance(30) {
		w.addWord(w.pick(w.extras))
	}
}

// rareWord returns a generated word, which stands for a name such as a shop or a character in a
// book. The more frequent ones are shorter.
func (w *generator) rareWord() string {
	n := w.zipf(rareWordCount)
	mixed, word := uint64(n+1)*0x9e3779b97f4a7c15, make([]byte, 0, 16)
	for range 2 + bits.Len(uint(n))/8 {
		word = append(word, w.syllables[mixed>>32%uint64(len(w.syllables))]...)
		mixed *= 0xd1342543de82ef95
	}
	return string(word)
}

// body returns a few sentences about a product.
func (w *generator) body(product string) string {
	w.text = w.text[:0]
	for i := w.zipf(10); i < len(sentences); i += 1 + w.zipf(len(sentences)) {
		if len(w.text) > 0 {
			w.text = append(w.text, ' ')
		}
		for _, r := range sentences[i] {
			switch r {
			case '@':
				w.extendWord(product)
			case '#':
				w.extendWord(strconv.Itoa(w.zipf(99) + 1))
			default:
				w.text = append(w.text, string(r)...)
			}
		}
	}
	return string(w.text)
}

// price returns a round price from a log-normal distribution with the given median.
func (w *generator) price(median int) int64 {
	won := float64(median) * math.Exp(0.8*w.rng.NormFloat64())
	unit := 1000.0
	for won > 50*unit {
		unit *= 10
	}
	if won > 10*unit && w.chance(40) {
		unit *= 5
	}
	return int64(max(1, math.Round(won/unit)) * unit)
}

// Listings returns a function that generates an endless sequence of listings. The sequence depends
// only on the seed and the regions, which must not be empty.
func Listings(seed uint64, regions []shard.Region) func() segment.Document {
	w := newGenerator(rand.New(rand.NewPCG(seed, listingStream)))
	sampler := newRegionSampler(regions, func(r shard.Region) float64 { return r.Documents })
	n := 0
	return func() segment.Document {
		n++
		k := &w.categories[drawIndex(w.rng, w.shares)]
		o := w.randomItem(k)
		d := segment.Document{ID: fmt.Sprintf("l%06d", n), Title: w.title(k, &o), Category: k.name, Price: w.price(k.price)}
		if o.free {
			d.Price = 0
		} else if w.chance(1) {
			d.Price = -1
		}
		if w.chance(35) {
			d.Body = w.body(o.product)
		}
		region := drawIndex(w.rng, sampler.cumulative)
		d.Region = regions[region].ID
		d.Placed = w.chance(94)
		if d.Placed {
			d.Lon, d.Lat = sampler.randomPoint(w.rng, region)
		}
		d.Created = Now.UnixMilli() - 1000*(1+w.rng.Int64N(int64(maxAge/time.Second)))
		d.Fields = itemFields(&o, w.chance(80))
		return d
	}
}

func itemFields(o *item, withCondition bool) []segment.Field {
	fields := make([]segment.Field, 0, 3)
	if o.brand != "" {
		fields = append(fields, segment.Field{Name: "brand", Value: o.brand})
	}
	if withCondition {
		fields = append(fields, segment.Field{Name: "condition", Value: conditions[o.condition].name})
	}
	if o.size != "" {
		fields = append(fields, segment.Field{Name: "size", Value: o.size})
	}
	if len(fields) == 0 {
		return nil
	}
	return fields
}
