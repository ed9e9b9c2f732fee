package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dongne/logs/cli"
)

// TestDeleteCommand: it counts, and deletes only when it is told to; what is not said rightly deletes nothing.
func TestDeleteCommand(t *testing.T) {
	client := start(t)
	client.Post("/ingest", `{"user":"kim","n":1}`+"\n"+`{"user":"kim","n":2}`+"\n"+`{"user":"lee","n":3}`).Want(200)
	for _, step := range []struct {
		args string
		code int
		want string
	}{
		{"delete", 2, "a query is required"},
		{`delete ~"("`, 2, "^"},
		{"delete user:kim", 0, "2 lines would be deleted by the query user:kim."},
		{"delete -to 2026-01-01 user:kim", 0, "0 lines would"},
		{"search user:kim", 0, "n=2"},
		{"delete -yes user:kim", 0, "2 lines deleted\n"},
		{"search user:kim", 1, "no lines found"},
		{"delete user:*", 0, "1 line would"},
	} {
		var out strings.Builder
		_, code := cli.Commands.Run(t.Context(), strings.Fields(step.args), func(name string) string {
			return map[string]string{"LOGS_URL": client.URL}[name]
		}, strings.NewReader(""), &out, &out)
		if code != step.code || !strings.Contains(out.String(), step.want) {
			t.Errorf("logs %s: %d, %q, want %d, %q", step.args, code, out.String(), step.code, step.want)
		}
	}
	client.Get("/admin/deletions").WantText(`"number":1,"q":"user:kim"`, `"splits_left":0`)
}

// TestTooOld: a line that is older than it may get is refused by name in every protocol, the others are kept.
func TestTooOld(t *testing.T) {
	client := start(t, "RETENTION", "48h, audit:yes=10000h")
	now, old := time.Now().UTC().Format(time.RFC3339), time.Now().Add(-49*time.Hour).UTC().Format(time.RFC3339)
	lines := fmt.Sprintf("{\"time\":%q}\n{\"time\":%q}\n{\"time\":%q,\"audit\":\"yes\"}\n%s too old, as a text\n", now, old, old, old)
	for _, c := range []struct {
		path, body string
		status     int
		want       string
	}{
		{"/ingest", lines, 200,
			`{"accepted":2,"duplicates":0,"rejected":[{"line":2,"reason":"the line is older than RETENTION allows: its time is ` + old + `"},{"line":4,`},
		{"/ingest?time_zone=Asia/Seoul", lines, 200, `{"accepted":2,"duplicates":0,"rejected":[{"line":2,`},
		{"/shop/_bulk", fmt.Sprintf("{\"index\":{}}\n{\"@timestamp\":%q}\n{\"index\":{}}\n{}\n", old),
			200, `"status":400,"error":{"type":"document_parsing_exception","reason":"the line is older than RETENTION`},
		{"/v1/logs", fmt.Sprintf(`{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"timeUnixNano":"%d"}]}]}]}`, time.Now().Add(-49*time.Hour).UnixNano()), 200, `older than RETENTION`},
		{"/loki/api/v1/push", fmt.Sprintf(`{"streams":[{"stream":{"a":"b"},"values":[["%d","x"]]}]}`, time.Now().Add(-49*time.Hour).UnixNano()), 400, `older than RETENTION`},
	} {
		client.Post(c.path, c.body).Want(c.status).WantText(c.want)
	}
}
