package service

import (
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/cli"
)

func TestIngestLabels(t *testing.T) {
	client := start(t)
	const target = "/ingest?label=host=web1&label=file=/var/log/a.log&label=env="
	for _, body := range []string{
		`{"msg":"object","host":"own"}`,
		`[{"msg":"array"}]`,
		"Mar  4 09:00:01 own sshd[7]: syslog",
		"2026-03-04T09:00:01Z stdout F container",
		"time,host\n2026-03-04T09:00:01Z,own\n",
	} {
		client.Post(target, body).Want(200)
	}
	// Three of the five lines have their own host field, whose value is "own". In those lines, the
	// label is named labels.host instead. The empty label env is not stored.
	for query, total := range map[string]string{
		"file:a.log": "5", "host:own": "3", "labels.host:web1": "3", "host:web1": "2", "env:*": "0",
	} {
		client.Get("/aggregate?q=" + url.QueryEscape(query)).WantText(`"total":` + total)
	}
	selector := url.QueryEscape(`{host="web1", file="/var/log/a.log"} | json | host_extracted="own"`)
	client.Get("/loki/api/v1/query_range?query=" + selector).
		WantText(`"{\"msg\":\"object\",\"host\":\"own\"}"`)

	for query, detail := range map[string]string{
		"label=host":                           "want name=value",
		"label=a.b=c":                          "invalid label name",
		"label=a=%ff":                          "invalid value of label a",
		"label=a=" + strings.Repeat("x", 4097): "invalid value of label a",
		"label=a=1&label=a=2":                  "duplicate label a",
		strings.Repeat("label=a=1&", 33):       "the limit is 32",
	} {
		client.Post("/ingest?"+query, "text").Want(400).WantText("request-invalid", detail)
	}
}

// TestEmptyBatchChecksKey checks that an empty batch reveals whether its idempotency key was
// already used: the status is 422 if it was, and 400 if not. The ingest command relies on this.
func TestEmptyBatchChecksKey(t *testing.T) {
	client := start(t)
	client.Post("/ingest", "text", "Idempotency-Key", "used").Want(200)
	client.Post("/ingest", "", "Idempotency-Key", "used").Want(422)
	client.Post("/ingest", "", "Idempotency-Key", "unused").Want(400)
	client.Post("/ingest", "text", "Idempotency-Key", "unused").Want(200)
	client.Get("/aggregate?q=*").WantText(`"total":2`)
}

// TestCommandKeyIsAlwaysReplayed checks that a batch with a key from the ingest command counts as a
// retry even if its records differ. That happens when the command repeats a batch after an upgrade
// of the service changed how records are built. The test adds a label to make the records differ.
func TestCommandKeyIsAlwaysReplayed(t *testing.T) {
	client := start(t)
	key := "cli:" + strings.Repeat("0f", 32)
	client.Post("/ingest", "text", "Idempotency-Key", key).Want(200)
	client.Post("/ingest?label=a=b", "text", "Idempotency-Key", key).
		Want(200).WantText(`"duplicates":1`)
	client.Post("/ingest", "", "Idempotency-Key", key).Want(422)
	client.Get("/aggregate?q=*").WantText(`"total":1`)
}

func TestIngestCommand(t *testing.T) {
	client := start(t)
	dir := t.TempDir()
	text := "04.03.26 09h00 shop opened\n04.03.26 18h00 shop closed\n"
	testcheck.NoError(t, os.WriteFile(filepath.Join(dir, "till.log"), []byte(text), 0o600))
	testcheck.NoError(t, os.Chtimes(filepath.Join(dir, "till.log"), time.Time{}, time.Unix(1e9, 0)))
	args := []string{"ingest", "-positions", dir, "-label", "host=web1", "-time-zone", "UTC",
		"-time-layout", "%d.%m.%y %Hh%M", filepath.Join(dir, "*.log")}
	getenv := func(name string) string { return map[string]string{"LOGS_URL": client.URL}[name] }
	for range 2 {
		var output strings.Builder
		if _, code := cli.Commands.Run(t.Context(), args, getenv, nil, &output, &output); code != 0 {
			t.Fatalf("logs ingest = exit code %d, want 0; output: %s", code, &output)
		}
	}
	client.Get("/aggregate?q=file:till.log+host:web1&from=2026-03-04&to=2026-03-05").
		WantText(`"total":2`)
}
