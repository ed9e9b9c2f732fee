package ship

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"dongne/full/logs/line"
	"dongne/full/logs/record"
	"dongne/full/logs/store"
)

// bulkAction is the line that precedes a document in a bulk request.
type bulkAction struct{ op, index, id string }

// bulkItem is an action of a bulk request, with its result.
type bulkItem struct {
	bulkAction
	entry  int // the position of its document in batch.entries
	status int
	reason string // set if the status is an error
}

const reasonDuplicateID = "a line with this _id already exists"

// bulk handles Elasticsearch's bulk requests.
//
// Lines are immutable, so an action with an existing _id changes nothing. An index action then
// succeeds. A create action gets a conflict, which shippers treat as a success. Neither case sets
// "errors" in the response, which is true only if a line was not stored.
func (h *handlers) bulk(w http.ResponseWriter, r *http.Request, b *batch) error {
	start := h.now()
	body, err := b.decodeBody(r, '\n')
	if err != nil {
		return err
	}
	items := b.addBulkItems(body, r.PathValue("index"))
	if len(items) == 0 {
		return writeElasticError(w, http.StatusBadRequest, "parse_exception",
			"the request body contains no actions")
	}
	appended, err := h.storeBatch(r, b, "")
	// Elastic's own clients retry only the items that have the status 429. See writeBulkFailure.
	isOfficialClient := r.Header.Get("X-Elastic-Client-Meta") != ""
	isTemporary := errors.Is(err, store.ErrBusy) || errors.Is(err, store.ErrDiskFull)
	retryItems := isOfficialClient && isTemporary
	if err != nil && !retryItems {
		return err
	}
	for i := range items {
		item := &items[i]
		switch {
		case item.status != 0: // addBulkItems has rejected it
		case retryItems:
			item.status, item.reason = http.StatusTooManyRequests, "nothing was stored; retry the request"
		case appended.IsDuplicate == nil || !appended.IsDuplicate[item.entry]:
			item.status = http.StatusCreated
		case item.op == "create":
			item.status, item.reason = http.StatusConflict, reasonDuplicateID
		default:
			item.status = http.StatusOK
		}
	}
	response := bulkResponse(h.now().Sub(start), retryItems || b.rejected > 0, items)
	return writeElasticJSON(w, r, http.StatusOK, response)
}

// bulkResponse encodes the response to a bulk request. The order of the members and the lack of
// spaces matter. If a response exceeds Fluent Bit's buffer, Fluent Bit does not parse it, but
// searches it for the exact text "errors":false,"items":[.
func bulkResponse(elapsed time.Duration, hasErrors bool, items []bulkItem) []byte {
	text := fmt.Appendf(nil, `{"took":%d,"errors":%t,"items":[`, elapsed.Milliseconds(), hasErrors)
	for i, item := range items {
		if i > 0 {
			text = append(text, ',')
		}
		text = append(text, `{"`...)
		text = append(text, item.op...)
		text = record.AppendString(append(text, `":{"_index":`...), item.index)
		if item.id != "" {
			text = record.AppendString(append(text, `,"_id":`...), item.id)
		}
		text = strconv.AppendInt(append(text, `,"status":`...), int64(item.status), 10)
		if item.reason != "" {
			text = fmt.Appendf(text, `,"error":{"type":"%s","reason":`, elasticErrorTypes[item.status])
			text = record.AppendString(text, item.reason)
			text = append(text, '}')
		}
		text = append(text, "}}"...)
	}
	return append(text, "]}"...)
}

// elasticErrorTypes maps the status of a failed item to Elasticsearch's error type.
var elasticErrorTypes = map[int]string{
	http.StatusBadRequest:      "document_parsing_exception",
	http.StatusConflict:        "version_conflict_engine_exception",
	http.StatusTooManyRequests: "es_rejected_execution_exception",
}

