package main

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"dongne/internal/text"
	"dongne/search/segment"
)

// scoreTolerance is how far a score may be from the true one.
const scoreTolerance = 1e-6

// truth computes the expected results by reading all documents.
type truth struct {
	numbers   map[string]uint32 // by word
	documents []read            // by number
	count     float64           // the number of documents that have words
	words     [fields]float64   // the total number of words in each field
}

// read is a document with the numbers of its words.
type read struct {
	*segment.Document
	words [fields][]uint32
}

const fields = 2 // title and body

// answer is the expected result of a query.
type answer struct {
	total       int       // documents that match
	best        []float64 // the highest scores, in order
	frequencies []float64 // the number of documents for each word of the query
}

// learn adds documents that have only titles.
func learn(titles []string) *truth {
	t := newTruth(len(titles))
	for i, title := range titles {
		t.set(i, &segment.Document{Title: title})
	}
	return t
}

func newTruth(documents int) *truth {
	return &truth{numbers: map[string]uint32{}, documents: make([]read, documents)}
}

// set replaces the document with a number. A nil document deletes it.
func (t *truth) set(number int, d *segment.Document) {
	r := &t.documents[number]
	if r.Document != nil {
		t.count--
	}
	for f := range r.words {
		t.words[f] -= float64(len(r.words[f]))
	}
	*r = read{Document: d}
	if d == nil {
		return
	}
	t.count++
	for f, s := range [...]string{d.Title, d.Body} {
		for _, word := range split(s) {
			n, known := t.numbers[word]
			if !known {
				n = uint32(len(t.numbers))
				t.numbers[word] = n
			}
			r.words[f] = append(r.words[f], n)
		}
		t.words[f] += float64(len(r.words[f]))
	}
}

// worth returns the weight of each known word as a match for a query word. In modes other than
// text.Whole, it uses package text to compare every word.
func (t *truth) worth(word string, mode text.Mode) []float64 {
	worth := make([]float64, len(t.numbers))
	if mode == text.Whole {
		if n, known := t.numbers[word]; known {
			worth[n] = 1
		}
		return worth
	}
	p := text.Compile(word, mode)
	for known, n := range t.numbers {
		worth[n] = float64(p.Match([]byte(known)).Eighths()) / 8
	}
	return worth
}

func (t *truth) worths(q question) (worths [][]float64) {
	for _, word := range q.Words {
		worths = append(worths, t.worth(word, q.Mode))
	}
	return worths
}

// answer reads all documents twice: first to count them, and then to score them.
func (t *truth) answer(q question) answer {
	worths := t.worths(q)
	a := answer{frequencies: make([]float64, len(worths))}
	var matches []int
	for number, d := range t.documents {
		if t.matches(d, q, worths, a.frequencies) {
			matches = append(matches, number)
		}
	}
	a.total = len(matches)
	for _, number := range matches {
		score := t.score(number, worths, a.frequencies)
		if place, _ := slices.BinarySearchFunc(a.best, score, func(a, b float64) int { return cmp.Compare(b, a) }); place < top {
			a.best = slices.Insert(a.best, place, score)
			a.best = a.best[:min(len(a.best), top)]
		}
	}
	return a
}

// matches adds a document's words to the frequencies, and reports whether it matches the query.
func (t *truth) matches(d read, q question, worths [][]float64, frequencies []float64) bool {
	with := 0
	for i, worth := range worths {
		if _, different := t.occurrences(d, worth); different > 0 {
			frequencies[i] += float64(different)
			with++
		}
	}
	return (with == len(worths) || with > 0 && q.Any) && (q.keep == nil || q.keep(d.Document))
}

// score returns a document's BM25 score, or 0 if it has none of the words. It follows FTS5
// (https://www.sqlite.org/fts5.html#the_bm25_function): k1 is 1.2, b is 0.75, and the inverse document
// frequency is at least 1e-6. A word weighs 0.4 in a body, and counts only once in a title.
func (t *truth) score(number int, worths [][]float64, frequencies []float64) (score float64) {
	for i, worth := range worths {
		count, _ := t.occurrences(t.documents[number], worth)
		frequency := min(frequencies[i], t.count)
		score += max(math.Log((t.count-frequency+0.5)/(frequency+0.5)), 1e-6) * count * 2.2 / (count + 1.2)
	}
	return score
}

// occurrences returns the sum of the weights of a document's matching words, adjusted for the length
// of their fields, and the number of different matching words.
func (t *truth) occurrences(d read, worth []float64) (count float64, different int) {
	var few [8]uint32
	seen := few[:0]
	for f, words := range d.words {
		most, all := 0.0, 0.0
		for _, n := range words {
			if worth[n] == 0 {
				continue
			}
			most, all = max(most, worth[n]), all+worth[n]
			if !slices.Contains(seen, n) {
				seen = append(seen, n)
			}
		}
		if all == 0 {
			continue
		}
		norm := 0.25 + 0.75*float64(len(words))*t.count/t.words[f]
		if [...]float64{most, all}[f] <= 0.5 { // a weak match gains little from a short field
			norm = max(norm, 0.9+norm/10)
		}
		count += [...]float64{most, 0.4 * all}[f] / norm
	}
	return count, len(seen)
}

// check compares a result with the expected one. Hits with equal scores may be in any order. Without
// scores, it checks only which documents were found, and how many.
func (t *truth) check(q question, a answer, f found, scores bool) error {
	if f.Total != a.total || len(f.Hits) != len(a.best) {
		return fmt.Errorf("got %d hits of %d, want %d of %d", len(f.Hits), f.Total, len(a.best), a.total)
	}
	worths, seen := t.worths(q), map[int]bool{}
	for i, h := range f.Hits {
		d := t.documents[h.Number]
		if !t.matches(d, q, worths, make([]float64, len(worths))) || seen[h.Number] || h.Title != d.Title {
			return fmt.Errorf("hit %d is document %d, %q, which does not match or is a duplicate", i,
				h.Number, h.Title)
		}
		seen[h.Number] = true
		score := t.score(h.Number, worths, a.frequencies)
		if scores && (math.Abs(h.Score-score) > scoreTolerance || math.Abs(h.Score-a.best[i]) > scoreTolerance) {
			return fmt.Errorf("hit %d is document %d with score %.9f; "+
				"the expected score is %.9f for this document and %.9f for this rank",
				i, h.Number,
				h.Score, score, a.best[i])
		}
	}
	return nil
}
