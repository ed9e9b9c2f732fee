package elastic

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"time"

	"dongne/full/logs/api"
	"dongne/full/logs/store"
)

// A sortKey is one key of a search's sort order. It is either the time, or a tiebreaker that puts
// lines with equal times in the store's order.
type sortKey struct {
	isTime bool
	format timeFormatter // nil for Unix milliseconds
}

var tiebreakers = []string{"_doc", "_shard_doc", "_id", "_score"}

// A pagePosition is the point at which a search with search_after or a scroll continues.
type pagePosition struct {
	cursor string   // the previous hit's cursor, if the sort has a tiebreaker
	span   timeSpan // otherwise, the times after the previous hit
}

// parseSort parses "name", {"name": "desc"}, {"name": {"order": "desc"}}, or an array of these.
func (s *search) parseSort(raw json.RawMessage) error {
	elements, err := decodeList(raw, "sort")
	if err != nil {
		return err
	}
	for _, element := range elements {
		keys := map[string]json.RawMessage{}
		if isObject(element) {
			err = decode(element, &keys, "sort")
		} else {
			var name string
			err = decode(element, &name, "sort")
			keys[name] = json.RawMessage(`{}`)
		}
		if err != nil {
			return err
		}
		for _, name := range slices.Sorted(maps.Keys(keys)) {
			if err := s.addSortKey(name, keys[name]); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *search) addSortKey(name string, raw json.RawMessage) error {
	options := struct {
		Order, Format string
		UnmappedType  any `json:"unmapped_type"`
		NumericType   any `json:"numeric_type"`
		Missing       any
	}{Order: "asc"}
	var target any = &options.Order
	if isObject(raw) {
		target = &options
	}
	if err := decode(raw, target, "sort"); err != nil {
		return err
	}
	if options.Order != "asc" && options.Order != "desc" {
		return parseError("sort: want asc or desc, not [%s]", options.Order)
	}
	if slices.Contains(tiebreakers, name) {
		s.sortKeys = append(s.sortKeys, sortKey{isTime: false})
		return nil
	}
	hasTimeKey := slices.ContainsFunc(s.sortKeys, func(k sortKey) bool { return k.isTime })
	if !isTimeField(name) || hasTimeKey {
		return parseError("sort: cannot sort by [%s]; "+
			"only the time field, optionally followed by _doc, is supported", name)
	}
	s.ascending = options.Order == "asc"
	key := sortKey{isTime: true}
	var err error
	if options.Format != "" {
		key.format, err = calendar{zone: time.UTC, format: options.Format}.formatter()
	}
	s.sortKeys = append(s.sortKeys, key)
	return err
}

// parseSearchAfter parses the sort values of the last hit on the previous page. If the sort has no
// tiebreaker, the search skips all other lines in that hit's millisecond.
func (s *search) parseSearchAfter(values []json.RawMessage) error {
	if len(values) == 0 {
		return nil
	}
	if len(values) != len(s.sortKeys) {
		return illegalArgument(
			"search_after has %d value(s) but sort has %d.", len(values), len(s.sortKeys))
	}
	s.after = &pagePosition{span: allTime}
	for i, key := range s.sortKeys {
		text, err := decodeScalar(values[i], "search_after")
		if err != nil {
			return err
		}
		if !key.isTime {
			s.after.cursor = text
			continue
		}
		previous, err := calendar{now: s.start, zone: time.UTC, format: "epoch_millis"}.parse(text)
		if err != nil {
			return err
		}
		if s.ascending {
			s.after.span.from = previous.to
		} else {
			s.after.span.to = previous.from
		}
	}
	return nil
}

// appendValue appends a hit's value for the key as JSON.
func (k sortKey) appendValue(b []byte, hit *store.Hit) []byte {
	switch {
	case !k.isTime:
		return api.AppendJSON(b, hit.Cursor())
	case k.format != nil:
		return api.AppendJSON(b, k.format(hit.Time))
	}
	return strconv.AppendInt(b, unixMilli(hit.Time), 10)
}
