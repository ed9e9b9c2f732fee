package e2e

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"dongne/internal/testutil/testwait"
)

// postToPay sends a request to pay from the account page, and fails the test unless it succeeds.
func (p *tab) postToPay(path, json string) {
	p.t.Helper()
	p.until("the profile", "$('public-profile').textContent !== ''")
	const script = `sendRequest('POST', %s, { json: %s, headers: { 'Idempotency-Key': %q } })
		.then(async (response) => response.status + ' ' + (await response.text()))`
	got := eval[string](p, fmt.Sprintf(script, quoted("/pay/"+path), json, rand.Text()))
	if !strings.HasPrefix(got, "201") {
		p.t.Fatalf("POST /pay/%s: %s", path, got)
	}
}

// untilDeletionWarnings opens the confirmation, and waits until each warning contains its text.
func (p *tab) untilDeletionWarnings(texts ...string) {
	p.t.Helper()
	p.until("the profile", "$('public-profile').textContent !== ''")
	p.press("delete-account")
	condition := fmt.Sprintf("$('sure').open && $('sure-warnings').children.length === %d", len(texts))
	for i, text := range texts {
		condition += fmt.Sprintf(" && $('sure-warnings').children[%d].textContent.includes(%s)",
			i, quoted(text))
	}
	p.until("the warnings", condition)
}

// A user signs up by phone, chooses a name and a login, gets money, and deletes the account.
func TestAccountBehindGateway(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	env, codes := receiveCodes(t)
	w := startWhole(t, append(env, "PLAY_MONEY=true", "auth", "pay")...)

	sujin := newTab(t, browser, "sujin", w.base+"/login?next=/auth/")
	sujin.logInWithCode("010-1234-5678", codes)
	sujin.until("the name field", "$('new-name').checkVisibility()")
	sujin.screens("name")
	sujin.fill("new-name", "010-1234-5678")
	sujin.untilError("does not contain a phone number")
	sujin.fill("new-name", "수진")
	sujin.until("the account", "$('public-profile').textContent === 'Other people see you as 수진.'")
	sujin.fill("profile-login", "sujin")
	sujin.until("the login", "$('public-profile').textContent.includes('수진 (@sujin)')")
	sujin.screens("account")

	sujin.do(chromedp.Navigate(w.base + "/login"))
	sujin.until("the greeting", "$('session-user').textContent === 'You are logged in as 수진.'")
	sujin.do(chromedp.Navigate(w.base + "/auth/"))
	sujin.untilDeletionWarnings()
	sujin.press("sure-no")

	won := func(amount int) string { return fmt.Sprintf("amount: { amount: %d, currency: 'KRW' }", amount) }
	junho := w.visit(t, browser, "junho", "/auth/")
	junho.postToPay("play-money", "{"+won(50_000)+"}")
	sujin.postToPay("play-money", "{"+won(99_000)+"}")
	sujin.postToPay("transfers",
		"{ from: `acct_${profile.sub}:KRW`, to_user: 'junho', escrow: true, "+won(2000)+"}")
	junho.postToPay("transfers", "{ from: 'acct_junho:KRW', to_user: '@sujin', escrow: true, "+won(4000)+"}")
	junho.postToPay("transfers", "{ from: 'acct_junho:KRW', recipient: '@sujin', "+won(500)+"}")
	sujin.untilDeletionWarnings("You still have ₩97,000", "₩2,000 of your money", "₩4,500 is waiting")
	sujin.until("the effects",
		"$('sure-text').textContent.startsWith('Your wallet will be closed. You will')")
	sujin.screens("deletion")

	sujin.speak("ko-KR")
	sujin.do(chromedp.Reload())
	sujin.untilDeletionWarnings("잔액이 ₩97,000", "₩2,000", "₩4,500")
	sujin.screens("deletion-korean")
	sujin.press("sure-no")
	sujin.fill("profile-login", "junho")
	sujin.untilError("이미 사용 중인 아이디예요.")
	sujin.screens("account-korean")

	admin := w.visit(t, browser, "admin", "/")
	admin.switchOff("pay")
	testwait.Eventually(t, "pay is off", func() bool {
		return strings.HasPrefix(admin.fetched("/pay/accounts"), "503")
	})
	sujin.untilDeletionWarnings("지갑을 확인하지 못했어요.")
	sujin.press("sure-yes")
	sujin.until("the login page", atLoginForm)
}
