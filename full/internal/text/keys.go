package text

import (
	"slices"
	"unicode/utf8"
)

// A dictionary lists each word under several keys, which are hashes of small parts of the word. The
// keys let the dictionary find the candidates for a Pattern without testing every word. The
// constants below are the kinds of keys. Keys exist only in memory, so they can change between
// releases.
const (
	pairKey          uint32 = iota // two adjacent characters; the first is 0 at the start of a word
	initialsKey                    // the initial consonants of two adjacent syllables
	firstSyllableKey               // the first syllable of a word, without its final consonant
	characterKey                   // one character
	firstHalfKey                   // the first half of a word's letters, and the number of letters
	secondHalfKey                  // the second half, and the number of letters
)

// hash returns the key for two values of the given kind. The multipliers are odd constants that mix
// the bits.
func hash(kind, a, b uint32) uint32 {
	h := (uint64(kind)<<58 ^ uint64(a)<<26 ^ uint64(b)) * 0x9e3779b97f4a7c15
	h = (h ^ h>>32) * 0xd6e8feb86659fd93
	return uint32(h >> 32)
}

func hashPair(a, b rune) uint32   { return hash(pairKey, uint32(a), uint32(b)) }
func hashCharacter(r rune) uint32 { return hash(characterKey, 0, uint32(r)) }

// AppendKeys appends the keys under which a dictionary lists a folded word. Keys may repeat.
func AppendKeys(keys []uint32, word []byte) []uint32 {
	previous := rune(0)
	needsSkeleton := false // whether the function skeleton might change the word
	for at := 0; at < len(word); {
		r, n := utf8.DecodeRune(word[at:])
		at += n
		keys = append(keys, hashPair(previous, r), hashCharacter(r))
		if a, b := initialConsonant(previous), initialConsonant(r); a != 0 && b != 0 {
			keys = append(keys, hash(initialsKey, uint32(a), uint32(b)))
		} else if previous == 0 && isSyllable(r) {
			keys = append(keys, hash(firstSyllableKey, 0, uint32(r-(r-firstSyllable)%finals)))
		}
		isOtherNonASCII := n > 1 && !isSyllable(r)
		if isOtherNonASCII || r == 'e' && takesUmlaut(previous) {
			needsSkeleton = true
		}
		previous = r
	}
	if needsSkeleton {
		keys = appendSkeletonKeys(keys, word)
	}
	var buf [3 * MaxWordRunes]rune
	if letters := appendTypoLetters(buf[:0], stem(word)); len(letters) >= minTypoLetters {
		keys = append(keys, hashFirstHalf(letters, len(letters)), hashSecondHalf(letters, len(letters)))
	}
	return keys
}

// appendSkeletonKeys appends the keys of the word's skeleton, which is the same for all spellings
// of the word. They let a pattern find the word in any spelling.
func appendSkeletonKeys(keys []uint32, word []byte) []uint32 {
	var buf [maxPlainRunes]rune
	plain := appendPlain(buf[:0], word)
	// The skeleton might drop every e, but a search for e must find the word.
	if slices.Contains(plain, 'e') {
		keys = append(keys, hashCharacter('e'))
	}
	previous := rune(0)
	for _, r := range skeleton(plain) {
		keys = append(keys, hashPair(previous, r), hashCharacter(r))
		previous = r
	}
	return keys
}

// Keys returns alternative sets of keys. If the pattern matches a word, then at least one of the
// sets is entirely contained in the result of AppendKeys for that word. A nil result means that any
// word might match. The caller must not modify the result.
func (p *Pattern) Keys() [][]uint32 { return p.keys }

// variantKeys returns keys that are shared by all words that contain one of the variants.
func variantKeys(variants []variant, prefix bool) []uint32 {
	shared := skeleton(slices.Clone(variants[0].letters))
	for _, v := range variants[1:] {
		other := skeleton(slices.Clone(v.letters))
		n := 0
		for n < min(len(shared), len(other)) && shared[n] == other[n] {
			n++
		}
		shared = shared[:n]
	}
	if prefix {
		shared = slices.Insert(shared, 0, 0) // the character 0 marks the start of a word
	}
	// A skeleton drops an e after a, o or u. A part that starts with e can therefore lose that
	// letter in a compound: "eimer" is not in "bauimer", the skeleton of Baueimer.
	for len(shared) > 1 && shared[0] == 'e' {
		shared = shared[1:]
	}
	if len(shared) == 1 {
		return []uint32{hashCharacter(shared[0])}
	}
	var keys []uint32
	for i := 1; i < len(shared); i++ {
		keys = append(keys, hashPair(shared[i-1], shared[i]))
	}
	return keys
}

// keys returns alternative sets of keys for the form, as described at Pattern.Keys.
func (f form) keys(prefix bool) [][]uint32 {
	if prefix && len(f) == 1 && !f.exact() {
		return f[0].firstSyllableKeys()
	}
	var keys []uint32
	previous := element{}
	for i, e := range f {
		if i > 0 || prefix {
			if previous.exact() && e.exact() {
				keys = append(keys, hashPair(previous.first, e.first))
			} else if a, b := initialConsonant(previous.first), initialConsonant(e.first); a != 0 && b != 0 {
				keys = append(keys, hash(initialsKey, uint32(a), uint32(b)))
			}
		}
		previous = e
	}
	for _, e := range f {
		if e.exact() && (len(keys) == 0 || !f.exact()) {
			keys = append(keys, hashCharacter(e.first))
		}
	}
	return [][]uint32{keys}
}

// firstSyllableKeys returns one set of keys for each way in which a word can start with a character
// that e matches.
func (e element) firstSyllableKeys() [][]uint32 {
	keys := [][]uint32{{hashPair(0, e.extra)}}
	for r := e.first - (e.first-firstSyllable)%finals; r <= e.last; r += finals {
		keys = append(keys, []uint32{hash(firstSyllableKey, 0, uint32(r))})
	}
	return keys
}

// hashFirstHalf returns the key for the first half of a word of n letters. It takes that half from
// the start of the given letters, whose length can differ from n.
func hashFirstHalf(letters []rune, n int) uint32 { return hashHalf(firstHalfKey, n, letters[:n/2]) }

// hashSecondHalf returns the key for the second half of a word of n letters. It takes that half
// from the end of the given letters, whose length can differ from n.
func hashSecondHalf(letters []rune, n int) uint32 {
	return hashHalf(secondHalfKey, n, letters[len(letters)-(n-n/2):])
}

func hashHalf(kind uint32, n int, letters []rune) uint32 {
	h := uint32(n)
	for _, r := range letters {
		h = hash(kind, h, uint32(r))
	}
	return h
}

// typoKeys returns sets of keys that find all words within one edit of the given letters. One edit
// leaves either the first or the second half of a word unchanged, and changes its length by at most
// one. The exception is a swap of the two letters in the middle, which gets its own set.
func typoKeys(letters []rune) [][]uint32 {
	var keys [][]uint32
	for n := max(len(letters)-1, minTypoLetters); n <= len(letters)+1; n++ {
		keys = append(keys, []uint32{hashFirstHalf(letters, n)}, []uint32{hashSecondHalf(letters, n)})
	}
	i := len(letters) / 2
	swapped := slices.Clone(letters)
	swapped[i-1], swapped[i] = swapped[i], swapped[i-1]
	return append(keys, []uint32{hashFirstHalf(swapped, len(letters)), hashSecondHalf(swapped, len(letters))})
}
