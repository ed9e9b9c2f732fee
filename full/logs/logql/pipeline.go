package logql

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"text/template"
	"time"
)

// Label is a name and a value.
type Label = struct{ Name, Value []byte }

// Entry is one log line. A pipeline does not modify it.
type Entry struct {
	Time     int64 // Unix nanoseconds
	Text     []byte
	Labels   []Label // the stream's labels
	Metadata []Label // structured metadata

	// Field, if not nil, looks up a field of the entry. The pipeline calls it when the query uses a
	// name that is not a label, is not metadata, and has not been extracted. If a parser extracts a
	// label with the same name as a field, the label does not get the suffix _extracted. The value
	// must remain valid until the pipeline processes the next entry.
	Field func(name string) (value []byte, ok bool)

	// Inferred lists the fields that appear in results even if the query does not mention them.
	// They count as stream labels, except for detected_level, which is metadata in Loki.
	Inferred []string
}

// Env provides a pipeline with the current time, time zones and cancellation.
type Env struct {
	Now          time.Time
	LoadLocation func(name string) (*time.Location, error) // if nil, only UTC is available

	// Canceled, if not nil, is called between stages and template steps. Any error stops Process.
	Canceled func() error
}

// A stage is one step of a pipeline. It is immutable, so pipelines can share it.
type stage interface {
	// run processes the pipeline's current entry and reports whether to keep it.
	run(p *Pipeline) bool
}

// Pipeline runs a query on one entry at a time. It is not safe for concurrent use, but any number
// of pipelines can share a syntax tree.
type Pipeline struct {
	query       *LogQuery
	aggregation *RangeAggregation // nil for a log query
	env         Env

	// If wantsAll is false, parsers extract only the labels that are listed in wanted.
	wantsAll bool
	wanted   []string

	// The state of the current entry.
	entry         *Entry
	text          []byte
	value         float64
	labels        []labelSlot
	slotIndex     map[string]int // the positions of labels[:indexedSlots], if there are many
	indexedSlots  int
	missingLabels int    // the number of wanted labels that have not been extracted
	fieldsHidden  bool   // a keep stage has run, so Entry.Field no longer applies
	parsed        bool   // json or logfmt has run without expressions
	errorKind     []byte // the value of __error__
	errorDetails  []byte
	errorWanted   bool  // the error is from a parser and must not fail the query; see setParserError
	limitErr      error // fails the query
	steps         int   // see chargeStep
	scannedBytes  int64 // see chargeScan

	// Buffers that are reused for each entry.
	scratch  []byte // is only appended to during an entry, so slices of it stay valid
	name     []byte // the label name that a parser is building
	rendered []renderResult
	result   []ResultLabel

	// template runs the query's templates. Its template functions are bound to this Pipeline, so it
	// cannot be shared. bindTemplate creates it on first use.
	template *template.Template
	regexps  map[string]sizedRegexp
}

// NewPipeline returns a pipeline for a log query.
func NewPipeline(q *LogQuery, env Env) *Pipeline {
	return &Pipeline{query: q, env: env, wantsAll: true}
}

// NewSampler returns a pipeline that produces the samples for a range aggregation.
func NewSampler(r *RangeAggregation, env Env) *Pipeline {
	// absent_over_time ignores the labels of its samples, so an empty grouping drops them all.
	if r.Op == "absent_over_time" {
		ungrouped := *r
		ungrouped.Grouping = &Grouping{}
		r = &ungrouped
	}
	p := &Pipeline{query: r.Query, aggregation: r, env: env, wantsAll: true}
	if r.Grouping == nil || r.Grouping.Without {
		return p
	}
	usage := labelUsage{names: slices.Clone(r.Grouping.Labels)}
	usage.addStages(r.Query.stages)
	if r.Unwrap != nil {
		usage.names = append(usage.names, r.Unwrap.Label)
		usage.addStages(r.Unwrap.stages)
	}
	for _, name := range usage.names {
		p.wanted = append(p.wanted, name, strings.TrimSuffix(name, clashSuffix))
	}
	p.wanted = sortedSet(p.wanted)
	p.wantsAll = usage.all
	return p
}

// Process runs the selector and the stages on e, and reports whether the query keeps the entry. It
// returns an error if the query is canceled, if a stage exceeds a limit, or if a sample has the label
// __error__. Any error should fail the query.
func (p *Pipeline) Process(e *Entry) (bool, error) {
	p.limitErr, p.steps, p.scannedBytes = nil, 0, 0
	if !p.selects(e) {
		return false, p.limitErr
	}
	p.reset(e)
	if !p.runStages(p.query.stages) {
		return false, p.limitErr
	}
	if p.aggregation == nil {
		return true, nil
	}
	if !p.extractSample() {
		return false, p.limitErr
	}
	if len(p.errorKind) > 0 && !p.errorWanted {
		return false, p.sampleError()
	}
	return true, nil
}

// runStages returns false if a stage drops the entry or exceeds a limit.
func (p *Pipeline) runStages(stages []stage) bool {
	for _, s := range stages {
		keep := s.run(p)
		if len(p.scratch) > maxScratchBytes {
			p.limitErr = errTooMuchOutput
		}
		if p.hasFailed() || !keep {
			return false
		}
	}
	return true
}

// Text returns the text of the entry that Process kept. It is valid until the next call of Process.
func (p *Pipeline) Text() []byte { return p.text }

// Value returns the sample that Process kept: the unwrapped value, the size of the text for
// bytes_over_time and bytes_rate, or else 1.
func (p *Pipeline) Value() float64 { return p.value }

