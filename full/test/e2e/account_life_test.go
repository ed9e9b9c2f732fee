package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

const (
	verificationMail = `verification code: (\d{6})`
	resetMail        = `open this link within an hour:\s+(\S+)`
)

// waitForMethods waits until the list of login methods with the given element ID has exactly these
// entries. Each entry is an address, optionally followed by " primary" or " unverified".
func (p *tab) waitForMethods(list string, want ...string) {
	p.t.Helper()
	const entriesJS = `[...$(%q).children].map((li) => li.firstChild).map((entry) =>
		[entry.firstChild.data, ...(entry.lastChild.textContent.match(/^(primary|unverified)/g) ?? [])]
		.join(' ')).join(', ') === %q`
	p.waitFor(fmt.Sprint("the login methods ", want), fmt.Sprintf(entriesJS, list, strings.Join(want, ", ")))
}

// pressLabeled clicks the button with the given aria-label, such as "Remove: ana@example.com".
func (p *tab) pressLabeled(label string) {
	p.t.Helper()
	p.do(chromedp.Click(chromedp.CSS(fmt.Sprintf("button[aria-label=%q]", label))))
}

// A user signs up, changes their email address, and recovers the account from an intruder. The user
// is then added to the group admin, and removed from it again.
func TestAccountLifecycle(t *testing.T) {
	t.Parallel()
	const work, home, stolen = "sora@work.example", "sora@home.example", "thief@example.com"
	const newPassword = "nine loud magpies sing"
	browser := newBrowser(t)
	mails := startMailServer(t)
	front := newRelay(t)
	seed := fmt.Sprintf(`SEED=[{"login":"root","password":%q,"groups":["admin"]}]`, testPassword)
	front.forwardTo(start(t, "auth", mails.setting, seed, "ISSUER="+front.url()).Addr)
	base := front.url() + "/"

	sora := newTab(t, browser, "sora", base)
	sora.waitFor("the login page", atLoginForm+" && $('to-signup').checkVisibility()")
	sora.press("to-signup")
	sora.fill("login", "root", "email", work, "password", newPassword)
	sora.waitForError("This username is taken.")
	sora.fill("login", "sora", "password", testPassword)
	sora.waitFor("the code field", "$('email-code').checkVisibility()")
	sora.checkScreenSizes("confirm")
	sora.fill("email-code", "00000x")
	sora.waitForError("The code is incorrect")
	sora.fill("email-code", mails.read(work, verificationMail))
	sora.waitForMethods("methods", work+" primary")

	sora.fill("profile-email", home)
	sora.waitForStatus("profile", "We sent a code to "+home)
	sora.waitForMethods("methods", work+" primary", home+" unverified")
	sora.checkScreenSizes("unverified")
	sora.fill("sent-code", mails.read(home, verificationMail))
	sora.waitForMethods("methods", work, home+" primary")
	mails.read(work, "A login method was added")
	sora.pressLabeled("Remove: " + work)
	sora.waitForMethods("methods", home+" primary")
	mails.read(work, "This address was removed from your account")

	intruder := newTab(t, browser, "intruder", base)
	intruder.logIn("sora", testPassword)
	intruder.waitForMethods("methods", home+" primary")
	intruder.fill("address", stolen)
	intruder.waitForMethods("methods", home+" primary", stolen+" unverified")
	intruder.fill("sent-code", mails.read(stolen, verificationMail))
	intruder.pressLabeled("Make primary: " + stolen)
	intruder.waitForMethods("methods", home, stolen+" primary")
	intruder.fill("old-password", testPassword, "new-password", "a password of the thief")
	mails.read(home, "Your password was changed")

	root := newTab(t, browser, "root", base)
	root.logIn("root", testPassword)
	root.waitFor("the audit log", "$('events').checkVisibility()")
	root.fill("find-id", "sora@home")
	root.waitForMethods("found-methods", home, stolen+" primary")
	root.runJS("$('found').scrollIntoView()")
	root.checkScreenSizes("methods")

	sora.do(chromedp.Reload())
	sora.waitFor("the login page", atLoginForm)
	sora.press("to-reset")
	sora.do(chromedp.SendKeys(chromedp.CSS("#login"), home))
	sora.press("send-reset-code")
	sora = newTab(t, browser, "sora", mails.read(home, resetMail))
	sora.waitFor("the reset form", atLoginForm+" && $('login').value === 'sora'")
	sora.checkScreenSizes("reset")
	sora.fill("password", newPassword)
	sora.waitForStatus("sign-in", "Your password has been reset.")
	sora.press("log-in-button")
	sora.waitForMethods("methods", home+" primary")
	intruder.do(chromedp.Reload())
	intruder.waitFor("the login page", atLoginForm)

	root.fill("groups-text", "admin")
	root.waitForStatus("users", "Saved.")
	soraAsAdmin := newTab(t, browser, "colleague", base)
	soraAsAdmin.logIn(home, newPassword)
	soraAsAdmin.waitFor("the audit log", "$('events').checkVisibility()")
	soraAsAdmin.fill("find-id", "sora")
	soraAsAdmin.waitFor("the user", "$('groups-text').value === 'admin'")
	root.fill("groups-text", "staff")
	root.waitFor("the new group", "selected.groups[0] === 'staff'")
	soraAsAdmin.fill("groups-text", "admin staff")
	soraAsAdmin.waitForError("admin")
	soraAsAdmin.checkScreenSizes("demoted")
}
