package service

import (
	"fmt"
	"log/slog"
	"math"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/charset"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/cli"
	"dongne/full/logs/query"
	"dongne/full/logs/ship"
	"dongne/full/logs/store"
)

// TestDeleteCommand checks that the command only counts lines unless -yes is given, and that
// invalid arguments delete nothing.
func TestDeleteCommand(t *testing.T) {
	client := start(t)
	client.Post("/ingest", `{"user":"kim","n":1}`+"\n"+`{"user":"kim","n":2}`+"\n"+`{"user":"lee","n":3}`).Want(200)
	client.Post("/ingest", `{"buyer":"kim"} {"buyer":"kim.lee"} {"buyer":"kim.lee"}`).Want(200)
	for _, step := range []struct {
		args       string
		exitCode   int
		wantOutput string
	}{
		{"delete", 2, "a query is required"},
		{`delete ~"("`, 2, "^"},
		{"delete user:kim", 0, "2 lines would be deleted by the query user:kim."},
		{"delete -to 2026-01-01 user:kim", 0, "0 lines would"},
		{"delete -to 2026-01-01 user:kim", 0, "rejected too, if their time is before 2026-01-01 00:00:00"},
		{"delete -yes NOT n:1..2", 2, "[1 TO 2]"},
		{"search n:[1..2]", 2, "[1 TO 2]"},
		{"search n:2026-12-01..", 2, "[2026-12-01 TO *]"},
		{"search n:..2.5", 2, "[* TO 2.5]"},
		{"search n:(7 OR 2..)", 2, "[2 TO *]"},
		{`search n:"1..2" OR 1..2 OR unknown:1..2 OR user:..`, 1, "no lines found"},
		{"delete buyer:kim", 0, "1 line with buyer:=\"kim\"\n     2 lines with buyer:=\"kim.lee\"\n"},
		{"delete buyer:=kim", 0, "For example: {\"buyer\":\"kim\"}\n1 line would"},
		{"search user:kim", 0, "n=2"},
		{"delete -yes user:kim", 0, "2 lines deleted\n"},
		{"search user:kim", 1, "no lines found"},
		{"delete user:*", 0, "1 line would"},
		// The ingest command reads a line with user kim from standard input.
		{"ingest -", 1, "the line matches deletion 1;"},
		{"ingest -", 1, "; 1 rejected"},
		{"delete -yes n:9", 0, "logs delete -withdraw 2\n"},
		{"delete -withdraw 1 user:kim", 2, "cannot be used with a query"},
		{"delete -withdraw 1", 0, "withdrawn"},
		{"delete -withdraw 1", 2, "no active deletion"},
		{"ingest -", 0, "1 line ingested"},
		{"delete user:kim", 0, "1 line would"},
		{"delete -yes -to 2026-01-01 n:8", 0, "rejected too, if their time is before 2026-01-01 00:00:00"},
	} {
		var out strings.Builder
		getenv := func(name string) string { return map[string]string{"LOGS_URL": client.URL}[name] }
		stdin := strings.NewReader("user=kim failed=1\n\tat a.B(C.java:1)\n")
		_, code := cli.Commands.Run(t.Context(), strings.Fields(step.args), getenv, stdin, &out, &out)
		if code != step.exitCode || !strings.Contains(out.String(), step.wantOutput) {
			t.Errorf("logs %s = exit code %d, output %q, want %d, %q",
				step.args, code, out.String(), step.exitCode, step.wantOutput)
		}
	}
	client.Get("/admin/deletions").WantText(`"number":2,"q":"n:9"`, `"splits_left":0`)
}

