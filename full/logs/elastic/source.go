package elastic

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"dongne/full/logs/api"
	"dongne/full/logs/line"
)

const maxPatterns = 100 // limits the wildcard patterns in one list of _source, and the entries in "fields"

// A sourceFilter selects the parts of a line that are in a hit's _source.
type sourceFilter struct {
	disabled           bool
	includes, excludes pathSet // an empty includes selects everything
}

// A pathSet is a set of dotted paths. A path also selects all paths under it.
type pathSet struct {
	exact    map[string]bool
	patterns []string // with *
}

func (s *pathSet) isEmpty() bool { return len(s.exact) == 0 }

func (s *pathSet) contains(path string) bool {
	for end := len(path); end >= 0; end = strings.LastIndexByte(path[:end], '.') {
		matches := func(pattern string) bool { return matchGlob(pattern, path[:end]) }
		if s.exact[path[:end]] || slices.ContainsFunc(s.patterns, matches) {
			return true
		}
	}
	return false
}

// parseSource parses true, false, a list of paths, or {"includes": paths, "excludes": paths}.
func (s *search) parseSource(raw json.RawMessage) error {
	var options struct{ Includes, Excludes, Include, Exclude json.RawMessage }
	switch {
	case isAbsent(raw), string(raw) == "true":
		return nil
	case string(raw) == "false":
		s.source = &sourceFilter{disabled: true}
		return nil
	case isObject(raw):
		if err := decode(raw, &options, "_source"); err != nil {
			return err
		}
	default:
		options.Includes = raw
	}
	includes, includesErr := parsePathSet(firstPresent(options.Includes, options.Include))
	excludes, excludesErr := parsePathSet(firstPresent(options.Excludes, options.Exclude))
	if !includes.isEmpty() || !excludes.isEmpty() {
		s.source = &sourceFilter{includes: includes, excludes: excludes}
	}
	return cmp.Or(includesErr, excludesErr)
}

func parsePathSet(raw json.RawMessage) (pathSet, error) {
	set := pathSet{exact: map[string]bool{}}
	elements, err := decodeList(raw, "_source")
	if err != nil {
		return set, err
	}
	for _, element := range elements {
		path, err := decodeScalar(element, "_source")
		if err != nil {
			return set, err
		}
		set.exact[path] = true
		if strings.Contains(path, "*") {
			set.patterns = append(set.patterns, path)
		}
	}
	if len(set.patterns) > maxPatterns {
		return set, parseError("_source: at most %d wildcard patterns are supported", maxPatterns)
	}
	return set, nil
}

// appendFiltered appends the selected parts of raw, which is the JSON object or array at the given
// path. It does not reformat the values. raw comes from the store, so it is valid JSON.
func (f *sourceFilter) appendFiltered(out, raw []byte, path string) []byte {
	raw = bytes.TrimSpace(raw)
	decoder := json.NewDecoder(bytes.NewReader(raw))
	decoder.Token() // the opening bracket
	out = append(out, raw[0])
	start := len(out)
	for decoder.More() {
		memberPath := path
		var key []byte
		if isObject(raw) {
			token, _ := decoder.Token()
			memberPath, _ = token.(string)
			key = append(api.AppendJSON(nil, memberPath), ':')
			if path != "" {
				memberPath = path + "." + memberPath
			}
		}
		var member json.RawMessage
		if err := decoder.Decode(&member); err != nil {
			break
		}
		member = f.filterMember(member, memberPath)
		if member == nil {
			continue
		}
		if len(out) > start {
			out = append(out, ',')
		}
		out = append(append(out, key...), member...)
	}
	return append(out, raw[len(raw)-1])
}

// filterMember returns the selected parts of a value, or nil if there are none.
func (f *sourceFilter) filterMember(raw json.RawMessage, path string) json.RawMessage {
	if f.excludes.contains(path) {
		return nil
	}
	included := f.includes.isEmpty() || f.includes.contains(path)
	isContainer := raw[0] == '{' || raw[0] == '['
	if included && (!isContainer || f.excludes.isEmpty()) {
		return raw
	}
	if !isContainer {
		return nil
	}
	filtered := f.appendFiltered(nil, raw, path)
	if !included && len(filtered) == len("{}") {
		return nil
	}
	return filtered
}

// A hitField is a field that the request lists in "fields" or a similar option. Each hit returns
// the field's values in a separate member, next to _source.
type hitField struct {
	name   string        // may contain *
	format timeFormatter // only for the time
}

// parseHitFields parses lists of fields. Each element is a name, or an object of the form {"field":
// name, "format": format}.
func (s *search) parseHitFields(lists ...json.RawMessage) error {
	var elements []json.RawMessage
	for _, raw := range lists {
		list, err := decodeList(raw, "fields")
		if err != nil {
			return err
		}
		elements = append(elements, list...)
	}
	if len(elements) > maxPatterns {
		return parseError("fields: at most %d fields are supported", maxPatterns)
	}
	for _, element := range elements {
		var options struct {
			Field, Format   string
			IncludeUnmapped any `json:"include_unmapped"`
		}
		var target any = &options.Field
		if isObject(element) {
			target = &options
		}
		err := decode(element, target, "fields")
		f := hitField{name: options.Field}
		if err == nil && isTimeField(f.name) {
			f.format, err = calendar{zone: time.UTC, format: options.Format}.formatter()
		}
		if err != nil {
			return err
		}
		s.fields = append(s.fields, f)
	}
	return nil
}

// hitFieldValues returns the values of the fields in a document, by name.
func hitFieldValues(fields []hitField, d *document) map[string][]any {
	found := map[string][]any{}
	for _, f := range fields {
		if f.format != nil {
			found[f.name] = []any{f.format(d.time)}
			continue
		}
		names := []string{f.name}
		if strings.Contains(f.name, "*") {
			names = slices.DeleteFunc(slices.Clone(d.layout.paths), func(path string) bool {
				return !matchGlob(f.name, path)
			})
		}
		for _, name := range names {
			delete(found, name) // an earlier field may have selected it too
			for _, v := range d.appendFieldValues(nil, name) {
				var encoded any = json.RawMessage(v.text)
				if v.kind == line.String {
					encoded = v.text
				}
				found[name] = append(found[name], encoded)
			}
		}
	}
	return found
}
