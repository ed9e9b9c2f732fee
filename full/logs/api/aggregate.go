package api

import (
	"context"
	"encoding/json"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"dongne/full/internal/serve"
	"dongne/full/logs/query"
	"dongne/full/logs/store"
)

const (
	defaultGroups, maxGroups = 1000, 10_000 // in one response
	maxGroupFields           = 2
	maxPercentiles           = 10
)

// parseAggregation parses all parameters of /aggregate except the limit.
func (h handlers) parseAggregation(ctx context.Context, values url.Values) (q store.Aggregation, err error) {
	span, err := parseTimeRange(values.Get("from"), values.Get("to"), h.now())
	if err != nil {
		return q, err
	}
	if q.Query, err = h.parseQuery(ctx, query.Read, values.Get("q"), span); err != nil {
		return q, err
	}
	q.From, q.To, q.Of = span.from, span.to, values.Get("of")
	if text := values.Get("interval"); text != "" {
		interval, err := parsePositiveDuration(text)
		if err != nil {
			return q, serve.Invalid("interval", "%v", err)
		}
		q.Interval = int64(interval)
	}
	q.By = splitList(values["by"])
	if len(q.By) > maxGroupFields {
		return q, serve.Invalid("by", "want at most %d fields", maxGroupFields)
	}
	percentiles := splitList(values["p"])
	if len(percentiles) > maxPercentiles || len(percentiles) > 0 && q.Of == "" {
		return q, serve.Invalid("p",
			"want at most %d percentiles, together with of=FIELD", maxPercentiles)
	}
	for _, text := range percentiles {
		p, err := strconv.ParseFloat(text, 64)
		if err != nil || !(p >= 0 && p <= 100) { // also rejects NaN
			return q, serve.Invalid("p", "want numbers from 0 to 100, such as 50,99.9")
		}
		q.Percentiles = append(q.Percentiles, p)
	}
	return q, nil
}

// splitList returns the items of a repeatable parameter whose values are comma-separated lists.
func splitList(values []string) (all []string) {
	for _, value := range values {
		for item := range strings.SplitSeq(value, ",") {
			item = strings.TrimSpace(item)
			if item != "" {
				all = append(all, item)
			}
		}
	}
	return all
}

// groupJSON is a group in a response. Missing values are omitted.
type groupJSON struct {
	Time  string                     `json:"time,omitempty"`
	By    map[string]json.RawMessage `json:"by,omitempty"`
	Count int64                      `json:"count"`
	Min   *float64                   `json:"min,omitempty"`
	Max   *float64                   `json:"max,omitempty"`
	Sum   *float64                   `json:"sum,omitempty"`
	P     map[string]float64         `json:"p,omitempty"`
}

// newGroupJSON converts g, which is one group in the result of q, to its form in the response.
func newGroupJSON(q *store.Aggregation, g *store.Group) groupJSON {
	out := groupJSON{Count: g.Count}
	if q.Interval > 0 {
		out.Time = formatTime(g.Time)
	}
	for i, value := range g.By {
		// An empty value means that the group's lines do not have this field.
		if value == "" {
			continue
		}
		if out.By == nil {
			out.By = map[string]json.RawMessage{}
		}
		out.By[q.By[i]] = json.RawMessage(value)
	}
	if q.Of == "" {
		return out
	}
	out.Min, out.Max, out.Sum = FiniteOrNil(g.Min), FiniteOrNil(g.Max), FiniteOrNil(g.Sum)
	for i, value := range g.Percentiles {
		if FiniteOrNil(value) == nil {
			continue
		}
		if out.P == nil {
			out.P = map[string]float64{}
		}
		out.P[strconv.FormatFloat(q.Percentiles[i], 'f', -1, 64)] = value
	}
	return out
}

// FiniteOrNil returns a pointer to n, or nil if n is NaN or infinite, which JSON cannot represent.
func FiniteOrNil(n float64) *float64 {
	if math.IsNaN(n) || math.IsInf(n, 0) {
		return nil
	}
	return &n
}

func (h handlers) aggregate(w http.ResponseWriter, r *http.Request) error {
	values, err := serve.Parameters(r, []string{"q", "from", "to", "interval", "of", "limit"}, "by", "p")
	if err != nil {
		return err
	}
	q, err := h.parseAggregation(r.Context(), values)
	if err != nil {
		return err
	}
	if q.Limit, err = serve.Limit(r, defaultGroups, maxGroups); err != nil {
		return err
	}
	found, err := h.engine.Aggregate(r.Context(), q)
	if err != nil {
		return err
	}
	items := make([]groupJSON, len(found.Groups))
	for i := range found.Groups {
		items[i] = newGroupJSON(&q, &found.Groups[i])
	}
	return serve.JSON(w, http.StatusOK, struct {
		Items    []groupJSON    `json:"items"`
		Total    int64          `json:"total"`
		Other    int64          `json:"other"`
		Coverage store.Coverage `json:"coverage"`
	}{items, found.Total, found.Other, found.Coverage})
}
