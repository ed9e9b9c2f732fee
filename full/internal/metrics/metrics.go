// Package metrics writes the Prometheus text format, version 0.0.4. It keeps no state: the caller
// owns the numbers, and writes them when /metrics is requested.
//
//	metrics.Gauge(w, "auth_users", "Registered users.").Sample(users)
//
//	attempts := metrics.Counter(w, "webhook_attempts_total", "Delivery attempts, by outcome.")
//	attempts.Sample(delivered, "outcome", "delivered")
//	attempts.Sample(failed, "outcome", "failed")
//
// Write all samples of one metric before you start the next. Write errors are ignored, because the
// server passes a writer that collects the text in memory.
package metrics

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

var (
	helpEscaper  = strings.NewReplacer(`\`, `\\`, "\n", `\n`)
	labelEscaper = strings.NewReplacer(`\`, `\\`, "\n", `\n`, `"`, `\"`)
)

// A Metric writes the samples that follow a HELP and a TYPE line.
type Metric struct {
	w    io.Writer
	name string
}

// Counter starts a metric whose value only grows.
func Counter(w io.Writer, name, help string) Metric { return start(w, name, "counter", help) }

// Gauge starts a metric whose value goes up and down.
func Gauge(w io.Writer, name, help string) Metric { return start(w, name, "gauge", help) }

// Histogram starts a histogram, and returns a Metric for each of its series: NAME_bucket, NAME_sum
// and NAME_count.
func Histogram(w io.Writer, name, help string) (bucket, sum, count Metric) {
	start(w, name, "histogram", help)
	return Metric{w, name + "_bucket"}, Metric{w, name + "_sum"}, Metric{w, name + "_count"}
}

func start(w io.Writer, name, kind, help string) Metric {
	fmt.Fprintf(w, "# HELP %s %s\n# TYPE %s %s\n", name, helpEscaper.Replace(help), name, kind)
	return Metric{w, name}
}

// Sample writes one sample. The value is a number, a string that contains a number, or a bool. A
// bool is written as 1 or 0. The labels alternate between a label's name and its value.
func (m Metric) Sample(value any, labels ...string) {
	switch value {
	case true:
		value = 1
	case false:
		value = 0
	}
	series := m.name
	if len(labels) > 0 {
		var pairs []string
		for pair := range slices.Chunk(labels, 2) {
			pairs = append(pairs, pair[0]+`="`+labelEscaper.Replace(pair[1])+`"`)
		}
		series += "{" + strings.Join(pairs, ",") + "}"
	}
	fmt.Fprintf(m.w, "%s %v\n", series, value)
}

// SampleBy writes one sample for each entry of the map, sorted by key. Each sample has one label,
// with the given name and with the entry's key as its value.
func (m Metric) SampleBy(label string, values map[string]uint64) {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		m.Sample(values[key], label, key)
	}
}
