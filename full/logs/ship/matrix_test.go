package ship

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/charset"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/line"
	"dongne/full/logs/record"
	"dongne/full/logs/store"
)

// shippedLine is a line with the shipper's timestamp, which is zero if the shipper sends none.
type shippedLine struct {
	text string
	time time.Time
}

func (s shippedLine) quoted() string { return string(record.AppendString(nil, s.text)) }

func (s shippedLine) nanoseconds() int64 {
	if s.time.IsZero() {
		return 0
	}
	return s.time.UnixNano()
}

// document returns the JSON object that a shipper such as Filebeat sends, with the line under key.
func (s shippedLine) document(key string) string {
	timestamp := ""
	if !s.time.IsZero() {
		timestamp = `"@timestamp":"` + s.time.Format(time.RFC3339Nano) + `",`
	}
	return `{` + timestamp + `"` + key + `":` + s.quoted() + `,"host":"node1"}`
}

// route is one way to send a line. On every route except plain /ingest, the shipper adds the field
// host=node1.
type route struct {
	name        string
	send        func(c servetest.Client, m *memoryStore, s shippedLine)
	addedFields []string // other fields that the route adds
	clashedHost string   // the name of the shipper's host field if the line has its own
	carrier     string   // the field of a document that carries the line, if any
	isPlain     bool     // the line is sent without a shipper's fields and timestamp
}

var matrixRoutes = []route{
	{name: "ingest", isPlain: true, send: func(c servetest.Client, _ *memoryStore, s shippedLine) {
		c.Post("/ingest", s.text).Want(200)
	}},
	{name: "ingest in log", carrier: "log", send: func(c servetest.Client, _ *memoryStore, s shippedLine) {
		c.Post("/ingest", s.document("log")).Want(200)
	}},
	{name: "ingest in message", carrier: "message",
		send: func(c servetest.Client, _ *memoryStore, s shippedLine) {
			c.Post("/ingest", s.document("message")).Want(200)
		}},
	{name: "_bulk in log", carrier: "log", addedFields: []string{"_index"},
		send: func(c servetest.Client, _ *memoryStore, s shippedLine) {
			c.Post("/pods/_bulk", `{"create":{}}`+"\n"+s.document("log")).WantText(`"errors":false`)
		}},
	{name: "_doc in message", carrier: "message", addedFields: []string{"_index"},
		send: func(c servetest.Client, _ *memoryStore, s shippedLine) {
			c.Post("/pods/_doc", s.document("message")).Want(201)
		}},
	{name: "_doc in msg", carrier: "msg", addedFields: []string{"_index"},
		send: func(c servetest.Client, _ *memoryStore, s shippedLine) {
			c.Post("/pods/_doc", s.document("msg")).Want(201)
		}},
	{name: "OTLP JSON", clashedHost: "resource.host",
		send: func(c servetest.Client, _ *memoryStore, s shippedLine) {
			c.Post("/v1/logs", fmt.Sprintf(`{"resourceLogs":[{
				"resource":{"attributes":[{"key":"host","value":{"stringValue":"node1"}}]},
				"scopeLogs":[{"logRecords":[{"timeUnixNano":"%d","body":{"stringValue":%s}}]}]}]}`,
				s.nanoseconds(), s.quoted())).WantBody("{}")
		}},
	{name: "OTLP protobuf", clashedHost: "attributes.host",
		send: func(c servetest.Client, _ *memoryStore, s shippedLine) {
			logRecord := protoMessage(
				1, uint64(s.nanoseconds()), // time
				5, stringValue(s.text), // body
				6, keyValue("host", stringValue("node1")), // attribute
			)
			scopeLogs := protoMessage(2, logRecord)
			resourceLogs := protoMessage(2, scopeLogs)
			body := protoMessage(1, resourceLogs)
			c.Post("/otlp/v1/logs", string(body), protobufHeader...).Want(200).WantBody("")
		}},
	{name: "Loki JSON", clashedHost: "labels.host",
		send: func(c servetest.Client, _ *memoryStore, s shippedLine) {
			body := fmt.Sprintf(`{"streams":[{"stream":{"host":"node1"},"values":[["%d",%s]]}]}`,
				s.nanoseconds(), s.quoted())
			c.Post("/loki/api/v1/push", body, "X-Scope-OrgID", "ignored").Want(204)
		}},
	{name: "Loki protobuf", clashedHost: "metadata.host",
		send: func(c servetest.Client, _ *memoryStore, s shippedLine) {
			timestamp := protoMessage(1, int(s.nanoseconds()/1e9), 2, int(s.nanoseconds()%1e9))
			metadata := protoMessage(1, "host", 2, "node1")
			entry := protoMessage(1, timestamp, 2, s.text, 3, metadata)
			stream := protoMessage(1, "{}", 2, entry) // "{}" means no labels
			body := protoMessage(1, stream)
			c.Post("/loki/api/v1/push", snappyLiteral(body), protobufHeader...).Want(204)
		}},
	{name: "syslog", clashedHost: "labels.host", addedFields: []string{"facility", "labels.level"},
		send: func(c servetest.Client, m *memoryStore, s shippedLine) {
			text := s.text // without a header, the host is the sender's address
			if !s.time.IsZero() {
				text = "<14>1 " + s.time.Format(time.RFC3339Nano) + " node1 - - - - " + s.text
			}
			storeMessages := Syslog(m, charset.UTF8, slog.New(slog.DiscardHandler))
			testcheck.NoError(c.T, storeMessages([]Message{{Text: []byte(text), From: "node1"}}))
		}},
}