// TestDeletedLinesAreRejected deletes a user's lines, and then sends such lines again in every
// protocol.
func TestDeletedLinesAreRejected(t *testing.T) {
	client := start(t)
	client.Post("/ingest", `{"user":"kim","secret":1}`).Want(200)
	client.Post("/admin/deletions", map[string]string{"q": "kim"}).Want(200).
		WantText(`"lines":1,"complete":true}`) // the response has no values or samples of the deleted lines
	const reason = "the line matches deletion 1;"
	now := time.Now().UnixNano()
	for _, c := range []struct {
		path, body string
		status     int
		want       string
	}{
		{"/ingest", "{\"user\":\"kim\"}\nkim paid\nlee paid\n", 200, `"rejected_total":2`},
		{"/ingest", `{"user":"kim"}`, 400, "all lines (1) were rejected"},
		{"/shop/_bulk", "{\"index\":{}}\n{\"user\":\"kim\"}\n{\"index\":{}}\n{\"user\":\"lee\"}\n", 200,
			`"errors":true,"items":[{"index":{"_index":"shop","status":409`},
		// The key "attempts" identifies winston-elasticsearch, which resends all lines if "errors"
		// is true. For that shipper, a rejection therefore leaves "errors" false.
		{"/shop/_bulk", "{\"index\":{},\"attempts\":0}\n{\"user\":\"kim\"}\n", 200, `"errors":false`},
		{"/shop/_doc", `{"user":"kim"}`, 400, "document_parsing_exception"},
		{"/v1/logs", `{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"body":{"stringValue":"kim"}}]}]}]}`,
			200, `"rejectedLogRecords":"1"`},
		{"/loki/api/v1/push",
			fmt.Sprintf(`{"streams":[{"stream":{"a":"b"},"values":[["%d","kim"],["%[1]d","lee"]]}]}`, now),
			400, "1 lines were stored"},
	} {
		client.Post(c.path, c.body).Want(c.status).WantText(c.want, reason)
	}
	client.Get("/aggregate?q=kim").Want(200).WantText(`"total":0`)
	client.Get("/aggregate?q=lee").Want(200).WantText(`"total":3`)
}

func TestDeletedSyslogIsRejected(t *testing.T) {
	lines, err := OpenStore(t.Context(), store.Options{Dir: t.TempDir()})
	testcheck.NoError(t, err)
	defer lines.Close()
	q, err := query.Parse("kim")
	testcheck.NoError(t, err)
	_, err = lines.Delete(t.Context(), q, math.MinInt64, math.MaxInt64)
	testcheck.NoError(t, err)
	var logged strings.Builder
	receive := ship.Syslog(lines, charset.UTF8, slog.New(slog.NewTextHandler(&logged, nil)))
	testcheck.NoError(t, receive([]ship.Message{{Text: []byte("<14>kim paid")}, {Text: []byte("<14>lee paid")}}))
	if got := lines.Stats().Lines; got != 1 || !strings.Contains(logged.String(), "matches deletion 1;") {
		t.Errorf("%d lines are stored and the log is %q, want 1 line and a warning", got, &logged)
	}
}

// In every protocol, a line that is older than RETENTION is rejected with that reason, and the
// other lines are stored.
func TestExpiredLinesAreRejected(t *testing.T) {
	client := start(t, "RETENTION", "48h, audit:yes=10000h")
	now, old := time.Now().UTC().Format(time.RFC3339), time.Now().Add(-49*time.Hour).UTC().Format(time.RFC3339)
	lines := fmt.Sprintf(
		"{\"time\":%q}\n{\"time\":%q}\n{\"time\":%q,\"audit\":\"yes\"}\n%s too old, as a text\n",
		now, old, old, old)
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
		{"/v1/logs",
			fmt.Sprintf(`{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"timeUnixNano":"%d"}]}]}]}`,
				time.Now().Add(-49*time.Hour).UnixNano()), 200, `older than RETENTION`},
		{"/loki/api/v1/push", fmt.Sprintf(`{"streams":[{"stream":{"a":"b"},"values":[["%d","x"]]}]}`,
			time.Now().Add(-49*time.Hour).UnixNano()), 400, `older than RETENTION`},
	} {
		client.Post(c.path, c.body).Want(c.status).WantText(c.want)
	}
}
