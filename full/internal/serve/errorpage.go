package serve

import (
	"cmp"
	"embed"
	"fmt"
	"html"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"

	"dongne/full/internal/web"
)

// javaAccept starts the Accept header that Java's HttpURLConnection sends by default. That header
// lists text/html first, although the client is not a browser.
const javaAccept = "text/html, image/gif, image/jpeg,"

// Navigates reports whether a request with the header h comes from a browser that will display the
// response as a page. It returns false for scripts and API clients.
//
// Browsers identify such a request with the Sec-Fetch-Mode header, but send that header only over
// HTTPS and to localhost (Fetch Metadata, section 3). If the header is missing, Navigates returns
// true if Accept lists text/html first and contains no JSON type.
func Navigates(h http.Header) bool {
	if mode := h.Get("Sec-Fetch-Mode"); mode != "" {
		return mode == "navigate"
	}
	accept := h.Get("Accept")
	return strings.HasPrefix(accept, "text/html") &&
		!strings.HasPrefix(accept, javaAccept) &&
		!strings.Contains(accept, "json")
}

//go:embed errorpage.html errorpage.css
var errorPageFiles embed.FS

// errorPage returns the template of the error page and its Content-Security-Policy. The page can
// have a logout button, yet the policy leaves out two directives that usually protect a form:
//
//   - frame-ancestors, which prevents clickjacking. A frame on another site gets no session cookie,
//     so a click on the button there logs nobody out.
//   - form-action. Browsers also apply it to the redirects that follow a logout, and those can lead
//     to another host.
var errorPage = sync.OnceValues(func() (template, policy string) {
	page := web.Assemble(errorPageFiles, "errorpage.html")
	policy = "default-src 'none'; base-uri 'none'; style-src " +
		strings.Join(inlineHashes(page, "style"), " ")
	return string(page), policy
})

var prefersKorean = regexp.MustCompile(`(?i)^ko\b`)

func koreanTitle(status int) string {
	switch {
	case status == http.StatusUnauthorized:
		return "로그인이 필요해요"
	case status == http.StatusForbidden:
		return "권한이 없어요"
	case status == http.StatusNotFound || status == http.StatusGone:
		return "페이지를 찾을 수 없어요"
	case status == http.StatusTooManyRequests:
		return "요청이 너무 많아요"
	case status >= 500:
		return "지금은 이용할 수 없어요"
	}
	return "요청을 처리할 수 없어요"
}

// renderPage returns the problem as an HTML page, and the Content-Security-Policy for that page.
// The title and the buttons are in Korean if that is the first language in acceptLanguage.
func (p problemJSON) renderPage(acceptLanguage, logoutURL string) (page []byte, policy string) {
	template, policy := errorPage()
	lang, title, home, logout := "en", p.Title, "Go to the home page", "Log out"
	if prefersKorean.MatchString(acceptLanguage) {
		lang, title, home, logout = "ko", koreanTitle(p.Status), "홈으로 가기", "로그아웃"
	}
	form := ""
	if logoutURL != "" {
		form = fmt.Sprintf(`<form method="post" action="%s"><button>%s</button></form>`,
			html.EscapeString(logoutURL), logout)
	}
	filled := strings.NewReplacer(
		"{{status}}", strconv.Itoa(p.Status),
		"{{title}}", html.EscapeString(title),
		"{{lang}}", lang,
		"{{home}}", home,
		"{{logout}}", form,
		"{{detail}}", html.EscapeString(cmp.Or(p.Detail, "The request could not be completed.")),
		"{{code}}", html.EscapeString(p.Code),
		"{{trace}}", html.EscapeString(p.TraceID),
	).Replace(template)
	return []byte(filled), policy
}
