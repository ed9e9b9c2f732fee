package loki

import (
	"bytes"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode/utf8"

	"dongne/full/logs/line"
	"dongne/full/logs/logql"
	"dongne/full/logs/query"
	"dongne/full/logs/record"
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
		terms = append(terms, query.AnyOf(options...))
	}
	for _, extracted := range conditions.Extracted {
		terms = append(terms, extractedCandidates(extracted))
	}
	for _, comparison := range conditions.Numbers {
		terms = append(terms, comparisonCandidates(comparison))
	}
	return &query.Query{Root: query.AllOf(terms...)}
}

func satisfies(accept func(value []byte) bool) *query.Node {
	return query.Satisfies("", func(_ line.Kind, value []byte) bool { return accept(value) })
}

// labelCandidates selects the records in which a label, metadata or another field might satisfy m.
func labelCandidates(m *logql.Matcher) *query.Node {
	// The index cannot help if a record can match without storing the label. That happens if m
	// accepts a missing label, if the label is an internal one such as __error__, or if m accepts
	// the default value of service_name or detected_level.
	if m.Matches(nil) || strings.HasPrefix(m.Name, "__") {
		return query.EveryLine()
	}
	if m.Name == serviceLabel && m.Matches([]byte(unknownService)) ||
		m.Name == levelLabel && m.Matches([]byte(unknownLevel)) {
		return query.EveryLine()
	}
	var value *query.Node
	switch {
	case mayMatchArray(m): // The index has only an array's elements, not its JSON text.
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
		return query.AnyOf(stored, query.Level(m.Matches))
	}
	return stored
}

// mayMatchArray reports whether m might match the JSON text of an array, that is, a value that
// starts with "[".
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
	// Follow every path through the compiled regular expression, up to the first instruction that
	// consumes a character.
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

// textCandidates selects the records whose text might contain a literal. For a JSON line, the index
// does not have the text, but only the paths and the unescaped values. The literal is therefore
// split into fragments, and each fragment must be in a path or in a value.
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
		inObject := query.AnyOf(
			query.InFields(query.Has(""), inPath),
			query.InFields(inValue, func(string) bool { return true }),
		)
		terms = append(terms, query.AnyOf(
			query.AllOf(query.Shape(record.IsText), inText),
			query.AllOf(query.Shape(isObject), inObject),
		))
	}
	return query.AllOf(terms...)
}

func isObject(raw []byte) bool { return !record.IsText(raw) }

// escapeSuffix matches characters at the start of a text that would be part of a JSON escape
// sequence if a backslash came before the text, such as the n of \n.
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

// extractedCandidates selects the records that might satisfy a matcher that follows a parser stage.
// The matcher's label is either stored with the record, or extracted from its text.
func extractedCandidates(e logql.Extracted) *query.Node {
	if e.Parser == "json" {
		return query.AnyOf(labelCandidates(e.Matcher), memberCandidates(e.Name, e.MayMatch))
	}
	if e.Regexp != nil || e.Negated {
		return query.EveryLine()
	}
	// The parser replaces invalid characters with spaces, so a space in the value might not be in
	// the text. Turn spaces into commas, so that splitFragments splits the value there too.
	inText := textCandidates(logql.Literal{Text: strings.ReplaceAll(e.Value, " ", ",")})
	if e.Parser == "logfmt" { // An escape sequence can hide the value from the index.
		inText = query.AnyOf(inText, query.Contains(textField, `\`))
	}
	return query.AnyOf(labelCandidates(e.Matcher), inText)
}

// comparisonCandidates selects the records that might pass a label filter that compares with a
// number.
func comparisonCandidates(c logql.Comparison) *query.Node {
	isDerived := strings.HasPrefix(c.Name, "__") ||
		c.Name == "level" || c.Name == levelLabel || c.Name == serviceLabel
	if isDerived || c.Parser != "" && c.Parser != "json" {
		return query.EveryLine()
	}
	// Select every record that has a label or metadata with this name. Its value may be an array,
	// of which the index has only the elements, so the index cannot test it.
	isDeclared := memoize(func(shape []byte) bool {
		view := new(record.Viewer).View(shape)
		hasName := func(label record.Label) bool { return string(label.Name) == c.Name }
		return slices.ContainsFunc(view.Labels, hasName) || slices.ContainsFunc(view.Metadata, hasName)
	})
	// memberCandidates also covers a stored field that the filter reads without a parser stage.
	return query.AnyOf(query.Shape(isDeclared), memberCandidates(c.Name, c.Keeps))
}

// memberCandidates selects the records from which the json stage might extract a label with the
// given name and a value that satisfies accept.
func memberCandidates(name string, accept func(value []byte) bool) *query.Node {
	// The json stage trims keys and skips empty keys when it builds a label's name, so compare only
	// the letters and digits of the name and the path.
	want := record.Alphanumeric(name)
	hasName := memoize(func(path string) bool { return record.Alphanumeric(path) == want })
	// The json stage replaces U+FFFD with a space, so a value that contains U+FFFD is always a
	// candidate.
	value := satisfies(func(v []byte) bool { return accept(v) || bytes.ContainsRune(v, utf8.RuneError) })
	// The json stage also extracts the first members of an invalid object, which is stored as a
	// text line.
	brokenObject := query.Satisfies(textField, func(_ line.Kind, text []byte) bool {
		return bytes.HasPrefix(bytes.TrimSpace(text), []byte("{"))
	})
	return query.AnyOf(query.InFields(value, hasName), query.AllOf(query.Shape(record.IsText), brokenObject))
}
