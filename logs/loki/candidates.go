package loki

import (
	"bytes"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode/utf8"

	"dongne/logs/line"
	"dongne/logs/logql"
	"dongne/logs/query"
	"dongne/logs/record"
)

const (
	maxFragments = 4     // the number of fragments of a line filter's text to look up in the index
	textField    = "msg" // holds the text of a line that is not a JSON object
)

// candidateQuery returns an index query that selects at least every record that matches q.
func candidateQuery(q *logql.LogQuery) *query.Query {
	conditions := q.Conditions()
	var terms []*query.Node
	for _, matcher := range conditions.Labels {
		terms = append(terms, labelCandidates(matcher))
	}
	for _, alternatives := range conditions.Text {
		var options []*query.Node
		for _, literal := range alternatives {
			options = append(options, textCandidates(literal))
		}
		terms = append(terms, anyOf(options...))
	}
	for _, extracted := range conditions.Extracted {
		terms = append(terms, extractedCandidates(extracted))
	}
	for _, comparison := range conditions.Numbers {
		terms = append(terms, comparisonCandidates(comparison))
	}
	return &query.Query{Root: allOf(terms...)}
}

func everyRecord() *query.Node { return &query.Node{Op: query.All} }

func isEveryRecord(node *query.Node) bool { return node.Op == query.All }

func allOf(nodes ...*query.Node) *query.Node {
	return query.Join(query.And, slices.DeleteFunc(nodes, isEveryRecord)...)
}

func anyOf(nodes ...*query.Node) *query.Node {
	if slices.ContainsFunc(nodes, isEveryRecord) {
		return everyRecord()
	}
	return query.Join(query.Or, nodes...)
}

func satisfies(accept func(value []byte) bool) *query.Node {
	return query.Satisfies("", func(_ line.Kind, value []byte) bool { return accept(value) })
}

// labelCandidates selects the records in which a label, metadata or another field may satisfy m.
func labelCandidates(m *logql.Matcher) *query.Node {
	if m.Matches(nil) || strings.HasPrefix(m.Name, "__") { // A record may match without storing the label.
		return everyRecord()
	}
	if m.Name == serviceLabel && m.Matches([]byte(unknownService)) ||
		m.Name == levelLabel && m.Matches([]byte(unknownLevel)) {
		return everyRecord()
	}
	var value *query.Node
	switch {
	case mayMatchArray(m): // The label is the array's JSON, but the index has only its elements.
		value = query.Has("")
	case m.Regexp == nil:
		value = query.Equals("", m.Value)
	default:
		value = satisfies(m.MayMatch)
	}
	names := []string{m.Name}
	if m.Name == serviceLabel {
		names = append(names, serviceSources...)
	}
	stored := query.InFields(value, memoize(func(path string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return record.MayHoldLabel(path, name) })
	}))
	if m.Name == "level" || m.Name == levelLabel {
		return anyOf(stored, query.Level(m.Matches))
	}
	return stored
}

// mayMatchArray reports whether m may match a value that starts with a bracket.
func mayMatchArray(m *logql.Matcher) bool {
	if m.Negated {
		return true
	}
	if m.Regexp == nil {
		return strings.HasPrefix(m.Value, "[")
	}
	parsed, err := syntax.Parse(m.Regexp.String(), syntax.Perl)
	if err != nil {
		return true
	}
	program, err := syntax.Compile(parsed.Simplify())
	if err != nil {
		return true
	}
	// Follow every path from the start to the first instruction that consumes a character.
	visited := map[uint32]bool{}
	for pending := []uint32{uint32(program.Start)}; len(pending) > 0; pending = pending[1:] {
		if visited[pending[0]] {
			continue
		}
		visited[pending[0]] = true
		switch inst := program.Inst[pending[0]]; inst.Op {
		case syntax.InstAlt, syntax.InstAltMatch:
			pending = append(pending, inst.Out, inst.Arg)
		case syntax.InstCapture, syntax.InstEmptyWidth, syntax.InstNop:
			pending = append(pending, inst.Out)
		case syntax.InstRune, syntax.InstRune1, syntax.InstRuneAny, syntax.InstRuneAnyNotNL:
			if inst.MatchRune('[') {
				return true
			}
		}
	}
	return false
}

