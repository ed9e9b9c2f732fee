package ship

import (
	"encoding/binary"
	"math"
	"strings"
	"testing"

	"dongne/logs/record"
	"dongne/logs/store"
)

const exported = `{"resourceLogs":[{"resource":{"attributes":[{"key":"service.name","value":{"stringValue":"pay"}},{"key":"host","value":{"stringValue":"r"}}]},
"scopeLogs":[{"scope":{"name":"lib","version":"1.2"},"logRecords":[
{"timeUnixNano":"1734485153123456789","observedTimeUnixNano":"1","severityNumber":9,"body":{"stringValue":"a \"text\"\n"},
 "traceId":"4bf92f3577b34da6a3ce929d0e0e4736","spanId":"00f067aa0ba902b7","flags":1,"future":[{}],
 "attributes":[{"key":"msg","value":{"intValue":"-9007199254740993"}},{"key":"host","value":{"doubleValue":0.5}},{"key":"ok","value":{"boolValue":true}},
  {"key":"all","value":{"arrayValue":{"values":[{"stringValue":"x"},{"kvlistValue":{"values":[{"key":"k","value":{"bytesValue":"AAE="}}]}},{}]}}}]},
{"observedTimeUnixNano":1734485154000000000,"severityText":"notice","severityNumber":10,"body":{"kvlistValue":{"values":[{"key":"a","value":{"intValue":1}}]}},"eventName":"e"}
]}]}]}`

var exportedLines = []string{
	`{"msg":"a \"text\"\n","time":"2024-12-18T01:25:53.123456789Z","service.name":"pay",` +
		`"severity_number":9,"trace_id":"4bf92f3577b34da6a3ce929d0e0e4736",` +
		`"span_id":"00f067aa0ba902b7", "attributes.msg":-9007199254740993,"host":0.5,"ok":true,` +
		`"all":["x",{"k":"AAE="},null], "resource.host":"r","scope":{"name":"lib","version":"1.2"},` +
		`"level":"INFO"}`,
	`{"time":"2024-12-18T01:25:54Z","a":1,"service.name":"pay","severity_number":10,` +
		`"severity_text":"notice","event_name":"e","host":"r","scope":{"name":"lib","version":"1.2"},` +
		`"level":"notice"}`,
}

// message makes a protobuf message of fields: a number and what it holds.
func message(jsonValues ...any) (out []byte) {
	for i := 0; i < len(jsonValues); i += 2 {
		field := jsonValues[i].(int)
		switch v := jsonValues[i+1].(type) {
		case string:
			out = appendField(out, field, []byte(v))
		case []byte:
			out = appendField(out, field, v)
		case int:
			out = appendNumber(out, field, uint64(v))
		case uint64:
			out = binary.LittleEndian.AppendUint64(append(out, byte(field<<3|1)), v)
		case uint32:
			out = binary.LittleEndian.AppendUint32(append(out, byte(field<<3|5)), v)
		}
	}
	return out
}

func exportedProto(more ...any) string {
	text := func(s string) []byte { return message(1, s) }
	pair := func(key string, value []byte) []byte { return message(1, key, 2, value) }
	first := message(1, uint64(1734485153123456789), 11, uint64(1), 2, 9, 5, text("a \"text\"\n"), 8, uint32(1),
		9, "\x4b\xf9\x2f\x35\x77\xb3\x4d\xa6\xa3\xce\x92\x9d\x0e\x0e\x47\x36", 10, "\x00\xf0\x67\xaa\x0b\xa9\x02\xb7",
		6, pair("msg", message(3, -9007199254740993)), 6, pair("host", message(4, math.Float64bits(0.5))), 6, pair("ok", message(2, 1)),
		6, pair("all", message(5, message(1, text("x"), 1, message(6, message(1, pair("k", message(7, "\x00\x01")))), 1, ""))))
	second := message(11, uint64(1734485154000000000), 2, 10, 3, "notice", 5, message(6, message(1, pair("a", message(3, 1)))), 12, "e")
	records := append(message(1, message(1, "lib", 2, "1.2"), 2, first, 2, second), message(more...)...)
	return string(message(1, message(1, message(1, pair("service.name", text("pay")), 1, pair("host", text("r"))), 2, records)))
}