// TestRouteMatrix sends the same lines by every route, with and without a shipper's timestamp.
func TestRouteMatrix(t *testing.T) {
	const lineTime = "2026-03-04T09:00:01.123Z"
	shipperTime := time.Date(2026, 3, 4, 17, 0, 1, 123456789, time.UTC)
	for _, test := range []struct {
		name, text  string
		fields      map[string]string // the wanted fields, apart from the level, the text and the time
		time, level string            // the wanted time if the shipper sends none, and the wanted level

		hasZonedJSONTime bool
	}{
		{name: "JSON", text: `{"level":"error","order":{"id":17},"paid":false}`,
			fields: map[string]string{"order.id": "17", "paid": "false"},
			level:  "error"},
		{name: "JSON with a time", text: `{"asctime":"2026-03-04 09:00:01,123","severity":"WARNING"}`,
			fields: map[string]string{"asctime": "2026-03-04 09:00:01,123", "severity": "WARNING"},
			time:   lineTime, level: "warn"},
		{name: "JSON as a string", text: `{"msg":"{\"level\":50,\"order\":17}","stream":"stdout"}`,
			fields: map[string]string{"order": "17", "stream": "stdout"},
			level:  "error"},
		{name: "logfmt", text: `level=warn order=17 user="Kim J"`,
			fields: map[string]string{"order": "17", "user": "Kim J"},
			level:  "warn"},
		{name: "text with a time", text: `2026-03-04 09:00:01.123 [main] INFO shop.Till: paid`,
			fields: map[string]string{"thread": "main", "logger": "shop.Till"},
			time:   lineTime, level: "info"},
		{name: "text with a zone", text: `2026-03-04T18:00:01.123+09:00 WARN no stock`,
			fields: map[string]string{}, time: lineTime, level: "warn"},
		{name: "JSON with a zone", text: `{"ts":"2026-03-04T18:00:01.123+09:00","level":"warn"}`,
			fields: map[string]string{"ts": "2026-03-04T18:00:01.123+09:00"},
			time:   lineTime, level: "warn", hasZonedJSONTime: true},
		{name: "logfmt in message", text: `{"message":"level=warn order=17"}`,
			fields: map[string]string{"order": "17"}, level: "warn"},
		{name: "text without a time", text: `INFO the "till" is open`,
			fields: map[string]string{}, level: "info"},
		{name: "stack trace", text: "2026-03-04 09:00:01.123 ERROR order 17 failed\n" +
			"java.lang.IllegalStateException: no stock\n\tat shop.Till.pay(Till.java:9)",
			fields: map[string]string{}, time: lineTime, level: "error"},
		{name: "JSON with a clash", text: `{"level":"debug","host":"shop"}`,
			fields: map[string]string{"host": "shop"}, level: "debug"},
		{name: "logfmt with a clash", text: `level=debug host=shop`,
			fields: map[string]string{"host": "shop"}, level: "debug"},
	} {
		for _, r := range matrixRoutes {
			t.Run(test.name+"/"+r.name, func(t *testing.T) {
				c, m := newTestService(t)
				withoutTime := shippedLine{text: test.text}
				withTime := shippedLine{text: test.text, time: shipperTime}
				for _, s := range []shippedLine{withoutTime, withTime} {
					want := storedLine{Text: test.text, Fields: r.wantFields(test.fields)}
					want.Time, want.Level = test.time, test.level
					// Plain /ingest cannot carry a shipper's timestamp. On the other routes, only a
					// JSON time with a zone overrides it, and only if the line is not inside a
					// document.
					keepsOwnTime := r.isPlain || test.hasZonedJSONTime && r.carrier == ""
					if !s.time.IsZero() && !keepsOwnTime {
						want.Time = s.time.Format(time.RFC3339Nano)
					}
					r.send(c, m, s)
					if diff := cmp.Diff([]storedLine{want}, r.takeStored(t, m)); diff != "" {
						t.Errorf("shipper's time %v (-want +got):\n%s", s.time, diff)
					}
				}
			})
		}
	}
}

