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

//go:embed consent.html consent.css
var questionFiles embed.FS

var questionHTML = string(web.Assemble(questionFiles, "consent.html"))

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
	"%s wants to know who you are":                                "%s에서 내가 누구인지 알고 싶어 해요",
	"You are %s. If you allow it, this app will know:":            "%s(으)로 로그인했어요. 허용하면 이 앱이 다음을 알게 돼요.",
	"You are %s. If you allow it, this app at %s will know:":      "%s(으)로 로그인했어요. 허용하면 %s의 이 앱이 다음을 알게 돼요.",
	"That you have logged in here, and by which id you are known": "여기에 로그인했다는 것과 내 고유 번호",
	"Your login and your name":                                    "내 아이디와 이름",
	"Your e-mail address":                                         "내 이메일 주소",
	"Your phone number":                                           "내 전화번호",
	"Which groups you are in":                                     "내가 속한 그룹",
	"It keeps this access after you log out here":                 "여기에서 로그아웃해도 이 앱은 계속 알 수 있어요",
	"It may also act for you here":                                "이 앱은 여기에서 나를 대신할 수도 있어요",
	"Allow":                                                       "허용",
	"No":                                                          "아니요",
	"Log out?":                                                    "로그아웃할까요?",
	"You are %s.":                                                 "%s(으)로 로그인했어요.",
	"Log out":                                                     "로그아웃",
	"You are still logged in":                                     "아직 로그인되어 있어요",
	"You are logged out":                                          "로그아웃했어요",
	"One moment …":                                                "잠시만요 …",
	"Go on":                                                       "계속하기",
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
		return question{Title: languageOf(r).Say("One moment …"), To: template.URL(to)}.write(w, r) // which was registered
	}
	private(w)
	w.Header().Set("Location", to) // and not http.Redirect, which would clean it
	w.WriteHeader(http.StatusSeeOther)
	return nil
}
