package e2e

import (
	"context"
	"encoding/base32"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dongne/full/auth/password"
	"dongne/full/internal/serve/servetest"
)

const testPassword = "five grey herons wade" // the password of all test users

// fill replaces the contents of input fields, and presses Enter in the last one. Its arguments
// alternate between an input's ID and its new text.
func (p *tab) fill(fields ...string) {
	p.t.Helper()
	for i := 0; i < len(fields); i += 2 {
		p.runJS(fmt.Sprintf("$(%s).value = ''", quoted(fields[i])))
		p.do(chromedp.SendKeys(chromedp.CSS("#"+fields[i]), fields[i+1]))
	}
	p.do(enter)
}

func (p *tab) press(id string) {
	p.t.Helper()
	p.do(chromedp.Click(chromedp.CSS("#" + id)))
}

// waitForStatus waits until a section of the login or account page reports a success.
func (p *tab) waitForStatus(section, text string) {
	p.t.Helper()
	p.waitFor(text, fmt.Sprintf("$('%s-status').textContent.includes(%s)", section, quoted(text)))
}

// enrollSecondFactor turns on two-factor authentication on the account page, and returns the
// recovery codes. Pass an empty userPassword for a user who has no password.
func (p *tab) enrollSecondFactor(userPassword string) []string {
	p.t.Helper()
	p.waitFor("the account", "$('factor-state').textContent === 'off'")
	if userPassword == "" {
		p.runJS("$('enroll-button').click()")
	} else {
		p.fill("enroll-password", userPassword)
	}
	p.waitFor("the secret", "!$('confirm').hidden && $('uri').href.startsWith('otpauth://totp/')")
	p.screenshot("secret")
	encoded := eval[string](p, "$('secret').textContent.replaceAll(' ', '')")
	secret, err := base32.StdEncoding.WithPadding(base32.NoPadding).DecodeString(encoded)
	if err != nil {
		p.t.Fatal(err)
	}
	p.fill("confirm-code", password.TOTPCode(secret, password.TOTPStep(time.Now())))
	p.waitFor("the recovery codes", "!$('recovery').hidden && $('codes').children.length > 5 && "+
		"$('confirm').hidden && $('secret').textContent === ''")
	p.screenshot("recovery")
	return eval[[]string](p, "[...$('codes').children].map((c) => c.textContent)")
}

// checkKorean reloads the page in Korean, waits for a condition, and reports an error if the page
// still has English phrases. It then switches back to English.
func (p *tab) checkKorean(name, condition string) {
	p.t.Helper()
	p.setLanguage("ko-KR")
	p.do(chromedp.Reload())
	p.waitFor("the page in Korean", condition)
	p.checkScreenSizes(name + "-korean")
	english := eval[[]string](p,
		`[...document.querySelectorAll('body :not(script, noscript, code, option, h1, li *)')]
		.flatMap((e) => [...e.childNodes])
		.filter((n) => n.nodeType === Node.TEXT_NODE && /[A-Za-z]{3,} [a-z]{2,}/.test(n.data))
		.map((n) => n.data)`)
	if len(english) > 0 {
		p.t.Errorf("%s: not in Korean: %q", name, english)
	}
	p.setLanguage("en-US")
	p.do(chromedp.EmulateViewport(1280, 800), chromedp.Reload())
}

// checkDeviceNames checks the names that the account page gives to user agents.
func (p *tab) checkDeviceNames() {
	p.t.Helper()
	const (
		webKit  = " AppleWebKit/537.36 (KHTML, like Gecko) "
		android = "Mozilla/5.0 (Linux; Android 10; K)" + webKit
		iPhone  = "Mozilla/5.0 (iPhone; CPU iPhone OS 18_6 like Mac OS X)" + webKit
		windows = "Mozilla/5.0 (Windows NT 10.0; Win64; x64)" + webKit
	)
	for _, c := range []struct{ userAgent, want string }{
		{android + "Chrome/143.0.0.0 Mobile Safari/537.36", "Chrome on Android"},
		{android + "SamsungBrowser/28.0 Chrome/130.0.0.0 Mobile Safari/537.36", "Samsung Internet on Android"},
		{iPhone + "Version/18.6 Mobile/15E148 Safari/604.1", "Safari on iPhone"},
		{iPhone + "CriOS/143.0.0.0 Mobile/15E148 Safari/604.1", "Chrome on iPhone"},
		{iPhone + "Mobile/15E148", "iPhone"},
		{windows + "Chrome/143.0.0.0 Safari/537.36 Edg/143.0.0.0", "Edge on Windows"},
		{"Mozilla/5.0 (Macintosh; Intel Mac OS X 10.15; rv:140.0) Gecko/20100101 Firefox/140.0", "Firefox on Mac"},
		{"Backup on Linux", "Backup on Linux"},
		{"", "Unknown device"},
	} {
		if got := eval[string](p, "deviceName("+quoted(c.userAgent)+")"); got != c.want {
			p.t.Errorf("deviceName(%q) = %q, want %q", c.userAgent, got, c.want)
		}
	}
}

