package loki

import "dongne/full/logs/logql/metric"

// Read passes the samples of a range aggregation to its accumulators. Together with Reserve, it
// makes a request a [metric.Source].
func (r *request) Read(samples *metric.Range) error {
	aggregation := samples.Aggregation
	s := sampleQuery{aggregation: aggregation, covers: samples.Covers}
	s.times.from, s.times.to = samples.Bounds()
	if grouping := aggregation.Grouping; grouping == nil || grouping.Without {
		var err error
		s.inferred, err = r.inferLabels(aggregation.Query, s.times)
		if err != nil {
			return err
		}
	}
	return r.readSamples(s, func() sampleVisitor {
		accumulator := samples.NewAccumulator()
		return func(times []int64, s sample) error {
			for _, time := range times {
				if err := accumulator.Add(s.labels, time, s.value); err != nil {
					return err
				}
			}
			return nil
		}
	})
}
