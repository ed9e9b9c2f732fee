package serve

import (
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestNavigates(t *testing.T) {
	const browser = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"
	for _, c := range []struct {
		client, mode, accept string
		want                 bool
	}{
		{"a browser", "navigate", browser, true},
		{"a browser over plain HTTP", "", browser, true},
		{"a client that accepts only HTML", "", "text/html", true},
		{"a text browser", "", "text/html, text/plain, text/css, */*;q=0.01", true},
		{"fetch", "cors", "*/*", false},
		{"fetch of a page", "cors", "text/html", false},
		{"curl", "", "*/*", false},
		{"Go", "", "", false},
		{"Java 8", "", "text/html, image/gif, image/jpeg, *; q=.2, */*; q=.2", false},
		{"a client that also accepts JSON", "", "text/html;q=0.1, application/json", false},
		{"a client that prefers XML", "", "application/xml, text/html", false},
	} {
		h := http.Header{"Sec-Fetch-Mode": {c.mode}, "Accept": {c.accept}}
		if got := Navigates(h); got != c.want {
			t.Errorf("%s: Navigates = %v, want %v", c.client, got, c.want)
		}
	}
}

func TestErrorPage(t *testing.T) {
	c := serveHandler(t, Service{Routes: routes{"GET /a": func(w http.ResponseWriter, r *http.Request) error {
		w.Header().Set("Content-Disposition", "attachment")
		return Problem(429, "too-fast", "wait, <script>{{code}}</script>").RetryAfter(time.Second)
	}}})
	const vary = "Accept, Sec-Fetch-Mode"
	c.Get("/a").WantProblem(429, "too-fast").WantHeader("Vary", vary)

	page := c.Get("/a", "Accept", "text/html", "Traceparent", sampleParent).Want(429).
		WantHeader("Content-Type", "text/html; charset=utf-8").
		WantHeader("Content-Disposition", "").
		WantHeader("Retry-After", "1").
		WantHeader("Vary", vary).
		WantText("<title>429 Too Many Requests</title>").
		WantText(">wait, &lt;script&gt;{{code}}&lt;/script&gt;</p>").
		WantText(`<a href="/">Go to the home page</a>`).
		WantText("<dd>too-fast</dd>").
		WantText("<dd>" + sampleTrace + "</dd>")
	want := "default-src 'none'; base-uri 'none'; style-src " +
		strings.Join(inlineHashes([]byte(page.Body), "style"), " ")
	page.WantHeader("Content-Security-Policy", want)
	if strings.Contains(page.Body, "<form") {
		t.Errorf("a problem without WithLogout has a form:\n%s", page.Body)
	}

	c.Get("/a", "Accept", "text/html", "Accept-Language", "ko-KR,en;q=0.8").
		WantText(`<html lang="ko">`, "<title>429 요청이 너무 많아요</title>", `<a href="/">홈으로 가기</a>`)
	// "kok" is Konkani. It starts with "ko", but must not be taken for Korean.
	c.Get("/a", "Accept", "text/html", "Accept-Language", "kok,ko;q=0.8").WantText(`<html lang="en">`)
}
