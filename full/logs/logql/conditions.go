package logql

import "strings"

// Conditions are facts that are true of every entry that a query keeps. An index can use any of
// them to skip entries, but only a Pipeline decides which entries match.
type Conditions struct {
	// Labels lists matchers that an entry must satisfy. Each matcher tests the label that it names.
	// If the entry has no such label, the matcher tests the entry's metadata or field with that
	// name.
	Labels []*Matcher

	// Text has a list for each line filter. The entry's original text contains at least one literal
	// from each list.
	Text [][]Literal

	Extracted []Extracted
	Numbers   []Comparison
}

// Comparison is a filter on a number, duration or size. It keeps an entry only if the entry has a
// label called Name, and Keeps returns true for the label's value.
type Comparison struct {
	Name   string
	Keeps  func(value []byte) bool
	Parser string // the preceding parser stage (see Extracted), or "" if there is none
}

// Literal is a non-empty string that a line filter searches for.
type Literal struct {
	Text       string
	IgnoreCase bool // with Unicode's simple case folding, as in strings.EqualFold
}

// Extracted is a matcher that follows a parser stage. The value that satisfies it is either stored
// with the entry (as a label, metadata or a field), or extracted from the original text by the
// parser. The matcher never accepts the empty string.
type Extracted struct {
	*Matcher
	Parser string // "json" or "logfmt" (both without expressions), "pattern" or "regexp"
}

// Conditions returns the conditions that follow from the selector and the filters.
func (q *LogQuery) Conditions() Conditions {
	c := Conditions{Labels: append([]*Matcher(nil), q.Selector...)}
	c.addLineFilters(q.stages)
	c.addLabelFilters(q.stages)
	return c
}

// addLineFilters adds the conditions of the line filters. It stops at the first stage that changes
// the text, because later filters do not see the original text.
func (c *Conditions) addLineFilters(stages []stage) {
	for _, s := range stages {
		switch s := s.(type) {
		case lineFormat, decolorize, unpackParser:
			return
		case *lineFilter:
			if literals := s.literals(); literals != nil {
				c.Text = append(c.Text, literals)
			}
		}
	}
}

func (f *lineFilter) literals() []Literal {
	var all []Literal
	for _, m := range f.alternatives {
		literals := m.literals()
		if f.negated || literals == nil {
			return nil
		}
		all = append(all, literals...)
	}
	return all
}

// addLabelFilters adds the label filters at the start of a pipeline. It stops at the second parser,
// or at any stage that is neither a filter nor a parser.
func (c *Conditions) addLabelFilters(stages []stage) {
	parser := ""
	for _, s := range stages {
		if _, ok := s.(*lineFilter); ok || isLabelFilter(s) {
			c.addMatchers(s, parser)
			continue
		}
		if parser != "" || parserName(s) == "" {
			return
		}
		parser = parserName(s)
	}
}

func (c *Conditions) addMatchers(s stage, parser string) {
	switch s := s.(type) {
	case allFilter:
		for _, filter := range s {
			c.addMatchers(filter, parser)
		}
	case *numberFilter:
		if !strings.HasSuffix(s.label, clashSuffix) {
			c.Numbers = append(c.Numbers, Comparison{Name: s.label, Keeps: s.keeps, Parser: parser})
		}
	case *Matcher:
		switch {
		case s.Name == errorLabel || s.Name == errorDetailsLabel:
		// Only the pipeline sets these labels, so an index cannot test them.
		case strings.HasSuffix(s.Name, clashSuffix):
			// The entry stores the value under the name without the suffix.
		case parser == "":
			c.Labels = append(c.Labels, s)
		// A matcher that accepts "" also accepts entries without the label, so it is left out.
		case !s.Matches(nil):
			c.Extracted = append(c.Extracted, Extracted{s, parser})
		}
	}
}

// parserName returns the value for Extracted.Parser, or "" for any other stage.
func parserName(s stage) string {
	switch s := s.(type) {
	case jsonParser:
		return "json"
	case *logfmtParser:
		if s.extractions == nil {
			return "logfmt"
		}
	case *patternParser:
		return "pattern"
	case *regexpParser:
		return "regexp"
	}
	return ""
}

// HasStages reports whether anything follows the selector.
func (q *LogQuery) HasStages() bool { return len(q.stages) > 0 }