// TestAuthLoginAndAccountPages uses the login page and the account page of a standalone auth, as a user and as an
// administrator.
func TestAuthLoginAndAccountPages(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	service := startWithoutDemo(t, "auth", servetest.AuthKey, "SIGNUP=open", "ISSUER=http://auth.test",
		fmt.Sprintf(`SEED=[{"login":"root","password":%q,"name":"Root","groups":["admin"]}]`, testPassword))
	base := service.URL() + "/"
	minji := newTab(t, browser, "minji", base)
	minji.waitFor("the login page", atLoginForm)
	minji.checkKorean("login", atLoginForm+" && $('log-in-button').textContent === '로그인'")
	minji.waitFor("the login page", atLoginForm+" && $('log-in-button').textContent === 'Log in'")
	minji.press("to-signup")
	minji.fill("login", "minji", "password", "too short")
	minji.waitForError("at least 15")
	minji.screenshot("signup")
	minji.fill("login", "minji", "name", "<b>민지</b>", "password", testPassword)
	minji.waitFor("the account", "$('me').textContent === '<b>민지</b> · minji' && "+
		"$('sessions').children.length === 1 && !document.querySelector('[data-admin]:not([hidden])')")
	minji.waitFor("a short device name", "$('sessions').querySelector('div').firstChild.data === 'Chrome on Linux'")
	minji.checkDeviceNames()
	minji.checkAccessibility(loadAxe(t), "account")
	codes := minji.enrollSecondFactor(testPassword)

	phone := newTab(t, browser, "phone", base)
	phone.logIn("minji", "some other words here")
	phone.waitForError("Incorrect username or password.")
	phone.fill("password", testPassword)
	phone.waitFor("the code field", "$('code').checkVisibility()")
	phone.fill("code", codes[0])
	phone.waitFor("two sessions", "$('sessions').children.length === 2")
	state := fmt.Sprintf("on · %d recovery codes left", len(codes)-1)
	phone.waitFor("one code fewer", "$('factor-state').textContent === "+quoted(state))
	phone.do(chromedp.Click(chromedp.CSS("#sessions button")))
	phone.waitFor("one session", "$('sessions').children.length === 1")
	minji.press("log-out-everywhere") // the phone has revoked this tab's session
	minji.waitFor("the login page", atLoginForm)

	root := newTab(t, browser, "root", base)
	root.logIn("root", testPassword)
	root.waitFor("the audit log", "$('events').checkVisibility() && $('events').children.length > 5")
	root.fill("find-id", "nobody")
	root.waitForError("No users found.")
	root.fill("find-id", "minji")
	root.waitFor("minji", "!$('found').hidden && $('found-name').textContent === '<b>민지</b> · minji'")
	root.fill("groups-text", "moderators")
	root.waitForStatus("users", "Saved.")
	root.press("disable")
	root.waitForStatus("users", "Disabled.")
	phone.fill("old-password", testPassword, "new-password", "nine loud magpies sing")
	phone.waitFor("the login page", atLoginForm)

	createKeysAndClient(root)
	root.press("rotate")
	root.waitForStatus("system", "is published")
	root.fill("stage-route", "chat")
	// The text of a row is its cells joined: the route "chat" and the stage "legacy".
	root.waitFor("the stage", "$('stages').textContent === 'chatlegacy'")
	root.press("refresh-events")
	root.waitFor("the new event", "$('events').textContent.includes('stage-set')")
	inviteGuest(t, browser, root, base)
	root.checkScreenSizes("administrator")
	root.checkKorean("administrator", "$('factor-state').textContent === '꺼짐'")
	root.waitFor("the account", "$('factor-state').textContent === 'off'")
	root.press("log-out")
	root.waitFor("the login page", atLoginForm)
	root.checkScreenSizes("login")
}

