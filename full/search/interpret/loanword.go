package interpret

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// Korean has no letters for many foreign sounds, so people spell the same loanword in several
// ways. This file generates the spellings that a word could have. Most of them do not exist, so
// the caller checks them against the vocabulary.

// Only words within these lengths are respelled. Respelling a single syllable would produce an
// unrelated word, such as 게 (crab) for 개 (dog).
const (
	minLoanwordSyllables = 2
	maxLoanwordSyllables = 8
)

// These are the initial and final consonants of a syllable, in Unicode's order. An open syllable
// has no final consonant. The placeholder noFinal ('_') represents the missing consonant.
var (
	initials = []rune("ㄱㄲㄴㄷㄸㄹㅁㅂㅃㅅㅆㅇㅈㅉㅊㅋㅌㅍㅎ")
	finals   = []rune("_ㄱㄲㄳㄴㄵㄶㄷㄹㄺㄻㄼㄽㄾㄿㅀㅁㅂㅄㅅㅆㅇㅈㅊㅋㅌㅍㅎ")
)

const (
	noFinal    = '_'
	vowelCount = 21
)

type syllable struct{ initial, vowel, final rune }

// spelling is a word of Hangul syllables.
type spelling []syllable

// decompose splits a word into its syllables' letters. It returns nil if the word has a character
// that is not a Hangul syllable.
func decompose(word string) spelling {
	var s spelling
	for _, r := range word {
		if r < '가' || r > '힣' {
			return nil
		}
		n := int(r - '가')
		s = append(s, syllable{
			initial: initials[n/len(finals)/vowelCount],
			vowel:   'ㅏ' + rune(n/len(finals)%vowelCount),
			final:   finals[n%len(finals)],
		})
	}
	return s
}

func (s spelling) String() string {
	word := make([]byte, 0, 3*maxLoanwordSyllables)
	for _, c := range s {
		open := slices.Index(initials, c.initial)*vowelCount + int(c.vowel-'ㅏ')
		word = utf8.AppendRune(word, '가'+rune(open*len(finals)+slices.Index(finals, c.final)))
	}
	return string(word)
}

func (s spelling) letters() int {
	n := 2 * len(s)
	for _, c := range s {
		if c.final != noFinal {
			n++
		}
	}
	return n
}

// replace returns a copy of s in which s[i:i+n] is replaced with the given syllables.
func (s spelling) replace(i, n int, with ...syllable) spelling {
	return slices.Concat(s[:i], with, s[i+n:])
}

func oneOf(letters string, letter rune) bool { return strings.ContainsRune(letters, letter) }

// looksForeign reports whether a word has a syllable that is typical of loanwords and rare in other
// Korean nouns. Other words are not respelled, so a search for 모래 (sand) does not find 모레 (the day
// after tomorrow).
func (s spelling) looksForeign() bool {
	return s[0].initial == 'ㄹ' || slices.ContainsFunc(s, func(c syllable) bool {
		open := c.final == noFinal
		switch {
		case c.initial == 'ㅋ':
			return true
		case c.vowel == 'ㅡ':
			return open && oneOf("ㄱㄷㅂㅅㅈㅊㅌㅍ", c.initial)
		case oneOf("ㅌㅍ", c.initial):
			return oneOf("ㅓㅔㅣ", c.vowel)
		case oneOf("ㅅㅈㅊ", c.initial) && oneOf("ㅑㅛㅠㅞ", c.vowel):
			return true
		case oneOf("ㅅㅈ", c.initial) && c.vowel == 'ㅕ':
			return c.final == 'ㄴ'
		case c.vowel == 'ㅔ':
			return len(s) > 2 && (oneOf("ㄹㅁㅂㅎ", c.initial) || oneOf("ㄱㄴㄹㅁㅂㅅ", c.final))
		}
		return false
	})
}

// A vowelRule lets the vowels a and b replace each other, in a syllable that has one of the listed
// initials and one of the listed finals. An empty list allows any consonant.
type vowelRule struct {
	a, b       rune
	initials   string
	finals     string
	onlyFirst  bool // applies only to the first syllable
	notFirst   bool // does not apply to the first syllable, which usually has the stress
	minLetters int  // a shorter word would turn into an unrelated word
}

