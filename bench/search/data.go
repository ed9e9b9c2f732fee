package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"dongne/internal/text"
	"dongne/search/demo"
	"dongne/search/segment"
	"dongne/search/shard"
)

// topK is how many hits an answer has.
const topK = 10

// searchQuery asks for the best documents with all of some words, or with any.
type searchQuery struct {
	Any   bool
	Words []string // different ones, folded
	Mode  text.Mode

	Filter  string   // in the language of package query; it is true of those that keep is true of
	Regions []string // nil: all
	keep    func(d *segment.Document) bool
}

// searchBoxQuery returns a question that a person may type, within some neighbourhoods.
func searchBoxQuery(q demo.Query) searchQuery {
	return searchQuery{Words: splitWords(q.Text), Mode: text.Parts, Regions: q.Regions,
		keep: func(d *segment.Document) bool { return slices.Contains(q.Regions, d.Region) }}
}

func (q searchQuery) String() string {
	if q.Any {
		return strings.Join(q.Words, " OR ")
	}
	return strings.Join(q.Words, " ")
}

// hit is a document that was found.
type hit struct {
	Number int
	Score  float64
	Title  string
}

// listingGenerator returns an endless row of documents, whose ids are their numbers.
func listingGenerator(seed uint64, regions []shard.Region) func() segment.Document {
	next, n := demo.Listings(seed, regions), 0
	return func() segment.Document {
		d := next()
		d.ID, d.Title, d.Body = strconv.Itoa(n), stripPunctuation(d.Title), stripPunctuation(d.Body)
		n++
		return d
	}
}

// stripPunctuation leaves out signs and emojis, of which each system thinks something else.
func stripPunctuation(s string) string { return strings.Join(strings.FieldsFunc(s, isSeparator), " ") }

func isSeparator(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }

// splitWords returns the words of a text as anybody would read them. It is not what the engines use.
func splitWords(s string) []string { return strings.FieldsFunc(strings.ToLower(s), isSeparator) }

// generateTitles returns the titles of n listings, in one piece of memory. None has a word twice: the systems think differently of that.
func generateTitles(seed uint64, n int) []string {
	next := listingGenerator(seed, demo.Regions(seed, demo.RegionsUsual))
	var buf []byte
	ends := make([]int, n)
	for i := range ends {
		buf = append(buf, dropRepeatedWords(next().Title)...)
		ends[i] = len(buf)
	}
	joined, start, titles := string(buf), 0, make([]string, n)
	for i, end := range ends {
		titles[i], start = joined[start:end], end
	}
	return titles
}

// titleSource says which titles are measured.
type titleSource struct {
	File  string // in UTF-8, a title in each line; empty: so many are made up
	Seed  uint64
	Count int
}

const maxTitleBytes = 300 // longer lines of a file are left out

// load returns them; those of a file without signs and repeated words, as generateTitles has them.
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
	isTooLong := func(word string) bool { return utf8.RuneCountInString(word) > text.WordRunesMax } // by ours, and not by the others
	for line := range strings.Lines(string(data)) {
		if title := dropRepeatedWords(keepPortableWords(string(text.Fold(nil, line)))); title != "" && len(title) <= maxTitleBytes && !slices.ContainsFunc(splitWords(title), isTooLong) {
			titles = append(titles, title)
		}
	}
	if !slices.ContainsFunc(titles, func(title string) bool { return len(splitWords(title)) > 2 }) {
		return nil, fmt.Errorf("%s has no line with at least three words", s.File)
	}
	return titles, nil
}

// keepPortableWords leaves out all of a folded text but words of Hangul syllables, a to z and digits: of these all systems think the same.
func keepPortableWords(s string) string {
	return strings.Join(strings.FieldsFunc(s, func(r rune) bool { return (r < '가' || r > '힣') && (r > unicode.MaxASCII || isSeparator(r)) }), " ")
}

// dropRepeatedWords leaves out the words of a text that were there before.
func dropRepeatedWords(s string) string {
	var words []string
	for _, word := range strings.Fields(s) {
		if !slices.ContainsFunc(words, func(before string) bool { return strings.EqualFold(before, word) }) {
			words = append(words, word)
		}
	}
	return strings.Join(words, " ")
}

// randomQueries makes n questions out of two or three words that stand in one title: common ones more often, and always with an answer.
func randomQueries(seed uint64, titles []string, n int, matchAny bool) []searchQuery {
	rng := rand.New(rand.NewPCG(seed, 7))
	var queries []searchQuery
	for len(queries) < n {
		words := splitWords(titles[rng.IntN(len(titles))])
		slices.Sort(words)
		words = slices.Compact(words)
		rng.Shuffle(len(words), func(i, j int) { words[i], words[j] = words[j], words[i] })
		if count := 2 + rng.IntN(2); count <= len(words) {
			queries = append(queries, searchQuery{Any: matchAny, Words: words[:count]})
		}
	}
	return queries
}
