package convert

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"dongne/full/internal/serve"
)

// attributeKeys are the keys of a Record that can be filled from a column.
var attributeKeys = strings.Fields("id title body category price region lon lat created_at")

// apiKeys are the remaining keys of a Record. An object with one of them was written for the API,
// and not exported from another system.
var apiKeys = strings.Fields("delete fields region_derived")

// objectReader converts JSON objects in the same way as the rows of a table. An object's keys are
// its column names.
type objectReader struct {
	read    func() (Line, error)
	options *Options
	summary *Summary
	rows    *rowConverter // the converter for the previous object's keys
}

// next returns the next line. It does not change an object that is in the API's form.
func (r *objectReader) next() (Line, error) {
	line, err := r.read()
	keys := objectKeys(line.JSON)
	if !r.needsMapping(keys) {
		r.summary.hasPrice = r.summary.hasPrice || slices.Contains(keys, "price")
		return line, err
	}
	var values map[string]json.RawMessage
	line.Err = serve.Unmarshal(line.JSON, &values)
	// The header also includes the keys that the "columns" option maps. If the object lacks one,
	// the cell is empty.
	header := slices.AppendSeq(slices.Collect(maps.Keys(values)), maps.Keys(r.options.columns))
	slices.Sort(header)
	header = slices.Compact(header)
	if line.Err == nil && (r.rows == nil || !slices.Equal(header, r.rows.layout.header)) {
		r.rows, line.Err = newRowConverter(header, r.options, r.summary)
	}
	if line.Err != nil {
		return line, nil
	}

	cells, jsonValues := make([]string, len(header)), map[string]any{}
	for i, attribute := range r.rows.layout.attributes {
		value := values[header[i]]
		json.Unmarshal(value, (*Field)(&cells[i])) // a missing value leaves the cell empty
		if cells[i] != "" && value[0] != '"' && slices.Contains(attributeKeys, attribute) {
			jsonValues[attribute] = value
		}
	}
	r.summary.hasNumericPrice = r.summary.hasNumericPrice || jsonValues["price"] != nil
	return r.rows.convert(line, cells, jsonValues)
}

// needsMapping reports whether an object with the given keys must be converted like a table row.
// That is the case if:
//
//   - it has a key that is not an attribute, or that the "columns" option maps, or
//   - it has no ID and the "region" option is set, so that an ID must be derived.
//
// An object with one of the apiKeys is never converted, unless the "columns" option maps that key.
func (r *objectReader) needsMapping(keys []string) bool {
	needsID := !slices.Contains(keys, "id") && r.options.region != ""
	needed := false
	for _, key := range keys {
		isMapped := r.options.columns[key] != ""
		if !isMapped && slices.Contains(apiKeys, key) {
			return false
		}
		needed = needed || needsID || isMapped || !slices.Contains(attributeKeys, key)
	}
	return needed
}

// objectKeys returns the keys of a JSON object without validating or unescaping them. Decoding every
// line to find its keys would slow down a bulk request that needs no mapping.
func objectKeys(text []byte) (keys []string) {
	var nested nesting
	var start, end int // the bounds of the text between the last two quotes
	for i, c := range text {
		nested.step(c)
		if c == '"' {
			start, end = end+1, i
		} else if c == ':' && nested == (nesting{depth: 1}) {
			keys = append(keys, string(text[start:end]))
		}
	}
	return keys
}
