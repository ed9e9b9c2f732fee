package api

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"dongne/full/internal/currency"
	"dongne/full/internal/serve"
	"dongne/full/internal/text"
	"dongne/full/search/node"
	"dongne/full/search/query"
	"dongne/full/search/rank"
	"dongne/full/search/segment"
)

const (
	defaultItems, maxItems             = 20, 100 // results in one response
	defaultSuggestions, maxSuggestions = 8, 50
	maxSearchRegions                   = 1000 // in one search
	maxFacets                          = 8
	maxKm                              = 20_100 // half of the Earth's circumference
	excerptBytes                       = 400    // the length of an excerpt from a listing's body
	excerptLeadBytes                   = 100    // the part of an excerpt that precedes the first match
)

var (
	sorts = map[string]segment.Sort{
		"":          segment.Relevance,
		"relevance": segment.Relevance,
		"newest":    segment.Newest,
		"cheapest":  segment.Cheapest,
		"dearest":   segment.MostExpensive,
		"nearest":   segment.Nearest,
	}
	modes = map[string]text.Mode{"": text.Parts, "parts": text.Parts, "words": text.Whole}
)

// searchParams holds the parameters of GET /search, or the body of POST /search. An empty value is the
// same as a missing one.
type searchParams struct {
	Q               string     `json:"q"`
	Match           string     `json:"match"`
	Filter          string     `json:"filter"`
	Region          stringList `json:"region"`
	Lon             *float64   `json:"lon"`
	Lat             *float64   `json:"lat"`
	Km              *float64   `json:"km"`
	All             bool       `json:"all"`
	Facet           stringList `json:"facet"`
	Sort            string     `json:"sort"`
	Limit           int        `json:"limit"`
	Cursor          string     `json:"cursor"`
	Count           bool       `json:"count"`
	Highlight       bool       `json:"highlight"`
	Explain         bool       `json:"explain"`
	RequireComplete bool       `json:"require_complete"`
	MinPosition     string     `json:"min_position"`
}

// stringList is a list of strings. In JSON, it is an array or one comma-separated string.
type stringList []string

// UnmarshalJSON implements json.Unmarshaler.
func (t *stringList) UnmarshalJSON(data []byte) error {
	if data[0] == '[' {
		return json.Unmarshal(data, (*[]string)(t))
	}
	var text string
	err := json.Unmarshal(data, &text)
	*t = splitCommas(text)
	return err
}

func splitCommas(values ...string) (parts stringList) {
	for _, value := range values {
		for part := range strings.SplitSeq(value, ",") {
			if part != "" {
				parts = append(parts, part)
			}
		}
	}
	return parts
}

func parseSearch(r *http.Request) (s searchParams, err error) {
	if r.Method == http.MethodPost {
		if r.URL.RawQuery != "" {
			return s, serve.Problem(http.StatusBadRequest, "query-invalid",
				"POST /search does not accept URL parameters; send them in the JSON body")
		}
		return s, serve.Decode(r, &s)
	}
	stringParams := map[string]*string{
		"q":            &s.Q,
		"match":        &s.Match,
		"filter":       &s.Filter,
		"sort":         &s.Sort,
		"cursor":       &s.Cursor,
		"min_position": &s.MinPosition,
	}
	boolParams := map[string]*bool{
		"all":              &s.All,
		"count":            &s.Count,
		"highlight":        &s.Highlight,
		"explain":          &s.Explain,
		"require_complete": &s.RequireComplete,
	}
	numberParams := map[string]**float64{"lon": &s.Lon, "lat": &s.Lat, "km": &s.Km}
	known := slices.Concat(slices.Sorted(maps.Keys(stringParams)), slices.Sorted(maps.Keys(boolParams)),
		slices.Sorted(maps.Keys(numberParams)), []string{"limit"})
	values, err := serve.Parameters(r, known, "region", "facet")
	if err != nil {
		return s, err
	}
	for name, field := range stringParams {
		*field = values.Get(name)
	}
	for name, field := range boolParams {
		*field, err = strconv.ParseBool(values.Get(name))
		if err != nil && values.Get(name) != "" {
			return s, serve.Invalid(name, "must be true or false, got %.100q", values.Get(name))
		}
	}
	for name, field := range numberParams {
		if values.Get(name) == "" {
			continue
		}
		n, err := strconv.ParseFloat(values.Get(name), 64)
		if err != nil {
			return s, serve.Invalid(name, "%.100q is not a number", values.Get(name))
		}
		*field = &n
	}
	s.Region, s.Facet = splitCommas(values["region"]...), splitCommas(values["facet"]...)
	for i, region := range s.Region {
		// Replace invalid UTF-8 with U+FFFD. A cursor has a hash of the regions as JSON, and the
		// JSON of an invalid byte depends on the version of Go.
		s.Region[i] = string([]rune(region))
	}
	s.Limit, err = serve.Limit(r, defaultItems, maxItems)
	return s, err
}

