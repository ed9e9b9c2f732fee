package ship

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"dongne/full/logs/store"
)

func TestBulk(t *testing.T) {
	c, m := newTestService(t)
	// Each case has a name, a path, a request body, the expected response and the expected lines.
	// In the responses, R" abbreviates this text of a rejected item:
	//
	//	"status":400,"error":{"type":"document_parsing_exception","reason":"
	for _, test := range []struct {
		name, path, body, response string
		lines                      []string
	}{
		{
			"create and index",
			"/_bulk",
			`{"create":{"_index":"app"}}
{"msg":"one"}
{"index":{"_index": "b\"c","_type":"_doc","_id":"7"}}
{ }
`,
			`{"errors":false,"items":[{"create":{"_index":"app","status":201}},{"index":{"_index":"b\"c","_id":"7","status":201}}]}`,
			[]string{`{"msg":"one","_index":"app"}`, `{ "_index":"b\"c"}`},
		},
		{
			"index from the path, no final newline",
			"/logs-x/_bulk",
			"{\"create\":{}}\n{\"a\":1}\r\n{\"create\":{}}\n{\"a\":2}",
			`{"errors":false,"items":[{"create":{"_index":"logs-x","status":201}},{"create":{"_index":"logs-x","status":201}}]}`,
			[]string{`{"a":1,"_index":"logs-x"}`, `{"a":2,"_index":"logs-x"}`},
		},
		{
			"duplicate IDs",
			"/_bulk",
			`{"create":{"_index":"b\"c","_id":"7"}}
{"a":1}
{"index":{"_index":"b\"c","_id":7}}
{"a":1}
{"create":{"_index":"other","_id":"7"}}
{"a":1}`,
			`{"errors":false,"items":[{"create":{"_index":"b\"c","_id":"7","status":409,"error":{"type":"version_conflict_engine_exception",` +
				`"reason":"a line with this _id already exists"}}},{"index":{"_index":"b\"c","_id":"7","status":200}},{"create":{"_index":"other","_id":"7","status":201}}]}`,
			[]string{`{"a":1,"_index":"other"}`},
		},
		{
			"errors in single items",
			"/i/_bulk",
			`{"update":{"_id":"1"}}
{"doc":{}}
{"delete":{"_id":"1"}}
{"create":{}}
{"a":}
what
{"a":1}
{"upsert":{}}
{"a":1}
{"create":{}}
{"a":2}
{"create":{}}`,
			`{"errors":true,"items":[{"update":{"_index":"i","_id":"1",R"update is not supported because lines are immutable"}}},` +
				`{"delete":{"_index":"i","_id":"1",R"delete is not supported because lines are immutable"}}},{"create":{"_index":"i",R"byte 6: want a JSON value"}}},` +
				`{"index":{"_index":"i",R"invalid action: byte 1: want a JSON object"}}},{"index":{"_index":"i",R"unknown action \"upsert\""}}},` +
				`{"create":{"_index":"i","status":201}},{"create":{"_index":"i",R"byte 1: want a JSON object"}}}]}`,
			[]string{`{"a":2,"_index":"i"}`},
		},
		{
			"extra options in an action",
			"/_bulk",
			`{"index":{"_index":"w","pipeline":null,"routing":"r","version":3,"_type":"_doc","require_alias":false},"attempts":0}
{"a":1}
{"attempts":{"_id":"no"},"index":{"_index":"w","op_type":"create","_id":"1","dynamic_templates":{"_id":"no"}}}
{"a":2}
{"index":{"_index":"w","op_type":"index","_id":"1"}}
{"a":2}`,
			`{"errors":false,"items":[{"index":{"_index":"w","status":201}},{"create":{"_index":"w","_id":"1","status":201}},{"index":{"_index":"w","_id":"1","status":200}}]}`,
			[]string{`{"a":1,"_index":"w"}`, `{"a":2,"_index":"w"}`},
		},
		{
			"an empty document",
			"/e/_bulk",
			"{\"index\":{}}\n\n{\"index\":{}}\n{\"a\":2}\n{\"create\":{}}\r\n\r\n\n{\"create\":{}}\n{\"a\":4}\n",
			`{"errors":true,"items":[{"index":{"_index":"e",R"byte 1: want a JSON object"}}},{"index":{"_index":"e","status":201}},` +
				`{"create":{"_index":"e",R"byte 1: want a JSON object"}}},{"create":{"_index":"e","status":201}}]}`,
			[]string{`{"a":2,"_index":"e"}`, `{"a":4,"_index":"e"}`},
		},
		{
			"empty lines between all lines",
			"/e/_bulk",
			"\n{\"index\":{}}\n\n{\"a\":1}\n\n{\"index\":{}}\n\n{\"a\":2}\n\n",
			`{"errors":false,"items":[{"index":{"_index":"e","status":201}},{"index":{"_index":"e","status":201}}]}`,
			[]string{`{"a":1,"_index":"e"}`, `{"a":2,"_index":"e"}`},
		},
	} {
		reply := c.Post(test.path, test.body, "Content-Type", "application/x-ndjson").Want(200)
		// Remove the member "took", which varies.
		reply.Body = regexp.MustCompile(`^{"took":\d+,`).ReplaceAllString(reply.Body, "{")
		// Expand the abbreviation R".
		want := strings.ReplaceAll(test.response, `R"`,
			`"status":400,"error":{"type":"document_parsing_exception","reason":"`)
		reply.WantBody(want).WantHeader("X-Elastic-Product", "Elasticsearch")
		m.wantLines(t, test.lines...)
	}
	c.Post("/_bulk", "\n").Want(400).WantText(`{"error":{"type":"parse_exception",`)
}

