package ship

import (
	"bytes"
	"context"
	"io"
	"net/http/httptest"
	"strings"
	"testing"

	"dongne/full/logs/line"
	"dongne/full/logs/record"
	"dongne/full/logs/store"
)

// discardStore is a Store that discards all lines.
type discardStore struct{}

func (discardStore) Check([]byte, []line.Cell) error { return nil }

func (discardStore) Append(context.Context, string, []store.Entry) (store.AppendResult, error) {
	return store.AppendResult{}, nil
}

const sampleLine = `{"time":"2026-12-18T01:25:53.123456Z","service":"pay","level":"info","trace_id":"4bf92f3577b34da6a3ce929d0e0e4736","user":"u104233","method":"POST",` +
	`"path":"/transfers/{transfer}/capture","status":201,"latency_ms":12.873,"http":{"bytes":1932,"proto":"HTTP/1.1","peer":"10.3.7.19"},` +
	`"msg":"captured the hold for the listing after the buyer confirmed the handover at the station"}` + "\n"

// BenchmarkReceive measures the entire handler, without the store and the network. Each request
// body has 2,000 lines.
func BenchmarkReceive(b *testing.B) {
	doc := strings.TrimSpace(sampleLine)
	// list returns 2,000 copies of a JSON value, separated by commas.
	list := func(value string) string {
		return strings.TrimSuffix(strings.Repeat(value+",", 2000), ",")
	}
	const otlpRecord = `{"timeUnixNano":"1734485153123456789","severityNumber":9,` +
		`"body":{"stringValue":"captured the hold"},` +
		`"attributes":[{"key":"user","value":{"stringValue":"u104233"}}]}`
	lokiValue := `["1734485153123456789",` + string(record.AppendString(nil, doc)) + `]`
	// Each key is the request's path. A query without a value, such as ?log4j, only names the case.
	for name, body := range map[string]string{
		"/ingest":           strings.Repeat(sampleLine, 2000),
		"/ingest?label=a=b": strings.Repeat(sampleLine, 2000),
		"/ingest?log4j": strings.Repeat(
			"2026-12-18 01:25:53,123 INFO [main] c.e.Till: captured the hold for order 17\n", 2000),
		"/ingest?timed": strings.Repeat(
			"[2026-12-18 01:25:53] captured the hold for order 17 at the station\n", 2000),
		"/ingest?untimed": strings.Repeat(
			"captured the hold for order 17 after 12.873 ms, from 10.3.7.19\n", 2000),
		"/ingest?cri":   strings.Repeat("2026-12-18T01:25:53.123456789Z stdout F "+sampleLine, 2000),
		"/ingest?array": "[" + strings.Repeat(doc+",", 2000) + "]",
		"/_bulk":        strings.Repeat(`{"create":{"_index":"app"}}`+"\n"+sampleLine, 2000),
		"/v1/logs":      `{"resourceLogs":[{"scopeLogs":[{"logRecords":[` + list(otlpRecord) + `]}]}]}`,
		"/loki/api/v1/push": `{"streams":[{"stream":{"app":"pay"},"values":[` +
			list(lokiValue) + `]}]}`,
	} {
		b.Run(name, func(b *testing.B) {
			s := newHandler(b, discardStore{}, Keys{}, "", io.Discard)
			b.SetBytes(int64(len(body)))
			b.ReportAllocs()
			for b.Loop() {
				r := httptest.NewRequest("POST", "http://127.0.0.1"+name, bytes.NewReader([]byte(body)))
				w := httptest.NewRecorder()
				s.ServeHTTP(w, r)
				if w.Code >= 300 {
					b.Fatalf("POST %s = %d %s, want success", name, w.Code, w.Body)
				}
			}
		})
	}
}
