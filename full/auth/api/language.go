package api

import (
	"fmt"
	"net/http"
	"regexp"
)

// A language is "en" or "ko".
type language string

var koreanFirst = regexp.MustCompile(`^(?i)ko\b`)

// languageOf returns the language for a request. It looks only at the browser's first preference,
// as the scripts on auth's other pages do.
func languageOf(r *http.Request) language {
	if koreanFirst.MatchString(r.Header.Get("Accept-Language")) {
		return "ko"
	}
	return "en"
}

// Say translates an English format string and formats it with args.
func (l language) Say(english string, args ...any) string {
	if text, ok := korean[english]; ok && l == "ko" {
		return fmt.Sprintf(text, args...)
	}
	return fmt.Sprintf(english, args...)
}

var korean = map[string]string{
	"%s wants to access your account": "%s에서 계정 접근을 요청했어요",
	"Identify you by your user ID":    "회원 번호로 본인 확인",
	"See your username and name":      "아이디와 이름 보기",
	"See your e-mail address":         "이메일 주소 보기",
	"See your phone number":           "전화번호 보기",
	"See your groups":                 "소속 그룹 보기",
	"Act on your behalf":              "나를 대신해 서비스 이용",
	"Allow":                           "허용",
	"Deny":                            "거부",
	"Log out?":                        "로그아웃할까요?",
	"You are logged in as %s.":        "%s 님으로 로그인되어 있어요.",
	"Log out":                         "로그아웃",
	"Cancel":                          "취소",
	"You are still logged in":         "아직 로그인되어 있어요",
	"You are logged out":              "로그아웃했어요",
	"Redirecting…":                    "이동 중이에요…",
	"Continue to %s?":                 "%s 사이트로 이동할까요?",
	"Continue only if you started this login there.": "이 사이트에서 직접 로그인을 시작한 경우에만 계속하세요.",
	"Continue": "계속하기",

	"You are logged in as %s. This app will be able to:":      "%s 님으로 로그인되어 있어요. 이 앱에 다음 권한을 허용할까요?",
	"You are logged in as %s. This app (%s) will be able to:": "%s 님으로 로그인되어 있어요. 이 앱(%s)에 다음 권한을 허용할까요?",
	"Keep this access after you log out":                      "로그아웃한 뒤에도 권한 유지",
}
