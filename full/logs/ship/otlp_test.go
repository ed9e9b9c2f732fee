package ship

import (
	"encoding/binary"
	"math"
	"strings"
	"testing"

	"dongne/full/logs/record"
	"dongne/full/logs/store"
)

const exportJSON = `{"resourceLogs":[{"resource":{"attributes":[{"key":"service.name","value":{"stringValue":"pay"}},{"key":"host","value":{"stringValue":"r"}}]},
"scopeLogs":[{"scope":{"name":"lib","version":"1.2"},"logRecords":[
{"timeUnixNano":"1734485153123456789","observedTimeUnixNano":"1","severityNumber":9,"body":{"stringValue":"a \"text\"\n"},
 "traceId":"4bf92f3577b34da6a3ce929d0e0e4736","spanId":"00f067aa0ba902b7","flags":1,"future":[{}],
 "attributes":[{"key":"msg","value":{"intValue":"-9007199254740993"}},{"key":"host","value":{"doubleValue":0.5}},{"key":"ok","value":{"boolValue":true}},
  {"key":"all","value":{"arrayValue":{"values":[{"stringValue":"x"},{"kvlistValue":{"values":[{"key":"k","value":{"bytesValue":"AAE="}}]}},{}]}}}]},
{"observedTimeUnixNano":1734485154000000000,"severityText":"notice","severityNumber":10,"body":{"kvlistValue":{"values":[{"key":"a","value":{"intValue":1}}]}},"eventName":"e"}
]}]}]}`

// exportLines are the lines that exportJSON and exportProto must be stored as.
var exportLines = []string{
	`{"msg":"a \"text\"\n","time":"2024-12-18T01:25:53.123456789Z","service.name":"pay",` +
		`"severity_number":9,"trace_id":"4bf92f3577b34da6a3ce929d0e0e4736",` +
		`"span_id":"00f067aa0ba902b7", "attributes.msg":-9007199254740993,"host":0.5,"ok":true,` +
		`"all":["x",{"k":"AAE="},null], "resource.host":"r","scope":{"name":"lib","version":"1.2"},` +
		`"level":"INFO"}`,
	`{"time":"2024-12-18T01:25:54Z","a":1,"service.name":"pay","severity_number":10,` +
		`"severity_text":"notice","event_name":"e","host":"r","scope":{"name":"lib","version":"1.2"},` +
		`"level":"notice"}`,
}

// protoMessage encodes a protobuf message. Its arguments alternate between field numbers and
// values. An int is a varint, a uint64 or uint32 has a fixed size, and a string or []byte is
// length-delimited.
func protoMessage(pairs ...any) (out []byte) {
	for i := 0; i < len(pairs); i += 2 {
		field := pairs[i].(int)
		switch v := pairs[i+1].(type) {
		case string:
			out = appendBytesField(out, field, []byte(v))
		case []byte:
			out = appendBytesField(out, field, v)
		case int:
			out = appendVarintField(out, field, uint64(v))
		case uint64:
			out = binary.LittleEndian.AppendUint64(append(out, byte(field<<3|1)), v)
		case uint32:
			out = binary.LittleEndian.AppendUint32(append(out, byte(field<<3|5)), v)
		}
	}
	return out
}

// These functions encode the variants of an OTLP AnyValue, and a KeyValue.
func stringValue(s string) []byte              { return protoMessage(1, s) }
func intValue(n int) []byte                    { return protoMessage(3, n) }
func keyValue(key string, value []byte) []byte { return protoMessage(1, key, 2, value) }
func kvlistValue(pair []byte) []byte           { return protoMessage(6, protoMessage(1, pair)) }

func arrayValue(elements ...[]byte) []byte {
	var array []byte
	for _, element := range elements {
		array = appendBytesField(array, 1, element)
	}
	return protoMessage(5, array)
}

// recordWithBody encodes a LogRecord that has only a body.
func recordWithBody(body []byte) []byte { return protoMessage(5, body) }

// exportProto returns the protobuf form of exportJSON, with extraRecords after its own records.
func exportProto(extraRecords ...[]byte) string {
	bytesValue := protoMessage(7, "\x00\x01")
	first := protoMessage(
		1, uint64(1734485153123456789), // time
		11, uint64(1), // observed time
		2, 9, // severity number
		5, stringValue("a \"text\"\n"), // body
		8, uint32(1), // flags
		9, "\x4b\xf9\x2f\x35\x77\xb3\x4d\xa6\xa3\xce\x92\x9d\x0e\x0e\x47\x36", // trace ID
		10, "\x00\xf0\x67\xaa\x0b\xa9\x02\xb7", // span ID
		6, keyValue("msg", intValue(-9007199254740993)), // attributes
		6, keyValue("host", protoMessage(4, math.Float64bits(0.5))), // a double
		6, keyValue("ok", protoMessage(2, 1)), // a bool
		6, keyValue("all", arrayValue(stringValue("x"), kvlistValue(keyValue("k", bytesValue)), nil)),
	)
	second := protoMessage(
		11, uint64(1734485154000000000), // observed time
		2, 10, // severity number
		3, "notice", // severity text
		5, kvlistValue(keyValue("a", intValue(1))), // body
		12, "e", // event name
	)
	scope := protoMessage(1, "lib", 2, "1.2") // name and version
	scopeLogs := protoMessage(1, scope, 2, first, 2, second)
	for _, logRecord := range extraRecords {
		scopeLogs = appendBytesField(scopeLogs, 2, logRecord)
	}
	resource := protoMessage(
		1, keyValue("service.name", stringValue("pay")),
		1, keyValue("host", stringValue("r")),
	)
	resourceLogs := protoMessage(1, resource, 2, scopeLogs)
	return string(protoMessage(1, resourceLogs))
}

