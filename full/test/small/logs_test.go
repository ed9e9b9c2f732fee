//go:build system

package small

import (
	"net/url"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
)

func TestLogsMatchesFullService(t *testing.T) {
	// The times have nine decimals, because only the full service writes trailing zeros.
	const first, second = "2025-03-01T09:00:00.000000001Z", "2025-03-01T10:00:00.000000001Z"
	compare(t, startSmall(t, "logs"), startFull(t, "logs"), func(c servetest.Client) {
		c = c.As("admin")
		c.Post("/ingest", "\uFEFF"+strings.Join([]string{
			`{"time":"` + second + `","level":"ERROR","msg":"dial db:5432","http":{"status":503}}`,
			`{"ts":"2025-03-01T18:00:00.000000001+09:00","msg":"no error","tags":["a","b"],"ms":503.5}`,
			`{"@timestamp":"` + first + `","msg":"결제가 \u110e\u1162\u11a8","user":"kim.lee","ok":null}`,
			`{"timestamp":"` + first + `","msg":"\u001b[31mred\u001b[0m cafe\u0301","n":200.0}`,
		}, "\r\n")).Want(200)
		for _, q := range []string{
			"", "error", "err", "level:error", "Level:error", "error dial", "http.status:503", "503",
			"status:503", "db:5432", "tags:b", "결제", "제가", "책", "user:kim", "kim.lee", "kim-lee",
			".lee", "ok:null", "2025", "ts:2025", "msg", "red", "café", "n:200",
		} {
			c.Get("/search?q=" + url.QueryEscape(q)).Want(200)
		}
		for _, query := range []string{
			"from=" + second, "to=" + second, "from=" + second + "&to=" + first, "from=never",
			"limit=2", "limit=0", "other=1", "q=%ff",
		} {
			c.Get("/search?" + query)
		}

		c.Post("/ingest", `{"ts":1709283600.25,"by":"zap"}`).Want(200)
		c.Post("/ingest", `{"time":1709283600250,"by":"pino"}`).Want(200)
		unrecorded(c).Get("/search?from=2024-03-01T09:00:00.25Z&to=2024-03-01T09:00:00.251Z").
			WantText("zap", "pino")

		c.Post("/ingest", `{"msg":"no time"}`).WantText("without_time")
		c.Post("/ingest", "\n").Want(400)
		c.With("Content-Encoding", "br").Post("/ingest", "{}").Want(415)
	}, "id", "splits", "searched")
}
