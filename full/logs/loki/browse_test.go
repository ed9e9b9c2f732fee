package loki

import (
	"fmt"
	"strings"
	"testing"
)

// TestSampledSizesKeepExactCounts ingests so many lines that their bytes are estimated from a
// sample. The line counts must still be exact, and each group's bytes must be based on that group's
// own average line length.
func TestSampledSizesKeepExactCounts(t *testing.T) {
	c := startServer(t)
	const pairs = sizeSampleLines + 5000
	const short, long = `{"time":%d,"app":"a"}`, `{"time":%d,"app":"b","msg":"a longer line"}`
	var body strings.Builder
	for i := range pairs {
		second := now - 3000 + i/20
		fmt.Fprintf(&body, short+"\n"+long+"\n", second, second)
	}
	c.Post("/ingest", body.String(), "Content-Type", "").Want(200)

	shortBytes, longBytes := pairs*len(fmt.Sprintf(short, now)), pairs*len(fmt.Sprintf(long, now))
	c.Get("/loki/api/v1/index/stats?query={}").Want(200).WantText(fmt.Sprintf(
		`{"bytes":%d,"chunks":0,"entries":%d,"streams":2}`, shortBytes+longBytes, 2*pairs))
	c.Get("/loki/api/v1/index/volume?query={}&targetLabels=app").Want(200).
		WantText(fmt.Sprintf(`{"app":"a"},"value":[%d,"%d"]`, now, shortBytes)).
		WantText(fmt.Sprintf(`{"app":"b"},"value":[%d,"%d"]`, now, longBytes))
}

func TestLabelsOmitEmptyFields(t *testing.T) {
	c := startServer(t)
	text := fmt.Sprintf(`{"time":%d,"app":"a","zone":""}`+"\n", now-1)
	c.Post("/ingest", text, "Content-Type", "").Want(200)
	c.Get("/loki/api/v1/labels").Want(200).WantText(`"data":["app"]`)
}
