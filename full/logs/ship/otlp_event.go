package ship

import (
	"encoding/json"
	"slices"
	"strconv"

	"dongne/full/logs/line"
	"dongne/full/logs/record"
)

// These types mirror the JSON form of logs.proto and common.proto in opentelemetry-proto. That form
// allows a 64-bit integer to be a number or a string, so such fields are json.RawMessage.
type (
	exportRequest struct {
		ResourceLogs []struct {
			Resource  struct{ Attributes []attribute }
			ScopeLogs []struct {
				Scope      scope
				LogRecords []logRecord
			}
		}
	}
	scope struct {
		Name, Version string
		Attributes    []attribute
	}
	logRecord struct {
		TimeUnixNano, ObservedTimeUnixNano json.RawMessage
		SeverityNumber                     int
		SeverityText                       string
		Body                               anyValue
		Attributes                         []attribute
		TraceID, SpanID, EventName         string
	}
	attribute struct {
		Key   string
		Value anyValue
	}
	anyValue struct {
		StringValue, BytesValue *string // the bytes are in base64
		BoolValue               *bool
		IntValue, DoubleValue   json.RawMessage
		ArrayValue              *struct{ Values []anyValue }
		KvlistValue             *struct{ Values []attribute }
	}
)

// labelAttributes are the resource attributes that become stream labels. The list is the same as
// Loki's default (https://grafana.com/docs/loki/latest/send-data/otel/).
var labelAttributes = []string{
	"cloud.availability_zone", "cloud.region", "container.name", "deployment.environment",
	"deployment.environment.name", "k8s.cluster.name", "k8s.container.name", "k8s.cronjob.name",
	"k8s.daemonset.name", "k8s.deployment.name", "k8s.job.name", "k8s.namespace.name",
	"k8s.pod.name", "k8s.replicaset.name", "k8s.statefulset.name", "service.instance.id",
	"service.name", "service.namespace",
}

// otlpConverter converts log records to events. Each event is valid until the next call of toEvent.
type otlpConverter struct {
	labels, resourceMetadata, scopeMetadata []record.Field

	metadata []record.Field // the metadata of the current event
	buffer   []byte         // the current event's text, and the values of its own metadata
}

// setResource sets the resource of the following records.
func (c *otlpConverter) setResource(attributes []attribute) {
	c.labels, c.resourceMetadata = nil, nil
	for _, a := range attributes {
		field := record.Field{Name: a.Key, Value: a.Value.appendJSON(nil), Group: record.Resource}
		if slices.Contains(labelAttributes, a.Key) {
			c.labels = append(c.labels, field)
		} else {
			c.resourceMetadata = append(c.resourceMetadata, field)
		}
	}
}

// setScope sets the scope of the following records. It is stored as an object in the metadata field
// "scope".
func (c *otlpConverter) setScope(s *scope) {
	c.scopeMetadata = nil
	if s.Name == "" && len(s.Attributes) == 0 {
		return
	}
	members := []attribute{
		{"name", anyValue{StringValue: &s.Name}},
		{"version", anyValue{StringValue: &s.Version}},
	}
	value := appendAttributes(nil, append(members, s.Attributes...))
	c.scopeMetadata = []record.Field{{Name: "scope", Value: value}}
}

