package metric

import (
	"cmp"
	"math"
	"slices"
	"strings"
)

// reduce calls emit with a series' value at each step whose window has samples.
func (r *Range) reduce(s *seriesData, emit func(step int, value float64)) error {
	if len(s.samples) > 0 {
		return r.reduceSamples(s.samples, emit)
	}
	statistic, divisor := strings.TrimSuffix(r.Aggregation.Op, "_over_time"), 1.0
	switch statistic {
	case "rate", "bytes_rate":
		statistic, divisor = "sum", r.Aggregation.Range.Seconds()
	case "bytes", "absent":
		statistic = "sum"
	}
	slideOverPanes(s.panes, func(step int, window summary) {
		emit(step, window.statistic(statistic)/divisor)
	})
	return nil
}

// slideOverPanes calls emit with the summary of each window that has samples.
//
// The window is a queue made of two stacks, so each pane is merged a constant number of times,
// regardless of how many windows contain it. See Tangwongsan, Hirzel and Schneider, "Low-Latency
// Sliding-Window Aggregation in Worst-Case Constant Time" (DEBS 2017), which calls this algorithm
// Two-Stacks.
func slideOverPanes(panes []pane, emit func(step int, window summary)) {
	// Sort the panes by time. Both ends of a pane's span grow with time, so their sum does too.
	slices.SortFunc(panes, func(a, b pane) int {
		return cmp.Compare(a.steps.first+a.steps.last, b.steps.first+b.steps.last)
	})
	// The window is panes[start:end], and middle divides it into the two stacks. For i < middle,
	// panes[i] has been overwritten with the summary of panes[i:middle]. The variable back
	// summarizes panes[middle:end].
	var start, middle, end int
	var back summary
	for step := int32(0); ; step++ {
		for start < end && panes[start].steps.last < step {
			start++
		}
		if start == len(panes) {
			return
		}
		step = max(step, panes[start].steps.first) // Skip empty windows.
		for end < len(panes) && panes[end].steps.first <= step {
			back.merge(panes[end].summary)
			end++
		}
		// If the front stack is empty, move all panes of the window to it.
		if start >= middle {
			for i := end - 2; i >= start; i-- {
				panes[i].merge(panes[i+1].summary)
			}
			middle, back = end, summary{}
		}
		window := panes[start].summary
		window.merge(back)
		emit(int(step), window)
	}
}

// reduceSamples is like reduce, for the functions that need every sample: quantile_over_time and
// rate_counter.
func (r *Range) reduceSamples(samples []Point, emit func(step int, value float64)) error {
	slices.SortFunc(samples, comparePoints)
	var start, end int // The window is samples[start:end].
	var sorted sortedValues
	for step := 0; step < r.steps.Count; step++ {
		// Reserving no memory only checks whether the query has been canceled.
		if err := r.reserve(0); err != nil {
			return err
		}
		oldStart, oldEnd := start, end
		for start < end && int(r.stepsAt(samples[start].Time).last) < step {
			start++
		}
		if start == len(samples) {
			break
		}
		step = max(step, int(r.stepsAt(samples[start].Time).first)) // Skip empty windows.
		for end < len(samples) && samples[end].Time <= r.windowEnd(step) {
			end++
		}
		if r.Aggregation.Op == "rate_counter" {
			emit(step, counterIncrease(samples[start:end])/r.Aggregation.Range.Seconds())
			continue
		}
		sorted.remove(samples[oldStart:start])
		sorted.insert(samples[oldEnd:end])
		emit(step, sorted.quantile(r.Aggregation.Quantile))
	}
	return nil
}

// sortedValues holds the values of a window in ascending order, with NaN first.
type sortedValues []float64

func sortValues(samples []Point) []float64 {
	values := make([]float64, len(samples))
	for i, sample := range samples {
		values[i] = sample.Value
	}
	slices.Sort(values)
	return values
}

// insert adds the values of samples to s. It merges the two sorted lists in place, starting with
// the largest values.
func (s *sortedValues) insert(samples []Point) {
	added := sortValues(samples)
	values := append(*s, added...)
	i, j := len(*s)-1, len(added)-1
	for j >= 0 {
		if i >= 0 && cmp.Less(added[j], values[i]) {
			values[i+j+1] = values[i]
			i--
		} else {
			values[i+j+1] = added[j]
			j--
		}
	}
	*s = values
}

// remove removes the values of samples, which must be in s.
func (s *sortedValues) remove(samples []Point) {
	if len(samples) == 0 || len(samples) == len(*s) {
		*s = (*s)[:len(*s)-len(samples)]
		return
	}
	removed := sortValues(samples)
	kept := (*s)[:0]
	for _, value := range *s {
		if len(removed) > 0 && cmp.Compare(value, removed[0]) == 0 {
			removed = removed[1:]
		} else {
			kept = append(kept, value)
		}
	}
	*s = kept
}

// quantile interpolates linearly between the two nearest ranks, as PromQL's quantile_over_time does.
func (s sortedValues) quantile(q float64) float64 {
	whole, fraction := math.Modf(q * float64(len(s)-1))
	below := int(whole)
	above := min(below+1, len(s)-1)
	return s[below]*(1-fraction) + s[above]*fraction
}

// counterIncrease returns the increase of a counter, which restarts from zero whenever it decreases.
// Unlike PromQL's rate, Loki's rate_counter does not extend the increase to the ends of the window.
func counterIncrease(samples []Point) float64 {
	increase := samples[len(samples)-1].Value - samples[0].Value
	for i, previous := range samples[:len(samples)-1] {
		if samples[i+1].Value < previous.Value {
			increase += previous.Value
		}
	}
	return increase
}
