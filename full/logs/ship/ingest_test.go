package ship

import (
	"net/url"
	"strings"
	"testing"
)

func TestTimeLayout(t *testing.T) {
	c, m := newTestService(t)
	const text = "first\n03/04/2026 09:00:01 paid\n"
	const table = "when,what\n03/04/2026 09:00:01,paid\n"
	for _, body := range []string{text, table} {
		c.Post("/ingest", body).Want(200).
			WantText(`"ambiguous_time":{"line":2,`).WantText("03/04/2026 09:00:01")
		if lines := m.takeLines(); strings.Contains(lines[len(lines)-1], `"time"`) {
			t.Errorf("stored %q, want no time for an ambiguous date without a layout", lines)
		}
	}
	path := "/ingest?time_layout=" + url.QueryEscape("%d/%m/%Y %T")
	for _, body := range []string{text, table, `{"time":"03/04/2026 09:00:01"}`} {
		c.Post(path, body).Want(200).WantText(`"rejected_total":0}`)
		if lines := m.takeLines(); !strings.Contains(lines[len(lines)-1], `"2026-04-03T09:00:01Z"`) {
			t.Errorf("POST %q with a layout stored %q, want the time 2026-04-03T09:00:01Z", body, lines)
		}
	}
	c.Post("/ingest?time_layout=%25Q", text).Want(400).WantText("unknown directive")
	c.Post("/ingest?time_layout=%Y", text).Want(400).WantText("not URL-encoded")
	m.wantLines(t)
}