func createKeysAndClient(root *tab) {
	root.fill("key-name", "Nothing")
	root.waitForError("Select at least one")
	root.press("key-unlimited")
	root.fill("key-name", "Bot")
	root.waitFor("an unlimited key", "$('sessions').textContent.includes('BotUnlimited API key')")
	root.do(chromedp.Click(chromedp.CSS("#key-scope input")))
	root.fill("key-name", "Grafana")
	root.waitFor("a limited key", "$('key-text').textContent.startsWith('dk_') && "+
		"$('sessions').textContent.includes('GrafanaLimited API key · admin')")

	const logoutURI = "https://shop.example/logout"
	root.fill("client-id", "shop", "client-redirects", "https://shop.example/callback",
		"client-backchannel", logoutURI)
	root.waitForStatus("clients", "Users can now log in to shop.")
	if got := root.fetchText("clients"); !strings.Contains(got, `"backchannel_logout_uri":"`+logoutURI) {
		root.t.Errorf("GET /clients = %s, want the back-channel logout URI", got)
	}
}

// inviteGuest has an administrator invite a user, who signs up, changes their name, resets their
// password, and deletes their account.
func inviteGuest(t *testing.T, browser context.Context, root *tab, base string) {
	root.do(chromedp.Click(chromedp.CSS("#invite button")))
	root.waitFor("the link", "!$('invited').hidden && $('invitations').children.length === 1")
	fragment := eval[string](root, "new URL($('invited-url').textContent).hash")
	guest := newTab(t, browser, "guest", base+fragment)
	guest.waitFor("the sign-up form", atLoginForm+" && $('log-in-button').textContent === 'Sign up'")
	guest.screenshot("invited")
	guest.fill("login", "guest", "password", testPassword)
	guest.waitFor("the account", "$('profile-login').value === 'guest'")
	guest.fill("profile-name", "손님")
	guest.waitFor("the new name", "$('me').textContent === '손님 · guest'")

	root.fill("find-id", "손님")
	root.waitFor("the guest", "!$('found').hidden && $('users').children.length === 1")
	root.do(chromedp.Click(chromedp.CSS("#reset button")))
	root.waitFor("the reset code", "!$('reset-created').hidden")
	code := eval[string](root, "$('reset-code').textContent")
	guest.runJS("location.hash = " + quoted("login=guest&reset="+code))
	guest.waitFor("the reset form", atLoginForm+" && location.hash === ''")
	guest.screenshot("reset")
	guest.fill("password", "nine loud magpies sing")
	guest.waitForStatus("sign-in", "Your password has been reset.")
	guest.press("log-in-button")
	guest.waitFor("the account", "$('profile-login').value === 'guest'")

	guest.fill("deletion-password", "nine loud magpies sing")
	// Without other services, the dialog has no warnings and mentions only the logout.
	guest.waitFor("the confirmation",
		"$('confirm-dialog').open && !$('confirm-dialog-warnings').checkVisibility() && "+
			"$('confirm-dialog-text').textContent.startsWith('You will be logged out')")
	guest.screenshot("confirmation")
	guest.press("confirm-dialog-yes")
	guest.waitFor("the login page", atLoginForm)
	root.fill("find-id", "손님")
	root.waitForError("No users found.")
}

// checkScreenSizes checks that a page does not overflow horizontally. It does so on a wide and a
// narrow screen, in the light and the dark color scheme, and saves a screenshot of each
// combination.
func (p *tab) checkScreenSizes(name string) {
	p.t.Helper()
	for _, scheme := range []string{"light", "dark"} {
		p.setColorScheme(scheme)
		for kind, width := range map[string]int64{"wide": 1280, "narrow": 390} {
			p.do(chromedp.EmulateViewport(width, 1000))
			if overflow := eval[int](p, "document.documentElement.scrollWidth - innerWidth"); overflow > 0 {
				p.t.Errorf("%s %s: the page is %d px too wide", kind, name, overflow)
			}
			p.screenshot(strings.Join([]string{name, kind, scheme}, "-"))
		}
	}
}
