package rank

import (
	"slices"

	"dongne/full/internal/text"
	"dongne/full/search/query"
)

// Part is the contribution of one query word, or of the age or price, to a listing's score.
type Part struct {
	Word      string `json:"word"`
	Frequency int64  `json:"frequency"` // the number of matching listings in the entire collection
	// Title is the weight of the best match in the title. It is 1 for the word itself, and less for
	// a word that contains or resembles it.
	Title      float64 `json:"title"`
	Body       float64 `json:"body"` // the sum of the weights of all matches in the body
	Score      float64 `json:"score"`
	Adjustment string  `json:"besides,omitempty"` // "age" or "price" if this part is not for a word
}

// Document has the parts of a listing that its score depends on.
type Document struct {
	Title, Body    string
	Created, Price int64 // Created is in Unix ms; Price is -1 if there is none
}

// Explain scores a listing without an index. It returns whether the listing matches the query, its
// fixed-point score (see Unit), and the parts of that score.
func (r *Scorer) Explain(q *query.Query, d Document) (matches bool, score int64, parts []Part) {
	e := explainer{Scorer: r, folded: d.fold()}
	e.words = [Fields][][]byte{splitWords(e.folded[Title]), splitWords(e.folded[Body])}
	if q.Root == nil {
		return true, 0, nil
	}
	matches, score = e.scoreNode(q.Root)
	if r.now == 0 {
		return matches, score, e.parts
	}
	age, price := r.ageBonus(score, d.Created), -r.pricePenalty(score, d.Price)
	adjustments := []Part{
		{Adjustment: "age", Score: float64(age) / Unit},
		{Adjustment: "price", Score: float64(price) / Unit},
	}
	for _, p := range adjustments {
		if p.Score != 0 {
			e.parts = append(e.parts, p)
		}
	}
	return matches, score + age + price, e.parts
}

// Matcher returns a function that reports whether a listing matches a query, without scoring it.
func Matcher(d Document) func(*query.Query) bool {
	e := explainer{folded: d.fold()}
	return func(q *query.Query) bool { return q.Root == nil || e.matches(q.Root) }
}

type explainer struct {
	*Scorer
	folded [][]byte // by field
	words  [Fields][][]byte
	parts  []Part
}

func (d Document) fold() [][]byte {
	return [][]byte{Title: text.Fold(nil, d.Title), Body: text.Fold(nil, d.Body)}
}

func splitWords(folded []byte) (words [][]byte) {
	for start, end := text.Next(folded, 0); start < len(folded); start, end = text.Next(folded, end) {
		words = append(words, folded[start:end])
	}
	return words[:min(len(words), MaxLength)]
}

func (e *explainer) matches(n *query.Node) bool {
	switch n.Op {
	case query.Match:
		return slices.ContainsFunc(e.folded, n.Leaf.MatchesText)
	case query.Not:
		return !e.matches(n.Children[0])
	case query.Or:
		return slices.ContainsFunc(n.Children, e.matches)
	}
	return !slices.ContainsFunc(n.Children, func(child *query.Node) bool { return !e.matches(child) })
}

// scoreNode scores a subtree. It appends to e.parts only if the subtree matches.
func (e *explainer) scoreNode(n *query.Node) (matches bool, score int64) {
	switch n.Op {
	case query.Match:
		return e.scoreLeaf(n.Leaf)
	case query.Not:
		partCount := len(e.parts)
		matches, _ := e.scoreNode(n.Children[0])
		e.parts = e.parts[:partCount]
		return !matches, 0
	}
	partCount, found := len(e.parts), 0
	for _, child := range n.Children {
		if matches, childScore := e.scoreNode(child); matches {
			found++
			score += childScore
		}
	}
	matches = found == len(n.Children) || n.Op == query.Or && found > 0
	if !matches {
		e.parts = e.parts[:partCount]
	}
	return matches, score
}

func (e *explainer) scoreLeaf(l *query.Leaf) (bool, int64) {
	if len(l.Patterns) > 1 && !slices.ContainsFunc(e.folded, l.MatchesText) {
		return false, 0
	}
	score := int64(0)
	for i, p := range l.Patterns {
		eighths, lengths := [Fields]int{}, [Fields]int{}
		for f, words := range e.words {
			lengths[f] = len(words)
			counts := map[string]int{}
			for _, w := range words {
				counts[string(w)]++
				switch weight := p.Match(w).Eighths(); {
				case f == Title:
					eighths[f] = max(eighths[f], weight)
				case counts[string(w)] <= MaxOccurrences:
					eighths[f] = min(eighths[f]+weight, MaxEighths)
				}
			}
		}
		if eighths == [Fields]int{} {
			return false, 0
		}
		patternScore := e.PatternScore(l.First+i, eighths, lengths)
		score += patternScore
		e.parts = append(e.parts, Part{
			Word:      p.Word,
			Frequency: e.frequencies[l.First+i],
			Title:     float64(eighths[Title]) / 8,
			Body:      float64(eighths[Body]) / 8,
			Score:     float64(patternScore) / Unit,
		})
	}
	return true, score
}
