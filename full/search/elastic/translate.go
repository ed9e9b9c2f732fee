package elastic

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"dongne/full/internal/text"
	"dongne/full/search/interpret"
	"dongne/full/search/query"
	"dongne/full/search/rank"
	"dongne/full/search/segment"
)

const (
	// maxWordsPerClause is the default of the cluster's setting index.max_terms_count.
	maxWordsPerClause = 65_536
	// maxWordsPerQuery limits the size of a request to several megabytes.
	maxWordsPerQuery = 500_000
	// maxClauses is the default of the cluster's setting indices.query.bool.max_clause_count, minus
	// the number of clauses that a filter can need.
	maxClauses = 1024 - 2*query.MaxConditions
	// maxPhraseForms, divided by the number of typed words, limits the forms of a phrase's word, such
	// as 9인치 for 12.9. Each form needs a clause for each field, and guesses repeat the phrase.
	maxPhraseForms = 200

	// bodyShare is the fraction of the body's score that is added if the title matches too.
	bodyShare = 0.3

	// Package rank lowers its bonus for new listings once a week. The bonus is gone after ageSteps
	// weeks.
	ageSteps = 4
	week     = 7 * 24 * 60 * 60 * 1000 // in ms
)

// fieldNames are the names of the searchable text fields, indexed by package rank's field numbers.
var fieldNames = [rank.Fields]string{rank.Title: "search.title", rank.Body: "search.body"}

// translator converts a parsed query to the cluster's query language.
type translator struct {
	scorer *rank.Scorer
	// matches[i] holds the words that match pattern i, grouped by the weight of the match. The
	// weight is in eighths, as text.Class.Eighths returns it.
	matches []map[int][]string
	clauses int // the number of leaf clauses so far

	words    vocabulary
	maxForms int // for each word of a phrase
}

// translateQuery returns a clause that matches the listings that q matches. If ranked is
// set, the clause's score approximates the score that package rank would compute. translateQuery
// fails with segment.ErrTooExpensive if the patterns match too many words.
func translateQuery(q interpret.Query, words vocabulary, maxForms int, ranked bool) (object, error) {
	root := q.Parsed.Root
	if root == nil {
		return object{"bool": object{"filter": isListing()}}, nil
	}
	// The scorer must not adjust for the length of a field, because the cluster does that with the
	// weights that are stored in each listing. Set the total number of words to the number of
	// listings, so that the average length is 1. translator.score also passes a length of 1.
	scoring := q.Scoring
	scoring.Words = [rank.Fields]int64{scoring.Documents, scoring.Documents}
	t := translator{scorer: rank.New(scoring), words: words, maxForms: maxForms}
	total := 0
	for _, p := range q.Parsed.Patterns {
		matches, count := expandPattern(p, words)
		t.matches = append(t.matches, matches)
		total += count
	}
	if total > maxWordsPerQuery {
		return nil, segment.ErrTooExpensive
	}
	clause := t.translateNode(root, ranked)
	// To need fewer clauses, fall back to a less exact score, and then to fewer forms.
	for ; t.clauses > maxClauses && t.maxForms > 0; t.maxForms /= 2 {
		t.clauses = 0
		clause = t.translateNode(root, false)
	}
	if q.Scoring.Now != 0 {
		clause = weighAgeAndPrice(clause, q.Scoring)
	}
	return clause, nil
}

// expandPattern returns the words that match p, grouped by the weight of the match, and the number
// of matching words in the vocabulary. The word that the user typed is always included, so it
// matches even before the vocabulary has it.
func expandPattern(p *text.Pattern, words vocabulary) (matches map[int][]string, count int) {
	matches = map[int][]string{text.Exact.Eighths(): {p.Word}}
	found := words.Suggest(p, math.MaxInt)
	for _, word := range found {
		if word.Value != p.Word {
			eighths := p.Match([]byte(word.Value)).Eighths()
			matches[eighths] = append(matches[eighths], word.Value)
		}
	}
	return matches, len(found)
}

