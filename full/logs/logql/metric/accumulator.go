package metric

import (
	"cmp"
	"math"

	"dongne/full/logs/logql"
)

// Range collects the samples of one range aggregation.
//
// At a step's time t, the aggregation covers the window (t-offset-range, t-offset]. The start is
// exclusive and the end is inclusive, as in Loki's range_vector.go.
type Range struct {
	Aggregation *logql.RangeAggregation

	steps        Steps
	reserve      func(bytes int) error
	accumulators []*Accumulator
}

// windowEnd returns the last nanosecond of a step's window.
func (r *Range) windowEnd(step int) int64 {
	return r.steps.Time(step) - int64(r.Aggregation.Offset)
}

// Bounds returns the time range [from, to) that contains all windows.
func (r *Range) Bounds() (from, to int64) {
	return r.windowEnd(0) - int64(r.Aggregation.Range) + 1, r.windowEnd(r.steps.Count-1) + 1
}

// Covers reports whether a time is in any window. Windows have gaps between them if the range is
// shorter than the interval between steps.
func (r *Range) Covers(time int64) bool {
	from, to := r.Bounds()
	return from <= time && time < to && (time-from)%r.steps.Interval < int64(r.Aggregation.Range)
}

// stepSpan is a range of steps that includes both first and last.
type stepSpan struct{ first, last int32 }

// stepsAt returns the steps whose windows contain a time. Covers must be true for that time.
func (r *Range) stepsAt(time int64) stepSpan {
	from, _ := r.Bounds()
	first := int64(0)
	if afterFirstWindow := time - r.windowEnd(0); afterFirstWindow > 0 {
		first = (afterFirstWindow-1)/r.steps.Interval + 1
	}
	last := min((time-from)/r.steps.Interval, int64(r.steps.Count-1))
	return stepSpan{int32(first), int32(last)}
}

// NewAccumulator returns a new accumulator, which can receive any subset of the samples. Calls to
// NewAccumulator must not be concurrent, but each accumulator can then be used by a different
// goroutine.
func (r *Range) NewAccumulator() *Accumulator {
	op := r.Aggregation.Op
	a := &Accumulator{
		parent:       r,
		keepsSamples: op == "quantile_over_time" || op == "rate_counter",
		series:       map[Labels]*seriesData{},
	}
	r.accumulators = append(r.accumulators, a)
	return a
}

// Accumulator receives samples in any order. For most functions, it keeps only a summary of each
// pane. A pane is the time between two consecutive window boundaries, so all its samples are in the
// same windows. There are at most two panes per step, so memory does not grow with the number of
// samples. See Li et al., "No Pane, No Gain" (SIGMOD Record, 2005).
type Accumulator struct {
	parent       *Range
	keepsSamples bool // the function cannot be computed from summaries
	series       map[Labels]*seriesData
}

// seriesData holds either the panes or the samples of a series.
type seriesData struct {
	panes    []pane
	samples  []Point
	index    map[stepSpan]int // positions in panes
	lastPane int              // the pane of the previous sample, which probably contains the next one too
}

type pane struct {
	steps stepSpan
	summary
}

// Add adds a sample to the series with the given labels, which are encoded by [AppendLabel]. It
// ignores a sample that is in no window, and fails if the query is out of memory.
func (a *Accumulator) Add(labels []byte, time int64, value float64) error {
	if !a.parent.Covers(time) {
		return nil
	}
	s := a.series[Labels(labels)]
	if s == nil {
		if err := a.parent.reserve(seriesBytes + len(labels)); err != nil {
			return err
		}
		s = &seriesData{}
		a.series[Labels(labels)] = s
	}
	if a.keepsSamples {
		return a.addSample(s, Point{time, value})
	}
	steps := a.parent.stepsAt(time)
	if len(s.panes) == 0 || s.panes[s.lastPane].steps != steps {
		if err := a.selectPane(s, steps); err != nil {
			return err
		}
	}
	s.panes[s.lastPane].merge(summarize(time, value))
	return nil
}

