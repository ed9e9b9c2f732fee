package api

import (
	"strings"
	"testing"
)

func TestBulkEncodings(t *testing.T) {
	// Each case has a charset parameter for Content-Type, and the raw bytes of a title. Either want
	// is the title that must be stored, or problem is a part of the error response.
	for _, test := range []struct{ charset, title, want, problem string }{
		{"", "K\xfchlschrank", "", "line 3: the text at"},
		{"", "\xc0\xc7\xc0\xda", "", "Content-Type: text/plain; charset=cp949"},
		{"; charset=utf-8", "\xc0\xc7\xc0\xda", "", "charset=cp949"},
		{"; charset=cp949", "\xc0\xc7\xc0\xda", "의자", ""},
		{"; charset=cp949", "\xba\xf8", "빗", ""},
		{"; charset=cp949", "\xc3\xa5", "책", ""},
		{"; charset=Windows-1251", "\xd8\xea\xe0\xf4", "Шкаф", ""},
		{"; charset=windows-1251", "\xd8\x98\x98", "", "line 3: the text at"},
		{"; charset=ISO-8859-1", "K\xfchlschrank", "Kühlschrank", ""},
		{"; charset=Shift_JIS", "\x8e\xa9\x93\x5d\x8e\xd4", "", "iconv -f CP932 -t UTF-8"},
	} {
		for _, body := range []string{
			"id;title;region\r\nfirst;Chair;x\r\na;TITLE;x\r\n",
			`{"id":"first","title":"Chair","region":"x"}` + "\n\n" + `{"id":"a","title":"TITLE","region":"x"}`,
		} {
			engine := newFakeEngine()
			body = strings.Replace(body, "TITLE", test.title, 1)
			c := startServer(t, engine).With("Content-Type", "text/plain"+test.charset)
			reply := c.Post("/documents:bulk", body).WantText(test.problem)
			if got := engine.documents["a"].Title; got != test.want {
				t.Errorf("%q%s: stored %q, want %q", body, test.charset, got, test.want)
			}
			if test.problem != "" && (reply.Status != 400 || len(engine.documents) > 0) {
				t.Errorf("%q%s: status %d and %d documents, want 400 and none",
					body, test.charset, reply.Status, len(engine.documents))
			}
		}
	}
}
