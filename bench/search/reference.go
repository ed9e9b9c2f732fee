package main

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"dongne/internal/text"
	"dongne/search/segment"
)

// scoreTolerance is how far a score may differ from the expected one.
const scoreTolerance = 1e-6

// A referenceIndex computes the expected results by scanning all documents.
type referenceIndex struct {
	wordNumbers   map[string]uint32
	documents     []tokenizedDocument // by number
	documentCount float64             // documents that exist
	totalWords    [fieldCount]float64 // the total number of words in each field
}

// A tokenizedDocument is a document with the word numbers of each field.
type tokenizedDocument struct {
	*segment.Document
	words [fieldCount][]uint32
}

const fieldCount = 2 // title and body

// An expectedResult is the correct result of a query.
type expectedResult struct {
	total       int       // documents that match
	topScores   []float64 // the highest scores, in order
	frequencies []float64 // for each word of the query, the number of documents that contain it
}

// newTitleReference returns a reference index of documents that have only a title.
func newTitleReference(titles []string) *referenceIndex {
	t := newReferenceIndex(len(titles))
	for i, title := range titles {
		t.set(i, &segment.Document{Title: title})
	}
	return t
}

func newReferenceIndex(documents int) *referenceIndex {
	return &referenceIndex{wordNumbers: map[string]uint32{}, documents: make([]tokenizedDocument, documents)}
}

// set replaces the document with the given number. A nil document deletes it.
func (ref *referenceIndex) set(number int, d *segment.Document) {
	stored := &ref.documents[number]
	if stored.Document != nil {
		ref.documentCount--
	}
	for f := range stored.words {
		ref.totalWords[f] -= float64(len(stored.words[f]))
	}
	*stored = tokenizedDocument{Document: d}
	if d == nil {
		return
	}
	ref.documentCount++
	for f, s := range [...]string{d.Title, d.Body} {
		for _, word := range splitWords(s) {
			n, known := ref.wordNumbers[word]
			if !known {
				n = uint32(len(ref.wordNumbers))
				ref.wordNumbers[word] = n
			}
			stored.words[f] = append(stored.words[f], n)
		}
		ref.totalWords[f] += float64(len(stored.words[f]))
	}
}

// wordWeights returns how well each word in the index matches the given query word, from 0 to 1.
// The result has one element per word number. In modes other than text.Whole, wordWeights uses
// package text to compare the query word with every word in the index.
func (ref *referenceIndex) wordWeights(word string, mode text.Mode) []float64 {
	weights := make([]float64, len(ref.wordNumbers))
	if mode == text.Whole {
		if n, known := ref.wordNumbers[word]; known {
			weights[n] = 1
		}
		return weights
	}
	p := text.Compile(word, mode)
	for candidate, n := range ref.wordNumbers {
		weights[n] = float64(p.Match([]byte(candidate)).Eighths()) / 8
	}
	return weights
}

func (ref *referenceIndex) queryWeights(q searchQuery) (weightsByWord [][]float64) {
	for _, word := range q.Words {
		weightsByWord = append(weightsByWord, ref.wordWeights(word, q.Mode))
	}
	return weightsByWord
}

// search scans all documents twice: first to count the matches and word frequencies, and then to
// score the matches.
func (ref *referenceIndex) search(q searchQuery) expectedResult {
	weightsByWord := ref.queryWeights(q)
	want := expectedResult{frequencies: make([]float64, len(weightsByWord))}
	var matches []int
	for number, d := range ref.documents {
		if ref.matches(d, q, weightsByWord, want.frequencies) {
			matches = append(matches, number)
		}
	}
	want.total = len(matches)
	for _, number := range matches {
		score := ref.score(number, weightsByWord, want.frequencies)
		descending := func(a, b float64) int { return cmp.Compare(b, a) }
		rank, _ := slices.BinarySearchFunc(want.topScores, score, descending)
		if rank < topK {
			want.topScores = slices.Insert(want.topScores, rank, score)
			want.topScores = want.topScores[:min(len(want.topScores), topK)]
		}
	}
	return want
}