// selects reports whether e satisfies the selector.
func (p *Pipeline) selects(e *Entry) bool {
	for _, m := range p.query.Selector {
		value, ok := findLabel(e.Labels, m.Name)
		if !ok {
			value, ok = findLabel(e.Metadata, m.Name)
		}
		if !ok && e.Field != nil {
			value, _ = e.Field(m.Name)
		}
		if !p.matches(m, value) {
			return false
		}
	}
	return true
}

func (p *Pipeline) reset(e *Entry) {
	p.entry = e
	p.text = e.Text
	p.missingLabels = len(p.wanted)
	p.fieldsHidden, p.parsed = false, false
	p.errorKind, p.errorDetails, p.errorWanted = nil, nil, false
	p.scratch = p.scratch[:0]
	p.labels = p.labels[:0]
	p.slotIndex, p.indexedSlots = nil, 0
	for _, l := range e.Labels {
		p.labels = append(p.labels, labelSlot{ResultLabel: ResultLabel{l, Stream}, inStream: true})
	}
	for _, l := range e.Metadata {
		if s := findSlot(p, l.Name); s != nil && s.inStream {
			l.Name = p.addClashSuffix(l.Name)
		}
		p.labels = append(p.labels, labelSlot{ResultLabel: ResultLabel{l, Metadata}, inMetadata: true})
	}
}

// extractSample sets p.value, and reports whether the entry has a sample.
func (p *Pipeline) extractSample() bool {
	unwrap := p.aggregation.Unwrap
	if unwrap == nil {
		p.value = 1
		if strings.HasPrefix(p.aggregation.Op, "bytes_") {
			p.value = float64(len(p.text))
		}
		return true
	}
	text, _ := p.getLabel(unwrap.Label)
	if len(text) == 0 {
		return false
	}
	value, err := unwrap.convert(text)
	if err != nil {
		p.setError("SampleExtractionErr", err)
	}
	p.value = value
	return p.runStages(unwrap.stages)
}

// sampleError returns the error for a sample that has the label __error__. The message starts with
// the same words as Loki's.
func (p *Pipeline) sampleError() error {
	var series []string
	for _, l := range p.entry.Labels {
		series = append(series, fmt.Sprintf("%s=%q", l.Name, l.Value))
	}
	return fmt.Errorf(`pipeline error: '%s' for series: '{%s}': %.200s. To skip such lines, `+
		`add | __error__="" at the end of the pipeline`,
		p.errorKind, strings.Join(series, ", "), p.errorDetails)
}

// setError sets the labels __error__ and __error_details__.
func (p *Pipeline) setError(kind string, details error) {
	p.errorKind = copyToScratch(p, kind)
	p.errorDetails = copyToScratch(p, details.Error())
}

// setParserError is like setError, but for a parser. As in Loki (log/parser_hints.go), a parser's
// error does not fail a metric query that has a "by" clause and refers to __error__. This lets a
// query count errors.
func (p *Pipeline) setParserError(kind string, details error) {
	p.setError(kind, details)
	p.errorWanted = slices.Contains(p.wanted, errorLabel)
}

// copyToScratch returns a copy of text that is valid until the next entry.
func copyToScratch[T string | []byte](p *Pipeline, text T) []byte {
	start := len(p.scratch)
	p.scratch = append(p.scratch, text...)
	return p.scratchFrom(start)
}

func (p *Pipeline) scratchFrom(start int) []byte { return slices.Clip(p.scratch[start:]) }

// Labels returns the labels of the entry that Process kept, sorted by name. If the pipeline comes
// from NewSampler, they are the labels of the sample's series, and labels with empty values are
// omitted. The result is valid until the next call of Process.
func (p *Pipeline) Labels() []ResultLabel {
	p.result = p.result[:0]
	r := p.aggregation
	if r != nil && r.Grouping != nil && !r.Grouping.Without {
		for _, name := range r.Grouping.Labels {
			if value, _ := p.getLabel(name); len(value) > 0 {
				p.result = append(p.result, ResultLabel{Label{copyToScratch(p, name), value}, Parsed})
			}
		}
		return p.result
	}
	p.promoteFields(p.entry.Inferred)
	if r != nil {
		p.promoteFields(r.outerLabels)
	}
	p.result = p.appendLabels(p.result)
	if r != nil {
		p.result = slices.DeleteFunc(p.result, r.omits)
	}
	slices.SortFunc(p.result, func(a, b ResultLabel) int { return bytes.Compare(a.Name, b.Name) })
	return p.result
}

// omits reports whether the aggregation leaves a label out of its series. It leaves out empty
// labels, the unwrapped label, and the labels in a "without" clause. It must not be called for an
// aggregation with a "by" clause.
func (r *RangeAggregation) omits(l ResultLabel) bool {
	return len(l.Value) == 0 ||
		r.Unwrap != nil && r.Unwrap.Label == string(l.Name) ||
		r.Grouping != nil && containsName(r.Grouping.Labels, l.Name)
}

// labelUsage collects the labels that stages read.
type labelUsage struct {
	names []string
	all   bool // a template reads all labels, through . or $
}

func (u *labelUsage) addStages(stages []stage) {
	for _, s := range stages {
		switch s := s.(type) {
		case *Matcher:
			u.names = append(u.names, s.Name)
		case *numberFilter:
			u.names = append(u.names, s.label)
		case *ipFilter:
			u.names = append(u.names, s.label)
		case allFilter:
			u.addStages(s)
		case anyFilter:
			u.addStages(s)
		case lineFormat:
			u.addFormat(s.format)
		case labelFormat:
			for _, a := range s {
				if a.format != nil {
					u.addFormat(a.format)
				} else {
					u.names = append(u.names, a.source)
				}
			}
		}
	}
}

func (u *labelUsage) addFormat(f *stageTemplate) {
	u.names = append(u.names, f.usage.names...)
	u.all = u.all || f.usage.all
}
