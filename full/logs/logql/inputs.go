package logql

import (
	"slices"
	"strings"
)

// Inputs are the parts of an entry, other than its time, that decide which sample it produces.
type Inputs struct {
	// Names are the labels, metadata, fields and JSON members that the query reads. The keys of a
	// nested member are joined with underscores.
	Names []string

	ReadsJSON bool // a json stage reads the JSON members in Names, or can report a syntax error
	ReadsText bool // the sample can depend on any part of the text
	KeepsAll  bool // the sample has all labels, metadata and inferred fields, not only the named ones
}

// Inputs returns the inputs of a range aggregation. It returns false if the aggregation has a stage
// that rewrites the entry, because the result may then depend on any part of the entry.
func (r *RangeAggregation) Inputs() (in Inputs, ok bool) {
	stages := r.Query.stages
	usage := labelUsage{names: slices.Clone(r.outerLabels)}
	if r.Unwrap != nil {
		stages = slices.Concat(stages, r.Unwrap.stages)
		usage.names = append(usage.names, r.Unwrap.Label)
	}
	if r.Grouping != nil {
		usage.names = append(usage.names, r.Grouping.Labels...)
	}
	usage.addStages(stages)
	for _, name := range usage.names {
		// Clashes can form a chain: the metadata a becomes a_extracted, and then makes a parsed
		// a_extracted become a_extracted_extracted.
		for hadSuffix := true; hadSuffix; {
			in.Names = append(in.Names, name)
			name, hadSuffix = strings.CutSuffix(name, clashSuffix)
		}
	}
	for _, m := range r.Query.Selector {
		in.Names = append(in.Names, m.Name)
	}
	in.KeepsAll = NewSampler(r, Env{}).wantsAll
	in.ReadsText = strings.HasPrefix(r.Op, "bytes_")
	for _, s := range stages {
		switch s := s.(type) {
		case *lineFilter, *logfmtParser, *patternParser, *regexpParser:
			in.ReadsText = true
		case jsonParser:
			in.ReadsJSON = true
			in.ReadsText = in.ReadsText || in.KeepsAll
		case jsonPathParser:
			in.ReadsJSON = true
			for _, e := range s {
				in.Names = append(in.Names, e.memberName())
			}
		case dropLabels: // The drop stage affects only the labels that it tests, so it adds no inputs.
		case keepLabels:
			for _, m := range s {
				in.Names = append(in.Names, m.Name)
			}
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
