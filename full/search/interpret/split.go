package interpret

import (
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"dongne/full/internal/text"
)

const (
	maxJoinedRunes = 20 // a longer word is not split
	minPieceRunes  = 2  // single characters occur in too many words
	maxPhrases     = 8  // for one joined word
	maxRarity      = 10 // a one-character piece may be this many times rarer than the joined word
)

// likelyPieces splits a joined word into separate words, or returns nil. A single character is
// accepted as a piece only if it is often used as a word, as in "골프 채".
func (r *rewriter) likelyPieces(word string) []string {
	joined := r.frequency(word, text.Parts)
	short := utf8.RuneCountInString(word) <= minPieceRunes
	pieces, _ := r.split(word, 1, func(piece string) int64 {
		count := r.wordFrequency(piece)
		if utf8.RuneCountInString(piece) < minPieceRunes && (short || count*maxRarity < joined) {
			return 0
		}
		return count
	})
	return pieces
}

// spaced returns a query for the pieces of a joined Korean word in any order, or "" if it has none.
// It splits the pieces too, because sellers also join those: 갤럭시노트5골드 is 갤럭시노트5 and 골드.
func (r *rewriter) spaced(word string) string {
	hasHangul := strings.ContainsFunc(word, func(c rune) bool { return isHangul(string(c)) })
	if !hasHangul || r.Synonyms[word] != nil {
		return ""
	}
	pieces := r.likelyPieces(word)
	if len(pieces) == utf8.RuneCountInString(word) { // single syllables occur together by chance
		return ""
	}
	for i, piece := range pieces {
		alternatives := r.equivalents(piece)
		if smaller := r.spaced(piece); smaller != "" {
			alternatives = append(alternatives, smaller)
		}
		pieces[i] = anyOf(piece, alternatives)
	}
	return strings.Join(pieces, " ")
}

// phrases returns the pieces of a joined word as quoted phrases. The phrases can use synonyms, such
// as "nintendo switch" for 닌텐도스위치.
func (r *rewriter) phrases(word string) []string {
	pieces := r.likelyPieces(word)
	if pieces == nil {
		return nil
	}

	phrases := []string{""}
	for _, piece := range pieces {
		var longer []string
		for _, start := range phrases {
			for _, form := range r.Synonyms.including(piece) {
				if r.frequency(form, text.Whole) > 0 {
					longer = append(longer, strings.TrimSpace(start+" "+form))
				}
			}
		}
		phrases = longer[:min(len(longer), maxPhrases)]
	}
	for i, phrase := range phrases {
		phrases[i] = `"` + phrase + `"`
	}
	return phrases
}

// wordFrequency returns the number of listings that contain exactly the given word. If one of its
// synonyms is in more listings, it returns that number instead.
func (r *rewriter) wordFrequency(word string) int64 {
	highest := r.frequency(word, text.Whole)
	for _, synonym := range r.Synonyms[word] {
		highest = max(highest, r.frequency(synonym, text.Whole))
	}
	return highest
}

// splitOffKnown cuts a Korean word in two so that at least one piece is known, which means that it
// occurs in listings. It prefers the longest known piece, and returns nil if there is none.
//
// A known piece of only two syllables must occur as a complete word, and must be the last piece,
// because a Korean compound ends with its main noun. For example, 아이스크림 (ice cream) is not about an
// 아이 (child).
func (r *rewriter) splitOffKnown(word string) []string {
	runes := []rune(word)
	if decompose(word) == nil || len(runes) > maxJoinedRunes {
		return nil
	}
	for n := len(runes) - minPieceRunes; n >= minPieceRunes; n-- {
		known := func(piece string) bool {
			return r.wordFrequency(piece) > 0 || n > minPieceRunes && r.frequency(piece, text.Parts) > 0
		}
		cut := len(runes) - n
		if known(string(runes[cut:])) {
			return []string{string(runes[:cut]), string(runes[cut:])}
		}
		if n > minPieceRunes && known(string(runes[:n])) {
			return []string{string(runes[:n]), string(runes[n:])}
		}
	}
	return nil
}

// split returns the likeliest way to cut a word into two or more pieces of at least minRunes
// characters. It also returns the frequency of the rarest piece. It returns nil if every possible
// split has a piece with a frequency of 0. The method is from Norvig, "Natural Language Corpus
// Data" (2009).
func (r *rewriter) split(
	word string, minRunes int, frequency func(piece string) int64,
) (pieces []string, rarest int64) {
	runes := []rune(word)
	if len(runes) > maxJoinedRunes {
		return nil, 0
	}
	// best[n] is the likeliest split of the first n characters.
	best := make([]struct {
		pieces []string
		cost   float64
		rarest int64
	}, len(runes)+1)
	best[0].rarest = math.MaxInt64
	for end := 1; end <= len(runes); end++ {
		best[end].cost = math.Inf(1)
		for start := 0; start <= end-minRunes; start++ {
			if math.IsInf(best[start].cost, 1) || end-start == len(runes) {
				continue
			}
			piece := string(runes[start:end])
			count := frequency(piece)
			cost := best[start].cost + math.Log(float64(r.Words.Documents())/float64(count))
			if cost < best[end].cost {
				best[end].pieces = append(slices.Clip(best[start].pieces), piece)
				best[end].cost = cost
				best[end].rarest = min(best[start].rarest, count)
			}
		}
	}
	return best[len(runes)].pieces, best[len(runes)].rarest
}
