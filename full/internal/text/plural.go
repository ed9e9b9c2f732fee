package text

import (
	"regexp"
	"strings"
)

// A pluralRule replaces the ending of a singular with the ending of its plural.
type pluralRule struct {
	singular, plural string
	applies          *regexp.Regexp // matches the plain spelling of the singulars that follow the rule
}

// Character classes for the rules.
const (
	anyVowel     = `[aeiouyäöü]`
	anyConsonant = `[^aeiouyäöü]`
)

// pluralRules are the regular plurals of English, German, Spanish, French, Portuguese and Dutch.
// The language of a word is unknown, so every rule applies to every word. Each rule is therefore
// limited to singulars for which it rarely produces an unrelated word in another language.
var pluralRules = []pluralRule{
	// The comment on each rule lists examples of singulars that the rule covers.
	{"", "s", regexp.MustCompile(`(..[^s]|^` + anyConsonant + `[^aeiouys])$`)},
	// box, watch, tomato; pantalon, but not plan (planes)
	{"", "es", regexp.MustCompile(`(..[sxz]|..[cs]h|...o|....[djlnr])$`)},
	{"y", "ies", regexp.MustCompile(`.` + anyConsonant + `y$`)}, // battery
	{"f", "ves", regexp.MustCompile(`..[alr]f$`)},               // shelf
	{"fe", "ves", regexp.MustCompile(`(kn|w)ife$`)},             // knife
	{"z", "ces", regexp.MustCompile(`(...[aeio]|u)z$`)},         // lapiz, luz
	{"", "x", regexp.MustCompile(`.(eau|eu|ijou)$`)},            // bateau, jeu
	{"", "n", regexp.MustCompile(`...e[lr]?$`)},                 // Lampe, Gabel
	// Bett, Uhr, stoel
	{"", "en", regexp.MustCompile(`(...` + anyConsonant + `|.[hü]r|frau)$`)},
	// Tisch, Boot, Regal, but not plan (plane) or strip (stripe)
	{"", "e", regexp.MustCompile(`(..` + anyConsonant + `{2}|.` + anyVowel + `{2}` + anyConsonant +
		`|` + anyVowel + `.+` + anyVowel + anyConsonant + `|...h)$`)},
	// Only a few German nouns add er without an umlaut. A general rule would match flow and flower.
	{"", "er", regexp.MustCompile(`(^ei|bild|brett|feld|kind|kleid|licht|lied|schild)$`)},
}

// falsePlurals lists common words that look like a plural but are not. It maps each of them to the
// unrelated word that the rules would take for its singular.
var falsePlurals = map[string]string{"news": "new", "linen": "line", "suite": "suit"}

var umlauts = map[string]string{"a": "ä", "o": "ö", "u": "ü"}

// These expressions split a German noun into three groups: the letters before the vowel that gets
// an umlaut in the plural, that vowel, and the rest of the stem.
var (
	umlautSingular = regexp.MustCompile(`^(.*?` + anyConsonant + `)([aou])(u?` + anyConsonant + `+)$`)
	umlautPlural   = regexp.MustCompile(`^(.+)([äöü]|[aou]e)(u?` + anyConsonant + `+)er?$`)
)

// plurals returns the possible plurals of a plain spelling. Most of them are not real words, and
// match nothing.
func plurals(word string) []variant {
	var all []variant
	for _, rule := range pluralRules {
		stem, ok := strings.CutSuffix(word, rule.singular)
		if ok && rule.applies.MatchString(word) && falsePlurals[stem+rule.plural] != word {
			all = append(all, variant{letters: []rune(stem + rule.plural)})
		}
	}
	if m := umlautSingular.FindStringSubmatch(word); m != nil { // Stuhl, Fahrrad, Haus
		stem := m[1] + umlauts[m[2]] + m[3]
		all = append(all, variant{letters: []rune(stem + "e"), needsUmlaut: true})
		all = append(all, variant{letters: []rune(stem + "er"), needsUmlaut: true})
	}
	return all
}

// singulars returns the possible singulars of a word, in plain spelling.
func singulars(word string) []string {
	var all []string
	for _, rule := range pluralRules {
		stem, ok := strings.CutSuffix(word, rule.plural)
		singular := stem + rule.singular
		if ok && rule.applies.MatchString(singular) && falsePlurals[word] != singular {
			all = append(all, singular)
		}
	}
	if m := umlautPlural.FindStringSubmatch(word); m != nil {
		all = append(all, m[1]+string(withoutUmlaut([]rune(m[2])[0]))+m[3])
	}
	return all
}
