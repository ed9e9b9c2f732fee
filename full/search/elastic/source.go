package elastic

import (
	"slices"
	"strings"

	"dongne/full/internal/text"
	"dongne/full/search/rank"
	"dongne/full/search/segment"
)

// source is a listing as the cluster stores it. A listing from an index with mapping version 1 can
// also be decoded into this type.
type source struct {
	ID       string   `json:"id"`
	Title    string   `json:"title"`
	Body     string   `json:"body,omitempty"`
	Category string   `json:"category,omitempty"`
	Region   string   `json:"region"`
	Derived  bool     `json:"derived,omitempty"` // Region was looked up from Place
	Price    *int64   `json:"price,omitempty"`
	Place    *place   `json:"place,omitempty"`
	Created  int64    `json:"created_at"`       // Unix ms
	Fields   []string `json:"fields,omitempty"` // each is a name, fieldSeparator and a value
	Written  int64    `json:"written"`          // Unix µs; orders hits that are otherwise equal

	Search *searchFields `json:"search,omitempty"`
}

type place struct {
	Lat float64 `json:"lat"`
	Lon float64 `json:"lon"`
}

// searchFields are computed from the rest of a source, and are never read back.
type searchFields struct {
	Title string   `json:"title"`          // folded words, separated by spaces
	Body  string   `json:"body,omitempty"` // like Title
	Words []string `json:"words"`          // the distinct words of Title and Body
	// Fields is like source.Fields, but each value is the result of segment.Field.Term, which
	// replaces a value that is too long to be indexed.
	Fields []string `json:"fields"`

	// These are factors of the score.
	TitleWeight float64 `json:"title_weight"`
	BodyWeight  float64 `json:"body_weight"`
	PriceWeight float64 `json:"price_weight"`
}

// derivedFields lists the fields that are not downloaded when a source is read. The field "search"
// was called "words" in mapping version 1.
var derivedFields = []string{"search", "words"}

// fieldSeparator is a control character, so it cannot occur in a field's name.
const fieldSeparator = "\x1f"

// Ranking favors matches in short titles and bodies. The weight for a length is computed once, when
// the listing is written. It is therefore relative to these typical lengths, instead of the index's
// changing averages.
const (
	typicalTitleWords = 6
	typicalBodyWords  = 40
)

func newSource(d *segment.Document, written int64) *source {
	title, body := splitWords(d.Title), splitWords(d.Body)
	s := &source{
		ID:       d.ID,
		Title:    d.Title,
		Body:     d.Body,
		Category: d.Category,
		Region:   d.Region,
		Derived:  d.Derived,
		Created:  d.Created,
		Written:  written,
		Search: &searchFields{
			Title:       strings.Join(title, " "),
			Body:        strings.Join(body, " "),
			Words:       distinctWords(title, body),
			TitleWeight: titleWeight(len(title)),
			BodyWeight:  lengthWeight(len(body), typicalBodyWords),
			// Pass an age at which the bonus for new listings is gone, so that only the price
			// counts.
			PriceWeight: rankWeight(ageSteps*week, d.Price),
		},
	}
	if d.Price >= 0 {
		s.Price = &d.Price
	}
	if d.Placed {
		s.Place = &place{Lat: d.Lat, Lon: d.Lon}
	}
	for _, f := range d.Fields {
		s.Fields = append(s.Fields, f.Name+fieldSeparator+f.Value)
		if f.Value != "" {
			s.Search.Fields = append(s.Search.Fields, f.Name+fieldSeparator+f.Term())
		}
	}
	return s
}

func (s *source) document() segment.Document {
	d := segment.Document{
		ID:       s.ID,
		Title:    s.Title,
		Body:     s.Body,
		Category: s.Category,
		Region:   s.Region,
		Derived:  s.Derived,
		Price:    -1,
		Created:  s.Created,
	}
	if s.Price != nil {
		d.Price = *s.Price
	}
	if s.Place != nil {
		d.Placed, d.Lon, d.Lat = true, s.Place.Lon, s.Place.Lat
	}
	for _, f := range s.Fields {
		name, value, _ := strings.Cut(f, fieldSeparator)
		d.Fields = append(d.Fields, segment.Field{Name: name, Value: value})
	}
	return d
}

// splitWords returns the folded words of s in order.
func splitWords(s string) []string {
	folded := string(text.Fold(nil, s))
	var words []string
	start, end := text.Next(folded, 0)
	for start < len(folded) {
		words = append(words, folded[start:end])
		start, end = text.Next(folded, end)
	}
	return words
}

func distinctWords(title, body []string) []string {
	words := slices.Concat(title, body)
	slices.Sort(words)
	return slices.Compact(words)
}

// lengthWeight returns BM25's score for one occurrence in a field of the given length, relative to
// a field of typical length.
func lengthWeight(words, typical int) float64 {
	return (rank.K1 + 1) / (rank.K1*(1-rank.B+rank.B*float64(words)/float64(typical)) + 1)
}

// minTitleWeight is the lowest weight of a title. A weak match, such as a plural, scores less than
// this fraction of an exact match's score.
const minTitleWeight = 0.7

// titleWeight is like lengthWeight, but stays above minTitleWeight. An exact match therefore ranks
// first even in a shop whose titles are much longer than typicalTitleWords.
func titleWeight(words int) float64 {
	weight := lengthWeight(words, typicalTitleWords)
	return max(weight, minTitleWeight+(1-minTitleWeight)*weight)
}

// rankWeight returns the factor that package rank applies for a listing's age and price.
func rankWeight(ageMillis, price int64) float64 {
	const now = 1
	return float64(rank.New(rank.Scoring{Now: now}).Total(rank.Unit, now-ageMillis, price)) / rank.Unit
}
