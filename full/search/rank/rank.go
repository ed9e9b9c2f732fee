// Package rank scores listings with BM25F, using statistics of the entire collection and
// fixed-point arithmetic. New returns a Scorer for a Scoring, which holds those statistics, and
// Scorer.Explain breaks a score down into its parts.
//
// Each word of a query is compiled to a pattern. A listing's score is the sum of this term for each
// pattern:
//
//	idf · tf·(k1+1) / (k1+tf)
//	tf  = Σ over title and body: weight · occurrences / (1 - b + b·length/average length)
//	idf = ln((N - n + 0.5) / (n + 0.5)), at least 1e-6
//
// N is the number of listings, and n is the number that match the pattern. A listing with two
// different matching words counts twice in n. A word counts only once in a title, because spam
// repeats words. For listings with no body and no repeated words in the title, the result equals
// the BM25 of SQLite's FTS5. The formula is from Robertson, Zaragoza and Taylor, "Simple BM25
// extension to multiple weighted fields" (2004).
//
// A weak match, such as a plural or another spelling, gets only a tenth of the usual advantage of
// a short field. It therefore does not outrank an exact match in a title of ordinary length.
//
// If Scoring.Now is set, age and price adjust the sum. A listing gains 4% in its first week, 3% in
// its second, 2% in its third and 1% in its fourth. A listing with a placeholder price, such as 1,
// 1234 or 99999999, loses 20%.
//
// Each term is rounded to a fixed-point number before it is added. The sum therefore does not
// depend on the order of addition, and bounds, ties and cursors are exactly the same on every node.
package rank

import (
	"math"

	"dongne/full/internal/text"
)

// K1 and B are BM25's parameters.
const (
	K1 = 1.2
	B  = 0.75
)

// The fields of a listing that are searched.
const (
	Title = iota
	Body
	Fields
)

// weights has the weight of an occurrence in each field.
var weights = [Fields]float64{1, 0.4}

// Unit is the fixed-point representation of the score 1.
const Unit = 1 << 32

// These limits apply to each field of a listing. MaxOccurrences caps the occurrences of one word.
// MaxEighths caps the total weight of the words that match a pattern. MaxLength caps the number of
// words.
const (
	MaxOccurrences = 255
	MaxEighths     = 1<<16 - 1
	MaxLength      = 1<<16 - 1
)

// Scoring holds the statistics of the entire collection that the scores of a query depend on.
type Scoring struct {
	Documents   int64         `json:"documents"`
	Words       [Fields]int64 `json:"words"`         // total words in titles and in bodies
	Frequencies []int64       `json:"frequencies"`   // matching listings for each pattern
	Now         int64         `json:"now,omitempty"` // Unix ms; 0 ignores age and price

	// IgnorePrice turns off the penalty for placeholder prices. Set it for currencies other than
	// the won, in which prices such as 1 or 999 are real.
	IgnorePrice bool `json:"ignore_price,omitempty"`
}

// A Scorer computes the scores for one query. It is immutable.
type Scorer struct {
	frequencies []int64
	idf         []float64
	average     [Fields]float64
	now         int64
	ignorePrice bool
}

// New returns the scorer for a query.
func New(s Scoring) *Scorer {
	r := &Scorer{frequencies: s.Frequencies, idf: make([]float64, len(s.Frequencies)), now: s.Now}
	r.ignorePrice = s.IgnorePrice
	for i, n := range s.Frequencies {
		n = min(max(n, 1), s.Documents)
		r.idf[i] = max(math.Log((float64(s.Documents-n)+0.5)/(float64(n)+0.5)), 1e-6)
	}
	for f := range r.average {
		r.average[f] = float64(max(s.Words[f], 1)) / float64(max(s.Documents, 1))
	}
	return r
}

// PatternScore returns the contribution of pattern i to a listing's fixed-point score. The argument
// eighths has the weight of the matching words in each field (see text.Class.Eighths). The argument
// lengths has the number of words in each field. The result never decreases when a weight increases
// or a length decreases.
func (r *Scorer) PatternScore(i int, eighths, lengths [Fields]int) int64 {
	tf := 0.0
	for f := range Fields {
		if eighths[f] == 0 {
			continue
		}
		norm := 1 - B + B*float64(lengths[f])/r.average[f]
		if eighths[f] <= text.MaxWeakEighths { // a weak match gains only a tenth from a short field
			norm = max(norm, 0.9+norm/10)
		}
		tf += float64(eighths[f]) / 8 * (weights[f] / norm)
	}
	// This is the formula of the package comment, rearranged so that tf appears only once. The
	// result then never decreases as tf grows, despite floating-point rounding.
	return int64(math.Round(r.idf[i] * (K1 + 1) / (K1/tf + 1) * Unit))
}
