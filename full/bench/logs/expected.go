package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"
)

// queryResponse is a response of the logs service to any query.
type queryResponse struct {
	Items []struct {
		Time time.Time
		Line json.RawMessage // only in the response to a search
		// The following fields are only in the response to an aggregation.
		By            map[string]string
		Count         int
		Min, Max, Sum float64
		P             map[string]float64 // percentiles, such as "99"
	}
	Total    int
	Coverage struct{ Complete bool }

	// Status and Data are only in a response of Loki's API, which has none of the fields above.
	Status string
	Data   struct {
		Result []struct {
			Metric map[string]string
			Values [][2]json.Number
		}
	}
}

// check compares a response of the logs service with the expected result.
func (q *querySpec) check(body []byte) error {
	var response queryResponse
	if err := json.Unmarshal(body, &response); err != nil {
		return fmt.Errorf("decode the response: %w: %.200q", err, body)
	}
	if !response.Coverage.Complete && response.Status != "success" {
		return fmt.Errorf("the response is incomplete: %.200q", body)
	}
	return q.expected.check(&response)
}

// matchingLines is an expectation for a search that returns all matching lines, in any order.
type matchingLines struct {
	match func(e *entry) bool
	count int
	sum   uint64 // the sum of the checksums of the matching lines
}

func (f *matchingLines) add(e *entry) {
	if f.match(e) {
		f.count++
		f.sum += uint64(crc32.ChecksumIEEE(e.line))
	}
}

func (f *matchingLines) rows() int { return f.count }

func (f *matchingLines) check(response *queryResponse) error {
	var sum uint64
	for _, item := range response.Items {
		sum += uint64(crc32.ChecksumIEEE(item.Line))
	}
	return compareLines(len(response.Items), sum, f.count, f.sum)
}

func compareLines(count int, sum uint64, wantCount int, wantSum uint64) error {
	if count != wantCount {
		return fmt.Errorf("got %d lines, want %d", count, wantCount)
	}
	if sum != wantSum {
		return errors.New("the returned lines differ from the matching lines")
	}
	return nil
}

// newestLines is an expectation for a search that returns the newestLimit most recent lines, newest
// first.
type newestLines []timedChecksum

type timedChecksum struct {
	time string
	sum  uint64
}

func (n *newestLines) add(e *entry) {
	timestamp := string(e.get("time"))
	// The list is sorted newest first. Find the first element that is not newer than the entry.
	index, _ := slices.BinarySearchFunc(*n, timestamp, func(t timedChecksum, at string) int {
		if t.time > at {
			return -1
		}
		return 1
	})
	if index < newestLimit {
		*n = slices.Insert(*n, index, timedChecksum{timestamp, uint64(crc32.ChecksumIEEE(e.line))})
		*n = (*n)[:min(len(*n), newestLimit)]
	}
}

func (n *newestLines) rows() int { return len(*n) }

func (n *newestLines) check(response *queryResponse) error {
	var sum, want uint64
	for i, item := range response.Items {
		sum += uint64(crc32.ChecksumIEEE(item.Line))
		if i > 0 && item.Time.After(response.Items[i-1].Time) {
			return fmt.Errorf("line %d is newer than the previous line", i)
		}
	}
	for _, t := range *n {
		want += t.sum
	}
	return compareLines(len(response.Items), sum, len(*n), want)
}

// matchCount is an expectation for a query that counts the matching lines.
type matchCount struct {
	match func(e *entry) bool
	count int
}

func (t *matchCount) add(e *entry) {
	if t.match(e) {
		t.count++
	}
}

func (t *matchCount) rows() int { return 1 }

func (t *matchCount) check(response *queryResponse) error {
	if response.Total != t.count {
		return fmt.Errorf("got %d lines, want %d", response.Total, t.count)
	}
	return nil
}

// groupCounts is an expectation for a query that counts the lines for each time interval and each
// value of a field.
type groupCounts struct {
	intervalMinutes int // 0 for the entire day
	field           string
	counts          map[group]int
}

type group struct {
	minute     int // the start of the interval, in minutes since midnight
	fieldValue string
}

func (g *groupCounts) add(e *entry) {
	if g.counts == nil {
		g.counts = map[group]int{}
	}
	key := group{fieldValue: string(e.get(g.field))}
	if g.intervalMinutes > 0 {
		timestamp := e.get("time")
		// The timestamp has the form 2006-01-02T15:04:05.
		hour := int(timestamp[11]-'0')*10 + int(timestamp[12]-'0')
		minute := int(timestamp[14]-'0')*10 + int(timestamp[15]-'0')
		key.minute = (hour*60 + minute) / g.intervalMinutes * g.intervalMinutes
	}
	g.counts[key]++
}

func (g *groupCounts) rows() int { return len(g.counts) }

func (g *groupCounts) check(response *queryResponse) error {
	got, total := map[group]int{}, 0
	for _, item := range response.Items {
		key := group{fieldValue: item.By[g.field]}
		if g.intervalMinutes > 0 {
			key.minute = item.Time.UTC().Hour()*60 + item.Time.UTC().Minute()
		}
		got[key] += item.Count
		total += item.Count
	}
	if !maps.Equal(got, g.counts) || response.Total != total {
		return fmt.Errorf("got %d groups with %d of %d lines, which differ from the %d expected groups",
			len(got), total, response.Total, len(g.counts))
	}
	return nil
}

// distribution is an expectation for a query that returns the minimum, maximum, sum and percentiles
// of a numeric field.
type distribution struct {
	key     string
	numbers []float64
	sorted  bool
}

const (
	rankTolerance  = 0.002 // the allowed error of a percentile's rank, as a fraction
	valueTolerance = 0.01  // the allowed relative error of a percentile's value
	sumTolerance   = 1e-9  // the allowed relative error of the sum
)

func (s *distribution) add(e *entry) {
	if n, err := strconv.ParseFloat(string(e.get(s.key)), 64); err == nil {
		s.numbers = append(s.numbers, n)
	}
}

func (s *distribution) rows() int { return 1 }

func (s *distribution) check(response *queryResponse) error {
	if !s.sorted {
		slices.Sort(s.numbers)
		s.sorted = true
	}
	if len(response.Items) != 1 || response.Items[0].Count != len(s.numbers) {
		return fmt.Errorf("got %+v, want one group of %d lines", response.Items, len(s.numbers))
	}
	got, sum := response.Items[0], 0.0
	for _, n := range s.numbers {
		sum += n
	}
	last := len(s.numbers) - 1
	if got.Min != s.numbers[0] || got.Max != s.numbers[last] || math.Abs(got.Sum-sum) > sumTolerance*sum {
		return fmt.Errorf("got min %v, max %v, sum %v; want min %v, max %v, sum %v",
			got.Min, got.Max, got.Sum, s.numbers[0], s.numbers[last], sum)
	}
	for _, p := range []string{"50", "95", "99"} {
		// The percentile is an estimate. Accept any value whose rank is within slack of the exact
		// rank.
		rank, _ := strconv.ParseFloat(p, 64)
		rank *= float64(last) / 100
		slack := rankTolerance*float64(last) + 1
		low, high := s.numbers[max(0, int(rank-slack))], s.numbers[min(last, int(rank+slack))]
		if n, ok := got.P[p]; !ok || n < low*(1-valueTolerance) || n > high*(1+valueTolerance) {
			return fmt.Errorf("percentile %s is %v, want %v to %v", p, n, low, high)
		}
	}
	return nil
}