// textCandidates selects the records whose text may contain a literal. The index has only the paths
// and the unescaped values of a JSON line, so it looks for each fragment in both.
func textCandidates(literal logql.Literal) *query.Node {
	var terms []*query.Node
	for _, fragment := range splitFragments(literal.Text) {
		inValue := query.Contains("", fragment)
		inPath := func(path string) bool { return strings.Contains(path, fragment) }
		if literal.IgnoreCase {
			pattern := regexp.MustCompile("(?i)" + regexp.QuoteMeta(fragment))
			inValue, inPath = satisfies(pattern.Match), pattern.MatchString
		}
		inText := query.InFields(inValue, func(path string) bool { return path == textField })
		inObject := anyOf(
			query.InFields(query.Has(""), inPath),
			query.InFields(inValue, func(string) bool { return true }),
		)
		terms = append(terms, anyOf(
			allOf(query.Shape(record.IsText), inText),
			allOf(query.Shape(isObject), inObject),
		))
	}
	return allOf(terms...)
}

func isObject(raw []byte) bool { return !record.IsText(raw) }

// escapeSuffix matches the prefix of a text that could be the rest of a JSON escape sequence, if a
// backslash preceded it.
var escapeSuffix = regexp.MustCompile(`^(?i:u[0-9a-f]{0,4}|[0-9a-f]{1,4}|[nrt])`)

// splitFragments returns the longest parts of text that are safe to look up in the index. Wherever
// text appears in JSON, each part is inside a single key or value, and outside any escape sequence.
func splitFragments(text string) []string {
	isDelimiter := func(c rune) bool { return c == utf8.RuneError || strings.ContainsRune(`"{}[]:,`, c) }
	var parts []string
	// The first part is trimmed too, because the text itself may follow a backslash in the line.
	for afterBackslash := range strings.SplitSeq(text, `\`) {
		unescaped := afterBackslash[len(escapeSuffix.FindString(afterBackslash)):]
		for part := range strings.FieldsFuncSeq(unescaped, isDelimiter) {
			if trimmed := strings.TrimSpace(part); trimmed != "" {
				parts = append(parts, trimmed)
			}
		}
	}
	slices.SortStableFunc(parts, func(a, b string) int { return len(b) - len(a) })
	return parts[:min(len(parts), maxFragments)]
}

// extractedCandidates selects the records in which a matcher may hold after a parser has run. The
// label is then either stored with the record, or extracted from its text.
func extractedCandidates(e logql.Extracted) *query.Node {
	if e.Parser == "json" {
		return anyOf(labelCandidates(e.Matcher), memberCandidates(e.Name, e.MayMatch))
	}
	if e.Regexp != nil || e.Negated {
		return everyRecord()
	}
	// A parser may have replaced invalid characters with spaces, so split the value there too.
	inText := textCandidates(logql.Literal{Text: strings.ReplaceAll(e.Value, " ", ",")})
	if e.Parser == "logfmt" { // logfmt resolves escape sequences in quoted values.
		inText = anyOf(inText, query.Contains(textField, `\`))
	}
	return anyOf(labelCandidates(e.Matcher), inText)
}

// comparisonCandidates selects the records that a comparison with a number may keep.
func comparisonCandidates(c logql.Comparison) *query.Node {
	isDerived := strings.HasPrefix(c.Name, "__") ||
		c.Name == "level" || c.Name == levelLabel || c.Name == serviceLabel
	if isDerived || c.Parser != "" && c.Parser != "json" {
		return everyRecord()
	}
	// A label or metadata may be an array, of which the index has only the elements.
	isDeclared := memoize(func(blank []byte) bool {
		view := new(record.Viewer).View(blank)
		hasName := func(label record.Label) bool { return string(label.Name) == c.Name }
		return slices.ContainsFunc(view.Labels, hasName) || slices.ContainsFunc(view.Metadata, hasName)
	})
	// This also covers a field that no parser has extracted.
	return anyOf(query.Shape(isDeclared), memberCandidates(c.Name, c.Keeps))
}

// memberCandidates selects the records from which the json stage may extract a label with the given
// name and a value that satisfies accept.
func memberCandidates(name string, accept func(value []byte) bool) *query.Node {
	// The parser trims keys and skips empty ones, so compare only letters and digits.
	want := record.Alphanumeric(name)
	hasName := memoize(func(path string) bool { return record.Alphanumeric(path) == want })
	value := satisfies(func(v []byte) bool { return accept(v) || bytes.ContainsRune(v, utf8.RuneError) })
	// It also extracts the start of a broken object, which is stored as text.
	brokenObject := query.Satisfies(textField, func(_ line.Kind, text []byte) bool {
		return bytes.HasPrefix(bytes.TrimSpace(text), []byte("{"))
	})
	return anyOf(query.InFields(value, hasName), allOf(query.Shape(record.IsText), brokenObject))
}