// addBulkItems adds the documents of a bulk request, and returns an item for each action. Rejected
// items have their status set. The status of the other items is still 0.
func (b *batch) addBulkItems(data []byte, defaultIndex string) (items []bulkItem) {
	var action bulkAction
	// Consecutive actions without an _id are often identical, so a line that equals lastActionLine
	// is not parsed again.
	var lastActionLine []byte
	var metadata []record.Field
	for b.err == nil {
		var actionLine, document []byte
		actionLine, data = nextLine(data)
		if actionLine == nil {
			break
		}
		var err error
		if !bytes.Equal(actionLine, lastActionLine) {
			action, err = b.parseAction(actionLine, defaultIndex)
			lastActionLine, metadata = actionLine, action.metadata()
		}
		if action.op != "delete" {
			document, data = b.nextDocument(data)
		}
		item := bulkItem{bulkAction: action, entry: len(b.entries)}
		switch {
		case err != nil:
			lastActionLine = nil
			b.countLine()
		case action.op == "delete" || action.op == "update":
			err = fmt.Errorf("%s is not supported because lines are immutable", action.op)
			b.countLine()
		default:
			err = b.addDocument(document, metadata, action.lineID())
		}
		if err != nil {
			item.status, item.reason = http.StatusBadRequest, err.Error()
			b.rejected++
		}
		if errors.Is(err, store.ErrDeleted) {
			// A deletion covers this line, so a retry would be pointless. Fluent Bit retries after
			// any error in an item except a conflict, so report a conflict (see the error check in
			// Fluent Bit's plugins/out_opensearch/opensearch.c).
			item.status = http.StatusConflict
			// winston-elasticsearch resends all lines 400 times if the response has "errors":true
			// (see write in its bulk_writer.js), so this rejection is not counted. That shipper is
			// recognized by the key "attempts" in its actions.
			if bytes.Contains(actionLine, []byte(`"attempts":`)) {
				b.rejected--
			}
		}
		items = append(items, item)
	}
	return items
}

// nextDocument returns the document that follows an action. If the next line is empty and another
// action follows it, the document is empty, as in Elasticsearch's BulkRequestParser. Otherwise,
// empty lines before the document are skipped.
func (b *batch) nextDocument(data []byte) (document, rest []byte) {
	first, afterFirst, _ := bytes.Cut(data, []byte("\n"))
	first = bytes.TrimSpace(first)
	if len(first) > 0 {
		return first, afterFirst
	}
	document, rest = nextLine(data)
	if _, err := b.parseAction(document, ""); err == nil {
		return nil, afterFirst
	}
	return document, rest
}

// nextLine returns the first line that is not blank, or nil if there is none.
func nextLine(data []byte) (raw, rest []byte) {
	for len(data) > 0 && len(raw) == 0 {
		raw, data, _ = bytes.Cut(data, []byte("\n"))
		raw = bytes.TrimSpace(raw)
	}
	if len(raw) == 0 {
		return nil, nil
	}
	return raw, data
}

// parseAction parses {"create":{"_index":"…","_id":"…"}}, and ignores options such as routing and
// version. Like Elasticsearch, it also ignores other top-level keys, such as the key "attempts"
// that winston-elasticsearch adds.
func (b *batch) parseAction(raw []byte, defaultIndex string) (a bulkAction, err error) {
	a = bulkAction{op: "index", index: defaultIndex}
	raw = escapeJSON(raw)
	b.cells, err = line.Scan(raw, b.cells[:0])
	if err != nil {
		return a, fmt.Errorf("invalid action: %w", err)
	}
	hasOp, unknownOp, opType := false, "", ""
	for i, path := range line.Paths(raw, b.cells) {
		op, option, _ := strings.Cut(path, ".")
		switch op {
		case "index", "create", "update", "delete":
			a.op, hasOp = op, true
		default:
			unknownOp = cmp.Or(unknownOp, op)
			continue
		}
		cell := b.cells[i]
		if cell.Kind != line.String && cell.Kind != line.Number {
			continue
		}
		value := string(line.Unescape(raw[cell.Start:cell.End], nil))
		switch option {
		case "_index":
			a.index = value
		case "_id":
			a.id = value
		case "op_type":
			opType = value
		}
	}
	if !hasOp {
		return a, fmt.Errorf("unknown action %q", unknownOp)
	}
	if a.op == "index" && opType == "create" {
		a.op = opType
	}
	return a, nil
}