// matches reports whether a document matches the query. It also updates frequencies, which has one
// element per query word. To each element, it adds the number of different words in the document
// that match that query word.
func (ref *referenceIndex) matches(
	d tokenizedDocument, q searchQuery, weightsByWord [][]float64, frequencies []float64,
) bool {
	matchedWords := 0
	for i, weights := range weightsByWord {
		if _, distinct := ref.occurrences(d, weights); distinct > 0 {
			frequencies[i] += float64(distinct)
			matchedWords++
		}
	}
	hasWords := matchedWords == len(weightsByWord) || (q.MatchAny && matchedWords > 0)
	return hasWords && (q.matchesFilter == nil || q.matchesFilter(d.Document))
}

// score returns a document's BM25 score, or 0 if it has none of the words. It follows FTS5
// (https://www.sqlite.org/fts5.html#the_bm25_function): k1 is 1.2, b is 0.75, and the inverse
// document frequency is at least 1e-6. An occurrence in the body has the weight 0.4, and a query
// word counts only once in the title.
func (ref *referenceIndex) score(
	number int, weightsByWord [][]float64, frequencies []float64,
) (score float64) {
	for i, weights := range weightsByWord {
		count, _ := ref.occurrences(ref.documents[number], weights)
		frequency := min(frequencies[i], ref.documentCount)
		idf := max(math.Log((ref.documentCount-frequency+0.5)/(frequency+0.5)), 1e-6)
		score += idf * count * 2.2 / (count + 1.2) // 2.2 is k1 + 1
	}
	return score
}

// occurrences returns two measures of how often a query word occurs in a document. count is the sum
// of the weights of the matching words, adjusted for the length of their fields. distinct is the
// number of different matching words.
func (ref *referenceIndex) occurrences(d tokenizedDocument, weights []float64) (count float64, distinct int) {
	var seenBuf [8]uint32
	seen := seenBuf[:0]
	for f, words := range d.words {
		maxWeight, sumWeights := 0.0, 0.0
		for _, n := range words {
			if weights[n] == 0 {
				continue
			}
			maxWeight = max(maxWeight, weights[n])
			sumWeights += weights[n]
			if !slices.Contains(seen, n) {
				seen = append(seen, n)
			}
		}
		if sumWeights == 0 {
			continue
		}
		// BM25's length normalization, with b = 0.75.
		norm := 0.25 + 0.75*float64(len(words))*ref.documentCount/ref.totalWords[f]
		// A title counts only its best match, and a body counts all matches.
		weight, fieldWeight := maxWeight, 1.0
		if f == 1 { // the body
			weight, fieldWeight = sumWeights, 0.4
		}
		// Limit the bonus that a weak match gets for being in a short field.
		if weight <= 0.5 {
			norm = max(norm, 0.9+norm/10)
		}
		count += fieldWeight * weight / norm
	}
	return count, len(seen)
}

// check compares a result with the expected one. Hits with equal scores may be in any order. If
// checkScores is false, it checks only that the hits match the query and that the counts are
// correct.
func (ref *referenceIndex) check(
	q searchQuery, want expectedResult, got searchResult, checkScores bool,
) error {
	if got.Total != want.total || len(got.Hits) != len(want.topScores) {
		return fmt.Errorf("got %d hits of %d, want %d of %d",
			len(got.Hits), got.Total, len(want.topScores), want.total)
	}
	weightsByWord, seen := ref.queryWeights(q), map[int]bool{}
	for i, h := range got.Hits {
		d := ref.documents[h.Number]
		matches := ref.matches(d, q, weightsByWord, make([]float64, len(weightsByWord)))
		if !matches || seen[h.Number] || h.Title != d.Title {
			return fmt.Errorf("hit %d is document %d, %q, which does not match or is a duplicate",
				i, h.Number, h.Title)
		}
		seen[h.Number] = true
		score := ref.score(h.Number, weightsByWord, want.frequencies)
		deviation := max(math.Abs(h.Score-score), math.Abs(h.Score-want.topScores[i]))
		if checkScores && deviation > scoreTolerance {
			return fmt.Errorf("hit %d is document %d with score %.9f; "+
				"the expected score is %.9f for this document and %.9f for this rank",
				i, h.Number, h.Score, score, want.topScores[i])
		}
	}
	return nil
}
