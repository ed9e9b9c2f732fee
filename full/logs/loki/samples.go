package loki

import (
	"bytes"
	"sync/atomic"

	"dongne/full/logs/logql"
	"dongne/full/logs/logql/metric"
	"dongne/full/logs/record"
	"dongne/full/logs/store"
)

const (
	maxCacheBytes   = 16 << 20 // for the sample caches of all workers of one scan together
	cacheEntryBytes = 96       // the overhead of a cache entry, in addition to the record and the labels
)

// sample is the result of a pipeline for one record.
type sample struct {
	isKept bool
	labels []byte // encoded by metric.AppendLabel
	value  float64
}

// sampleQuery describes which samples to read.
type sampleQuery struct {
	aggregation *logql.RangeAggregation
	times       timeRange
	covers      func(time int64) bool // selects times within the range; nil selects all
	inferred    []string              // see inferLabels
	streamsOnly bool                  // samples have only their stream labels
	oneIn       int                   // if above 1, only one block in this many is read
}

// needs returns the parts of a record that a sample depends on, or nil if it may depend on the
// complete record and on its time.
func (s *sampleQuery) needs() *record.Needs {
	inputs, ok := s.aggregation.Inputs()
	if !ok {
		return nil
	}
	// Metadata can affect a stream label, because it changes the name of an extracted label.
	extracts := inputs.ReadsText || inputs.ReadsJSON
	return &record.Needs{
		Names:         inputs.Names,
		Inferred:      s.inferred,
		ReadsJSON:     inputs.ReadsJSON,
		ReadsText:     inputs.ReadsText,
		ReadsMetadata: inputs.KeepsAll && (!s.streamsOnly || extracts),
	}
}

// sampleVisitor receives a sample and the times at which it occurs. The first time is known to
// satisfy sampleQuery.covers, but the other times have not been checked.
type sampleVisitor func(times []int64, s sample) error

// readSamples runs the query's pipeline, and passes the resulting samples to visitors. It calls
// newVisitor once for each of the store's workers.
//
// The store reads only the values that the query needs, and leaves the others blank. Most records
// are then identical to an earlier one, so the pipeline runs only on the few distinct ones.
func (r *request) readSamples(s sampleQuery, newVisitor func() sampleVisitor) error {
	if s.times.from == s.times.to { // The store would interpret the range from 0 to 0 as all time.
		return nil
	}
	scan := store.Scan{
		Query: candidateQuery(s.aggregation.Query), From: s.times.from, To: s.times.to, OneIn: s.oneIn,
	}
	needs := s.needs()
	if needs != nil {
		scan.Needed = needs.Scalars
	}
	var cachedBytes atomic.Int64
	newWorker := func() func([]int64, []byte) error {
		worker := &sampler{sampleQuery: s, needs: needs, visit: newVisitor()}
		worker.reader = newRecordReader(logql.NewSampler(s.aggregation, r.env()), s.inferred)
		worker.allCacheBytes = &cachedBytes
		return worker.read
	}
	coverage, err := r.server.engine.ScanValues(r.http.Context(), scan, newWorker)
	if err != nil {
		return err
	}
	r.splitsScanned += coverage.Searched
	return r.checkCoverage(coverage)
}

// sampler turns the records of one worker into samples.
type sampler struct {
	sampleQuery
	needs         *record.Needs
	reader        *recordReader
	visit         sampleVisitor
	labels        []byte
	cache         map[string]sample // keyed by record
	cacheBytes    int64
	allCacheBytes *atomic.Int64 // the sum of cacheBytes over all workers
}

// read visits the samples of a record that occurs at the given times.
func (s *sampler) read(times []int64, raw []byte) error {
	for len(times) > 0 {
		if s.covers != nil && !s.covers(times[0]) {
			times = times[1:]
			continue
		}
		// If the sample may depend on the time, evaluate the record once for each time.
		timesPerSample := len(times)
		if s.needs == nil {
			timesPerSample = 1
		}
		result, err := s.lookUp(times[0], raw)
		if err == nil && result.isKept {
			err = s.visit(times[:timesPerSample], result)
		}
		if err != nil {
			return err
		}
		times = times[timesPerSample:]
	}
	return nil
}

// lookUp returns the sample of a record, from the cache if possible.
func (s *sampler) lookUp(time int64, raw []byte) (sample, error) {
	if s.needs == nil || s.needs.ReadsText { // Complete texts rarely repeat, so do not cache them.
		return s.evaluate(time, raw)
	}
	if cached, ok := s.cache[string(raw)]; ok {
		return cached, nil
	}
	result, err := s.evaluate(time, raw)
	if err != nil {
		return result, err
	}
	size := int64(cacheEntryBytes + len(raw) + len(result.labels))
	if s.allCacheBytes.Add(size) > maxCacheBytes || s.cache == nil {
		s.allCacheBytes.Add(-s.cacheBytes)
		s.cache, s.cacheBytes = map[string]sample{}, 0
	}
	result.labels = bytes.Clone(result.labels)
	s.cache[string(raw)] = result
	s.cacheBytes += size
	return result, nil
}

// evaluate runs the pipeline. The sample's labels are valid until the next call.
func (s *sampler) evaluate(time int64, raw []byte) (sample, error) {
	s.reader.load(time, raw)
	matches, err := s.reader.process()
	if !matches {
		return sample{}, err
	}
	s.labels = s.labels[:0]
	for _, label := range s.reader.pipeline.Labels() {
		if !s.streamsOnly || label.Kind == logql.Stream {
			s.labels = metric.AppendLabel(s.labels, label.Name, label.Value)
		}
	}
	return sample{isKept: true, labels: s.labels, value: s.reader.pipeline.Value()}, nil
}
