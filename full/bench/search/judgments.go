package main

import (
	"embed"
	"fmt"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"
)

// judgmentFiles contains the relevance judgments for public product titles, in one file per
// language. A judgment grades words and phrases instead of whole titles, so that the titles need
// not be copied into this repository. A line is "key: value", with these keys:
//
//   - "topic" starts the section for one thing that shoppers search for. The topic "a + b" combines
//     two earlier topics, and gives each title the lower of its two grades.
//   - "queries" lists queries for the topic.
//   - "held-out" lists queries that were not used to develop the matching. Do not use them for
//     that purpose.
//   - "names", "synonyms" and "related" list the words and phrases that give a title the grade
//     directMatch, synonym or related. The words are in lowercase, and must occur in the title
//     exactly, apart from digits and punctuation.
//
//go:embed judgments/*.txt
var judgmentFiles embed.FS

// loadCollection returns the titles in a file, with the queries and judgments for a language. It
// skips titles that are very long or contain control characters, because the service rejects them.
func loadCollection(titlesFile, language string) (*collection, error) {
	judgments, err := judgmentFiles.ReadFile("judgments/" + language + ".txt")
	if err != nil {
		return nil, fmt.Errorf("there are no judgments for -language %q; use en or de", language)
	}
	data, err := os.ReadFile(titlesFile)
	if err != nil {
		return nil, fmt.Errorf("-language needs a file in -titles: %w", err)
	}
	if !utf8.Valid(data) {
		return nil, fmt.Errorf("%s is not valid UTF-8", titlesFile)
	}
	c := &collection{language: language}
	for line := range strings.Lines(string(data)) {
		title := strings.TrimSpace(line)
		if title != "" && len(title) <= maxTitleBytes && !strings.ContainsFunc(title, unicode.IsControl) {
			c.titles = append(c.titles, title)
		}
	}
	c.maxHits = len(c.titles)
	c.queries, err = applyJudgments(string(judgments), c.titles)
	return c, err
}

// applyJudgments returns the queries of a judgments file, with the grades of the titles. It fails
// if no title has the highest grade for some query, because that query's recall would be undefined.
func applyJudgments(judgments string, titles []string) (queries []judgedQuery, err error) {
	gradeOf := map[string]grade{"names": directMatch, "synonyms": synonym, "related": related}
	normalized := normalizeTitles(titles)
	topics := map[string]map[int]grade{}
	var grades map[int]grade // the grades for the current topic, by title number
	for line := range strings.Lines(judgments) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		switch {
		case key == "" || key[0] == '#':
		case key == "topic":
			grades = map[int]grade{}
			first, second, _ := strings.Cut(value, " + ")
			// This loop applies only to a combined topic, "a + b". It gives each title the lower of
			// its grades in the two earlier topics.
			for number, g := range topics[first] {
				grades[number] = min(g, topics[second][number])
			}
			topics[value] = grades
		case grades != nil && (key == "queries" || key == "held-out"):
			for _, text := range splitList(value, ",") {
				queries = append(queries, judgedQuery{text: text, heldOut: key == "held-out", grades: grades})
			}
		case grades != nil && gradeOf[key] != unrelated:
			for _, phrase := range splitList(value, ",") {
				gradeTitles(grades, normalized, " "+phrase+" ", gradeOf[key])
			}
		default:
			return nil, fmt.Errorf("judgments: unknown key or missing topic in line %q", line)
		}
	}
	for _, q := range queries {
		if q.countTitles(directMatch) == 0 {
			return nil, fmt.Errorf("no title is relevant to %q; "+
				"use the titles that the file in search/judgments lists", q.text)
		}
	}
	return queries, nil
}

// normalizeTitles returns the lowercase words of each title, with a space around every word. It
// does not use package text, so that the judgments are independent of the code that they test.
func normalizeTitles(titles []string) (normalized []string) {
	isNotLetter := func(r rune) bool { return !unicode.IsLetter(r) }
	for _, title := range titles {
		words := strings.FieldsFunc(strings.ToLower(title), isNotLetter)
		normalized = append(normalized, " "+strings.Join(words, " ")+" ")
	}
	return normalized
}

// gradeTitles gives the grade g to each title that contains the phrase, unless the title already
// has a higher grade.
func gradeTitles(grades map[int]grade, titles []string, phrase string, g grade) {
	for number, title := range titles {
		if strings.Contains(title, phrase) {
			grades[number] = max(grades[number], g)
		}
	}
}
