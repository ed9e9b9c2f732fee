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

// top is how many hits an answer has.
const top = 10

// question asks for the best documents with all of some words, or with any.
type question struct {
	Any   bool
	Words []string // different ones, folded
	Mode  text.Mode

	Filter  string   // in the language of package query; it is true of those that keep is true of
	Regions []string // nil: all
	keep    func(d *segment.Document) bool
}

// typed returns a question that a person may type, within some neighbourhoods.
func typed(q demo.Query) question {
	return question{Words: split(q.Text), Mode: text.Parts, Regions: q.Regions,
		keep: func(d *segment.Document) bool { return slices.Contains(q.Regions, d.Region) }}
}

func (q question) String() string {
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

// listings returns an endless row of documents, whose ids are their numbers.
func listings(seed uint64, regions []shard.Region) func() segment.Document {
	next, n := demo.Listings(seed, regions), 0
	return func() segment.Document {
		d := next()
		d.ID, d.Title, d.Body = strconv.Itoa(n), plain(d.Title), plain(d.Body)
		n++
		return d
	}
}

// plain leaves out signs and emojis, of which each system thinks something else.
func plain(s string) string { return strings.Join(strings.FieldsFunc(s, apart), " ") }

func apart(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }

// split returns the words of a text as anybody would read them. It is not what the engines use.
func split(s string) []string { return strings.FieldsFunc(strings.ToLower(s), apart) }

// makeTitles returns the titles of n listings, in one piece of memory. None has a word twice: the systems think differently of that.
func makeTitles(seed uint64, n int) []string {
	next := listings(seed, demo.Regions(seed, demo.RegionsUsual))
	var all []byte
	ends := make([]int, n)
	for i := range ends {
		all = append(all, once(next().Title)...)
		ends[i] = len(all)
	}
	whole, start, titles := string(all), 0, make([]string, n)
	for i, end := range ends {
		titles[i], start = whole[start:end], end
	}
	return titles
}

// source says which titles are measured.
type source struct {
	File  string // in UTF-8, a title in each line; empty: so many are made up
	Seed  uint64
	Count int
}

const titleBytesMax = 300 // longer lines of a file are left out

// titles returns them; those of a file without signs and repeated words, as makeTitles has them.
func (s source) titles() (titles []string, err error) {
	if s.File == "" {
		return makeTitles(s.Seed, s.Count), nil
	}
	data, err := os.ReadFile(s.File)
	if err != nil {
		return nil, err
	}
	if !utf8.Valid(data) {
		return nil, fmt.Errorf("%s is not valid UTF-8", s.File)
	}
	cut := func(word string) bool { return utf8.RuneCountInString(word) > text.WordRunesMax } // by ours, and not by the others
	for line := range strings.Lines(string(data)) {
		if title := once(agreed(string(text.Fold(nil, line)))); title != "" && len(title) <= titleBytesMax && !slices.ContainsFunc(split(title), cut) {
			titles = append(titles, title)
		}
	}
	if !slices.ContainsFunc(titles, func(title string) bool { return len(split(title)) > 2 }) {
		return nil, fmt.Errorf("%s has no line with at least three words", s.File)
	}
	return titles, nil
}

// agreed leaves out all of a folded text but words of Hangul syllables, a to z and digits: of these all systems think the same.
func agreed(s string) string {
	return strings.Join(strings.FieldsFunc(s, func(r rune) bool { return (r < '가' || r > '힣') && (r > unicode.MaxASCII || apart(r)) }), " ")
}

// once leaves out the words of a text that were there before.
func once(s string) string {
	var words []string
	for _, word := range strings.Fields(s) {
		if !slices.ContainsFunc(words, func(before string) bool { return strings.EqualFold(before, word) }) {
			words = append(words, word)
		}
	}
	return strings.Join(words, " ")
}

// ask makes n questions out of two or three words that stand in one title: common ones more often, and always with an answer.
func ask(seed uint64, titles []string, n int, any bool) []question {
	luck := rand.New(rand.NewPCG(seed, 7))
	var questions []question
	for len(questions) < n {
		words := split(titles[luck.IntN(len(titles))])
		slices.Sort(words)
		words = slices.Compact(words)
		luck.Shuffle(len(words), func(i, j int) { words[i], words[j] = words[j], words[i] })
		if count := 2 + luck.IntN(2); count <= len(words) {
			questions = append(questions, question{Any: any, Words: words[:count]})
		}
	}
	return questions
}
