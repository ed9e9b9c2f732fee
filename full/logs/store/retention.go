package store

import (
	"errors"
	"fmt"
	"hash/maphash"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"dongne/full/internal/units"
	"dongne/full/logs/line"
	"dongne/full/logs/query"
	"dongne/full/logs/split"
)

// Retention sets the maximum age of lines. The first rule whose query matches a line applies. A
// line that matches no rule is kept.
type Retention []Rule

// Rule sets the maximum age of the lines that match a query. An Age of 0 means no limit.
type Rule struct {
	Query *query.Query
	Age   time.Duration
}

var errRetention = errors.New(
	`want a duration such as 30d, optionally with QUERY=DURATION rules, as in "30d, level:debug=24h, service:chat=90d"`)

// ParseRetention parses a comma-separated list of rules. Each is QUERY=DURATION, or just a DURATION
// for all other lines.
func ParseRetention(text string) (Retention, error) {
	var rules Retention
	defaultRule := Rule{Query: &query.Query{Root: query.EveryLine()}}
	ruleText, unread, hasDefault := "", text, false
	for part := range strings.SplitSeq(text, ",") {
		ruleText += part
		unread = unread[min(len(part)+1, len(unread)):]
		equals := strings.LastIndexByte(ruleText, '=')
		age, err := units.ParseDuration(strings.TrimSpace(ruleText[equals+1:]))
		// If the text so far does not end in a duration, or the comma is inside quotes, the comma
		// belongs to the query and the rule continues.
		insideQuotes := countQuotes(ruleText)%2 == 1 && countQuotes(unread) > 0
		if err != nil || insideQuotes {
			ruleText += ","
			continue
		}
		isSecondDefault := equals < 0 && hasDefault
		if age < 0 || isSecondDefault {
			return nil, errRetention
		}
		if equals < 0 {
			defaultRule.Age, hasDefault = age, true
		} else {
			q, err := query.Parse(ruleText[:equals])
			if err != nil {
				return nil, fmt.Errorf("%s: %w", strings.TrimSpace(ruleText[:equals]), err)
			}
			rules = append(rules, Rule{q, age})
		}
		ruleText = ""
	}
	if ruleText != "" {
		return nil, fmt.Errorf("%q: %w", strings.Trim(ruleText, ", "), errRetention)
	}
	return append(rules, defaultRule), nil
}

// countQuotes returns the number of unescaped quotation marks in a query's text.
func countQuotes(text string) int {
	text = strings.ReplaceAll(text, `\\`, "")
	return strings.Count(text, `"`) - strings.Count(text, `\"`)
}

// expiredFilter finds the rules under which a line with the time t is too old. It returns the
// number of those rules, and a filter for the expired lines. The filter matches a line if one of
// those rules applies to it and its time is t or earlier. If n is len(r), every line with such a
// time has expired.
func (r Retention) expiredFilter(t, now int64) (n int, expired split.Filter) {
	if !slices.ContainsFunc(r, func(rule Rule) bool { return rule.hasExpired(t, now) }) {
		return 0, split.Filter{}
	}
	var expiredQueries []*query.Node
	var notKept []*query.Node // the negated queries of the earlier rules that have not expired
	for _, rule := range r {
		if rule.hasExpired(t, now) {
			conditions := append([]*query.Node{rule.Query.Root}, notKept...)
			expiredQueries = append(expiredQueries, query.Join(query.And, conditions...))
		} else {
			notKept = append(notKept, query.Negate(rule.Query.Root))
		}
	}
	root := query.Join(query.Or, expiredQueries...)
	if last := expiredQueries[len(expiredQueries)-1]; last.Op == query.All {
		root = last // it matches every line, so the other queries add nothing
	}
	return len(expiredQueries), split.Filter{Root: root, From: math.MinInt64, To: t + 1}
}

// hasExpired reports whether a line with the time t is older than the rule allows.
func (r Rule) hasExpired(t, now int64) bool { return r.Age > 0 && t < now-int64(r.Age) }

// nextAge returns the next age limit that a line with the time t will reach. That is the shortest
// Age among the rules under which the line has not expired yet. It returns 0 if there is no such
// rule.
func (r Retention) nextAge(t, now int64) (shortest time.Duration) {
	for _, rule := range r {
		if rule.Age > 0 && t >= now-int64(rule.Age) && (shortest == 0 || rule.Age < shortest) {
			shortest = rule.Age
		}
	}
	return shortest
}

// timestampCache remembers, for each shape of line, which of the line's values may hold its timestamp.
// A shape is the text around the values. Finding the possible timestamps takes longer than parsing
// them.
type timestampCache struct {
	seed    maphash.Seed
	mu      sync.RWMutex
	byShape map[uint64][]line.TimeCell // the key is a hash of the shape; guarded by mu
}

const maxCachedShapes = 4096

// get returns the values of a line that may hold its timestamp. The argument cells holds all of the
// line's values, as returned by line.Scan.
func (s *timestampCache) get(raw []byte, cells []line.Cell) []line.TimeCell {
	// Hash the text between the values. The multiplier is a large odd constant that mixes the bits.
	hash, start := uint64(len(cells)), uint32(0)
	for _, cell := range cells {
		hash = hash*0x9e3779b97f4a7c15 ^ maphash.Bytes(s.seed, raw[start:cell.Start])
		start = cell.End
	}
	s.mu.RLock()
	found, ok := s.byShape[hash]
	s.mu.RUnlock()
	if !ok {
		found = line.TimeCells(line.Paths(raw, cells))
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.byShape == nil || len(s.byShape) == maxCachedShapes {
			s.byShape = map[uint64][]line.TimeCell{}
		}
		s.byShape[hash] = found
	}
	return found
}

// Check returns an error if a new line would be deleted as soon as it was stored. The caller must
// reject such a line. The error wraps ErrTooOld or ErrDeleted. The argument cells holds the line's
// values, as returned by line.Scan.
func (s *Store) Check(raw []byte, cells []line.Cell) error {
	retention, active := s.options.Retention, s.active.Load()
	if active.filters == nil && !slices.ContainsFunc(retention, func(rule Rule) bool { return rule.Age > 0 }) {
		return nil
	}
	now := s.options.Now().UnixNano()
	t, _ := split.TimeOf(raw, cells, s.timestampCache.get(raw, cells), now)
	i, _ := firstMatch(active.filters, raw, t) // it cannot fail, because the line was scanned
	if i >= 0 {
		// The error omits the deletion's query, because the query may name a person, and log
		// shippers write this error to their own logs.
		return fmt.Errorf("%w %d; to accept such lines again, run logs delete -withdraw %[2]d",
			ErrDeleted, active.deletions[i].Number)
	}
	// The filter matches nothing if no rule has expired.
	_, expired := retention.expiredFilter(t, s.retentionTime.Load())
	discard, err := mustDiscard([]split.Filter{expired}, raw, t)
	if !discard || err != nil {
		return err
	}
	return fmt.Errorf("%w: its time is %s", ErrTooOld, time.Unix(0, t).UTC().Format(time.RFC3339))
}
