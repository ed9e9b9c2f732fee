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

// Now is the time at which somebody looks at the listings: the newest are some seconds old.
var Now = time.Date(2026, 7, 1, 0, 0, 0, 0, time.UTC)

const (
	maxAge        = 90 * 24 * time.Hour
	minTitleWords = 3
	maxTitleWords = 9
	rareWordCount = 1 << 19 // different words that are not in the lists
)

// categoryWords is a kind, its lists apart.
type categoryWords struct {
	category
	products, brands, modifiers, sizes, models []string
}

// commonWords are the words that go with any thing.
type commonWords struct{ colors, openings, extras, endings, emojis, syllables []string }

// generator writes texts.
type generator struct {
	rng        *rand.Rand
	categories []categoryWords
	shares     []float64 // running sums
	commonWords
	conditionWords [][]string // of each condition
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

// chance is true p times out of a hundred.
func (w *generator) chance(p int) bool { return w.rng.IntN(100) < p }

// zipf returns a number below n, the i-th about 1/i times as often as the first (Zipf).
func (w *generator) zipf(n int) int {
	for doublings := bits.Len(uint(n)); ; {
		half := 1 << w.rng.IntN(doublings) // one of the doublings up to n, each as often; within it all are equal
		if i := half + w.rng.IntN(half) - 1; i < n {
			return i
		}
	}
}

// pick returns a word, one at the front more often.
func (w *generator) pick(words []string) string { return words[w.zipf(len(words))] }

// addWord adds a word to the text, while there is room.
func (w *generator) addWord(word string) {
	if w.words == maxTitleWords {
		return
	}
	if w.words++; w.words > 1 {
		w.text = append(w.text, ' ')
	}
	w.text = append(w.text, word...)
}

// extendWord adds to the last word.
func (w *generator) extendWord(word string) { w.text = append(w.text, word...) }

// item is what a title says of a thing; what is empty is not said.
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

// title writes three to nine words.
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

// addProduct writes it as people do: 전기자전거, 전기 자전거, 삼천리자전거, 아이폰14; now and then wrong.
func (w *generator) addProduct(k *categoryWords, o *item, joined bool) {
	add := w.addWord
	if joined {
		add = w.extendWord
	}
	if w.chance(30) {
		add(w.pick(k.modifiers))
		if add = w.addWord; w.chance(65) {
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

// rareWord returns a word that is in no list: a name, a character of a book, a shop. The frequent ones are short.
func (w *generator) rareWord() string {
	n := w.zipf(rareWordCount)
	mixed, word := uint64(n+1)*0x9e3779b97f4a7c15, make([]byte, 0, 16)
	for range 2 + bits.Len(uint(n))/8 {
		word = append(word, w.syllables[mixed>>32%uint64(len(w.syllables))]...)
		mixed *= 0xd1342543de82ef95
	}
	return string(word)
}

// body writes a few sentences about a thing.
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

// price is near the middle of its kind, a round number.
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

// Listings returns an endless row of listings: what it returns next depends on the seed and the regions
// alone, of which there is at least one.
func Listings(seed uint64, regions []shard.Region) func() segment.Document {
	w, sampler := newGenerator(rand.New(rand.NewPCG(seed, listingStream))), newRegionSampler(regions, func(r shard.Region) float64 { return r.Documents })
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
		if d.Placed = w.chance(94); d.Placed {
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
