package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"dongne/full/internal/text"
	"dongne/full/search/demo"
)

// topK is the number of hits that a query returns.
const topK = 10

// A searchQuery requests the best documents that contain all of its words. If MatchAny is set, one
// of the words is enough.
type searchQuery struct {
	MatchAny bool
	Words    []string // distinct and case-folded
}

func (q searchQuery) String() string {
	if q.MatchAny {
		return strings.Join(q.Words, " OR ")
	}
	return strings.Join(q.Words, " ")
}

// A hit is a document in a search result.
type hit struct {
	Number int
	Score  float64
	Title  string
}

// stripPunctuation removes punctuation and emoji, because each engine treats them differently.
func stripPunctuation(s string) string { return strings.Join(strings.FieldsFunc(s, isSeparator), " ") }

func isSeparator(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }

// splitWords returns the lowercase words of s. It is a naive tokenizer that none of the engines
// use.
func splitWords(s string) []string { return strings.FieldsFunc(strings.ToLower(s), isSeparator) }

// generateTitles returns the titles of n listings. The strings share one allocation. No title
// repeats a word, because the engines differ in how they score a repeated word.
func generateTitles(seed uint64, n int) []string {
	next := demo.Listings(seed, demo.Regions(seed, demo.DefaultRegions))
	var buf []byte
	ends := make([]int, n)
	for i := range ends {
		buf = append(buf, dropRepeatedWords(stripPunctuation(next().Title))...)
		ends[i] = len(buf)
	}
	joined, start, titles := string(buf), 0, make([]string, n)
	for i, end := range ends {
		titles[i] = joined[start:end]
		start = end
	}
	return titles
}

// A titleSource selects the titles to measure with.
type titleSource struct {
	File  string // UTF-8, one title per line; if empty, Count titles are generated
	Seed  uint64
	Count int
}

const maxTitleBytes = 300 // longer lines of a file are skipped

// load returns the titles. It removes punctuation and repeated words from the titles of a file, as
// generateTitles does for generated titles. It fails if no line of the file has at least three
// words.
func (s titleSource) load() (titles []string, err error) {
	if s.File == "" {
		return generateTitles(s.Seed, s.Count), nil
	}
	data, err := os.ReadFile(s.File)
	if err != nil {
		return nil, err
	}
	if !utf8.Valid(data) {
		return nil, fmt.Errorf("%s is not valid UTF-8", s.File)
	}
	// Skip titles with very long words, because dongne truncates such words and the peers do not.
	isTooLong := func(word string) bool { return utf8.RuneCountInString(word) > text.MaxWordRunes }
	for line := range strings.Lines(string(data)) {
		title := dropRepeatedWords(keepPortableWords(string(text.Fold(nil, line))))
		if title != "" && len(title) <= maxTitleBytes && !slices.ContainsFunc(splitWords(title), isTooLong) {
			titles = append(titles, title)
		}
	}
	if !slices.ContainsFunc(titles, func(title string) bool { return len(splitWords(title)) > 2 }) {
		return nil, fmt.Errorf("%s has no line with at least three words", s.File)
	}
	return titles, nil
}

// keepPortableWords removes everything from a case-folded text except words that consist of Hangul
// syllables, the letters a to z and digits. All engines tokenize such words in the same way.
func keepPortableWords(s string) string {
	isDropped := func(r rune) bool {
		isHangul := '가' <= r && r <= '힣'
		return !isHangul && (r > unicode.MaxASCII || isSeparator(r))
	}
	return strings.Join(strings.FieldsFunc(s, isDropped), " ")
}

// dropRepeatedWords keeps only the first occurrence of each word in s, ignoring case.
func dropRepeatedWords(s string) string {
	var words []string
	for _, word := range strings.Fields(s) {
		if !slices.ContainsFunc(words, func(before string) bool { return strings.EqualFold(before, word) }) {
			words = append(words, word)
		}
	}
	return strings.Join(words, " ")
}

// The values of randomQueries's matchAny argument.
const allWords, anyWord = false, true

// randomQueries returns n queries. Each has two or three words from one random title, so common
// words appear more often, and every query has a hit.
func randomQueries(seed uint64, titles []string, n int, matchAny bool) []searchQuery {
	rng := rand.New(rand.NewPCG(seed, 7))
	var queries []searchQuery
	for len(queries) < n {
		words := splitWords(titles[rng.IntN(len(titles))])
		slices.Sort(words)
		words = slices.Compact(words)
		rng.Shuffle(len(words), func(i, j int) { words[i], words[j] = words[j], words[i] })
		if count := 2 + rng.IntN(2); count <= len(words) {
			queries = append(queries, searchQuery{MatchAny: matchAny, Words: words[:count]})
		}
	}
	return queries
}