func TestOTLP(t *testing.T) {
	for _, test := range []struct{ media, body, response string }{
		{"application/json", exportJSON, "{}"},
		{"application/x-protobuf", exportProto(), ""},
	} {
		c, m := newTestService(t)
		for range 2 { // the second request is a duplicate
			body := compress(t, test.body, newGzipWriter)
			c.Post("/v1/logs", body, "Content-Type", test.media, "Content-Encoding", "gzip").
				Want(200).WantBody(test.response).WantHeader("Content-Type", test.media)
		}
		m.wantLines(t, exportLines...)
	}
}

func TestOTLPRejectsOnlyInvalidRecords(t *testing.T) {
	c, m := newTestService(t)
	tooDeep := intValue(1)
	for range 1000 {
		tooDeep = arrayValue(tooDeep)
	}

	// The extra records are too deeply nested, malformed and too long, in that order. The last one
	// is valid although it is not UTF-8.
	body := exportProto(
		recordWithBody(tooDeep),
		[]byte("\xff"),
		recordWithBody(stringValue(strings.Repeat("x", 1<<20))),
		recordWithBody(stringValue("\xffgood")),
	)
	const rejectedRecords = 3
	partialSuccess := protoMessage(1, rejectedRecords, 2, "record 3: the value is nested too deeply")
	c.Post("/v1/logs", body, protobufHeader...).Want(200).
		WantBody(string(protoMessage(1, partialSuccess)))
	if lines := m.takeLines(); len(lines) != 3 || !strings.HasPrefix(lines[2], `{"msg":"\\xffgood"`) {
		t.Errorf("stored %d lines: %.1000q; want the 3 valid records", len(lines), lines)
	}

	// An invalid resource affects only its own records.
	resource := protoMessage(1, keyValue("k", tooDeep))
	scopeLogs := protoMessage(2, recordWithBody(stringValue("of an odd resource")))
	invalidResource := protoMessage(1, protoMessage(1, resource, 2, scopeLogs))
	c.Post("/v1/logs", string(invalidResource)+exportProto(), protobufHeader...).Want(200)
	m.wantLines(t, exportLines...)
	// In JSON, a record that is too deep is rejected, and a value of the wrong type is only a
	// warning.
	arrays := strings.Repeat(`{"arrayValue":{"values":[`, 100) + strings.Repeat("]}}", 100)
	body = strings.Replace(exportJSON, `{"boolValue":true}`, arrays, 1)
	c.Post("/v1/logs", body).Want(200).
		WantText(`{"partialSuccess":{"rejectedLogRecords":"1","errorMessage":"record 1: byte 297: nested deeper`)
	body = strings.Replace(exportJSON,
		`"severityNumber":9`, `"severityNumber":"SEVERITY_NUMBER_INFO"`, 1)
	reply := c.Post("/v1/logs", body).Want(200).WantText(`"rejectedLogRecords":"0"`)
	// The spelling of the field depends on the Go version.
	if !strings.Contains(strings.ToLower(reply.Body), ".severitynumber: unexpected json string") {
		t.Errorf("%v, want a warning about severityNumber", reply)
	}
	if lines := m.takeLines(); len(lines) != 3 {
		t.Errorf("stored %q, want 3 lines", lines)
	}
	// A malformed body is reported in the encoding of the request. In protobuf, the response is a
	// google.rpc.Status with the code 3 (INVALID_ARGUMENT).
	c.Post("/v1/logs", "{]").WantProblem(400, "json-invalid")
	c.Post("/v1/logs", "{]", protobufHeader...).Want(400).WantHeader(protobufHeader[0], protobufHeader[1]).
		WantBody(string(protoMessage(1, 3, 2, "invalid protobuf data")))
}

// TestOTLPBackpressure checks that temporary store errors get a status that exporters retry, and a
// google.rpc.Status with the code 14 (UNAVAILABLE).
func TestOTLPBackpressure(t *testing.T) {
	c, m := newTestService(t)
	for err, want := range map[error]int{store.ErrBusy: 429, store.ErrDiskFull: 503, store.ErrStopped: 503} {
		m.err = err
		c.Post("/v1/logs", exportJSON).Want(want).
			WantBody(`{"code":14,"message":"`+err.Error()+`"}`).
			WantHeader("Retry-After", "1")
		c.Post("/v1/logs", exportProto(), protobufHeader...).Want(want).
			WantBody(string(protoMessage(1, 14, 2, err.Error())))
	}
}

func FuzzProto(f *testing.F) {
	f.Add([]byte(exportProto()))
	f.Fuzz(func(t *testing.T, body []byte) {
		readOTLPProto(body, func(record.Event, error) error { return nil }) // an error is fine
	})
}
