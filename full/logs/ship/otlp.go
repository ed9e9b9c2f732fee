package ship

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"mime"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"dongne/full/internal/serve"
)

// otlpExample shows the form of an export in error messages.
const otlpExample = `{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"body":{"stringValue":"text"}}]}]}]}`

// otlp handles an OTLP/HTTP export, and responds in the encoding of the request.
//
// The OTLP specification requires a successful response to an empty export. An export that has
// resources but no records gets a warning. A body that is clearly another kind of data, such as
// traces, gets a 400.
//
// Rejected records are reported as a partial success, even if no record was stored. A 400 would
// block an OpenTelemetry Collector that reads from Kafka, because the Collector does not move past
// a message that fails.
func (h *handlers) otlp(w http.ResponseWriter, r *http.Request, b *batch) error {
	body, err := b.decodeProtoOrJSONBody(r)
	if err != nil {
		return err
	}
	read := b.readOTLPJSON
	if isProto(r) {
		read = readOTLPProto
	}
	var timestamps timeRange
	warning, err := read(body, b.eventAdder(&timestamps))
	if err != nil {
		return err
	}
	if _, err := h.storeBatch(r, b, timestamps.idempotencyKey(b)); err != nil {
		return err
	}
	switch {
	case b.rejected > 0:
		warning = fmt.Errorf("record %d: %s", b.lineErrors[0].Line, b.lineErrors[0].Reason)
	case warning == nil && b.encodingWarning != nil:
		warning = errors.New(b.encodingWarning.Reason)
	}
	return writeOTLPResponse(w, r, b.rejected, warning)
}

// errNoRecords is the warning for an export that has resources, but no records.
var errNoRecords = errors.New("nothing was stored, because the export contains no log records")

// readOTLPJSON calls onEvent for every record of an export. It returns a warning if it skipped a
// value of the wrong type, or if the export has resources but no records.
func (b *batch) readOTLPJSON(body []byte, onEvent eventFunc) (warning, err error) {
	var request exportRequest
	warning, err = b.readJSON(body, &request)
	if err != nil {
		return nil, err
	}
	var converter otlpConverter
	records := 0
	for _, resource := range request.ResourceLogs {
		converter.setResource(resource.Resource.Attributes)
		for _, logs := range resource.ScopeLogs {
			converter.setScope(&logs.Scope)
			for i := range logs.LogRecords {
				if err := onEvent(converter.toEvent(&logs.LogRecords[i]), nil); err != nil {
					return nil, err
				}
			}
			records += len(logs.LogRecords)
		}
	}
	switch {
	case records > 0:
		return warning, nil
	case warning != nil:
		return nil, b.noLinesError(fmt.Sprintf("%s (%v)", otlpExample, warning))
	case len(request.ResourceLogs) > 0:
		return errNoRecords, nil
	}
	return nil, b.checkEmptyExport(body)
}

// checkEmptyExport checks a JSON body that has no resources. It returns an error if the body has
// any member other than "resourceLogs". Such a body is not an empty export, but other data, such as
// traces, metrics or a plain log line.
func (b *batch) checkEmptyExport(body []byte) error {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(body, &members); err != nil || members == nil {
		return b.noLinesError(otlpExample)
	}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		if !strings.EqualFold(name, "resourceLogs") {
			return b.noLinesError(fmt.Sprintf("%s, not an object with %.100q", otlpExample, name))
		}
	}
	return nil
}

func isProto(r *http.Request) bool {
	media, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	return media == "application/x-protobuf" || media == "application/protobuf"
}

// writeOTLPResponse writes an ExportLogsServiceResponse. A warning is sent as a partial success,
// even if no record was rejected.
func writeOTLPResponse(w http.ResponseWriter, r *http.Request, rejected int, warning error) error {
	if isProto(r) {
		var body []byte
		if warning != nil {
			body = appendBytesField(nil, 1, protoStatus(rejected, warning.Error()))
		}
		return writeProto(w, http.StatusOK, body)
	}
	type partialSuccess struct {
		Rejected int64  `json:"rejectedLogRecords,string"`
		Message  string `json:"errorMessage"`
	}
	var response struct {
		PartialSuccess *partialSuccess `json:"partialSuccess,omitempty"`
	}
	if warning != nil {
		response.PartialSuccess = &partialSuccess{int64(rejected), warning.Error()}
	}
	return serve.JSON(w, http.StatusOK, response)
}

// writeOTLPFailure reports a store error as a google.rpc.Status. Exporters retry only after the statuses
// 429, 502, 503 and 504, so a full disk is reported as 503.
func writeOTLPFailure(w http.ResponseWriter, r *http.Request, f storeFailure) error {
	if f.status == http.StatusInsufficientStorage {
		f.status = http.StatusServiceUnavailable
	}
	code := codeInvalid
	if f.isRetryable() {
		code = codeUnavailable
		w.Header().Set("Retry-After", strconv.Itoa(int(retryAfter.Seconds())))
	}
	if isProto(r) {
		return writeProto(w, f.status, protoStatus(code, f.err.Error()))
	}
	return serve.JSON(w, f.status, map[string]any{"code": code, "message": f.err.Error()})
}

// otlpProblems wraps a handler. If the request is protobuf, the wrapper converts a serve.Problem to
// a google.rpc.Status, because exporters cannot read anything else (see "Failures" under "OTLP/HTTP
// Response" in the OTLP specification). A 401 is left to the server framework, which adds the
// WWW-Authenticate header.
func otlpProblems(next serve.Handler) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		err := next(w, r)
		problem, ok := errors.AsType[*serve.Error](err)
		if !ok || !isProto(r) || problem.Status() == http.StatusUnauthorized {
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
	return appendBytesField(appendVarintField(nil, 1, uint64(number)), 2, []byte(text))
}
