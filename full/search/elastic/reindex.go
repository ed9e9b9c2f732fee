package elastic

import (
	"context"
	"strings"

	"dongne/full/internal/unicode15"
)

// smallLettersOfNewCapitals are the letters of Unicode 15 that have a capital only in later
// versions. Go 1.27 folded those capitals to these letters.
const smallLettersOfNewCapitals = "\u019b\u0264\ua7d3\ua7d5"

// reindex rewrites the listings whose words were computed by release 0.6.0 or earlier, if that was
// built with Go 1.27 and found other words than package text does. It returns their number. Usually
// there are none, and it sends one request. It skips a listing that is written in the meantime.
func (e *Engine) reindex(ctx context.Context) (rewritten int, _ error) {
	// The cluster uses Lucene's class RegExp, which matches code points and the entire term.
	pattern := ".*[" + smallLettersOfNewCapitals + unicode15.NewWordRuneClass() + "].*"
	body := object{
		"query":               object{"regexp": object{"search.words": pattern}},
		"sort":                []string{"id"},
		"seq_no_primary_term": true,
	}
	err := e.scan(ctx, e.index, nil, body, func(hits []hit) error {
		var actions []action
		for _, h := range hits {
			d := h.Source.document()
			if strings.ContainsFunc(d.Title+d.Body, unicode15.IsNewWordRune) {
				actions = append(actions, h.replaceWith(&d))
			}
		}
		n, err := e.write(ctx, actions)
		rewritten += n
		return err
	})
	return rewritten, err
}
