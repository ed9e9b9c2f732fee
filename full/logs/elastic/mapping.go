package elastic

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"dongne/full/logs/line"
)

// fieldTypes returns the type of each field that occurs in the newest lines, keyed by the field's
// path. The result is the same for all indices.
func (h *handlers) fieldTypes(ctx context.Context) (map[string]string, error) {
	fields, err := h.engine.Fields(ctx)
	if err != nil {
		return nil, err
	}
	types := map[string]string{line.TimeFields[0]: "date"}
	for _, f := range fields {
		switch {
		case f.Path == indexField: // metadata is not part of the mapping
		case isTimeField(f.Path):
			types[f.Path] = "date"
		case slices.Contains(f.Kinds, "string"):
			types[f.Path] = "text"
		case slices.Contains(f.Kinds, "number"):
			types[f.Path] = "double"
		default:
			types[f.Path] = "boolean"
		}
	}
	return types, nil
}

// A property is a field in a mapping. It can have both a type and properties, because a field can
// be a scalar in one line and an object in another.
type property struct {
	Type        string               `json:"type,omitempty"`
	IgnoreAbove int                  `json:"ignore_above,omitempty"`
	Fields      map[string]*property `json:"fields,omitempty"`
	Properties  map[string]*property `json:"properties,omitempty"`
}

// mapping handles _mapping.
func (h *handlers) mapping(w http.ResponseWriter, r *http.Request) error {
	types, err := h.fieldTypes(r.Context())
	if err != nil {
		return err
	}
	root := &property{}
	for path, fieldType := range types {
		p := root
		for name := range strings.SplitSeq(path, ".") {
			if p.Properties == nil {
				p.Properties = map[string]*property{}
			}
			if p.Properties[name] == nil {
				p.Properties[name] = &property{}
			}
			p = p.Properties[name]
		}
		p.Type = fieldType
		if fieldType == "text" {
			p.Fields = map[string]*property{"keyword": {Type: "keyword", IgnoreAbove: ignoreAbove}}
		}
	}
	return writeJSON(w, r, map[string]any{responseIndex(r): map[string]any{"mappings": root}})
}

// responseIndex returns the index name for a response. It is the requested name if the request
// names exactly one index, and defaultIndex otherwise.
func responseIndex(r *http.Request) string {
	name := r.PathValue("index")
	if name == "" || name == "_all" || strings.ContainsAny(name, "*,") {
		return defaultIndex
	}
	return name
}

// A capability describes a field in the response of _field_caps.
type capability struct {
	Type         string `json:"type"`
	Metadata     bool   `json:"metadata_field"`
	Searchable   bool   `json:"searchable"`
	Aggregatable bool   `json:"aggregatable"`
}

// fieldCaps handles _field_caps.
func (h *handlers) fieldCaps(w http.ResponseWriter, r *http.Request) error {
	patterns, err := readFieldPatterns(r)
	if err != nil {
		return err
	}
	types, err := h.fieldTypes(r.Context())
	if err != nil {
		return err
	}
	fields := map[string]map[string]capability{}
	add := func(name, fieldType string) {
		if slices.ContainsFunc(patterns, func(p string) bool { return matchGlob(p, name) }) {
			c := capability{
				Type:         fieldType,
				Metadata:     name == indexField,
				Searchable:   true,
				Aggregatable: fieldType != "text",
			}
			fields[name] = map[string]capability{fieldType: c}
		}
	}
	add(indexField, indexField) // the type of _index is also called _index
	for path, fieldType := range types {
		add(path, fieldType)
		if fieldType == "text" {
			add(path+keywordSuffix, "keyword")
		}
	}
	return writeJSON(w, r, map[string]any{"indices": []string{responseIndex(r)}, "fields": fields})
}

// readFieldPatterns returns the field names of a _field_caps request.
func readFieldPatterns(r *http.Request) ([]string, error) {
	raw, err := readBody(r)
	if err != nil {
		return nil, err
	}
	var body struct{ Fields nameList }
	if len(raw) > 0 {
		if err := decode(raw, &body, "the body"); err != nil {
			return nil, err
		}
	}
	names := string(body.Fields)
	for name, values := range r.URL.Query() {
		if name == "fields" {
			names = strings.Join(values, ",")
		} else if !slices.Contains(ignoredParameters, name) && name != "include_unmapped" {
			return nil, illegalArgument(
				"request [_field_caps] contains the unsupported parameter [%s]", name)
		}
	}
	if names == "" {
		return nil, badRequest("action_request_validation_exception",
			"Validation Failed: 1: no fields specified;")
	}
	patterns := strings.Split(names, ",")
	if len(patterns) > maxClauses {
		return nil, illegalArgument("request [_field_caps] may name at most %d fields", maxClauses)
	}
	return patterns, nil
}