func TestOTLP(t *testing.T) {
	for _, test := range []struct{ media, body, response string }{
		{"application/json", exported, "{}"},
		{"application/x-protobuf", exportedProto(), ""},
	} {
		c, m := service(t)
		for range 2 { // the second time it adds nothing
			c.Post("/v1/logs", squeezed(t, test.body, gzipped), "Content-Type", test.media, "Content-Encoding", "gzip").
				Want(200).WantBody(test.response).WantHeader("Content-Type", test.media)
		}
		m.wantLines(t, exportedLines...)
	}
}

// TestOTLPRejects: a bad record costs no other.
func TestOTLPRejects(t *testing.T) {
	c, m := service(t)
	deep := message(3, 1)
	for range 1000 {
		deep = message(5, message(1, deep))
	}
	body := exportedProto(2, message(5, deep), 2, "\xff", 2, message(5, message(1, strings.Repeat("x", 1<<20))), 2, message(5, message(1, "\xffgood")))
	c.Post("/v1/logs", body, protobuf...).Want(200).
		WantBody(string(message(1, message(1, 3, 2, "record 3: the value is nested too deeply"))))
	if lines := m.take(); len(lines) != 3 || !strings.HasPrefix(lines[2], `{"msg":"\\xffgood"`) {
		t.Errorf("%d lines: %.1000q", len(lines), lines)
	}
	odd := message(1, message(1, message(1, message(1, "k", 2, deep)), 2, message(2, message(5, message(1, "of an odd resource")))))
	c.Post("/v1/logs", string(odd)+exportedProto(), protobuf...).Want(200)
	m.wantLines(t, exportedLines...)
	arrays := strings.Repeat(`{"arrayValue":{"values":[`, 100) + strings.Repeat("]}}", 100)
	body = strings.Replace(exported, `{"boolValue":true}`, arrays, 1)
	c.Post("/v1/logs", body).Want(200).
		WantText(`{"partialSuccess":{"rejectedLogRecords":"1","errorMessage":"record 1: byte 297: nested deeper`)
	c.Post("/v1/logs", strings.Replace(exported, `"severityNumber":9`, `"severityNumber":"SEVERITY_NUMBER_INFO"`, 1)).
		Want(200).
		WantText(`{"partialSuccess":{"rejectedLogRecords":"0","errorMessage":"ResourceLogs`)
	if lines := m.take(); len(lines) != 3 {
		t.Errorf("%q", lines)
	}
	c.Post("/v1/logs", "{]").WantProblem(400, "json-invalid")
	c.Post("/v1/logs", "{]", protobuf...).Want(400).WantHeader(protobuf[0], protobuf[1]).
		WantBody(string(message(1, 3, 2, "invalid protobuf data")))
}

func TestOTLPPressure(t *testing.T) {
	c, m := service(t)
	for err, want := range map[error]int{store.ErrBusy: 429, store.ErrFull: 503, store.ErrStopped: 503} {
		m.err = err
		c.Post("/v1/logs", exported).Want(want).
			WantBody(`{"code":14,"message":"`+err.Error()+`"}`).
			WantHeader("Retry-After", "1")
		c.Post("/v1/logs", exportedProto(), protobuf...).Want(want).WantBody(string(message(1, 14, 2, err.Error())))
	}
}

func FuzzProto(f *testing.F) {
	f.Add([]byte(exportedProto()))
	f.Fuzz(func(t *testing.T, body []byte) {
		readOTLPProto(body, func(record.Event, error) error { return nil }) // an error is fine
	})
}
