package loki

import (
	"dongne/logs/logql"
	"dongne/logs/logql/metric"
)

// Read passes the samples of a range aggregation to its accumulators. Together with Reserve, it
// makes a request a [metric.Source].
func (r *request) Read(samples *metric.Range) error {
	aggregation := samples.Aggregation
	var times timeRange
	times.from, times.to = samples.Bounds()

	var inferred []string
	if grouping := aggregation.Grouping; grouping == nil || grouping.Without {
		var err error
		inferred, err = r.inferLabels(aggregation.Query, times)
		if err != nil {
			return err
		}
	}
	return r.scan(aggregation.Query, times, func() func(int64, []byte) error {
		reader := newReader(logql.NewSampler(aggregation, r.env()), inferred)
		accumulator := samples.NewAccumulator()
		var labels []byte
		return func(time int64, raw []byte) error {
			if !samples.Covers(time) {
				return nil
			}
			reader.load(time, raw)
			if matches, err := reader.process(); !matches {
				return err
			}
			labels = labels[:0]
			for _, label := range reader.pipeline.Labels() {
				labels = metric.AppendLabel(labels, label.Name, label.Value)
			}
			return accumulator.Add(labels, time, reader.pipeline.Value())
		}
	})
}
