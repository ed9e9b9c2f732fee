package interpret

import (
	"math"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"dongne/full/internal/text"
	"dongne/full/search/query"
)

// This file has the steps that the package comment lists. Each step after the first reports whether
// it changed the query. Its parameter hasHits is true if the previous query had hits.

const (
	maxCorrections = 2 // the number of words that are tried for a misspelled word
	maxParts       = 5 // a longer query does not allow missing words
	// A word that listings contain, such as dust, may still be unfinished if its completions are
	// this many times more frequent.
	completionRatio = 10
)

// addEquivalents adds the bare noun as an alternative for a word that ends in a particle. In a
// plain query, it also adds synonyms, other spellings, and the phrases that a joined word consists
// of.
func (r *rewriter) addEquivalents() {
	r.respellJoined(r.typed.Parsed.Root)
	for i, word := range r.words {
		if r.hasParticle(word) {
			word = text.Bare(word)
			r.add(i, word)
		}
		if !r.typed.Parsed.Plain() {
			continue
		}
		equivalents, phrases := r.equivalents(word), r.phrases(word)
		r.add(i, equivalents...)
		r.add(i, phrases...)
		if r.Synonyms[word] != nil || r.frequency(word, text.Parts) > 0 {
			continue
		}
		// The word is unknown, so the user left out a space or used a spelling that no seller did.
		if phrases != nil {
			pieces, _ := r.split(word, minPieceRunes, r.wordFrequency)
			r.addPieces(i, pieces)
		} else if equivalents != nil {
			r.corrected = true
		}
	}
}

// hasParticle reports whether a word is a noun followed by a particle. It assumes so if both of
// these conditions hold:
//
//   - Listings mostly have the noun in other forms than this word.
//   - No listing has another particle after this word.
//
// For example, 고양이 (cat) occurs as 고양이를, so it is not 고양 (a city) with the particle 이.
func (r *rewriter) hasParticle(word string) bool {
	noun := text.Bare(word)
	if noun == word {
		return false
	}
	exact := r.frequency(word, text.Whole)
	return r.nounFrequency(word) == exact && r.nounFrequency(noun) > 2*exact
}

// nounFrequency counts the listings that have the noun either alone or with a common particle.
func (r *rewriter) nounFrequency(noun string) int64 {
	var sum int64
	for _, particle := range []string{"", "이", "가", "은", "는", "을", "를"} {
		sum += r.frequency(noun+particle, text.Whole)
	}
	return sum
}

// addOtherLayout handles words that no listing contains, which may have been typed in the wrong
// keyboard layout. It adds the word that the same keys produce in the other layout, Korean or
// English, if listings contain that word.
func (r *rewriter) addOtherLayout(hasHits bool) bool {
	added := false
	for i, word := range r.words {
		if r.frequency(word, text.Parts) > 0 {
			continue
		}
		// Shift selects a different Korean letter, so try the typed case first. Then try lower
		// case, because phones capitalize the first letter automatically.
		candidates := []string{
			text.InHangul(r.originalCase(word)),
			text.InHangul(word),
			strings.ToLower(text.InLatin(word)),
		}
		for _, candidate := range candidates {
			forms := r.formsInUse(candidate)
			if candidate != word && len(forms) > 0 {
				r.add(i, forms...)
				added = true
				break
			}
		}
	}
	if added && !hasHits {
		r.corrected = true
	}
	return added
}

// originalCase takes a folded word of the query, and returns it in the case that the user typed.
func (r *rewriter) originalCase(word string) string {
	typed := r.typed.Text
	for start, end := text.Next(typed, 0); start < len(typed); start, end = text.Next(typed, end) {
		if strings.EqualFold(typed[start:end], word) {
			return typed[start:end]
		}
	}
	return word
}

// formsInUse returns the ways to write a word that occur in listings. A Latin word or a single
// syllable must occur as a whole word, because it is a substring of too many unrelated words.
func (r *rewriter) formsInUse(word string) []string {
	var forms []string
	for _, form := range r.Synonyms.including(word) {
		mode := text.Parts
		if !isHangul(form) || utf8.RuneCountInString(form) < minPieceRunes {
			mode = text.Whole
		}
		if r.frequency(form, mode) > 0 {
			forms = append(forms, form)
		}
	}
	return append(forms, r.phrases(word)...)
}

// addSplits adds the completions of an unfinished word (자전거 for 자저), or else the pieces of a joined
// word (접이식자전거). If there already are hits, each piece must be more frequent than the joined word.
// This prevents 아이패드 (iPad) from being split into 아이 (child) and 패드 (pad).
func (r *rewriter) addSplits(hasHits bool) bool {
	added := false
	for i, word := range r.words {
		frequency := r.frequency(word, text.Parts)
		canComplete := frequency == 0 || hasHits && !isHangul(word)
		if canComplete && r.frequency(word, text.Prefix) > completionRatio*frequency {
			r.add(i, word+"*")
			added = true
			continue
		}
		if r.pieces[i] != nil {
			continue
		}
		pieces, rarest := r.split(word, minPieceRunes, r.wordFrequency)
		if pieces == nil && frequency == 0 && !hasHits {
			pieces = r.splitOffKnown(word)
		}
		if pieces != nil && (!hasHits || rarest > frequency) {
			r.addPieces(i, pieces)
			added = true
		}
	}
	return added
}