// wantFields returns the fields of a line together with the shipper's host.
func (r route) wantFields(lineFields map[string]string) map[string]string {
	fields := maps.Clone(lineFields)
	host, clashes := lineFields["host"]
	switch {
	case r.isPlain: // no shipper adds a host
	case !clashes:
		fields["host"] = "node1"
	case r.carrier != "": // a document is stored as it was sent
		fields["host"], fields["text.host"] = "node1", host
	default:
		fields[r.clashedHost] = "node1"
	}
	return fields
}

// storedLine is the content of a record as the store and the queries see it.
type storedLine struct {
	Text, Time, Level string
	Fields            map[string]string
}

// takeStored returns the records that were appended since the last call.
func (r route) takeStored(t *testing.T, m *memoryStore) (all []storedLine) {
	ignored := append([]string{"time", "@timestamp", "level", r.carrier}, r.addedFields...)
	ignored = append(ignored, "msg", "message", "text.msg", "text.message")
	for _, raw := range m.takeRecords() {
		entry := new(record.Viewer).View(raw)
		s := storedLine{Text: string(entry.Text), Level: entry.Level(), Fields: map[string]string{}}
		if r.carrier != "" {
			var document map[string]string
			testcheck.NoError(t, json.Unmarshal(entry.Text, &document))
			s.Text = document[r.carrier]
		}
		cells, _ := line.Scan(raw, nil)
		paths := line.Paths(raw, cells)
		if ns, ok := (line.Clock{}).LineTime(raw, cells, line.TimeCells(paths)); ok {
			s.Time = time.Unix(0, ns).UTC().Format(time.RFC3339Nano)
		}
		for i, path := range paths {
			if !slices.Contains(ignored, path) {
				s.Fields[path] = string(raw[cells[i].Start:cells[i].End])
			}
		}
		all = append(all, s)
	}
	return all
}

func TestTextInMsgIsParsedOnlyInDocuments(t *testing.T) {
	c, m := newTestService(t)
	const object = `{"msg":"user=kim order=17"}`
	c.Post("/ingest", object).Want(200)
	c.Post("/pods/_doc", object).Want(201)
	m.wantLines(t, object, `{"msg":"user=kim order=17","_index":"pods","user":"kim","order":17}`)
}

// TestObservedTime sends records that have only an observed time, as an OpenTelemetry Collector
// does when it reads a file without parsing its timestamps.
func TestObservedTime(t *testing.T) {
	c, m := newTestService(t)
	const lineTime, observed = "2026-03-04T09:00:01Z", "2026-03-04T17:00:00Z"
	// A time in the text overrides the observed time only if it has a zone.
	for text, want := range map[string]string{
		`2026-03-04T09:00:01Z ERROR no stock`:                               lineTime,
		`ts=2026-03-04T18:00:01+09:00 level=warn`:                           lineTime,
		`192.0.2.7 - - [04/Mar/2026:09:00:01 +0000] "GET / HTTP/1.1" 200 1`: lineTime,
		`2026-03-04 09:00:01 ERROR no stock`:                                observed,
		`no stock`:                                                          observed,
	} {
		c.Post("/v1/logs", `{"resourceLogs":[{"scopeLogs":[{"logRecords":[{
			"observedTimeUnixNano":"1772643600000000000",
			"body":{"stringValue":`+shippedLine{text: text}.quoted()+`}}]}]}]}`).Want(200)
		if got := (route{}).takeStored(t, m)[0].Time; got != want {
			t.Errorf("stored time of %s = %s, want %s", text, got, want)
		}
	}
}

