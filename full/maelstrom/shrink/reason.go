package shrink

import (
	"slices"
	"strings"
)

// A Class is the part of a checker's failure reason that must stay the same while a run is shrunk.
// Requiring the same class prevents the shrinker from drifting to a different bug.
type Class struct {
	Wording string // the wording, without nodes, times, values and examples
	Key     string // such as "key 3" or "account 1", or "" if the reason names none
}

// keyPrefixes are the words with which Class.Key can start. Two failures that concern different
// keys or accounts belong to different classes.
var keyPrefixes = []string{"key", "account"}

// fillerWords are left out of Class.Wording, because a reason contains them only for some values, as
// in "at 3 s" or "and 7 more".
var fillerWords = []string{"", "s", "at", "and", "more", "…"}

// ClassOf returns the class of a reason.
func ClassOf(reason string, nodes []string) Class {
	var c Class
	if keys := namedKeys(reason); len(keys) > 0 {
		c.Key = keys[0]
	}
	// Use the first clause that has any fixed words. The later clauses only give examples.
	for clause := range strings.SplitSeq(reason, ": ") {
		c.Wording = fixedWords(clause, nodes)
		if c.Wording != "" {
			break
		}
	}
	return c
}

// matches reports whether a reason belongs to the class.
func (c Class) matches(reason string, nodes []string) bool {
	return ClassOf(reason, nodes).Wording == c.Wording &&
		(c.Key == "" || slices.Contains(namedKeys(reason), c.Key))
}

// fixedWords returns a clause without the parts that vary between runs, which are numbers, node
// names, filler words and text in parentheses.
func fixedWords(clause string, nodes []string) string {
	var words []string
	depth := 0
	for _, word := range strings.Fields(clause) {
		inParentheses := depth > 0 || word[0] == '('
		depth += strings.Count(word, "(") - strings.Count(word, ")")
		word = trimPunctuation(word)
		// A word with a digit is a varying value, unless it names an anomaly such as G1a.
		isNumeric := strings.ContainsAny(word, "0123456789") && !strings.HasPrefix(word, "G")
		isNode := slices.Contains(nodes, strings.TrimSuffix(word, "'s"))
		if !inParentheses && !isNumeric && !isNode && !slices.Contains(fillerWords, word) {
			words = append(words, word)
		}
	}
	return strings.Join(words, " ")
}

// namedKeys returns the keys and accounts that a reason mentions, in order.
func namedKeys(reason string) (keys []string) {
	words := strings.Fields(reason)
	for i, word := range words {
		if i > 0 && slices.Contains(keyPrefixes, words[i-1]) {
			keys = append(keys, words[i-1]+" "+trimPunctuation(word))
		}
	}
	return keys
}

func trimPunctuation(word string) string { return strings.Trim(word, ".,:;()") }