func (a *Accumulator) addSample(s *seriesData, sample Point) error {
	oldCap := cap(s.samples)
	s.samples = append(s.samples, sample)
	if cap(s.samples) == oldCap {
		return nil
	}
	return a.parent.reserve((cap(s.samples) - oldCap) * pointBytes)
}

// selectPane sets s.lastPane to the pane for the given steps, and creates that pane if necessary.
func (a *Accumulator) selectPane(s *seriesData, steps stepSpan) error {
	if len(s.panes) == 1 { // The index is created late, because many series have only one pane.
		s.index = map[stepSpan]int{s.panes[0].steps: 0}
	}
	if i, found := s.index[steps]; found {
		s.lastPane = i
		return nil
	}
	s.lastPane = len(s.panes)
	s.panes = append(s.panes, pane{steps: steps})
	if s.index != nil {
		s.index[steps] = s.lastPane
	}
	return a.parent.reserve(paneBytes)
}

// merge returns the data of all accumulators by series. A series can then have several panes for
// the same steps.
func (r *Range) merge() map[Labels]*seriesData {
	all := map[Labels]*seriesData{}
	for _, a := range r.accumulators {
		for labels, s := range a.series {
			if merged := all[labels]; merged != nil {
				merged.panes = append(merged.panes, s.panes...)
				merged.samples = append(merged.samples, s.samples...)
			} else {
				all[labels] = s
			}
		}
	}
	return all
}

// summary describes a set of samples. The zero value describes the empty set.
type summary struct {
	count, sum        float64
	squaredDeviations float64 // the sum of the squared differences from the mean
	min, max          float64 // NaN only if all samples are NaN
	first, last       Point
}

func summarize(time int64, value float64) summary {
	sample := Point{time, value}
	return summary{
		count: 1, sum: value, min: value, max: value, first: sample, last: sample,
		squaredDeviations: math.Abs(0 * value), // 0 for a finite value, and otherwise NaN
	}
}

// merge adds the samples that another summary describes.
func (s *summary) merge(other summary) {
	if other.count == 0 {
		return
	}
	if s.count == 0 {
		*s = other
		return
	}
	// The formula that combines two variances is from Chan, Golub and LeVeque, "Updating Formulae
	// and a Pairwise Algorithm for Computing Sample Variances" (1979).
	delta := other.sum/other.count - s.sum/s.count
	s.squaredDeviations += other.squaredDeviations + delta*delta*s.count*other.count/(s.count+other.count)
	s.count += other.count
	s.sum += other.sum
	if other.min < s.min || math.IsNaN(s.min) {
		s.min = other.min
	}
	if other.max > s.max || math.IsNaN(s.max) {
		s.max = other.max
	}
	if comparePoints(other.first, s.first) < 0 {
		s.first = other.first
	}
	if comparePoints(other.last, s.last) > 0 {
		s.last = other.last
	}
}

// comparePoints orders samples by time. It breaks ties by value, so that a result does not depend
// on the order in which samples arrive.
func comparePoints(a, b Point) int {
	if a.Time != b.Time {
		return cmp.Compare(a.Time, b.Time)
	}
	return cmp.Compare(a.Value, b.Value)
}

// statistic returns the named statistic of the samples. The name is either a vector aggregation,
// such as "avg", or a range aggregation with the suffix _over_time removed.
func (s *summary) statistic(name string) float64 {
	switch name {
	case "count":
		return s.count
	case "sum":
		return s.sum
	case "avg":
		return s.sum / s.count
	case "min":
		return s.min
	case "max":
		return s.max
	case "stdvar":
		return s.squaredDeviations / s.count
	case "stddev":
		return math.Sqrt(s.squaredDeviations / s.count)
	case "first":
		return s.first.Value
	case "last":
		return s.last.Value
	}
	panic("metric: unknown statistic " + name)
}
