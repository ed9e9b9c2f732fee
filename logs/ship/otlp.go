package ship

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"slices"
	"strconv"
	"time"

	"dongne/internal/serve"
	"dongne/logs/format"
)

// What OTLP sends, in JSON's terms; see opentelemetry-proto, logs.proto and common.proto. 64-bit numbers may be strings there.
type (
	export struct {
		ResourceLogs []struct {
			Resource  scope // its attributes alone
			ScopeLogs []struct {
				Scope      scope
				LogRecords []record
			}
		}
	}
	scope struct {
		Name, Version string
		Attributes    []attribute
	}
	record struct {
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
		StringValue, BytesValue *string // bytes in base64
		BoolValue               *bool
		IntValue, DoubleValue   json.RawMessage
		ArrayValue              *struct{ Values []anyValue }
		KvlistValue             *struct{ Values []attribute }
	}
)

// otlp answers OpenTelemetry's exports, in the encoding of the request.
func (h *handlers) otlp(w http.ResponseWriter, r *http.Request, b *batch) error {
	var times times
	each := func(resource, from *scope, rec *record, err error) {
		if b.err != nil {
			return
		}
		if err == nil {
			times.add(rec.time())
			err = b.add(b.otlpLine(resource, from, rec), "")
		}
		if err != nil {
			b.reject(b.rejected+b.accepted()+1, err)
		}
	}
	body, err := b.protoOrJSON(r)
	if err != nil {
		return err
	}
	read := b.exportJSON
	if isProto(r) {
		read = exportProto
	}
	warning, err := read(body, each)
	if err != nil {
		return err
	}
	if _, err := h.keep(r, b, times.key(b)); err != nil {
		return err
	}
	if b.rejected > 0 {
		warning = fmt.Errorf("record %d: %s", b.faults[0].Line, b.faults[0].Reason)
	}
	if warning == nil && b.foreign != nil {
		warning = errors.New(b.foreign.Reason)
	}
	return otlpAnswer(w, r, b.rejected, warning)
}

// exportJSON calls each for every record, with its resource and scope, and warns of what does not fit.
func (b *batch) exportJSON(body []byte, each func(resource, from *scope, r *record, err error)) (warning, err error) {
	var sent export
	if warning, err = b.readJSON(body, &sent); err != nil {
		return nil, err
	}
	for i := range sent.ResourceLogs {
		resource := &sent.ResourceLogs[i]
		for j := range resource.ScopeLogs {
			from := &resource.ScopeLogs[j]
			for k := range from.LogRecords {
				each(&resource.Resource, &from.Scope, &from.LogRecords[k], nil)
			}
		}
	}
	return warning, nil
}

// time is when the record was made, or else when somebody saw it; 0 for neither.
func (r *record) time() int64 {
	for _, text := range []json.RawMessage{r.TimeUnixNano, r.ObservedTimeUnixNano} {
		if ns, err := strconv.ParseInt(unquoted(text), 10, 64); err == nil && ns != 0 {
			return ns
		}
	}
	return 0
}

func unquoted(text json.RawMessage) string {
	if len(text) >= 2 && text[0] == '"' {
		text = text[1 : len(text)-1]
	}
	return string(text)
}

// otlpLine makes a line of a record: time, level, severity_number, msg, trace_id, span_id and event_name; the record's attributes and
// those of its resource by their own names, and what is known of the scope in scope. An attribute whose name is taken goes to
// attributes.name or resource.name.
func (b *batch) otlpLine(resource, from *scope, r *record) []byte {
	begin := len(b.made)
	dst := append(b.made, '{')
	b.names("time", "level", "severity_number", "msg", "trace_id", "span_id", "event_name", "scope")
	var said []format.Field // by a body that is a text
	ns := r.time()
	if r.Body.StringValue != nil {
		text, at := b.reader.Read([]byte(*r.Body.StringValue), b.now)
		said, ns = text, cmp.Or(ns, at)
		if i := slices.IndexFunc(said, func(f format.Field) bool { return f.Name == "level" }); i >= 0 && r.SeverityText == "" && r.SeverityNumber == 0 {
			r.SeverityText = said[i].Value
			said = slices.Delete(said, i, i+1)
		}
	}
	if ns != 0 {
		dst = appendTime(appendKey(dst, "time"), ns)
	}
	if r.SeverityText == "" && r.SeverityNumber >= 1 && r.SeverityNumber <= 24 {
		r.SeverityText = [...]string{"TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL"}[(r.SeverityNumber-1)/4]
	}
	if r.SeverityText != "" {
		dst = appendString(appendKey(dst, "level"), r.SeverityText)
	}
	if r.SeverityNumber != 0 {
		dst = strconv.AppendInt(appendKey(dst, "severity_number"), int64(r.SeverityNumber), 10)
	}
	rest := len(dst)
	if dst = r.Body.append(appendKey(dst, "msg")); string(dst[rest:]) == `,"msg":null` || string(dst[rest:]) == `"msg":null` {
		dst = dst[:rest]
	}
	for _, id := range [][2]string{{"trace_id", r.TraceID}, {"span_id", r.SpanID}, {"event_name", r.EventName}} {
		if id[1] != "" {
			dst = appendString(appendKey(dst, id[0]), id[1])
		}
	}
	for _, a := range r.Attributes {
		dst = a.Value.append(appendKey(dst, b.name("attributes", a.Key)))
	}
	for _, a := range resource.Attributes {
		dst = a.Value.append(appendKey(dst, b.name("resource", a.Key)))
	}
	if from.Name != "" || len(from.Attributes) > 0 {
		all := append([]attribute{{"name", anyValue{StringValue: &from.Name}}, {"version", anyValue{StringValue: &from.Version}}}, from.Attributes...)
		dst = appendAttributes(appendKey(dst, "scope"), all)
	}
	b.made = dst
	b.appendSaid(said)
	b.made = append(b.made, '}')
	return b.made[begin:]
}

