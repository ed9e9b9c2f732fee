package ship

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"dongne/full/internal/charset"
	"dongne/full/internal/testutil/testcheck"
)

// singleMessage returns the field msg of the only line in lines.
func singleMessage(t *testing.T, lines []string) string {
	t.Helper()
	var stored struct{ Msg string }
	if len(lines) != 1 || json.Unmarshal([]byte(lines[0]), &stored) != nil {
		t.Errorf("stored %q, want one line", lines)
	}
	return stored.Msg
}

// TestCharsets checks that no protocol loses bytes. Each protocol must also warn if it escaped
// bytes that it could not decode.
func TestCharsets(t *testing.T) {
	var logged bytes.Buffer
	m := &memoryStore{}
	handler := newHandler(t, m, Keys{}, "", &logged)
	for _, test := range []struct{ text, charset, want, warning string }{
		{"K\xf6ln", "", `K\xf6ln`, "could not be decoded"}, // Köln in Latin-1
		{"\xb0\xe1\xc1\xa6", "", `\xb0\xe1\xc1\xa6`, "charset=cp949"},
		{"\xb0\xe1\xc1\xa6", "; charset=utf-8", `\xb0\xe1\xc1\xa6`, "charset=cp949"},
		{"\xb0\xe1\xc1\xa6", "; charset=cp949", "결제", ""},
		{"\xc3\xa5", "; charset=cp949", "책", ""},
		{"\xd8\xea\xe0\xf4", "; charset=cp1251", "Шкаф", ""},
		{"K\xf6ln", "; charset=ISO-8859-1", "Köln", ""},
		{"\x8e\xa9", "; charset=Shift_JIS", `\x8e\xa9`, "iconv -f CP932"},
	} {
		check := func(protocol, report string) {
			t.Helper()
			got := singleMessage(t, m.takeLines())
			warned := strings.Contains(report, "were stored as")
			wantWarning := test.warning != ""
			if got != test.want || warned != wantWarning || !strings.Contains(report, test.warning) {
				t.Errorf("%s: stored %q and reported %s; want %#v", protocol, got, report, test)
			}
		}
		// A protocol reports a warning in its response if it can, and otherwise only in the log.
		const inResponse, inLog = true, false
		post := func(path, contentType, body string, warnsInResponse bool) {
			t.Helper()
			logged.Reset()
			r := httptest.NewRequest("POST", "http://127.0.0.1"+path, strings.NewReader(body))
			r.Header.Set("Content-Type", contentType)
			w := httptest.NewRecorder()
			handler.ServeHTTP(w, r)
			if warnsInResponse {
				check(path, w.Body.String())
			} else {
				check(path, logged.String())
			}
		}
		contentType, object := "application/json"+test.charset, `{"msg":"`+test.text+`"}`
		post("/ingest", contentType, test.text, inResponse)
		post("/ingest", contentType, object, inResponse)
		post("/app/_doc", contentType, object, inLog)
		post("/app/_bulk", contentType, "{\"index\":{}}\n"+object+"\n", inLog)
		post("/loki/api/v1/push", contentType, `{"streams":[{"values":[["1","`+test.text+`"]]}]}`, inLog)
		export := `{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"body":{"stringValue":"` +
			test.text + `"}}]}]}]}`
		post("/v1/logs", contentType, export, inResponse)
		if test.charset == "" { // a protobuf string is always UTF-8
			scopeLogs := protoMessage(2, recordWithBody(stringValue(test.text)))
			resourceLogs := protoMessage(2, scopeLogs)
			post("/v1/logs", "application/x-protobuf", string(protoMessage(1, resourceLogs)), inResponse)
		}
		declared, err := charset.Parse(strings.TrimPrefix(test.charset, "; charset="))
		if err != nil {
			continue // SYSLOG_ENCODING rejects it
		}
		logged.Reset()
		storeMessages := Syslog(m, declared, slog.New(slog.NewTextHandler(&logged, nil)))
		testcheck.NoError(t, storeMessages([]Message{{Text: []byte("<13>1 - host app - - - " + test.text)}}))
		check("syslog", logged.String())
	}
}

// TestBackslashInCharacter sends 表示 in Shift JIS. The second byte of 表 is a backslash, which must
// not be read as a JSON escape.
func TestBackslashInCharacter(t *testing.T) {
	c, m := newTestService(t)
	c.Post("/app/_bulk", "{\"index\":{}}\n{\"msg\":\"\x95\x5c\x8e\xa6\"}\n")
	if got, want := singleMessage(t, m.takeLines()), `\x95\x5c\x8e\xa6`; got != want {
		t.Errorf("stored %q, want %q", got, want)
	}
}

func TestSyslogMarkOverridesEncoding(t *testing.T) {
	m := &memoryStore{}
	storeMessages := Syslog(m, charset.Label("latin1"), slog.New(slog.DiscardHandler))
	testcheck.NoError(t, storeMessages([]Message{{Text: []byte("<13>1 - host app - - - \ufeffKöln")}}))
	if got := singleMessage(t, m.takeLines()); got != "Köln" {
		t.Errorf("stored %q, want Köln", got)
	}
}

func TestUTF16WithoutMark(t *testing.T) {
	c, m := newTestService(t)
	c.Post("/ingest", "o\x00k\x00").WantText("charset=utf-16le")
	if got := singleMessage(t, m.takeLines()); got != "o\x00k\x00" {
		t.Errorf("without a declaration, stored %q, want every byte", got)
	}
	c.With("Content-Type", "text/plain; charset=utf-16le").Post("/ingest", "o\x00k\x00")
	if got := singleMessage(t, m.takeLines()); got != "ok" {
		t.Errorf("with a declaration, stored %q, want ok", got)
	}
	c.With("Content-Type", "text/plain; charset=utf-16le").Post("/ingest", "\x00o\x00\n").
		WantText("the wrong byte order")
}

// A record that is invalid in the declared encoding does not affect the header or other records.
func TestTableInCP949(t *testing.T) {
	c, m := newTestService(t)
	const table = "\xc0\xcf\xbd\xc3,\xc0\xcc\xb8\xa7\n" + // 일시,이름
		"2026-12-21T10:00:00Z,\xb0\xe1\xc1\xa6\n2026-12-21T10:00:00Z,\xff\n"
	c.Post("/ingest", table, "Content-Type", "text/csv; charset=cp949").WantText(`"not_utf8":{"line":3,`)
	m.wantLines(t,
		`{"msg":"2026-12-21T10:00:00Z,결제","time":"2026-12-21T10:00:00Z","이름":"결제"}`,
		`{"msg":"2026-12-21T10:00:00Z,\\xff","time":"2026-12-21T10:00:00Z","이름":"\\xff"}`)
}

// Some libraries declare ISO-8859-1 for every body. That must not lower the size limit for ASCII.
func TestOnlyChangedTextIsReservedAgain(t *testing.T) {
	r := httptest.NewRequest("POST", "/ingest", nil)
	r.Header.Set("Content-Type", "text/plain; charset=ISO-8859-1")
	for text, want := range map[string]int{"Koeln": 0, "K\xf6ln": len("Köln")} {
		b := &batch{totalReserved: new(atomic.Int64)}
		b.body.WriteString(text)
		if _, err := b.decodeBody(r, '\n'); err != nil || b.reservedBytes != want {
			t.Errorf("decodeBody(%q) = %v and reserved %d bytes, want %d", text, err, b.reservedBytes, want)
		}
	}
}