// TestSingleDocumentRoutes checks that a single document is stored in the same way as in a bulk
// request.
func TestSingleDocumentRoutes(t *testing.T) {
	c, m := newTestService(t)
	for _, test := range []struct {
		path, body string
		status     int
		response   string
	}{
		{"/app/_doc", "{\n \t\"a\": 1\n}\n", 201, `"result":"created","_shards":{"total":1`},
		{"/app/_doc/7", `{"a":2}`, 201, `{"_index":"app","_id":"7","_version":1,"result":"created"`},
		{"/app/_doc/7", `{"a":2}`, 200, `"result":"noop"`},
		{"/app/_create/7", `{"a":2}`, 409, `"version_conflict_engine_exception"`},
		{"/app/_doc/7?op_type=create", `{"a":2}`, 409, `"version_conflict_engine_exception"`},
		{"/app/_doc", "", 400, `"document_parsing_exception"`},
		{"/app/_update/7", `{"doc":{}}`, 404, `"not-found"`},
	} {
		c.Post(test.path, test.body).Want(test.status).WantText(test.response)
	}
	m.wantLines(t, `{   "a": 1 ,"_index":"app"}`, `{"a":2,"_index":"app"}`)
}

// TestBulkBackpressure checks that each kind of shipper gets the response that makes it retry.
func TestBulkBackpressure(t *testing.T) {
	c, m := newTestService(t)
	const body = "{\"create\":{}}\n{\"a\":1}\n"
	for err, status := range map[error]int{
		store.ErrBusy: 429, store.ErrDiskFull: 507, store.ErrStopped: 503, store.ErrTooLarge: 413,
	} {
		m.err = err
		reply := c.Post("/_bulk", body, "User-Agent", "Vector/0.1").Want(status).WantText(`{"error":{"type":"`)
		wantRetry := status != http.StatusRequestEntityTooLarge
		if retry := reply.Header.Get("Retry-After"); (retry == "1") != wantRetry {
			t.Errorf("%v: Retry-After = %q, want 1 unless the status is 413", reply, retry)
		}
	}
	m.err = store.ErrDiskFull
	c.Post("/_bulk", body, "X-Elastic-Client-Meta", "es=9.0.0,js=20.0.0").Want(200).
		WantText(`"errors":true`, `"status":429,"error":{"type":"es_rejected_execution_exception"`)

	request := c.Request("PUT", "/_bulk", body)
	request.Header.Set("User-Agent", "") // rsyslog sends none
	if reply, err := c.Send(request); err == nil {
		t.Errorf("PUT /_bulk without a User-Agent = %v, want the connection to be closed", reply)
	}
}

func TestElasticHandshakeResponses(t *testing.T) {
	c, _ := newTestService(t)
	for _, test := range []struct{ accept, want string }{
		{
			"application/vnd.elasticsearch+json; compatible-with=9,text/plain",
			"application/vnd.elasticsearch+json;compatible-with=9",
		},
		{
			"application/vnd.elasticsearch+json;compatible-with=8",
			"application/vnd.elasticsearch+json;compatible-with=8",
		},
		{"*/*", "application/json"},
	} {
		c.Post("/_all/_refresh", "", "Accept", test.accept).
			WantBody(elasticShards).WantHeader("Content-Type", test.want)
	}
	c.Do("HEAD", "/_index_template/filebeat-9.0.0", nil).Want(200).WantHeader("X-Elastic-Product", "Elasticsearch")
}