// names begins a line in which these names are taken.
func (b *batch) names(taken ...string) {
	if b.keys == nil || len(b.keys) > keysMax { // to clear a large one takes long, every time
		b.keys = map[string]bool{}
	}
	clear(b.keys)
	for _, name := range taken {
		b.keys[name] = true
	}
}

// name takes a name, or one below place if it is taken.
func (b *batch) name(place, name string) string {
	if b.keys[name] {
		name = place + "." + name
	}
	b.keys[name] = true
	return name
}

func appendTime(dst []byte, ns int64) []byte {
	dst = time.Unix(0, ns).UTC().AppendFormat(append(dst, '"'), time.RFC3339Nano)
	return append(dst, '"')
}

func appendAttributes(dst []byte, all []attribute) []byte {
	dst = append(dst, '{')
	for _, a := range all {
		dst = a.Value.append(appendKey(dst, a.Key))
	}
	return append(dst, '}')
}

// append writes the value as JSON.
func (v *anyValue) append(dst []byte) []byte {
	switch {
	case v.StringValue != nil:
		return appendString(dst, *v.StringValue)
	case v.BytesValue != nil:
		return appendString(dst, *v.BytesValue)
	case v.BoolValue != nil:
		return strconv.AppendBool(dst, *v.BoolValue)
	case v.IntValue != nil:
		return append(dst, unquoted(v.IntValue)...)
	case v.DoubleValue != nil:
		return append(dst, v.DoubleValue...) // "NaN" and "Infinity" stay strings
	case v.KvlistValue != nil:
		return appendAttributes(dst, v.KvlistValue.Values)
	case v.ArrayValue != nil:
		dst = append(dst, '[')
		for i := range v.ArrayValue.Values {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = v.ArrayValue.Values[i].append(dst)
		}
		return append(dst, ']')
	}
	return append(dst, "null"...)
}

func isProto(r *http.Request) bool {
	media, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	return media == "application/x-protobuf" || media == "application/protobuf"
}

// otlpAnswer writes an ExportLogsServiceResponse. A warning without a rejected record is one.
func otlpAnswer(w http.ResponseWriter, r *http.Request, rejected int, warning error) error {
	type partial struct {
		Rejected int64  `json:"rejectedLogRecords,string"`
		Message  string `json:"errorMessage"`
	}
	var answer struct {
		Partial *partial `json:"partialSuccess,omitempty"`
	}
	if warning != nil {
		answer.Partial = &partial{int64(rejected), warning.Error()}
	}
	if !isProto(r) {
		return serve.JSON(w, http.StatusOK, answer)
	}
	var body []byte
	if warning != nil {
		body = appendField(nil, 1, protoStatus(rejected, warning.Error()))
	}
	return writeProto(w, http.StatusOK, body)
}

// refuseOTLP answers with a google.rpc.Status. Exporters come again at 429, 502, 503 and 504, and at no other status.
func refuseOTLP(w http.ResponseWriter, r *http.Request, f refusal) error {
	if f.status == http.StatusInsufficientStorage {
		f.status = http.StatusServiceUnavailable
	}
	code := codeInvalid
	if f.again() {
		code = codeUnavailable
		w.Header().Set("Retry-After", strconv.Itoa(int(retryWait.Seconds())))
	}
	if isProto(r) {
		return writeProto(w, f.status, protoStatus(code, f.err.Error()))
	}
	return serve.JSON(w, f.status, map[string]any{"code": code, "message": f.err.Error()})
}

// otlpProblems makes a google.rpc.Status of a problem where the request is protobuf: exporters read no other (OTLP specification, OTLP/HTTP Response, Failures).
func otlpProblems(next serve.Handler) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		err := next(w, r)
		problem, ok := errors.AsType[*serve.Error](err)
		if !ok || !isProto(r) || problem.Status() == http.StatusUnauthorized { // which has a header of its own
			return err
		}
		return writeProto(w, problem.Status(), protoStatus(codeInvalid, serve.Detail(problem)))
	}
}

func writeProto(w http.ResponseWriter, status int, body []byte) error {
	return writeBody(w, status, "application/x-protobuf", body)
}

// Values of google.rpc.Code.
const (
	codeInvalid     = 3
	codeUnavailable = 14
)

// protoStatus encodes a number and a text as fields 1 and 2. Both google.rpc.Status and
// ExportLogsPartialSuccess have this form.
func protoStatus(number int, text string) []byte {
	return appendField(appendNumber(nil, 1, uint64(number)), 2, []byte(text))
}