// metadata returns a metadata field with the name of the action's index, or nil if the action has
// no index.
func (a bulkAction) metadata() []record.Field {
	if a.index == "" {
		return nil
	}
	return []record.Field{record.StringField(record.IndexField, a.index)}
}

// lineID returns the ID for deduplication, or "" if the action has no _id. The ID includes the
// index, because an _id is unique only within its index.
func (a bulkAction) lineID() string {
	if a.id == "" {
		return ""
	}
	return a.index + "/" + a.id
}

// addDocument counts and adds a document, or returns why it is rejected.
func (b *batch) addDocument(document []byte, metadata []record.Field, id string) error {
	b.countLine()
	document, err := b.scanObject(document)
	if err != nil {
		return err
	}
	replaceWithSpaces(document, '\n')
	// Tabs mark the parts of a record. A document that contains tabs would be stored with the extra
	// field _text, which would then appear in _source.
	replaceWithSpaces(document, '\t')
	event := record.Event{Text: document, Cells: b.cells, Metadata: metadata, IsDocument: true}
	return b.buildRecord(event, id)
}

// singleDocument handles the requests for one document: /{index}/_doc and /{index}/_create, with
// or without an _id.
func (h *handlers) singleDocument(w http.ResponseWriter, r *http.Request, b *batch) error {
	a := bulkAction{op: r.PathValue("action"), index: r.PathValue("index"), id: r.PathValue("id")}
	body, err := b.decodeBody(r, '\n')
	if err != nil {
		return err
	}
	err = b.addDocument(bytes.TrimSpace(body), a.metadata(), a.lineID())
	if err != nil {
		return writeElasticError(w, http.StatusBadRequest,
			elasticErrorTypes[http.StatusBadRequest], err.Error())
	}
	appended, err := h.storeBatch(r, b, "")
	if err != nil {
		return err
	}
	status, result := http.StatusCreated, "created"
	if len(appended.IsDuplicate) > 0 && appended.IsDuplicate[0] {
		if a.op == "_create" || r.URL.Query().Get("op_type") == "create" {
			return writeElasticError(w, http.StatusConflict, elasticErrorTypes[http.StatusConflict],
				reasonDuplicateID)
		}
		status, result = http.StatusOK, "noop"
	}
	text := record.AppendString([]byte(`{"_index":`), a.index)
	text = record.AppendString(append(text, `,"_id":`...), cmp.Or(a.id, rand.Text()))
	// elasticShards[1:] supplies the member _shards and the closing brace.
	text = fmt.Appendf(text, `,"_version":1,"result":"%s",%s`, result, elasticShards[1:])
	return writeElasticJSON(w, r, status, text)
}

// writeBulkFailure reports a store error in a way that makes the shipper retry. Shippers differ in
// what makes them retry:
//
//   - rsyslog treats any response as final, so the connection is closed without a response. rsyslog
//     is recognized as the only shipper that sends no User-Agent.
//   - Elastic's own clients give up if the response has the status 429 or 507. They do retry the
//     individual items that have the status 429, so the method bulk responds with such items.
//   - All other shippers retry if the response's status indicates a temporary failure. Vector
//     checks only that status.
func writeBulkFailure(w http.ResponseWriter, r *http.Request, f storeFailure) error {
	if f.isRetryable() && r.UserAgent() == "" {
		panic(http.ErrAbortHandler)
	}
	kind := strings.ReplaceAll(f.code, "-", "_") + "_exception"
	if f.isRetryable() {
		w.Header().Set("Retry-After", strconv.Itoa(int(retryAfter.Seconds())))
	}
	return writeElasticError(w, f.status, kind, f.err.Error())
}
