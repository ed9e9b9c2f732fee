package segment

// NewLexicon returns the lexicon of a collection that another search engine has indexed. The map
// counts has the number of documents that contain each folded word.
func NewLexicon(counts map[string]int64, documents int64) *Lexicon {
	l := &Lexicon{dictionary: &dictionary{}, documents: documents}
	l.grow(2 * len(counts))
	for word, count := range counts {
		l.add([]byte(word), count)
	}
	return l
}