// translateNode translates a subtree of the query. If detailed is set, a word's score depends on
// the field that contains the word and on how well the word matches. Otherwise the score is
// constant, and a word needs only one clause.
func (t *translator) translateNode(n *query.Node, detailed bool) object {
	var children []object
	for _, child := range n.Children {
		children = append(children, t.translateNode(child, detailed && n.Op != query.Not))
	}
	switch {
	case n.Op == query.And:
		return object{"bool": object{"must": children}}
	case n.Op == query.Or:
		return object{"bool": object{"should": children}}
	case n.Op == query.Not:
		return object{"bool": object{"must_not": children}}
	case len(n.Leaf.Patterns) > 1:
		return t.translatePhrase(n.Leaf)
	case detailed:
		return t.translateWord(n.Leaf.First)
	}
	pattern := n.Leaf.First
	anyWord := t.matchWords("search.words", t.allMatches(pattern))
	return constantScore(anyWord, t.score(pattern, rank.Title, text.Exact.Eighths()))
}

// translateWord returns the clause for the pattern with the given index. The clause scores a
// listing by the best match in each field.
func (t *translator) translateWord(pattern int) object {
	var fields []object
	for field, name := range fieldNames {
		var classes []object
		for _, eighths := range slices.Sorted(maps.Keys(t.matches[pattern])) {
			anyWord := t.matchWords(name, t.matches[pattern][eighths])
			clause := constantScore(anyWord, t.score(pattern, field, eighths))
			classes = append(classes, weighLength(clause, name, eighths))
		}
		fields = append(fields, object{"dis_max": object{"queries": classes}})
	}
	return object{"dis_max": object{"queries": fields, "tie_breaker": bodyShare}}
}

// translatePhrase returns a clause that matches adjacent words in one field. It ignores
// leaf.Separator, because the cluster indexes no punctuation. See
// https://elastic.co/docs/reference/query-languages/query-dsl/query-dsl-span-near-query.
func (t *translator) translatePhrase(leaf *query.Leaf) object {
	var fields []object
	for field, name := range fieldNames {
		var spans []object
		score := 0.0
		for i, p := range leaf.Patterns {
			spans = append(spans, t.matchForms(name, p))
			score += t.score(leaf.First+i, field, text.Exact.Eighths())
		}
		phrase := object{"span_near": object{"clauses": spans, "slop": 0, "in_order": true}}
		fields = append(fields, weighLength(constantScore(phrase, score), name, text.Exact.Eighths()))
	}
	return object{"dis_max": object{"queries": fields, "tie_breaker": bodyShare}}
}

// matchForms returns a span clause for a word of a phrase and its most frequent forms.
func (t *translator) matchForms(field string, p *text.Pattern) object {
	forms := t.words.Suggest(p, t.maxForms)
	if p.Mode == text.Prefix { // 12.9* must find everything that 12.9 finds
		forms = append(forms, t.words.Suggest(text.Compile(p.Word, text.BeforeHangul), t.maxForms)...)
	}
	terms := []object{{"span_term": object{field: p.Word}}}
	for _, form := range forms {
		if form.Value != p.Word {
			terms = append(terms, object{"span_term": object{field: form.Value}})
		}
	}
	t.clauses += len(terms)
	return object{"span_or": object{"clauses": terms}}
}

func (t *translator) allMatches(pattern int) []string {
	return slices.Concat(slices.Collect(maps.Values(t.matches[pattern]))...)
}

// matchWords returns a clause that matches a listing if the given field contains any of the words.
func (t *translator) matchWords(field string, words []string) object {
	var clauses []object
	for chunk := range slices.Chunk(words, maxWordsPerClause) {
		clauses = append(clauses, object{"terms": object{field: chunk}})
	}
	t.clauses += len(clauses)
	return object{"bool": object{"should": clauses}}
}

// score returns the score of one match in a field of typical length. The pattern and the field are
// given by their indexes, and eighths is the weight of the match.
func (t *translator) score(pattern, field, eighths int) float64 {
	var occurrences [rank.Fields]int
	occurrences[field] = eighths
	return float64(t.scorer.PatternScore(pattern, occurrences, [rank.Fields]int{1, 1})) / rank.Unit
}

func constantScore(filter object, score float64) object {
	return object{"constant_score": object{"filter": filter, "boost": score}}
}

func storedWeight(field string) object { return object{"field": field, "missing": 1} }

