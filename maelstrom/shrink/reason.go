package shrink

import (
	"slices"
	"strings"
)

// A Class is what stays the same of a reason while a run gets smaller.
type Class struct {
	Words string // without nodes, times, values and examples
	Key   string // "key 3", "account 1"; "" if it names none: what happened to one is not what happened to another
}

// keyPrefixes are words before a name that is a Class's Key.
var keyPrefixes = []string{"key", "account"}

// fillerWords are words that come and go with what they stand beside.
var fillerWords = []string{"", "s", "at", "and", "more", "…"}

// ClassOf returns the class of a reason.
func ClassOf(reason string, nodes []string) Class {
	var c Class
	if keys := namedKeys(reason); len(keys) > 0 {
		c.Key = keys[0]
	}
	for clause := range strings.SplitSeq(reason, ": ") { // the first that says something: others are examples
		if c.Words = fixedWords(clause, nodes); c.Words != "" {
			break
		}
	}
	return c
}

// matches says whether a reason is of the class.
func (c Class) matches(reason string, nodes []string) bool {
	return ClassOf(reason, nodes).Words == c.Words && (c.Key == "" || slices.Contains(namedKeys(reason), c.Key))
}

func fixedWords(clause string, nodes []string) string {
	var words []string
	depth := 0
	for _, word := range strings.Fields(clause) {
		inParentheses := depth > 0 || word[0] == '('
		depth += strings.Count(word, "(") - strings.Count(word, ")")
		word = trimPunctuation(word)
		varies := strings.ContainsAny(word, "0123456789") && !strings.HasPrefix(word, "G") || // as in G1a, an anomaly
			slices.Contains(nodes, strings.TrimSuffix(word, "'s")) || slices.Contains(fillerWords, word)
		if !inParentheses && !varies {
			words = append(words, word)
		}
	}
	return strings.Join(words, " ")
}

// namedKeys returns the keys and accounts that a reason names, in its order.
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