// addPieces adds an alternative for the joined word of pattern i. The alternative matches a listing
// that has all of the pieces, in any order.
func (r *rewriter) addPieces(i int, pieces []string) {
	if pieces == nil {
		return
	}
	var all []string
	for _, piece := range pieces {
		all = append(all, anyOf(piece, r.equivalents(piece)))
	}
	r.add(i, strings.Join(all, " "))
	r.pieces[i] = pieces
}

// addSpaced lets each joined Korean word of a plain query match as if it had spaces.
func (r *rewriter) addSpaced(hasHits bool) bool {
	if !r.typed.Parsed.Plain() {
		return false
	}
	added := false
	for i, word := range r.words {
		spaced := r.spaced(word)
		if spaced != "" && !slices.Contains(r.alternatives[i], spaced) {
			r.add(i, spaced)
			added = true
		}
	}
	if added && !hasHits { // the corrections did not help
		r.corrected = false
	}
	return added
}

// addSimilar adds the words that differ from a typed word in one letter. It does so if the typed
// word is in no listing, or is much rarer than those words.
func (r *rewriter) addSimilar(hasHits bool) bool {
	added := false
	for i, word := range r.words {
		frequency := r.frequency(word, text.Parts)
		if hasHits && r.pieces[i] == nil {
			usual := r.usualSpellings(word)
			r.add(i, usual...)
			added = added || usual != nil
		}
		rare := r.typed.Parsed.Plain() && r.frequency(word, text.Similar) > 2*frequency
		if frequency > 0 && !rare {
			continue
		}
		r.add(i, word+query.FuzzySuffix)
		// Also add the likeliest corrections as words of their own, so that their synonyms and
		// compounds match too.
		for _, similar := range r.Words.Suggest(text.Compile(word, text.Similar), maxCorrections) {
			if similar.Value != word && similar.Count > frequency {
				r.add(i, r.Synonyms.including(similar.Value)...)
			}
		}
		added = true
	}
	if added && !hasHits {
		r.corrected = true
	}
	return added
}

// allowMissing lets a listing lack one of the words. If a query of two words already has hits,
// only the more frequent word may be missing, such as 팝니다 (for sale).
func (r *rewriter) allowMissing(hasHits bool) bool {
	if !r.typed.Parsed.Plain() {
		return false
	}
	// Split joined words, unless a corrected query has hits. In that case the word was misspelled,
	// and contains other words only by chance.
	splitJoined := !hasHits || !r.corrected
	parts := r.operands(splitJoined)
	if len(parts) > maxParts {
		parts = r.operands(false) // without splitting
	}
	if len(parts) < 2 || len(parts) > maxParts {
		return false
	}
	r.parts = parts
	if !hasHits { // the corrections did not help
		r.corrected = false
	}
	if hasHits && len(parts) == 2 {
		r.required = 1
		if r.partFrequency(parts[0]) < r.partFrequency(parts[1]) {
			r.required = 0
		}
	}
	return true
}

// operands returns the words of a plain query. If splitJoined is set, it returns the pieces of a
// joined word instead of the word. It never splits an indivisible word.
func (r *rewriter) operands(splitJoined bool) []Operand {
	words := r.typed.Parsed.Root.Children
	if r.typed.Parsed.Root.Op == query.Match {
		words = []*query.Node{r.typed.Parsed.Root}
	}
	replacements := r.replacements()
	var operands []Operand
	for _, word := range words {
		whole := Operand{Typed: word.String(), Any: word.Reworded(replacements)}
		pieces := r.pieces[word.Leaf.First]
		if !splitJoined || pieces == nil || r.isIndivisible(whole.Typed) {
			operands = append(operands, whole)
			continue
		}
		for _, piece := range pieces {
			// A listing that matches the joined word in any way lacks none of its pieces.
			alternatives := append(r.equivalents(piece), whole.Any)
			operands = append(operands, Operand{Typed: piece, Any: anyOf(piece, alternatives)})
		}
	}
	return operands
}

// isIndivisible reports whether a word is known to have a meaning of its own, which its pieces do
// not share: a carpet is not a pet. That is the case if the word has synonyms, or if it is not
// Korean and listings contain it. Korean sellers often leave out spaces, so a joined Korean word in
// a listing is no evidence of such a meaning.
func (r *rewriter) isIndivisible(word string) bool {
	return r.Synonyms[word] != nil || !isHangul(word) && r.frequency(word, text.Parts) > 0
}

// partFrequency returns the frequency of a part, or of its rarest word if it has several.
func (r *rewriter) partFrequency(part Operand) int64 {
	rarest := int64(math.MaxInt64)
	for word := range strings.FieldsFuncSeq(part.Typed, unicode.IsPunct) {
		rarest = min(rarest, r.frequency(word, text.Parts))
	}
	return rarest
}
