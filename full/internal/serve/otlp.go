package serve

import (
	"encoding/hex"
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"
	"sync/atomic"
	"time"

	"dongne/full/internal/wait"
)

const (
	maxQueuedSpans  = 4096            // spans beyond this number are dropped and counted
	maxBatchSpans   = 512             // the number of spans in one request
	spanInterval    = 5 * time.Second // how often a partial batch is sent
	spanSendTimeout = 5 * time.Second // the timeout of one request
)

// An exporter sends spans to an OpenTelemetry collector in the background, as OTLP/HTTP in JSON. It
// never blocks a request: if the collector is slow or down, spans are dropped and counted.
type exporter struct {
	*poster
	service           string
	queue             chan span
	exported, dropped atomic.Uint64
}

func newExporter(endpoint *url.URL, service string) *exporter {
	return &exporter{
		poster:  newPoster(endpoint.JoinPath("v1/traces"), spanSendTimeout),
		service: service,
		queue:   make(chan span, maxQueuedSpans),
	}
}

// add queues a span, or drops it if the queue is full.
func (e *exporter) add(s span) {
	select {
	case e.queue <- s:
		wait.Wake(e.wakeQueued)
		if len(e.queue) >= maxBatchSpans {
			wait.Wake(e.wakeFull)
		}
	default:
		e.dropped.Add(1)
	}
}

// run sends the queued spans whenever they fill a batch. It sends a partial batch after
// spanInterval and at shutdown.
func (e *exporter) run() {
	e.loop(spanInterval, func(onlyFull bool) {
		remaining := len(e.queue)
		for ; remaining >= maxBatchSpans; remaining -= maxBatchSpans {
			e.send(maxBatchSpans)
		}
		if remaining > 0 && !onlyFull {
			e.send(remaining)
		}
	})
}

// send posts n spans from the queue. It drops them if that fails, because a retry would hold up
// newer spans.
func (e *exporter) send(n int) {
	spans := make([]otlpSpan, n)
	for i := range spans {
		spans[i] = (<-e.queue).otlp()
	}
	type object = map[string]any
	resourceSpans := object{
		"resource":   object{"attributes": []otlpAttribute{otlpString("service.name", e.service)}},
		"scopeSpans": []object{{"scope": object{"name": "dongne/serve"}, "spans": spans}},
	}
	// Marshal cannot fail for strings and numbers.
	body, _ := json.Marshal(object{"resourceSpans": []object{resourceSpans}})
	status, _, _ := e.post(http.Header{"Content-Type": {"application/json"}}, body)
	if status/100 == 2 {
		e.exported.Add(uint64(n))
	} else {
		e.dropped.Add(uint64(n))
	}
}

// These types are OTLP's JSON encoding of a span, in which IDs are hex and 64-bit integers are
// strings.
type (
	otlpSpan struct {
		TraceID    string          `json:"traceId"`
		SpanID     string          `json:"spanId"`
		ParentID   string          `json:"parentSpanId,omitempty"`
		Name       string          `json:"name"`
		Kind       int             `json:"kind"`
		Start      string          `json:"startTimeUnixNano"`
		End        string          `json:"endTimeUnixNano"`
		Attributes []otlpAttribute `json:"attributes"`
		Status     otlpStatus      `json:"status"`
	}
	otlpStatus struct {
		Code int `json:"code"` // 0 unset, 2 error
	}
	otlpAttribute struct {
		Key   string            `json:"key"`
		Value map[string]string `json:"value"` // {"stringValue": "…"} or {"intValue": "…"}
	}
)

func otlpString(key, value string) otlpAttribute {
	return otlpAttribute{key, map[string]string{"stringValue": value}}
}

func otlpInt(key string, value int) otlpAttribute {
	return otlpAttribute{key, map[string]string{"intValue": strconv.Itoa(value)}}
}

// otlp converts a span to its OTLP encoding.
func (s span) otlp() otlpSpan {
	o := otlpSpan{
		TraceID:    hex.EncodeToString(s.trace[:]),
		SpanID:     hex.EncodeToString(s.id[:]),
		Name:       s.name,
		Kind:       s.kind,
		Start:      strconv.FormatInt(s.start.UnixNano(), 10),
		End:        strconv.FormatInt(s.end.UnixNano(), 10),
		Attributes: []otlpAttribute{otlpString("http.request.method", s.method)},
	}
	if s.parent != [8]byte{} {
		o.ParentID = hex.EncodeToString(s.parent[:])
	}
	if s.route != "" {
		o.Attributes = append(o.Attributes, otlpString("http.route", s.route))
	}
	if s.peer != "" {
		o.Attributes = append(o.Attributes, otlpString("server.address", s.peer))
	}
	if s.status != 0 {
		o.Attributes = append(o.Attributes, otlpInt("http.response.status_code", s.status))
	}
	if s.failed {
		o.Status.Code = 2 // STATUS_CODE_ERROR
	}
	return o
}
