package elastic

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/full/logs/api"
)

const (
	defaultSize = 10     // the default number of hits, and of buckets in a terms aggregation
	maxHits     = 10_000 // OpenSearch's default for index.max_result_window
)

// searchBody is the body of a search request.
type searchBody struct {
	Query          json.RawMessage
	Size           int
	From           int
	Sort           json.RawMessage
	SearchAfter    []json.RawMessage `json:"search_after"`
	TrackTotalHits json.RawMessage   `json:"track_total_hits"`
	Aggs           json.RawMessage
	Aggregations   json.RawMessage
	Source         json.RawMessage `json:"_source"`
	Fields         json.RawMessage
	DocvalueFields json.RawMessage `json:"docvalue_fields"`
	StoredFields   json.RawMessage `json:"stored_fields"`

	// These members must be empty.
	ScriptFields    struct{} `json:"script_fields"`
	RuntimeMappings struct{} `json:"runtime_mappings"`

	// These members have no effect.
	Highlight, Timeout, Version any
	TrackScores                 any `json:"track_scores"`
}

// A search is a parsed search request.
type search struct {
	start         time.Time
	condition     *condition
	aggregations  []*aggregation
	typeChecks    []typeCheck
	scannedFields []string // names and patterns of the fields that counting and aggregating read

	size, from int
	sortKeys   []sortKey
	ascending  bool
	after      *pagePosition // nil for the first page
	scroll     *scroll       // nil unless the client asked for one

	trackTotal bool
	totalAsInt bool
	typedKeys  bool          // the name of each aggregation starts with its type
	source     *sourceFilter // nil for the entire line
	fields     []hitField
}

// ignoredParameters are the URL parameters that are accepted but whose values are ignored. Only
// "scroll" has an effect: its presence starts a scroll. Its value, a timeout, is ignored too.
var ignoredParameters = []string{
	"allow_no_indices", "allow_partial_search_results", "batched_reduce_size",
	"ccs_minimize_roundtrips", "error_trace", "expand_wildcards", "filter_path", "human",
	"ignore_throttled", "ignore_unavailable", "max_concurrent_searches",
	"max_concurrent_shard_requests", "pre_filter_shard_size", "preference", "pretty",
	"request_cache", "routing", "scroll", "search_type", "timeout",
}

// parseSearch parses the URL parameters and the body of a search request. indices is a
// comma-separated list of index names. All errors have the type *requestError.
func parseSearch(indices string, parameters url.Values, raw []byte, now time.Time) (*search, error) {
	body := searchBody{Size: defaultSize}
	if len(raw) > 0 {
		if err := decode(raw, &body, "the body"); err != nil {
			return nil, err
		}
	}
	s := &search{start: now}
	if parameters.Has("scroll") {
		s.scroll = &scroll{Indices: indices, Parameters: parameters, Body: raw, Now: now}
	}
	if err := s.applyParameters(parameters, &body); err != nil {
		return nil, err
	}
	s.size, s.from = body.Size, body.From
	if s.size < 0 || s.from < 0 || s.size > maxHits-s.from {
		return nil, illegalArgument(
			"from + size must be from 0 to %d; use search_after to get more hits", maxHits)
	}
	s.trackTotal = string(body.TrackTotalHits) != "false"
	err := cmp.Or(
		s.parseQueryAndAggregations(indices, &body),
		s.parseSource(body.Source),
		s.parseHitFields(body.DocvalueFields, body.StoredFields, body.Fields),
		s.parseSort(body.Sort),
		s.parseSearchAfter(body.SearchAfter),
	)
	return s, err
}

func (s *search) parseQueryAndAggregations(indices string, body *searchBody) error {
	var err error
	s.condition, err = matchIndices(indices)
	if err != nil {
		return err
	}
	p := &parser{calendar: calendar{now: s.start, zone: time.UTC}}
	if len(body.Query) > 0 {
		c, err := p.parseQuery(body.Query, 0)
		if err != nil {
			return err
		}
		s.condition = allOf(s.condition, c)
	}
	if s.condition.exact {
		p.fieldNames = nil // the store evaluates the query, so the scan does not need its fields
	}
	s.aggregations, err = p.parseAggregations(firstPresent(body.Aggs, body.Aggregations), 0)
	s.typeChecks = p.typeChecks
	s.scannedFields = p.fieldNames
	return err
}

// applyParameters applies the URL's parameters, which override the body.
func (s *search) applyParameters(values url.Values, body *searchBody) error {
	toJSON := func(v any) json.RawMessage { return api.AppendJSON(nil, v) }
	source := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		value := values.Get(name)
		var err error
		switch name {
		case "q":
			body.Query = toJSON(map[string]any{"query_string": map[string]any{
				"query":            value,
				"default_field":    values.Get("df"),
				"default_operator": values.Get("default_operator"),
				"analyze_wildcard": values.Get("analyze_wildcard") == "true",
				"lenient":          values.Get("lenient") == "true",
			}})
		case "df", "default_operator", "analyze_wildcard", "lenient": // options of q
		case "size":
			body.Size, err = strconv.Atoi(value)
		case "from":
			body.From, err = strconv.Atoi(value)
		case "sort":
			var keys []any
			for key := range strings.SplitSeq(value, ",") {
				name, order, _ := strings.Cut(key, ":")
				keys = append(keys, map[string]string{name: cmp.Or(order, "asc")})
			}
			body.Sort = toJSON(keys)
		case "track_total_hits":
			body.TrackTotalHits = json.RawMessage(value)
		case "_source":
			body.Source = toJSON(strings.Split(value, ","))
			if value == "true" || value == "false" {
				body.Source = json.RawMessage(value)
			}
		case "_source_includes", "_source_excludes":
			source[strings.TrimPrefix(name, "_source_")] = strings.Split(value, ",")
			body.Source = toJSON(source)
		case "rest_total_hits_as_int":
			s.totalAsInt = value != "false"
		case "typed_keys":
			s.typedKeys = value != "false"
		default:
			if !slices.Contains(ignoredParameters, name) {
				return illegalArgument("request contains the unsupported parameter [%s]", name)
			}
		}
		if err != nil {
			return illegalArgument("Failed to parse int parameter [%s] with value [%s]", name, value)
		}
	}
	return nil
}