func TestOTLPSeverity(t *testing.T) {
	c, m := newTestService(t)
	for _, test := range []struct {
		text   string
		number int
		want   string
	}{
		{"Fehler", 17, "error"},
		{"", 21, "fatal"},
		{"40", 17, "error"}, // 40 is ERROR in Python, but WARN in pino
		{"warning", 0, "warn"},
		{"Fehler", 0, ""},
	} {
		c.Post("/v1/logs", `{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"severityText":"`+test.text+
			`","severityNumber":`+strconv.Itoa(test.number)+`}]}]}]}`).Want(200)
		raw := m.takeRecords()[0]
		if got := line.LevelOf(raw); got != test.want || !strings.Contains(string(raw), test.text) {
			t.Errorf("LevelOf(%s) = %q, want %q and the original severity text in the record", raw, got, test.want)
		}
	}
}

// TestRequestWithoutLinesIsReported checks that a request that stores no line gets an error or a
// warning. The only exception is an empty OTLP export.
func TestRequestWithoutLinesIsReported(t *testing.T) {
	c, m := newTestService(t)
	tooLong := `{"body":{"stringValue":"` + strings.Repeat("x", line.MaxBytes) + `"}}`
	for _, test := range []struct {
		path, body string
		status     int
		want       string
	}{
		{"/ingest", "", 400, "no-lines"},
		{"/ingest", "\n \n", 400, "no-lines"},
		{"/ingest", " [ ]\n", 400, "no-lines"},
		{"/loki/api/v1/push", `{"streams":[]}`, 400, "no-lines"},
		{"/_bulk", `{"msg":"a document without an action"}`, 200, `"errors":true`},
		{"/v1/logs", `{"resourceSpans":[{}]}`, 400, "resourceSpans"},
		{"/v1/logs", `{"resource_logs":[{}]}`, 400, "resource_logs"},
		{"/v1/logs", `[{"msg":"paid"}]`, 400, "unexpected JSON array"},
		{"/v1/logs", `null`, 400, "no-lines"},
		{"/v1/logs", `{"resourceLogs":[{"scopeLogs":[{"logRecords":[` + tooLong + `]}]}]}`,
			200, `"rejectedLogRecords":"1"`},
		{"/v1/logs", `{"resourceLogs":[{"instrumentationLibraryLogs":[{}]}]}`, 200, "nothing was stored"},
	} {
		c.Post(test.path, test.body).Want(test.status).WantText(test.want)
	}
	c.Post("/v1/logs", string(protoMessage(1, "")), protobufHeader...).Want(200).WantText("nothing was stored")
	c.Post("/v1/logs", `{}`).Want(200).WantBody("{}")
	c.Post("/v1/logs", `{"resourceLogs":[]}`).Want(200).WantBody("{}")
	c.Post("/v1/logs", "", protobufHeader...).Want(200).WantBody("")
	m.wantLines(t)
}

// TestLineOfMaximumLengthIsAccepted checks that a record's final marker byte does not make a line
// too long for the store.
func TestLineOfMaximumLengthIsAccepted(t *testing.T) {
	c, m := newTestService(t)
	longest := `{"msg":"` + strings.Repeat("x", line.MaxBytes-len(`{"msg":""}`)) + `"}`
	for _, path := range []string{"/ingest", "/ingest?time_zone=Asia/Seoul"} {
		c.Post(path, longest).Want(200)
		m.wantLines(t, longest)
	}
}

// TestRetryAfterUpgradeSucceeds simulates the retry of a body that an earlier version stored as
// different records. The store then returns ErrKeyReused. That must count as success if the key was
// derived from the body, and as an error if the client chose the key.
func TestRetryAfterUpgradeSucceeds(t *testing.T) {
	c, m := newTestService(t)
	m.err = store.ErrKeyReused
	const push = `{"streams":[{"values":[["1772614800000000000","a"],["1772614800000000001","b"]]}]}`
	c.Post("/loki/api/v1/push", push).Want(204)
	c.Post("/v1/logs", `{"resourceLogs":[{"scopeLogs":[{"logRecords":[
		{"timeUnixNano":"1772614800000000000"},{"timeUnixNano":"1772614800000000001"}]}]}]}`).
		Want(200).WantBody("{}")
	c.Post("/loki/api/v1/push", push, "Idempotency-Key", "k").
		WantProblem(422, "idempotency-key-reused")
}
