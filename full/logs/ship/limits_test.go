//go:build system

package ship

import (
	"bytes"
	"strings"
	"testing"
)

// TestAmplifyingBodiesAreRejected sends small bodies that would expand to a lot of memory.
func TestAmplifyingBodiesAreRejected(t *testing.T) {
	c, m := newTestService(t)
	// This OTLP export has a resource with one attribute of 512 KiB, and 1,000 empty records. The
	// attribute is copied into every line.
	resource := protoMessage(1, keyValue("k", stringValue(strings.Repeat("x", 1<<19))))
	scopeLogs := bytes.Repeat(protoMessage(2, ""), 1000)
	resourceLogs := protoMessage(1, resource, 2, scopeLogs)
	for _, test := range []struct{ name, path, media, body, want string }{
		{"long labels", "/v1/logs", "application/x-protobuf",
			string(protoMessage(1, resourceLogs)),
			"the request body exceeds the limit of"},
		{
			"many records",
			"/v1/logs",
			"",
			`{"resourceLogs":[{"scopeLogs":[{"logRecords":[` + strings.Repeat("1,", maxJSONValues) + "1]}]}]}",
			"too-many-parts",
		},
		{
			"many values",
			"/loki/api/v1/push",
			"",
			`{"streams":[{"values":[` + strings.Repeat("[],", maxJSONValues) + "1]}]}",
			"too-many-parts",
		},
		{"many lines", "/_bulk", "", strings.Repeat("{\"delete\":{}}\n", maxLines+1), "too-many-lines"},
	} {
		c.Post(test.path, test.body, "Content-Type", test.media).Want(413).WantText(test.want)
	}
	bomb := strings.Repeat(compress(t, strings.Repeat(" ", 1<<20), newGzipWriter), maxBodyBytes>>20+1)
	c.Post("/ingest", bomb, "Content-Encoding", "gzip").Want(413)
	c.Post("/ingest", strings.Repeat(" ", maxBodyBytes+1)).Want(413)
	c.Post("/ingest", strings.Repeat("{}\n", maxLines+1)).Want(413)
	m.wantLines(t)
}
