package e2e

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"dongne/full/internal/testutil/testwait"
)

// postToPay sends a request to pay from the account page, and fails the test unless it succeeds.
func (p *tab) postToPay(path, json string) {
	p.t.Helper()
	p.waitFor("the profile", "$('public-profile').textContent !== ''")
	const script = `sendRequest('POST', %s, { json: %s, headers: { 'Idempotency-Key': %q } })
		.then(async (response) => response.status + ' ' + (await response.text()))`
	got := eval[string](p, fmt.Sprintf(script, quoted("/pay/"+path), json, rand.Text()))
	if !strings.HasPrefix(got, "201") {
		p.t.Fatalf("POST /pay/%s = %s, want 201", path, got)
	}
}

// waitForDeletionWarnings opens the dialog that confirms the deletion of the account. It waits
// until the dialog has one warning for each of the given texts, which the warning must contain.
func (p *tab) waitForDeletionWarnings(texts ...string) {
	p.t.Helper()
	p.waitFor("the profile", "$('public-profile').textContent !== ''")
	p.press("delete-account")
	condition := fmt.Sprintf(
		"$('confirm-dialog').open && $('confirm-dialog-warnings').children.length === %d", len(texts))
	for i, text := range texts {
		condition += fmt.Sprintf(" && $('confirm-dialog-warnings').children[%d].textContent.includes(%s)",
			i, quoted(text))
	}
	p.waitFor("the warnings", condition)
}

// A user signs up by phone, chooses a name and a login, gets money, and deletes the account.
func TestAccountBehindGateway(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	env, codes := receiveCodes(t)
	sys := startSystem(t, append(env, "auth", "pay")...)

	sujin := newTab(t, browser, "sujin", sys.base+"/login?next=/auth/")
	sujin.logInWithCode("010-1234-5678", codes)
	sujin.waitFor("the name field", "$('new-name').checkVisibility()")
	sujin.checkScreenSizes("name")
	sujin.fill("new-name", "010-1234-5678")
	sujin.waitForError("does not contain a phone number")
	sujin.fill("new-name", "수진")
	sujin.waitFor("the account", "$('public-profile').textContent === 'Other people see you as 수진.'")
	sujin.fill("profile-login", "sujin")
	sujin.waitFor("the login", "$('public-profile').textContent.includes('수진 (@sujin)')")
	sujin.checkScreenSizes("account")

	sujin.do(chromedp.Navigate(sys.base + "/login"))
	sujin.waitFor("the greeting", "$('session-user').textContent === 'You are logged in as 수진.'")
	sujin.do(chromedp.Navigate(sys.base + "/auth/"))
	sujin.waitForDeletionWarnings()
	sujin.press("confirm-dialog-no")

	won := func(amount int) string { return fmt.Sprintf("amount: { amount: %d, currency: 'KRW' }", amount) }
	junho := sys.visit(t, browser, "junho", "/auth/")
	junho.postToPay("play-money", "{"+won(50_000)+"}")
	sujin.postToPay("play-money", "{"+won(99_000)+"}")
	sujin.postToPay("transfers",
		"{ from: `acct_${profile.sub}:KRW`, to_user: 'junho', escrow: true, "+won(2000)+"}")
	junho.postToPay("transfers", "{ from: 'acct_junho:KRW', to_user: '@sujin', escrow: true, "+won(4000)+"}")
	junho.postToPay("transfers", "{ from: 'acct_junho:KRW', recipient: '@sujin', "+won(500)+"}")
	sujin.waitForDeletionWarnings("You still have ₩97,000", "₩2,000 of your money", "₩4,500 is waiting")
	sujin.waitFor("the effects",
		"$('confirm-dialog-text').textContent.startsWith('Your wallet will be closed. You will')")
	sujin.checkScreenSizes("deletion")

	sujin.setLanguage("ko-KR")
	sujin.do(chromedp.Reload())
	sujin.waitForDeletionWarnings("잔액이 ₩97,000", "₩2,000", "₩4,500")
	sujin.checkScreenSizes("deletion-korean")
	sujin.press("confirm-dialog-no")
	sujin.fill("profile-login", "junho")
	sujin.waitForError("이미 사용 중인 아이디예요.")
	sujin.checkScreenSizes("account-korean")

	admin := sys.visit(t, browser, "admin", "/")
	admin.switchOff("pay")
	testwait.Eventually(t, "pay is off", func() bool {
		return strings.HasPrefix(admin.fetchText("/pay/accounts"), "503")
	})
	sujin.waitForDeletionWarnings("지갑을 확인하지 못했어요.")
	sujin.press("confirm-dialog-yes")
	sujin.waitFor("the login page", atLoginForm)
}
