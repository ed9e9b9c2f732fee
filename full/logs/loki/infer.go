package loki

import (
	"encoding/json"
	"slices"

	"dongne/full/logs/line"
	"dongne/full/logs/logql"
	"dongne/full/logs/record"
	"dongne/full/logs/store"
)

const (
	sampleParts   = 4    // The sample is spread over this many parts of the time range.
	sampleLines   = 1000 // the number of lines that are sampled from each part
	maxValueBytes = 100  // the maximum length of an inferred label's value
)

// messageFields are never labels, however often their values repeat.
var messageFields = []string{"msg", "message", "log", "body", "event"}

// inferLabels returns the sorted names of the fields that act as stream labels. These fields are
// used for lines whose sender declared no labels. inferLabels chooses them from a sample of the
// lines that match the query's selector.
//
// The level is always a label. Another field is a label if its values are short strings and repeat
// often: the number of distinct values must be at most the square root of the number of lines that
// have the field. That allows 31 values in 1,000 lines, which includes fields such as service and
// host, but not IDs.
func (r *request) inferLabels(q *logql.LogQuery, times timeRange) ([]string, error) {
	selector := &logql.LogQuery{Selector: q.Selector}
	reader := newRecordReader(logql.NewPipeline(selector, r.env()), nil)
	search := store.Search{Query: candidateQuery(selector), Limit: sampleLines, To: times.from}
	fields := fieldSample{}
	for part := range int64(sampleParts) {
		search.From = search.To
		search.To += (times.to - search.From) / (sampleParts - part)
		found, err := r.search(search)
		if err != nil {
			return nil, err
		}
		for _, hit := range found.Hits {
			reader.load(hit.Time, hit.Line)
			matches, _ := reader.process() // A selector cannot fail.
			if matches && len(reader.view.Labels) == 0 {
				fields.add(reader.view.Fields())
			}
		}
	}
	names := []string{"level"}
	for name, f := range fields {
		isReserved := name == "level" || slices.Contains(messageFields, name) || isTimeField(name)
		if !isReserved && !f.hasLongValue && len(f.values)*len(f.values) <= f.count {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, nil
}

func isTimeField(name string) bool {
	return slices.ContainsFunc(line.TimeFields, func(path string) bool {
		return record.LabelName(path) == name
	})
}

// fieldSample describes the values of each field in some lines.
type fieldSample map[string]*fieldValues

type fieldValues struct {
	count        int
	values       map[string]bool
	hasLongValue bool
}

func (s fieldSample) add(fields []record.Label) {
	for _, field := range fields {
		if len(field.Value) == 0 || json.Valid(field.Value) { // empty, a number or a Boolean
			continue
		}
		f := s[string(field.Name)]
		if f == nil {
			f = &fieldValues{values: map[string]bool{}}
			s[string(field.Name)] = f
		}
		f.count++
		if len(field.Value) > maxValueBytes {
			f.hasLongValue = true
		} else {
			f.values[string(field.Value)] = true
		}
	}
}