// toQuery validates the parameters and converts them to a node.Search.
func (s *searchParams) toQuery() (q node.Search, err error) {
	order, knownOrder := sorts[s.Sort]
	mode, knownMode := modes[s.Match]
	near, err := s.near()
	switch {
	case err != nil:
		return q, err
	case !knownOrder:
		return q, serve.Invalid("sort",
			"must be relevance, newest, cheapest, dearest or nearest, got %.100q", s.Sort)
	case !knownMode:
		return q, serve.Invalid("match", "must be parts or words, got %.100q", s.Match)
	case order == segment.Nearest && near == nil:
		return q, serve.Invalid("sort", "nearest requires lon, lat and km")
	case s.All && (near != nil || len(s.Region) > 0):
		return q, serve.Invalid("all", "cannot be combined with region, lon, lat or km")
	case len(s.Region) > maxSearchRegions:
		return q, serve.Invalid("region", "%d regions exceed the limit of %d",
			len(s.Region), maxSearchRegions)
	case len(s.Facet) > maxFacets:
		return q, serve.Invalid("facet", "%d facets exceed the limit of %d", len(s.Facet), maxFacets)
	case slices.ContainsFunc(s.Facet, isInvalidFacet):
		return q, serve.Invalid("facet", "must be category, region or fields.<name>, got %.100q",
			s.Facet[slices.IndexFunc(s.Facet, isInvalidFacet)])
	case s.Limit < 0 || s.Limit > maxItems:
		return q, serve.Invalid("limit", "%d is not between 1 and %d", s.Limit, maxItems)
	case s.Limit == 0:
		s.Limit = defaultItems
	}
	facets := slices.Compact(slices.Sorted(slices.Values(s.Facet))) // a duplicate would be counted twice
	return node.Search{
		Q: s.Q, Match: mode, Filter: s.Filter, Regions: s.Region, Near: near,
		Facets: facets, Sort: order, Limit: s.Limit, Cursor: s.Cursor,
		Count: s.Count, Highlight: s.Highlight, Explain: s.Explain,
		RequireComplete: s.RequireComplete, MinPosition: s.MinPosition,
	}, nil
}

// isInvalidFacet reports whether an attribute cannot be used as a facet.
func isInvalidFacet(attribute string) bool {
	name, isField := strings.CutPrefix(attribute, "fields.")
	return attribute != "category" && attribute != "region" && (!isField || name == "")
}

// near returns the circle that the search is limited to, or nil if there is none.
func (s *searchParams) near() (*segment.Near, error) {
	switch {
	case s.Lon == nil && s.Lat == nil && s.Km == nil:
		return nil, nil
	case s.Lon == nil || s.Lat == nil || s.Km == nil:
		return nil, serve.Invalid("lon, lat and km", "set all three or none")
	case !(*s.Km > 0 && *s.Km <= maxKm):
		return nil, serve.Invalid("km", "must be greater than 0 and at most %d, got %v", maxKm, *s.Km)
	}
	if err := checkCoordinates(*s.Lon, *s.Lat); err != nil {
		return nil, serve.Problem(http.StatusBadRequest, "query-invalid", "%v", err)
	}
	return &segment.Near{Lon: *s.Lon, Lat: *s.Lat, Km: *s.Km}, nil
}

// item is one search result.
type item struct {
	Document    Document            `json:"document"`
	Score       float64             `json:"score"`
	Km          *float64            `json:"km,omitempty"`
	Highlights  map[string][]string `json:"highlights,omitempty"`
	Explanation []rank.Part         `json:"explanation,omitempty"`
	Lacks       []string            `json:"lacks,omitempty"`
	Guess       bool                `json:"guess,omitempty"`

	MoreBySeller int64 `json:"more_by_seller,omitempty"`
}

// searchResponse is the response to a search.
type searchResponse struct {
	Items     []item                     `json:"items"`
	Next      string                     `json:"next,omitempty"`
	Total     *int64                     `json:"total,omitempty"`
	Facets    map[string][]segment.Facet `json:"facets,omitempty"`
	Corrected bool                       `json:"corrected,omitempty"`
	Places    []string                   `json:"places,omitempty"`
	// The zone in which the filter's dates were read.
	TimeZone string        `json:"time_zone,omitempty"`
	Currency *Currency     `json:"currency,omitempty"`
	Coverage node.Coverage `json:"coverage"`
}

// Currency tells a client how to format the prices in a response.
type Currency struct {
	Code     currency.Code `json:"code"`
	Decimals int           `json:"decimals"`
}

// checkFilterValues rejects a filter with a field value that is too long to be indexed. Such a
// filter would not match even the listings that have that value. It ignores syntax errors, which
// the engine reports.
func checkFilterValues(filter string) error {
	conditions, _ := query.ParseFilter(filter, time.UTC)
	for _, c := range conditions {
		for _, value := range c.Values {
			if len(value) > segment.MaxTermBytes && strings.HasPrefix(c.Field, "fields.") {
				return serve.Invalid("filter", "the value for %s is %d bytes long, but only values "+
					"of up to %d bytes are indexed", c.Field, len(value), segment.MaxTermBytes)
			}
		}
	}
	return nil
}

