package interpret

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"dongne/full/internal/text"
)

// Limits for custom synonyms.
const (
	maxSynonymGroups = 10_000
	maxGroupWords    = 20
	maxWordBytes     = 200
)

//go:embed synonyms.txt
var synonymsFile string

// builtInSynonyms are groups for common second-hand goods.
var builtInSynonyms = parseGroups(synonymsFile)

func parseGroups(list string) [][]string {
	var groups [][]string
	for line := range strings.Lines(list) {
		words := strings.Fields(line)
		if len(words) > 1 && words[0] != "#" {
			groups = append(groups, words)
		}
	}
	return groups
}

// CheckSynonyms returns an error if custom groups exceed a limit, if a group has fewer than two
// entries, or if an entry is not a single word.
func CheckSynonyms(groups [][]string) error {
	if len(groups) > maxSynonymGroups {
		return fmt.Errorf("%d groups exceed the limit of %d", len(groups), maxSynonymGroups)
	}
	for i, group := range groups {
		if len(group) < 2 || len(group) > maxGroupWords {
			return fmt.Errorf("groups[%d]: must have 2 to %d words, got %d",
				i, maxGroupWords, len(group))
		}
		for _, word := range group {
			folded := string(text.Fold(nil, word))
			start, end := text.Next(folded, 0)
			isOneWord := start == 0 && end == len(folded) && end > 0
			if !isOneWord || len(word) > maxWordBytes {
				return fmt.Errorf("groups[%d]: %.100q is not a single word of at most %d bytes",
					i, word, maxWordBytes)
			}
		}
	}
	return nil
}

// Synonyms maps a folded word to the other words with the same meaning. It must not be modified.
type Synonyms map[string][]string

// NewSynonyms combines custom groups with the built-in ones. A word may be in several groups.
func NewSynonyms(custom [][]string) Synonyms {
	s := Synonyms{}
	for _, group := range slices.Concat(custom, builtInSynonyms) {
		folded := make([]string, len(group))
		for i, word := range group {
			folded[i] = string(text.Fold(nil, word))
		}
		for _, word := range folded {
			for _, other := range folded {
				if other != word && !slices.Contains(s[word], other) {
					s[word] = append(s[word], other)
				}
			}
		}
	}
	return s
}

// including returns a new slice with a word followed by its synonyms.
func (s Synonyms) including(word string) []string {
	return append([]string{word}, s[word]...)
}