// toEvent returns the event of a record. As in Loki, a body that is not a string becomes JSON text.
func (c *otlpConverter) toEvent(r *logRecord) record.Event {
	c.metadata, c.buffer = c.metadata[:0], c.buffer[:0]
	switch {
	case r.Body.StringValue != nil:
		c.buffer = append(c.buffer, *r.Body.StringValue...)
	case r.Body.BytesValue != nil:
		c.buffer = append(c.buffer, *r.Body.BytesValue...)
	default:
		c.buffer = r.Body.appendJSON(c.buffer)
		if string(c.buffer) == "null" { // the record has no body
			c.buffer = c.buffer[:0]
		}
	}
	text := c.buffer

	if r.SeverityNumber != 0 {
		c.addMetadata("severity_number", "", anyValue{
			IntValue: strconv.AppendInt(nil, int64(r.SeverityNumber), 10),
		})
	}
	c.addString("severity_text", &r.SeverityText)
	c.addString("trace_id", &r.TraceID)
	c.addString("span_id", &r.SpanID)
	c.addString("event_name", &r.EventName)
	for _, a := range r.Attributes {
		c.addMetadata(a.Key, record.Attributes, a.Value)
	}
	c.metadata = append(c.metadata, c.resourceMetadata...)
	c.metadata = append(c.metadata, c.scopeMetadata...)
	event := record.Event{Text: text, Level: r.level(), Labels: c.labels, Metadata: c.metadata}
	event.Time = parseUnixNano(r.TimeUnixNano)
	if event.Time == 0 {
		event.Time, event.IsObservedTime = parseUnixNano(r.ObservedTimeUnixNano), true
	}
	return event
}

func (c *otlpConverter) addMetadata(name string, group record.Group, value anyValue) {
	start := len(c.buffer)
	c.buffer = value.appendJSON(c.buffer)
	c.metadata = append(c.metadata, record.Field{Name: name, Value: c.buffer[start:], Group: group})
}

// addString adds a metadata field, unless its value is empty.
func (c *otlpConverter) addString(name string, value *string) {
	if *value != "" {
		c.addMetadata(name, "", anyValue{StringValue: value})
	}
}

// parseUnixNano returns a timestamp, or 0 if it is missing or invalid.
func parseUnixNano(value json.RawMessage) int64 {
	if len(value) == 0 {
		return 0 // ParseInt would allocate an error
	}
	ns, err := strconv.ParseInt(trimQuotes(value), 10, 64)
	if err != nil {
		return 0
	}
	return ns
}

// level returns the record's level. It prefers the severity text if that is the name of a level.
// Otherwise it derives a name from the severity number. OpenTelemetry's Logs Data Model assigns
// four numbers to each level, starting at 1. A severity text that is itself a number has an unknown
// scale, so it is used only if the record has no severity number.
func (r *logRecord) level() string {
	names := [...]string{"TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL"}
	if r.SeverityNumber < 1 || r.SeverityNumber > 4*len(names) {
		return r.SeverityText
	}
	if line.ParseLevel(r.SeverityText) != "" && r.SeverityText[0] > '9' { // a name, not a number
		return r.SeverityText
	}
	return names[(r.SeverityNumber-1)/4]
}

// appendAttributes appends attributes as a JSON object.
func appendAttributes(dst []byte, attributes []attribute) []byte {
	dst = append(dst, '{')
	for i, a := range attributes {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = record.AppendString(dst, a.Key)
		dst = append(dst, ':')
		dst = a.Value.appendJSON(dst)
	}
	return append(dst, '}')
}

// appendJSON appends the value as plain JSON.
func (v *anyValue) appendJSON(dst []byte) []byte {
	switch {
	case v.StringValue != nil:
		return record.AppendString(dst, *v.StringValue)
	case v.BytesValue != nil:
		return record.AppendString(dst, *v.BytesValue)
	case v.BoolValue != nil:
		return strconv.AppendBool(dst, *v.BoolValue)
	case v.IntValue != nil:
		return appendInt(dst, v.IntValue)
	case v.DoubleValue != nil:
		return append(dst, v.DoubleValue...) // "NaN" and "Infinity" remain strings
	case v.KvlistValue != nil:
		return appendAttributes(dst, v.KvlistValue.Values)
	case v.ArrayValue != nil:
		dst = append(dst, '[')
		for i := range v.ArrayValue.Values {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = v.ArrayValue.Values[i].appendJSON(dst)
		}
		return append(dst, ']')
	}
	return append(dst, "null"...)
}

// appendInt appends the field intValue of an AnyValue as a JSON number. If the value is not a
// 64-bit integer, it is appended as it was sent.
func appendInt(dst []byte, value json.RawMessage) []byte {
	n, err := strconv.ParseInt(trimQuotes(value), 10, 64)
	if err != nil {
		return append(dst, value...)
	}
	return strconv.AppendInt(dst, n, 10)
}