func (h *handlers) search(w http.ResponseWriter, r *http.Request) error {
	request, err := parseSearch(r)
	if err != nil {
		return err
	}
	q, err := request.toQuery()
	if err != nil {
		return err
	}
	if err := checkFilterValues(q.Filter); err != nil {
		return err
	}
	// Ranking penalizes placeholder prices. It recognizes them by their amounts in won, so it must
	// ignore prices in any other currency.
	q.IgnorePrice = h.currency != "" && h.currency != "KRW"
	result, err := h.engine.Search(r.Context(), q)
	if syntaxErr, ok := errors.AsType[*query.Error](err); ok {
		// The error does not identify its source, so parse the filter again to find out whether the
		// filter or the query is invalid.
		if _, err := query.ParseFilter(q.Filter, time.Local); err != nil {
			return serve.Invalid("filter", "%v", syntaxErr)
		}
		return serve.Invalid("q", "%v", syntaxErr)
	}
	if err != nil {
		return err
	}
	response := searchResponse{
		Items:     make([]item, len(result.Items)),
		Next:      result.Next,
		Facets:    result.Facets,
		Corrected: result.Corrected,
		Places:    result.Places,
		Coverage:  result.Coverage,
	}
	if strings.Contains(q.Filter, "created_at") {
		response.TimeZone = zoneOf(h.now())
	}
	if h.currency != "" {
		response.Currency = &Currency{h.currency, h.currency.Decimals()}
	}
	if result.Total >= 0 {
		response.Total = &result.Total
	}
	for i := range result.Items {
		response.Items[i] = newItem(&result.Items[i])
	}
	return serve.JSON(w, http.StatusOK, response)
}

// zoneOf returns the name of the time zone that now is in. If Go knows that zone only as "Local",
// zoneOf returns its offset from UTC instead.
func zoneOf(now time.Time) string {
	if name := now.Location().String(); name != "Local" {
		return name
	}
	return now.Format("-07:00")
}

func newItem(i *node.Item) item {
	response := item{
		Document:     DocumentOf(&i.Document),
		Score:        i.Score,
		Explanation:  i.Explanation,
		Lacks:        i.Lacks,
		Guess:        i.Guess,
		MoreBySeller: i.MoreBySeller,
	}
	if i.Km >= 0 {
		response.Km = &i.Km
	}
	title, body := i.Highlights["title"], i.Highlights["body"]
	if len(title)+len(body) == 0 {
		return response
	}
	response.Highlights = map[string][]string{}
	if len(title) > 0 {
		response.Highlights["title"] = splitHighlights(i.Document.Title, title, 0, len(i.Document.Title))
	}
	if len(body) > 0 {
		from := max(body[0].Start-excerptLeadBytes, 0)
		to := min(from+excerptBytes, len(i.Document.Body))
		response.Highlights["body"] = splitHighlights(i.Document.Body, body, from, to)
	}
	return response
}

// splitHighlights splits text[from:to] into fragments that alternate between unmatched and matched
// text, starting with unmatched text. It moves the bounds to character boundaries, and marks
// omitted text with an ellipsis.
func splitHighlights(text string, spans []query.Span, from, to int) (pieces []string) {
	if from > 0 {
		from += strings.IndexByte(text[from:spans[0].Start], ' ') + 1 // start at a word, if possible
	}
	for from > 0 && !utf8.RuneStart(text[from]) {
		from--
	}
	for to < len(text) && !utf8.RuneStart(text[to]) {
		to++
	}
	at := from
	for _, s := range spans {
		if s.Start >= at && s.End <= to {
			pieces = append(pieces, text[at:s.Start], text[s.Start:s.End])
			at = s.End
		}
	}
	pieces = append(pieces, text[at:to])
	if from > 0 {
		pieces[0] = "…" + pieces[0]
	}
	if to < len(text) {
		pieces[len(pieces)-1] += "…"
	}
	return pieces
}

func (h *handlers) suggest(w http.ResponseWriter, r *http.Request) error {
	values, err := serve.Parameters(r, []string{"q", "limit"})
	if err != nil {
		return err
	}
	limit, err := serve.Limit(r, defaultSuggestions, maxSuggestions)
	if err != nil {
		return err
	}
	// Request twice as many words, because removeInflected drops some.
	words, err := h.engine.Suggest(r.Context(), values.Get("q"), 2*limit)
	if syntaxErr, ok := errors.AsType[*query.Error](err); ok {
		return serve.Invalid("q", "%v", syntaxErr)
	}
	if err != nil {
		return err
	}
	words = removeInflected(words)
	return serve.List(w, words[:min(limit, len(words))], "")
}

// removeInflected removes each word that consists of an earlier word and a Korean particle. For
// example, it removes 자전거를 if 자전거 precedes it.
func removeInflected(words []segment.Facet) (kept []segment.Facet) {
	for _, w := range words {
		inflected := text.Compile(w.Value, text.Parts)
		isStem := func(earlier segment.Facet) bool {
			return strings.HasPrefix(w.Value, earlier.Value) &&
				inflected.Match([]byte(earlier.Value)) == text.Inflected
		}
		if !slices.ContainsFunc(kept, isStem) {
			kept = append(kept, w)
		}
	}
	return kept
}
