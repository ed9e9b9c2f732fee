package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"unicode/utf8"

	"dongne/full/bench/proc"
	"dongne/full/bench/report"
)

const (
	wordGoal        = 3.0 // maximum CPU time of the default matching, relative to whole words
	commonWordCount = 20
)

// mostCommonWords returns the words that are most frequent in the titles. It ignores words of a
// single character.
func mostCommonWords(titles []string) []string {
	count := map[string]int{}
	for _, title := range titles {
		for _, word := range splitWords(title) {
			if utf8.RuneCountInString(word) > 1 {
				count[word]++
			}
		}
	}
	words := slices.SortedFunc(maps.Keys(count), func(a, b string) int {
		return cmp.Or(count[b]-count[a], cmp.Compare(a, b))
	})
	return words[:min(len(words), commonWordCount)]
}

// runWordPart measures the service's CPU time to search for one common word. It compares the
// default matching, which also finds parts of words, with matching only whole words.
func (b *benchmark) runWordPart(ctx context.Context) error {
	titles, err := b.titleSource().load()
	if err != nil {
		return err
	}

	s, err := b.startService(ctx, filepath.Join(b.Dir, "word"))
	if err != nil {
		return err
	}
	defer s.Stop()
	if err := s.loadListings(ctx, []byte(`{"items":[]}`), titleLines(titles)); err != nil {
		return err
	}
	modes, cpu := []string{"parts", "words"}, [2]float64{}
	for i, mode := range modes {
		var paths []string
		for _, word := range mostCommonWords(titles) {
			paths = append(paths, "/search?limit=10&match="+mode+"&q="+url.QueryEscape(word))
		}
		// Keep the second run's result, because the service is still merging during the first.
		for range 2 {
			figures, err := s.measureSearches(ctx, paths, 1, b.Duration())
			if err != nil {
				return err
			}
			cpu[i] = 1e6 / figures[proc.PerCPU]
		}
	}
	fmt.Fprintf(b.Out, "searching over HTTP for one of the %d most common words in %s titles: "+
		"%.0f µs of CPU with the default matching, %.0f µs as a whole word\n\n",
		commonWordCount, report.FormatCount(len(titles)), cpu[0], cpu[1])
	b.Goal("CPU time of a common word with the default matching ÷ as a whole word", "≤", cpu[0]/cpu[1],
		wordGoal)
	return nil
}

// titleLines returns the titles as listings in JSON lines. Each listing's ID is its number.
func titleLines(titles []string) (lines []byte) {
	for i, title := range titles {
		// Encoding strings cannot fail.
		line, _ := json.Marshal(map[string]string{"id": strconv.Itoa(i), "title": title, "region": "r1"})
		lines = append(append(lines, line...), '\n')
	}
	return lines
}