var vowelRules = []vowelRule{
	// These are pronounced the same.
	{a: 'ㅐ', b: 'ㅔ'},                 // 캐리어, 케리어
	{a: 'ㅏ', b: 'ㅑ', initials: "ㅈㅊ"}, // 자켓, 쟈켓
	{a: 'ㅓ', b: 'ㅕ', initials: "ㅈㅊ"}, // 텔레비전, 텔레비젼
	{a: 'ㅗ', b: 'ㅛ', initials: "ㅈㅊ"}, // 초코, 쵸코
	{a: 'ㅜ', b: 'ㅠ', initials: "ㅈㅊ"}, // 주스, 쥬스

	// These represent the same English sound.
	{a: 'ㅗ', b: 'ㅛ', initials: "ㅅ", finals: "_", onlyFirst: true},  // 소파, 쇼파
	{a: 'ㅠ', b: 'ㅜ', initials: "ㅅ", finals: "_", onlyFirst: true},  // 슈트, 수트
	{a: 'ㅣ', b: 'ㅟ', initials: "ㅅ", notFirst: true},                // 브러시, 브러쉬
	{a: 'ㅖ', b: 'ㅞ', initials: "ㅅ"},                                // 셰이크, 쉐이크
	{a: 'ㅛ', b: 'ㅑ', initials: "ㅅ", finals: "ㅂ"},                   // 워크숍, 워크샵
	{a: 'ㅣ', b: 'ㅔ', finals: "ㅅ", notFirst: true},                  // 초콜릿, 초콜렛
	{a: 'ㅣ', b: 'ㅔ', initials: "ㅅ", notFirst: true, minLetters: 6}, // 메시지, 메세지
	{a: 'ㅓ', b: 'ㅗ', initials: "ㅋ", finals: "ㄴㅁ"},                  // 리모컨, 리모콘
	{a: 'ㅓ', b: 'ㅏ', notFirst: true, minLetters: 5},                // 디지털, 디지탈
	{a: 'ㅐ', b: 'ㅏ', finals: "_", minLetters: 5},                   // 재킷, 자켓
	{a: 'ㅐ', b: 'ㅏ', finals: "ㄱㄴㄹㅁ", minLetters: 8},                // 앨리게이터, 알리게이터
}

func (r *vowelRule) applies(s spelling, i int) bool {
	return (s[i].vowel == r.a || s[i].vowel == r.b) &&
		(r.initials == "" || oneOf(r.initials, s[i].initial)) &&
		(r.finals == "" || oneOf(r.finals, s[i].final)) &&
		(i == 0 || !r.onlyFirst) &&
		(i > 0 || !r.notFirst) &&
		s.letters() >= r.minLetters
}

// changeVowel appends the spellings that have another vowel in syllable i.
func changeVowel(all []spelling, s spelling, i int) []spelling {
	for k := range vowelRules {
		rule := &vowelRules[k]
		if !rule.applies(s, i) {
			continue
		}
		changed := s[i]
		changed.vowel = rule.a
		if s[i].vowel == rule.a {
			changed.vowel = rule.b
		}
		all = append(all, s.replace(i, 1, changed))
	}
	return all
}

// changeConsonant appends the spelling that represents an s or f sound in syllable i differently:
// 선글라스 and 썬글라스, 프라이팬 and 후라이팬, or 파운데이션 and 화운데이션.
func changeConsonant(all []spelling, s spelling, i int) []spelling {
	swap := func(initialA, vowelA, initialB, vowelB rune) {
		a, b := syllable{initialA, vowelA, s[i].final}, syllable{initialB, vowelB, s[i].final}
		switch s[i] {
		case a:
			all = append(all, s.replace(i, 1, b))
		case b:
			all = append(all, s.replace(i, 1, a))
		}
	}
	if i == 0 {
		swap('ㅅ', s[i].vowel, 'ㅆ', s[i].vowel)
	}
	if i+2 < len(s) && s[i+1].initial == 'ㄹ' && s[i].final == noFinal {
		swap('ㅍ', 'ㅡ', 'ㅎ', 'ㅜ')
	}
	if i == 0 && s.letters() > 6 { // 화이트 (white) is not 파이트 (fight)
		swap('ㅍ', 'ㅏ', 'ㅎ', 'ㅘ')
		swap('ㅍ', 'ㅣ', 'ㅎ', 'ㅟ')
	}
	return all
}

