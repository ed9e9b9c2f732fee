package service

import "testing"

// TestEmbeddedJSONIsSearchable sends a line whose body is a string that contains JSON. The fields
// of that JSON must be searchable, both in memory and in a split.
func TestEmbeddedJSONIsSearchable(t *testing.T) {
	c := start(t)
	c.Post("/otlp/v1/logs", `{"resourceLogs":[{"scopeLogs":[{"logRecords":[
		{"body":{"stringValue":"{\"severity\":\"ERROR\",\"n\":1}"}}]}]}]}`).Want(200)
	c.Post("/ingest", `{"msg":"paid","n":2}`).Want(200)
	for range 2 { // first in memory, and then in a split
		c.Get("/search?q=level:error").WantText(`"line":{"severity":"ERROR","n":1}}`)
		c.Get("/search?q=n:2").WantText(`"line":{"msg":"paid","n":2}}`)
		c.Post("/admin/compact", nil).Want(200)
	}
}

func TestQueueRejectsElasticsearchActions(t *testing.T) {
	c := start(t)
	const bulk = `{"create":{}}` + "\n" + `{"msg":"paid"}` + "\n"
	c.Post("/queue/_bulk", bulk).WantProblem(400, "topic-invalid")
	c.Do("PUT", "/queue/_bulk", bulk).WantProblem(400, "topic-invalid")
	c.Post("/queue/_doc", `{"msg":"paid"}`).WantProblem(400, "topic-invalid")
	c.Get("/queue/_bulk").Want(404)
}
