package ship

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"dongne/full/internal/charset"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/line"
	"dongne/full/logs/record"
)

// TestSystemdService sends the output of a systemd service through each kind of shipper. systemd
// gives all of that output the priority info, so a level in the line itself must override it.
func TestSystemdService(t *testing.T) {
	c, m := newTestService(t)
	quote := func(text string) string { return shippedLine{text: text}.quoted() }
	escape := strings.NewReplacer("\x1b", "#033").Replace // rsyslog writes the ESC character as #033
	// Each function returns what that shipper sends for a line.
	routes := map[string]func(text string) (sent string){
		"rsyslog": func(text string) string {
			return `{"severity":"info","facility":"daemon","msg":` + quote(escape(text)) + `}`
		},
		"rsyslog, as released": func(text string) string {
			return `{"level":"info", "service":"shop", "msg":` + quote(" "+escape(text)) + `}`
		},
		"syslog-ng": func(text string) string {
			return `{"PRIORITY":"info","MESSAGE":` + quote(text) + `}`
		},
		"journalctl": func(text string) string {
			if strings.Contains(text, "\x1b") {
				numbers := strings.ReplaceAll(fmt.Sprint([]byte(text)), " ", ",")
				return `{"PRIORITY":"6","MESSAGE":` + numbers + `}`
			}
			return `{"PRIORITY":"6","MESSAGE":` + quote(text) + `}`
		},
		"syslog": escape,
	}
	// Each case has a line, its expected level, and the expected value of its field "order", if
	// any.
	for _, test := range []struct{ text, level, order string }{
		{`{"level":"error","order":17,"msg":"declined"}`, "error", "17"},
		{`{"levelname":"ERROR","order":17,"message":"declined"}`, "error", "17"},
		{`{"level":20,"order":17,"msg":"declined"}`, "debug", "17"},
		{`level=error order=17 msg="declined"`, "error", "17"},
		{"2026-03-04 09:00:01,123 ERROR shop: declined", "error", ""},
		{"\x1b[31mERROR\x1b[0m declined", "error", ""},
		{"Traceback (most recent call last): declined", "error", ""},
		{"declined user DEBUG", "info", ""},
	} {
		for name, wrap := range routes {
			sent := wrap(test.text)
			switch name {
			case "syslog":
				storeMessages := Syslog(m, charset.UTF8, slog.New(slog.DiscardHandler))
				testcheck.NoError(t, storeMessages([]Message{{Text: []byte("<30>1 - - - - - - " + sent)}}))
			case "journalctl":
				c.Post("/ingest", sent).Want(200)
			default:
				c.Post("/system/_doc", sent).Want(201)
			}
			raw := m.takeRecords()[0]
			entry := new(record.Viewer).View(raw)
			order, _ := entry.Field("order")
			if entry.Level() != test.level || string(order) != test.order {
				t.Errorf("%s: got %s, want the level %s and the order %q", name, raw, test.level, test.order)
			}
			if name != "syslog" && string(entry.Text) != sent {
				t.Errorf("%s: got the text %s, want %s", name, entry.Text, sent)
			}
			cells, _ := line.Scan(raw, nil)
			paths := line.Paths(raw, cells)
			for i, cell := range cells {
				value := string(raw[cell.Start:cell.End])
				if paths[i] == "level" && line.ParseLevel(value) != test.level {
					t.Errorf("%s: the field level is %s in %s, want %s", name, value, raw, test.level)
				}
				if i == line.MessageIndex(paths) && !strings.Contains(value, "declined") {
					t.Errorf("%s: got the message %q in %s, want the word declined", name, value, raw)
				}
			}
		}
	}
}

func TestMessageDoesNotOverrideExplicitLevel(t *testing.T) {
	c, m := newTestService(t)
	for document, want := range map[string]string{
		`{"level":"info","service":"shop","msg":"DEBUG mode is on"}`: "info",
		`{"level":"error","message":"level=debug user=kim"}`:         "error",
		`{"PRIORITY":"3","MESSAGE":"INFO is missing"}`:               "error",
		`{"PRIORITY":"3","MESSAGE":[1,256]}`:                         "error",
		`{"PRIORITY":"3","MESSAGE":7}`:                               "error",
		`{"PRIORITY":"3","MESSAGE":null}`:                            "error",
	} {
		c.Post("/system/_doc", document).Want(201)
		if got := line.LevelOf(m.takeRecords()[0]); got != want {
			t.Errorf("LevelOf(%s) = %q, want %q", document, got, want)
		}
	}
}

func TestLeadingNULsAreSkipped(t *testing.T) {
	c, m := newTestService(t)
	c.Post("/ingest", "\x00\x00\x00"+`{"a":1}`).Want(200)
	m.wantLines(t, `{"a":1}`)
}
