package logql

import "strings"

// Inputs are the parts of an entry, other than its time, that decide which sample it produces.
type Inputs struct {
	// Names are the labels, metadata, fields and JSON members that the query reads. The keys of a
	// nested member are joined with underscores.
	Names []string

	ReadsJSON bool // a json stage reads the named members of the text, or reports its errors
	ReadsText bool // another stage reads any part of the text
}

// Inputs returns the inputs of a range aggregation. It returns false if the aggregation may depend
// on the complete entry, because it keeps all labels or has a stage that rewrites the entry.
func (r *RangeAggregation) Inputs() (in Inputs, ok bool) {
	sampler := NewSampler(r, Env{})
	if sampler.wantsAll {
		return Inputs{}, false
	}
	in.Names = sampler.wanted
	in.ReadsText = strings.HasPrefix(r.Op, "bytes_")
	for _, m := range r.Query.Selector {
		in.Names = append(in.Names, m.Name)
	}
	for _, s := range r.Query.stages {
		switch s := s.(type) {
		case *lineFilter, *logfmtParser, *patternParser, *regexpParser:
			in.ReadsText = true
		case jsonParser:
			in.ReadsJSON = true
		case jsonPathParser:
			in.ReadsJSON = true
			for _, e := range s {
				in.Names = append(in.Names, e.memberName())
			}
		case dropLabels, keepLabels: // They change only the labels that they test.
		default:
			if !isLabelFilter(s) {
				return Inputs{}, false
			}
		}
	}
	return in, true
}

// memberName returns the keys of the extraction's path, joined with underscores.
func (e jsonExtraction) memberName() string {
	var keys []string
	for _, step := range e.path {
		keys = append(keys, step.key)
	}
	return strings.Join(keys, "_")
}
