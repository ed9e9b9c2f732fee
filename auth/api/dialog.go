package api

import (
	"bytes"
	"embed"
	"fmt"
	"html/template"
	"net/http"
	"regexp"

	"dongne/internal/serve"
	"dongne/internal/web"
)

//go:embed dialog.html dialog.css
var questionFiles embed.FS

var questionHTML = string(web.Assemble(questionFiles, "dialog.html"))

var questionPage = template.Must(template.New("question").Parse(questionHTML))

// A question is a page that asks for a yes or a no, or without Yes says something and leads on.
type question struct {
	Language    language // write sets it
	Title, Text string
	Items       []string
	Yes, No     string       // what the buttons say
	Action      string       // where the answer goes, with
	Request     string       // what it is about
	To          template.URL // where the browser goes by itself; "": it stays
}

func (q question) write(w http.ResponseWriter, r *http.Request) error {
	q.Language = languageOf(r)
	var page bytes.Buffer
	if err := questionPage.Execute(&page, q); err != nil {
		return err
	}
	private(w)
	return serve.PageWith(page.Bytes(), "form-action 'self'")(w, r)
}

// A language is "en" or "ko".
type language string

var koreanFirst = regexp.MustCompile(`^(?i)ko\b`)

// languageOf goes by the first language that the browser names, as the pages with scripts do.
func languageOf(r *http.Request) language {
	if koreanFirst.MatchString(r.Header.Get("Accept-Language")) {
		return "ko"
	}
	return "en"
}

// Say translates an English text and fills its verbs with names.
func (l language) Say(english string, names ...any) string {
	if text, ok := korean[english]; ok && l == "ko" {
		return fmt.Sprintf(text, names...)
	}
	return fmt.Sprintf(english, names...)
}

var korean = map[string]string{
	"%s wants to access your account":                         "%s에서 계정 접근을 요청했어요",
	"You are logged in as %s. This app will be able to:":      "%s(으)로 로그인했어요. 이 앱에 다음 권한을 허용할까요?",
	"You are logged in as %s. This app (%s) will be able to:": "%s(으)로 로그인했어요. 이 앱(%s)에 다음 권한을 허용할까요?",
	"Identify you by your user ID":                            "회원 번호로 본인 확인",
	"See your username and name":                              "아이디와 이름 보기",
	"See your e-mail address":                                 "이메일 주소 보기",
	"See your phone number":                                   "전화번호 보기",
	"See your groups":                                         "소속 그룹 보기",
	"Keep this access after you log out":                      "로그아웃한 뒤에도 권한 유지",
	"Act on your behalf":                                      "나를 대신해 서비스 이용",
	"Allow":                                                   "허용",
	"Deny":                                                    "거부",
	"Log out?":                                                "로그아웃할까요?",
	"You are logged in as %s.":                                "%s(으)로 로그인했어요.",
	"Log out":                                                 "로그아웃",
	"Cancel":                                                  "취소",
	"You are still logged in":                                 "아직 로그인되어 있어요",
	"You are logged out":                                      "로그아웃했어요",
	"Redirecting…":                                            "이동 중이에요…",
	"Continue":                                                "계속하기",
}

// private keeps an answer out of caches, and its URL from whoever the browser goes to next (RFC 9700, section 4.2.4).
func private(w http.ResponseWriter) {
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Referrer-Policy", "no-referrer")
}

// lead sends the browser to an address. After a form only a page can do so: browsers hold the policy of the page that had the form
// against all redirections that follow (Content Security Policy Level 3, section 6.4.2).
func lead(w http.ResponseWriter, r *http.Request, to string, afterForm bool) error {
	if afterForm {
		// The URL is trusted because it was registered.
		return question{Title: languageOf(r).Say("Redirecting…"), To: template.URL(to)}.write(w, r)
	}
	private(w)
	w.Header().Set("Location", to) // and not http.Redirect, which would clean it
	w.WriteHeader(http.StatusSeeOther)
	return nil
}
