package main

import (
	"fmt"
	"math"
	"slices"
)

// scoreTolerance is how far a score may differ from the expected one.
const scoreTolerance = 1e-6

// A referenceIndex computes the expected results by scanning all titles.
type referenceIndex struct {
	titles     []string
	words      [][]string // for each title
	totalWords int
}

// An expectedResult is the correct result of a query.
type expectedResult struct {
	total       int       // documents that match
	topScores   []float64 // the highest scores, in order
	frequencies []float64 // for each word of the query, the number of documents that contain it
}

func newTitleReference(titles []string) *referenceIndex {
	ref := &referenceIndex{titles: titles}
	for _, title := range titles {
		words := splitWords(title)
		ref.words = append(ref.words, words)
		ref.totalWords += len(words)
	}
	return ref
}

// search scans all titles to find the matches and count the word frequencies, and then scores the
// matches.
func (ref *referenceIndex) search(q searchQuery) expectedResult {
	frequencies := make([]float64, len(q.Words))
	var matches []int
	for number := range ref.titles {
		if ref.matches(number, q, frequencies) {
			matches = append(matches, number)
		}
	}
	var scores []float64
	for _, number := range matches {
		scores = append(scores, ref.score(number, q, frequencies))
	}
	slices.Sort(scores)
	slices.Reverse(scores)
	topScores := slices.Clone(scores[:min(len(scores), topK)])
	return expectedResult{total: len(matches), topScores: topScores, frequencies: frequencies}
}

// matches reports whether a title matches the query. It also increments frequencies[i] if the title
// contains word i of the query.
func (ref *referenceIndex) matches(number int, q searchQuery, frequencies []float64) bool {
	matchedWords := 0
	for i, word := range q.Words {
		if slices.Contains(ref.words[number], word) {
			frequencies[i]++
			matchedWords++
		}
	}
	return matchedWords == len(q.Words) || (q.MatchAny && matchedWords > 0)
}

// score returns a title's BM25 score, or 0 if it has none of the words. It follows FTS5
// (https://www.sqlite.org/fts5.html#the_bm25_function), whose inverse document frequency is at
// least 1e-6. A query word counts only once.
func (ref *referenceIndex) score(number int, q searchQuery, frequencies []float64) (score float64) {
	const k1, b = 1.2, 0.75
	words, titleCount := ref.words[number], float64(len(ref.titles))
	lengthNorm := 1 - b + b*float64(len(words))*titleCount/float64(ref.totalWords)
	for i, word := range q.Words {
		if slices.Contains(words, word) {
			idf := max(math.Log((titleCount-frequencies[i]+0.5)/(frequencies[i]+0.5)), 1e-6)
			score += idf * (k1 + 1) / (1 + k1*lengthNorm)
		}
	}
	return score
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
	seen := map[int]bool{}
	for i, h := range got.Hits {
		matches := ref.matches(h.Number, q, make([]float64, len(q.Words)))
		if !matches || seen[h.Number] || h.Title != ref.titles[h.Number] {
			return fmt.Errorf("hit %d is document %d, %q, which does not match or is a duplicate",
				i, h.Number, h.Title)
		}
		seen[h.Number] = true
		score := ref.score(h.Number, q, want.frequencies)
		deviation := max(math.Abs(h.Score-score), math.Abs(h.Score-want.topScores[i]))
		if checkScores && deviation > scoreTolerance {
			return fmt.Errorf("hit %d is document %d with score %.9f; "+
				"the expected score is %.9f for this document and %.9f for this rank",
				i, h.Number, h.Score, score, want.topScores[i])
		}
	}
	return nil
}
