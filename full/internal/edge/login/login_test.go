package login

import (
	"net/http/httptest"
	"strings"
	"testing"
)

func TestServeEscapesNext(t *testing.T) {
	record := func(next string) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		links := Links{API: "/api/", Account: "/auth/", Next: next, Summary: `"A"`, KoreanSummary: "<가>"}
		if err := Serve(w, links); err != nil {
			t.Fatal(err)
		}
		return w
	}
	w := record(`/a?b&c="><script>alert(1)</script>`)
	const want = `<body data-api-prefix="/api/" data-account-prefix="/auth/" ` +
		`data-next="/a?b&amp;c=&#34;&gt;&lt;script&gt;alert(1)&lt;/script&gt;" ` +
		`data-summary="&#34;A&#34;" data-summary-ko="&lt;가&gt;">`
	if !strings.Contains(w.Body.String(), want) {
		t.Errorf("the page does not contain %s", want)
	}
	const policy = "Content-Security-Policy"
	if got, want := w.Header().Get(policy), record("").Header().Get(policy); got != want {
		t.Errorf("with a value for Next, the Content-Security-Policy is %q, want it unchanged: %q", got, want)
	}
}
