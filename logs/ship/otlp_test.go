package ship

import (
	"encoding/binary"
	"math"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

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
	`{"time":"2024-12-18T01:25:53.123456789Z","level":"INFO","severity_number":9,"msg":"a \"text\"\n","trace_id":"4bf92f3577b34da6a3ce929d0e0e4736",` +
		`"span_id":"00f067aa0ba902b7","attributes.msg":-9007199254740993,"host":0.5,"ok":true,"all":["x",{"k":"AAE="},null],` +
		`"service.name":"pay","resource.host":"r","scope":{"name":"lib","version":"1.2"}}`,
	`{"time":"2024-12-18T01:25:54Z","level":"notice","severity_number":10,"msg":{"a":1},"event_name":"e",` +
		`"service.name":"pay","host":"r","scope":{"name":"lib","version":"1.2"}}`,
}

// message makes a protobuf message of fields: a number and what it holds.
func message(parts ...any) (out []byte) {
	for i := 0; i < len(parts); i += 2 {
		field := parts[i].(int)
		switch v := parts[i+1].(type) {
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
	for media, body := range map[string]string{"application/json": exported, "application/x-protobuf": exportedProto()} {
		srv, m := service(t, nil, Keys{})
		for range 2 { // the second time it adds nothing
			status, answer, header := send(t, srv.URL+"/v1/logs", squeezed(t, body, gzipped), "Content-Type", media, "Content-Encoding", "gzip")
			if status != 200 || answer != strings.TrimPrefix("{}", strings.Repeat("{}", strings.Count(media, "protobuf"))) || header.Get("Content-Type") != media {
				t.Errorf("%s: %d %q %v", media, status, answer, header)
			}
		}
		if diff := cmp.Diff(exportedLines, m.take()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", media, diff)
		}
	}
}

// TestOTLPRejects: a bad record costs no other.
func TestOTLPRejects(t *testing.T) {
	srv, m := service(t, nil, Keys{})
	deep := message(3, 1)
	for range 1000 {
		deep = message(5, message(1, deep))
	}
	body := exportedProto(2, message(5, deep), 2, "\xff", 2, message(5, message(1, strings.Repeat("x", 1<<20))), 2, message(5, message(1, "\xffgood")))
	status, answer, _ := send(t, srv.URL+"/v1/logs", body, "Content-Type", "application/x-protobuf")
	if want := string(message(1, message(1, 3, 2, "record 3: nested too deep"))); status != 200 || answer != strings.TrimSpace(want) {
		t.Errorf("%d %q, want %q", status, answer, want)
	}
	if lines := m.take(); len(lines) != 3 || !strings.HasPrefix(lines[2], `{"msg":"\\xffgood"`) {
		t.Errorf("%d lines: %.1000q", len(lines), lines)
	}
	odd := message(1, message(1, message(1, message(1, "k", 2, deep)), 2, message(2, message(5, message(1, "of an odd resource")))))
	if status, _, _ := send(t, srv.URL+"/v1/logs", string(odd)+exportedProto(), "Content-Type", "application/x-protobuf"); status != 200 || len(m.take()) != len(exportedLines) {
		t.Errorf("beside an odd resource: %d, and not just the lines of the other", status)
	}
	arrays := strings.Repeat(`{"arrayValue":{"values":[`, 100) + strings.Repeat("]}}", 100)
	body = strings.Replace(exported, `{"stringValue":"a \"text\"\n"}`, arrays, 1)
	status, answer, _ = send(t, srv.URL+"/v1/logs", body)
	if status != 200 || !strings.HasPrefix(answer, `{"partialSuccess":{"rejectedLogRecords":"1","errorMessage":"record 1: byte 146: nested deeper`) {
		t.Errorf("%d %s", status, answer)
	}
	status, answer, _ = send(t, srv.URL+"/v1/logs", strings.Replace(exported, `"severityNumber":9`, `"severityNumber":"SEVERITY_NUMBER_INFO"`, 1))
	if status != 200 || !strings.HasPrefix(answer, `{"partialSuccess":{"rejectedLogRecords":"0","errorMessage":"ResourceLogs`) {
		t.Errorf("%d %s", status, answer)
	}
	if lines := m.take(); len(lines) != 3 {
		t.Errorf("%q", lines)
	}
	for _, media := range []string{"application/json", "application/x-protobuf"} {
		status, answer, header := send(t, srv.URL+"/v1/logs", "{]", "Content-Type", media)
		if status != 400 || (header.Get("Content-Type") == media) != (media == "application/x-protobuf") || media == "application/x-protobuf" && answer != string(message(1, 3, 2, "not protobuf")) {
			t.Errorf("%s: %d %s", media, status, answer)
		}
	}
}

func TestOTLPPressure(t *testing.T) {
	srv, m := service(t, nil, Keys{})
	for err, want := range map[error]int{store.ErrBusy: 429, store.ErrFull: 503, store.ErrStopped: 503} {
		m.err = err
		status, answer, header := send(t, srv.URL+"/v1/logs", exported)
		if status != want || answer != `{"code":14,"message":"`+err.Error()+`"}` || header.Get("Retry-After") != "1" {
			t.Errorf("%v: %d %s %v", err, status, answer, header)
		}
		status, answer, _ = send(t, srv.URL+"/v1/logs", exportedProto(), "Content-Type", "application/x-protobuf")
		if status != want || answer != string(message(1, 14, 2, err.Error())) {
			t.Errorf("%v: %d %q", err, status, answer)
		}
	}
}

func FuzzProto(f *testing.F) {
	f.Add([]byte(exportedProto()))
	f.Fuzz(func(t *testing.T, body []byte) {
		exportProto(body, func(*scope, *scope, *record, error) {}) // an error is fine
	})
}
