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
// If Scoring.Now is set, age and price adjust the sum. In its first four weeks, a listing gains 4%,
// 3%, 2% and 1%. A listing with a placeholder price, such as 1, 1234 or 99999999, loses 20%.
//
// Each term is rounded to an integer number of units before it is added. The sum therefore does not
// depend on the order of addition, and bounds, ties and cursors are exactly the same on every node.
package rank

import "math"

// K1 and B are BM25's parameters, and Weights what an occurrence in each field counts.
const (
	K1 = 1.2
	B  = 0.75
)

// Fields of a document that have words.
const (
	Title = iota
	Body
	Fields
)

var weights = [Fields]float64{1, 0.4}

// Unit is how many units a score of 1 has.
const Unit = 1 << 32

// What counts in a field at most: occurrences of a word, eighths of all words that answer a pattern, words.
const (
	OccurrencesMax = 255
	EighthsMax     = 1<<16 - 1
	LengthMax      = 1<<16 - 1
)

// Scoring is what the scores of a question depend on besides the document: numbers of the whole collection at some moment.
type Scoring struct {
	Documents   int64         `json:"documents"`
	Words       [Fields]int64 `json:"words"`         // of all titles, of all bodies
	Frequencies []int64       `json:"frequencies"`   // of each pattern of the question: documents
	Now         int64         `json:"now,omitempty"` // from which ages are counted, Unix ms; 0: words alone count

	// IgnorePrice turns off the penalty for placeholder prices, which suits only prices in won.
	IgnorePrice bool `json:"ignore_price,omitempty"`
}

// Scorer scores. It does not change.
type Scorer struct {
	frequencies []int64
	idf         []float64
	average     [Fields]float64
	now         int64
	ignorePrice bool
}

// New returns the scorer of a question.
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

// Add returns what pattern i adds to the score of a document, in units: eighths are the occurrences of its words in each field, each
// counted as text.Class.Eighths says, lengths the fields' words. It never falls when eighths grow or lengths shrink.
func (r *Scorer) Add(i int, eighths, lengths [Fields]int) int64 {
	tf := 0.0
	for f := range Fields {
		if eighths[f] == 0 {
			continue
		}
		tf += float64(eighths[f]) / 8 * (weights[f] / (1 - B + B*float64(lengths[f])/r.average[f]))
	}
	// In this form each step is monotone, also when it is rounded.
	return int64(math.Round(r.idf[i] * (K1 + 1) / (K1/tf + 1) * Unit))
}
