package elastic

import (
	"strings"
	"unicode/utf8"

	"dongne/full/logs/line"
	"dongne/full/logs/query"
)

const maxIndexNames = 1000

// matchIndices returns the condition for a comma-separated list of index names. A name can contain
// the wildcard *. A name that starts with a minus sign excludes those indices. The empty list
// matches every line.
func matchIndices(names string) (*condition, error) {
	if strings.Count(names, ",") >= maxIndexNames {
		return nil, parseError("the list of indices is too long; use a pattern such as logs-*")
	}
	if !utf8.ValidString(names) {
		return nil, parseError("the index name %q is not valid UTF-8", names)
	}
	var indices boolQuery
	for name := range strings.SplitSeq(names, ",") {
		name, excluded := strings.CutPrefix(name, "-")
		if strings.HasPrefix(name, "<") {
			return nil, parseError("index [%s]: date math in index names is not supported", name)
		}
		if name == "" || name == "_all" {
			name = "*"
		}
		if excluded {
			indices.mustNot = append(indices.mustNot, matchIndex(name))
		} else {
			indices.should = append(indices.should, matchIndex(name))
		}
	}
	return indices.condition(), nil
}

// matchIndex returns the condition for one index name, which can contain *.
func matchIndex(name string) *condition {
	if name == "*" {
		return matchAll()
	}
	candidates := query.Satisfies(indexField, func(kind line.Kind, text []byte) bool {
		return kind == line.String && matchGlob(name, string(text))
	})
	// A line without an _index field belongs to the default index.
	if matchGlob(name, defaultIndex) {
		candidates = query.AnyOf(candidates, query.Negate(selector(indexField).anyString()))
	}
	return &condition{
		matches:    func(d *document) bool { return matchGlob(name, d.index()) },
		candidates: candidates,
		span:       allTime,
		exact:      true,
	}
}