// stops lists the two ways to write the last consonant of a loanword: as the final consonant of the
// last syllable, or as the initial consonant of an extra syllable.
var stops = []struct{ final, initial rune }{
	{'ㄱ', 'ㅋ'}, {'ㅅ', 'ㅌ'}, {'ㅅ', 'ㅊ'}, {'ㅂ', 'ㅍ'}, {'ㅍ', 'ㅍ'},
}

// changeEnding appends the spellings that represent a final k, t, ts or p sound differently: 케익 and
// 케이크, 로봇 and 로보트, 도넛 and 도너츠, or 테잎 and 테이프.
func changeEnding(all []spelling, s spelling) []spelling {
	i := len(s) - 1
	for _, stop := range stops {
		separate := syllable{stop.initial, 'ㅡ', noFinal}
		switch {
		case s[i].final == stop.final:
			open := syllable{s[i].initial, s[i].vowel, noFinal}
			all = append(all, s.replace(i, 1, open, separate))
		case s[i] == separate && s[i-1].final == noFinal && len(s) > minLoanwordSyllables:
			closed := syllable{s[i-1].initial, s[i-1].vowel, stop.final}
			all = append(all, s.replace(i-1, 2, closed))
		}
	}
	return all
}

// changeDoubling appends the spelling that adds or removes a final consonant in syllable i. It does
// so only if that consonant repeats the first sound of the next syllable: 세트 and 셋트, 러닝 and 런닝, or
// 초코렛 and 초콜렛.
func changeDoubling(all []spelling, s spelling, i int) []spelling {
	open := syllable{s[i].initial, s[i].vowel, noFinal}
	doubled := open
	switch next := s[i+1].initial; {
	case next == 'ㅌ' && s[i].vowel != 'ㅡ':
		doubled.final = 'ㅅ'
	case next == 'ㄴ':
		doubled.final = 'ㄴ'
	case next == 'ㄹ' && s.replace(i, 1, open).letters() > 6:
		// In shorter words, this is the difference between r and l: 브러시 (brush), 블러시 (blush).
		doubled.final = 'ㄹ'
	default:
		return all
	}
	switch s[i] {
	case open:
		return append(all, s.replace(i, 1, doubled))
	case doubled:
		return append(all, s.replace(i, 1, open))
	}
	return all
}

// changesAt appends the spellings that differ from s by one rule at syllable i.
func (s spelling) changesAt(all []spelling, i int) []spelling {
	all = changeVowel(all, s, i)
	all = changeConsonant(all, s, i)
	if i == len(s)-1 {
		return changeEnding(all, s)
	}
	return changeDoubling(all, s, i)
}

// possibleSpellings returns the spellings that differ from a word in one or two syllables. Those
// with one difference come first. Either the word or the new spelling must look like a loanword.
// Each syllable changes at most once, because two changes lead to unrelated words: 레인 (rain) would
// become 래인, and then 라인 (line).
func possibleSpellings(word string) []string {
	typed := decompose(word)
	if len(typed) < minLoanwordSyllables || len(typed) > maxLoanwordSyllables {
		return nil
	}
	foreign := typed.looksForeign()
	var oneChange, twoChanges []spelling
	for i := range typed {
		firstNew := len(oneChange)
		oneChange = typed.changesAt(oneChange, i)
		for _, changed := range oneChange[firstNew:] {
			for k := i + 1; foreign && k < len(typed); k++ {
				twoChanges = changed.changesAt(twoChanges, k)
			}
		}
	}
	var words []string
	for _, candidate := range append(oneChange, twoChanges...) {
		if foreign || candidate.looksForeign() {
			words = append(words, candidate.String())
		}
	}
	return words
}