// weighLength multiplies a clause's score by the stored weight of the field, which favors short
// fields. For a weak match, such as a plural, the weight is capped at 1, as it is in package rank.
func weighLength(clause object, field string, eighths int) object {
	weighted := object{"query": clause, "field_value_factor": storedWeight(field + "_weight")}
	if eighths <= text.MaxWeakEighths {
		weighted["max_boost"] = 1
	}
	return object{"function_score": weighted}
}

// weighAgeAndPrice multiplies a clause's score by a bonus for new listings, and by the stored
// penalty for placeholder prices.
func weighAgeAndPrice(clause object, scoring rank.Scoring) object {
	var functions []object
	for step := range int64(ageSteps) {
		created := object{"gt": scoring.Now - (step+1)*week}
		if step > 0 {
			created["lte"] = scoring.Now - step*week
		}
		functions = append(functions, object{
			"filter": object{"range": object{"created_at": created}},
			// The price -1 means no price, so that only the age counts.
			"weight": rankWeight(step*week, -1),
		})
	}
	if !scoring.IgnorePrice {
		functions = append(functions, object{"field_value_factor": storedWeight("search.price_weight")})
	}
	return object{"function_score": object{"query": clause, "functions": functions}}
}

// translateFilter returns the clauses that a listing must match, and those that it must not match.
func translateFilter(f query.Filter, regions []string, near *segment.Near) (required, excluded []object) {
	required, excluded = []object{isListing()}, []object{}
	for _, condition := range f {
		if condition.Not {
			excluded = append(excluded, translateCondition(condition))
		} else {
			required = append(required, translateCondition(condition))
		}
	}
	if regions != nil {
		required = append(required, object{"terms": object{"region": regions}})
	}
	if near != nil {
		required = append(required, object{"geo_distance": object{
			"distance": strconv.FormatFloat(near.Km, 'f', -1, 64) + "km",
			"place":    place{Lat: near.Lat, Lon: near.Lon},
		}})
	}
	return required, excluded
}

func translateCondition(c query.Condition) object {
	if c.Values == nil {
		return object{"range": object{c.Field: object{"gte": c.Min, "lte": c.Max}}}
	}
	field, prefix := locateAttribute(c.Field)
	values := make([]string, len(c.Values))
	for i, value := range c.Values {
		values[i] = prefix + value
	}
	return object{"terms": object{field: values}}
}

// locateAttribute returns the name of the cluster's field that indexes an attribute, and the prefix
// that the attribute's values have in that field.
func locateAttribute(attribute string) (field, prefix string) {
	if name, ok := strings.CutPrefix(attribute, "fields."); ok {
		return "search.fields", name + fieldSeparator
	}
	return attribute, ""
}

// translateSort returns sort criteria that leave no ties. If two listings are equal in the
// requested order, the one that was written later comes first.
func translateSort(s segment.Sort, near *segment.Near) []object {
	first := object{"_score": "desc"}
	switch s {
	case segment.Newest:
		first = object{"created_at": "desc"}
	case segment.Cheapest:
		first = object{"price": object{"order": "asc", "missing": "_last"}}
	case segment.MostExpensive:
		first = object{"price": object{"order": "desc", "missing": "_last"}}
	case segment.Nearest:
		origin := place{Lat: near.Lat, Lon: near.Lon}
		first = object{"_geo_distance": object{"place": origin, "order": "asc", "unit": "km"}}
	}
	return []object{first, {"written": "desc"}, {"id": "asc"}}
}

// translateFacet returns an aggregation in which each shard reports all of its values, unless there
// are more than segment.MaxFacetValues.
func translateFacet(attribute string) object {
	field, prefix := locateAttribute(attribute)
	terms := object{"field": field, "size": segment.MaxFacetValues, "shard_size": segment.MaxFacetValues + 1}
	if prefix != "" {
		terms["include"] = quoteRegexp(prefix) + ".*"
	}
	return object{"terms": terms}
}

// quoteRegexp escapes the reserved characters of Lucene's regular expressions.
func quoteRegexp(s string) string {
	var b strings.Builder
	for _, r := range s {
		if strings.ContainsRune(`.?+*|{}[]()"\#@&<>~`, r) {
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	return b.String()
}
