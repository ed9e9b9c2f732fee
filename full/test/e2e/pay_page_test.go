package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

func startPay(t *testing.T, env ...string) *servetest.Process {
	t.Helper()
	return start(t, "pay", env...)
}

// openAccount opens an account through the form.
func (p *tab) openAccount(id, kind string) {
	p.t.Helper()
	p.waitFor("the accounts", "loaded")
	eval[bool](p, "$('tools').open = $('open-part').open = true")
	eval[string](p, fmt.Sprintf("$('open-kind').value = %s", quoted(kind)))
	p.do(chromedp.SendKeys(chromedp.CSS("#open-id"), id), enter)
	p.waitFor("the account "+id, accountJS(id))
}

// accountJS returns a JavaScript expression for an account's button in the list.
func accountJS(id string) string {
	return fmt.Sprintf(
		"[...document.querySelectorAll('#accounts button')].find((b) => b.dataset.id === %s)", quoted(id))
}

// submitTransfer fills in and submits the transfer form with the keyboard.
func (p *tab) submitTransfer(from, to, amount, memo string) {
	p.t.Helper()
	eval[bool](p,
		"for (const id of ['from', 'to', 'amount', 'memo']) $(id).value = ''; $('options').open = true")
	p.do(chromedp.SendKeys(chromedp.CSS("#from"), from), chromedp.SendKeys(chromedp.CSS("#to"), to),
		chromedp.SendKeys(chromedp.CSS("#amount"), amount), chromedp.SendKeys(chromedp.CSS("#memo"), memo), enter)
}

// confirmPayment waits for the confirmation dialog of a payment to a user, and accepts it.
func (p *tab) confirmPayment(question string) {
	p.t.Helper()
	p.waitFor(question, "$('confirm').open && $('confirm-title').textContent === "+quoted(question))
	p.screenshot("confirm")
	p.do(chromedp.Click(chromedp.CSS("#confirm-yes")))
}

// waitForBalance waits until the list shows this balance for an account.
func (p *tab) waitForBalance(id, balance string) {
	p.t.Helper()
	p.waitFor(fmt.Sprintf("%s with %s", id, balance),
		fmt.Sprintf("%s?.querySelector('.sum').textContent === %s", accountJS(id), quoted(balance)))
}

// TestPayPageTransfers checks that one user's transfers, holds and escrows appear live on the
// other's page, and that rejections are explained.
func TestPayPageTransfers(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	service := startPay(t)
	base := service.URL() + "/"
	minji := newTab(t, browser, "minji", userPageURL(base, "minji", ""))
	junho := newTab(t, browser, "junho", userPageURL(base, "junho", ""))
	minji.openAccount("bank", "asset")
	minji.openAccount("minji", "liability")
	junho.openAccount("junho", "liability")
	minji.waitFor("junho's account", accountJS("junho"))
	junho.waitFor("live", "$('connection').textContent === 'live'")

	minji.submitTransfer("bank", "minji", "50,000", "for a start")
	minji.waitForBalance("minji", "₩50,000")
	minji.waitFor("the confirmation", "$('transfer-status').textContent === 'Sent ₩50,000 to minji.'")
	minji.submitTransfer("minji", "junho", "12000", "자전거 <img src=x onerror=alert(1)> <b>&amp;")
	junho.waitForBalance("junho", "₩12,000")
	junho.waitFor("the event",
		`$('feed').firstChild.querySelector('.what').textContent === 'Transfer ₩12,000 from minji to junho'`)
	junho.waitFor("the memo as text",
		`$('feed').firstChild.querySelector('.memo').textContent === '자전거 <img src=x onerror=alert(1)> <b>&amp;' && !document.querySelector('img')`)
	minji.waitForBalance("minji", "₩38,000")

	minji.submitTransfer("minji", "junho", "38001", "")
	minji.waitFor("the rejection", `$('transfer-error').textContent.includes('available')`)
	minji.submitTransfer("minji", "nobody", "1", "")
	minji.waitFor("the rejection", `$('transfer-error').textContent === 'This account does not exist.'`)
	minji.submitTransfer("minji", "junho", "1.5", "")
	minji.waitFor("the error about decimals",
		`$('transfer-error').textContent === 'Enter the KRW amount in digits without decimals, such as 30,000.'`)
	minji.screenshot("refused")
	minji.waitForBalance("minji", "₩38,000")

	// The payee captures a hold with the button on its event.
	minji.do(chromedp.Click(chromedp.CSS("#hold")))
	minji.submitTransfer("minji", "junho", "8000", "deposit")
	minji.waitFor("the hold", accountJS("minji")+".textContent.includes('₩8,000 held')")
	junho.waitFor("the button", "$('feed').firstChild.querySelector('.todo button')?.textContent === 'Capture'")
	junho.runJS("$('feed').firstChild.querySelector('.todo button').click()")
	junho.pressIn("#confirm", "Capture")
	junho.waitForBalance("junho", "₩20,000")
	minji.waitForBalance("minji", "₩30,000")
	minji.waitFor("no pending actions", "!document.querySelector('#feed .todo, #waiting .todo')")
	junho.screenshot("feed")

	// A user can be paid by name once they have a wallet. In a demo, play money opens it.
	minji.do(chromedp.Click(chromedp.CSS("#hold")))
	minji.submitTransfer("minji", "@junho", "1000", "")
	minji.waitFor("the advice", `$('confirm').open && $('confirm-hint').textContent.includes('no wallet')`)
	minji.pressIn("#confirm", "Cancel")
	junho.pressIn("#wallet", "Add ₩50,000 of play money")
	junho.waitForBalance("acct_junho:KRW", "₩50,000")
	minji.submitTransfer("minji", "@junho", "1000", "")
	minji.confirmPayment("Send ₩1,000 to @junho?")
	junho.waitForBalance("acct_junho:KRW", "₩51,000")

	// The payer releases an escrow, and the payee finds it by its reference.
	minji.do(chromedp.Click(chromedp.CSS("#escrow")), chromedp.SendKeys(chromedp.CSS("#reference"), "item-7"))
	minji.submitTransfer("minji", "junho", "5000", "bicycle")
	minji.waitFor("the button",
		"$('feed').firstChild.querySelector('.todo button')?.textContent === 'Confirm receipt'")
	minji.runJS("$('feed').firstChild.querySelector('.todo button').click()")
	minji.pressIn("#confirm", "Confirm receipt")
	junho.waitForBalance("junho", "₩25,000")
	junho.waitFor("the capture with the hold's memo", `!$('feed').firstChild.querySelector('.todo') &&
		$('feed').firstChild.querySelector('.what').textContent.startsWith(t('transfer.captured')) &&
		$('feed').firstChild.querySelector('.memo')?.textContent === 'bicycle'`)
	junho.do(chromedp.SendKeys(chromedp.CSS("#find-reference"), "item-7"), enter)
	junho.waitFor("the payment",
		`$('found').children.length === 1 && $('found').firstChild.querySelector('.memo').textContent === 'bicycle'`)
	junho.screenshot("found")
}

// pressIn waits for a button with this label inside the container, and presses it.
func (p *tab) pressIn(container, label string) {
	p.t.Helper()
	const find = "[...document.querySelectorAll(%s)]" +
		".find((b) => b.textContent === %s && b.checkVisibility() && !b.disabled)"
	button := fmt.Sprintf(find, quoted(container+" button"), quoted(label))
	p.waitFor("the button "+label, button)
	p.runJS(button + ".click()")
}

// waitForStatementLine waits until line n of the statement has this description, amount and memo.
// The newest line is 1.
func (p *tab) waitForStatementLine(n int, description, amount, memo string) {
	p.t.Helper()
	line := fmt.Sprintf(`['.what', '.sum', '.memo']
		.map((part) => $('past').children[%d].querySelector(part)?.textContent ?? '').join('|')`, n-1)
	want := description + "|" + amount + "|" + memo
	p.waitFor(description+" "+amount+" in the statement", line+" === "+quoted(want))
}

// TestPayPageStatementAndRefund checks that a newly opened page shows past and open payments, and
// that a received payment can be refunded.
func TestPayPageStatementAndRefund(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	base := startPay(t).URL() + "/"
	minji := newTab(t, browser, "minji", userPageURL(base, "minji", ""))
	minji.openAccount("bank", "asset")
	minji.openAccount("minji", "liability")
	minji.do(chromedp.SendKeys(chromedp.CSS("#reference"), "item-7"))
	minji.submitTransfer("bank", "minji", "9000", "자전거")
	minji.waitFor("the new balance", "accounts.get('minji').available.amount === '9000'")

	// Money for a user without a wallet waits to be claimed.
	minji.submitTransfer("minji", "@hana", "3000", "생일 축하해")
	minji.confirmPayment("Send ₩3,000 to @hana?")
	minji.waitFor("the claimable transfer",
		"$('transfer-status').textContent === 'You set ₩3,000 aside for @hana to claim.'")
	minji.waitFor("the remaining balance",
		"$('balance').textContent === '₩6,000' && $('balance-label').textContent === 'Available in minji'")
	hana := newTab(t, browser, "hana", userPageURL(base, "hana", ""))
	hana.waitFor("the claim", "!$('waiting-part').hidden && $('waiting').children.length === 1")
	hana.screenshot("claim")
	hana.pressIn("#waiting", "Claim")
	hana.waitForBalance("acct_hana:KRW", "₩3,000")
	hana.waitFor("no open payments", "$('waiting-part').hidden")

	// hana refunds part of it, and finds both entries in the statement and in its CSV export.
	hana.runJS(accountJS("acct_hana:KRW") + ".click()")
	hana.waitForStatementLine(1, "Claimed from minji", "+₩3,000", "생일 축하해")
	hana.pressIn("#past", "Refund")
	hana.waitFor("the full amount as the default",
		"$('past').querySelector('input').value === '3000' && document.activeElement === $('past').querySelector('input')")
	hana.screenshot("refund")
	// Typing replaces the selected default.
	hana.do(chromedp.SendKeys(chromedp.CSS("#past input"), "1,000"), enter)
	hana.waitForBalance("acct_hana:KRW", "₩2,000")
	hana.waitForStatementLine(1, "Refunded to minji", "-₩1,000", "생일 축하해")
	hana.waitFor("the opening and closing balances",
		"$('past-ends').textContent === 'Opening balance ₩0, current balance ₩2,000'")
	eval[bool](hana, `{ // Copy the text of the next download to the global variable exportedCSV.
		const createURL = URL.createObjectURL;
		URL.createObjectURL = (blob) => {
			blob.text().then((text) => { globalThis.exportedCSV = text; });
			return createURL(blob);
		};
	} true`)
	hana.pressIn("#past-part", "Save as CSV")
	hana.waitFor("the CSV export", `exportedCSV.includes(',claim,3000,3000,KRW,') &&
		exportedCSV.includes(',refund,-1000,2000,KRW,"=""minji""",')`)
	hana.screenshot("statement")

	// An escrow still has its buttons after a reload.
	minji.do(chromedp.Click(chromedp.CSS("#escrow")))
	minji.submitTransfer("minji", "acct_hana:KRW", "4000", "")
	minji.waitFor("the hold", "$('waiting').children.length === 1")
	minji.do(chromedp.Reload())
	minji.pressIn("#waiting", "Return to payer")
	minji.pressIn("#confirm", "Return to payer")
	minji.waitFor("no open payments",
		"loaded && $('waiting-part').hidden && accounts.get('minji').available.amount === '7000'")
	minji.runJS(accountJS("minji") + ".click()")
	minji.waitForStatementLine(3, "Transfer from bank", "+₩9,000", "자전거")
}

// TestPayPageParsesAmounts checks that an amount is either read as the user meant it or rejected. A
// decimal comma must never make it 100 times larger.
func TestPayPageParsesAmounts(t *testing.T) {
	t.Parallel()
	service := startPay(t)
	p := newTab(t, newBrowser(t), "anna", userPageURL(service.URL()+"/", "anna", ""))
	p.waitFor("the accounts", "loaded")
	// Each case expects an amount in minor units, or "" if the text must be rejected.
	for _, test := range []struct{ text, currency, want string }{
		// EUR has two decimal places, KRW has none, and KWD has three.
		{"12,50", "EUR", "1250"}, {"12.50", "EUR", "1250"}, {"12,5", "EUR", "1250"},
		{"12.5", "EUR", "1250"}, {" 12 ", "EUR", "1200"}, {"0,05", "EUR", "5"},
		{"1,250", "EUR", "125000"}, {"1,250.00", "EUR", "125000"}, {"1.250,00", "EUR", "125000"},
		{"1 250", "EUR", "125000"},
		{"1\u202f250,5", "EUR", "125050"}, {"1,250,000.5", "EUR", "125000050"}, {"1.250.000,5", "EUR", "125000050"},
		{"1.250", "EUR", ""}, {"12,505", "EUR", "1250500"}, {"0,500", "EUR", ""},
		{"1,25,0", "EUR", ""}, {"12,50,00", "EUR", ""}, {"1,250,00", "EUR", ""}, {"12 50", "EUR", ""},
		{"1250", "KRW", "1250"}, {"1,250", "KRW", "1250"}, {"1 250", "KRW", "1250"},
		{"１，２５０", "KRW", "1250"}, {"12,50", "KRW", ""}, {"1.250", "KRW", ""}, {"12.0", "KRW", ""},
		{" ₩30,000 ", "KRW", "30000"}, {" 30000원 ", "KRW", "30000"}, {"₩30", "USD", ""},
		{"3만", "KRW", ""}, {"3만원", "KRW", ""}, {"30k", "KRW", ""}, {"3,0", "KRW", ""},
		{"1.250", "KWD", "1250"}, {"1,25", "KWD", "1250"}, {"1,250", "KWD", ""}, {"1,250.000", "KWD", "1250000"},
		{"１２．５", "USD", "1250"}, {"", "USD", ""}, {"-1", "USD", ""}, {"1e3", "USD", ""},
		{",50", "USD", ""}, {"12,", "USD", ""}, {"٣", "USD", ""},
	} {
		got := eval[string](p, fmt.Sprintf("minorUnits(%s, %s) ?? ''", quoted(test.text), quoted(test.currency)))
		if got != test.want {
			t.Errorf("minorUnits(%q, %s) = %q, want %q", test.text, test.currency, got, test.want)
		}
	}
	eval[string](p, "$('currency').value = 'EUR'")
	p.submitTransfer("anna", "ben", "1.250", "")
	p.waitFor("the hint about the format",
		"$('transfer-error').textContent === 'Enter the EUR amount with at most 2 decimal places, such as 1250.50.'")
}

func TestPayPageCatchesUpAfterRestart(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	front := newRelay(t)
	program, dir := "pay", t.TempDir()
	service := start(t, program, "DATA_DIR="+dir)
	front.forwardTo(service.Addr)
	minji := newTab(t, browser, "minji", userPageURL(front.url()+"/", "minji", ""))
	minji.openAccount("bank", "asset")
	minji.openAccount("minji", "liability")
	service.Kill()
	front.forwardTo("")
	minji.waitFor("the lost connection", "$('connection').textContent === 'not connected'")
	service = start(t, program, "DATA_DIR="+dir)
	postAsJunho(t, service.URL()+"/transfers",
		`{"from":"bank","to":"minji","amount":{"amount":"700","currency":"KRW"},"memo":"meanwhile"}`)
	front.forwardTo(service.Addr)
	minji.waitForBalance("minji", "₩700")
	minji.waitFor("the missed event", "$('feed').firstChild.querySelector('.memo')?.textContent === 'meanwhile'")

	eval[bool](minji, `{ // Lose the first response that has the new balance.
		const real = fetch;
		globalThis.fetch = async (path, options) => {
			const response = await real(path, options);
			if (path !== 'accounts/minji' || !(await response.clone().text()).includes('"1000"')) return response;
			globalThis.fetch = real;
			throw new TypeError('lost');
		};
	} true`)
	minji.submitTransfer("bank", "minji", "300", "")
	minji.waitForBalance("minji", "₩1,000")
	service.End(t)
}

func postAsJunho(t *testing.T, url, body string) {
	t.Helper()
	servetest.NewClient(t, url).As("junho").Post("", body, "Idempotency-Key", "one").Want(201)
}

// payBehindGateway checks that pay uses the identity from the gateway's login. A user receives
// money from the bank, but cannot see the bank's account or pay from it.
func payBehindGateway(t *testing.T, browser context.Context, sys *fullSystem) {
	bank, minji := sys.visit(t, browser, "admin", "/pay/"), sys.visit(t, browser, "minji", "/pay/")
	bank.openAccount("bank", "asset")
	minji.openAccount("minji", "liability")
	minji.waitFor("live", "$('connection').textContent === 'live'")
	bank.submitTransfer("bank", "minji", "50000", "for a start")
	minji.waitForBalance("minji", "₩50,000")
	minji.waitFor("the event", "$('feed').firstChild.querySelector('.memo')?.textContent === 'for a start'")
	if eval[bool](minji, "Boolean("+accountJS("bank")+")") {
		t.Error("minji sees the bank's account")
	}
	bank.checkConsole()
	minji.checkConsole()
	minji.submitTransfer("bank", "minji", "50000", "once more")
	minji.waitFor("the rejection", "$('transfer-error').textContent !== ''")
	minji.screenshot("refused")
	bank.waitForBalance("minji", "₩50,000")
}

// TestWalletPaysUserByName has an ordinary user add play money and pay a neighbor. The page must show names and
// local times.
func TestWalletPaysUserByName(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	sys := startSystem(t, "pay")
	minji, junho := sys.visit(t, browser, "minji", "/pay/"), sys.visit(t, browser, "junho", "/pay/")
	junho.setLanguage("ko-KR")
	devTools(junho, emulation.SetTimezoneOverride,
		emulation.SetTimezoneOverrideParams{TimezoneID: "Pacific/Chatham"})
	junho.do(chromedp.EmulateViewport(390, 1500), chromedp.Reload())
	junho.waitFor("an empty wallet", "$('balance').textContent === '₩0' && !$('tools').open")
	junho.screenshot("empty")
	junho.pressIn("#wallet", "연습용 머니 ₩50,000 충전")
	junho.waitForStatementLine(1, "연습용 머니", "+₩50,000", "")
	minji.pressIn("#wallet", "Add ₩50,000 of play money")
	minji.waitFor("the balance", "$('balance').textContent === '₩50,000'")

	junho.do(chromedp.SendKeys(chromedp.CSS("#to"), "@nobody"),
		chromedp.SendKeys(chromedp.CSS("#amount"), "1"), enter)
	junho.waitFor("the error", "$('transfer-error').textContent === '이 아이디를 쓰는 이웃이 없어요.'")

	// The first response is lost, so the page sends the payment again.
	eval[bool](minji, `{
		const real = fetch;
		globalThis.fetch = async (path, options) => {
			const response = await real(path, options);
			if (options?.method !== 'POST') return response;
			globalThis.fetch = real;
			throw new TypeError('Failed to fetch');
		};
	} true`)
	minji.do(chromedp.SendKeys(chromedp.CSS("#to"), "@junho"),
		chromedp.SendKeys(chromedp.CSS("#amount"), "12,000"))
	minji.waitFor("the name", "$('receiver').textContent === 'You are paying Junho (@junho).'")
	minji.do(enter)
	minji.confirmPayment("Send ₩12,000 to Junho (@junho)?")
	minji.waitFor("the result", "$('transfer-status').textContent === 'Sent ₩12,000 to Junho (@junho).'")
	minji.waitForStatementLine(1, "Transfer to Junho", "-₩12,000", "")
	minji.waitForStatementLine(2, "Play money", "+₩50,000", "")
	junho.waitForStatementLine(1, "송금 · 보낸 사람 Minji", "+₩12,000", "")
	junho.waitFor("the local time", `[$('past').querySelector('time')].every(({ dateTime, textContent }) =>
		textContent.includes(new Date(dateTime).toLocaleTimeString('ko-KR', { timeStyle: 'short' })))`)

	minji.do(chromedp.Click(chromedp.CSS("#escrow")),
		chromedp.SendKeys(chromedp.CSS("#amount"), "5000"), enter)
	minji.confirmPayment("Put ₩5,000 on hold for Junho (@junho)?")
	minji.waitFor("the hold", "$('balance').textContent === '₩33,000' && !$('waiting-part').hidden")
	junho.waitFor("the hold", "!$('waiting-part').hidden && document.documentElement.scrollWidth <= 390")
	minji.screenshot("wallet")
	junho.screenshot("wallet")
	junho.pressIn("#waiting", "돌려주기")
	junho.pressIn("#confirm", "돌려주기")
	minji.waitFor("the money back", "$('balance').textContent === '₩38,000' && $('waiting-part').hidden")
	minji.checkConsole()
	junho.checkConsole("404")
	sys.End(t)
}

// TestPayPageLayout checks for horizontal overflow in the light and the dark color scheme, at three
// widths, and in Korean.
func TestPayPageLayout(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	service := startPay(t)
	p := newTab(t, browser, "minji", service.URL()+"/")
	p.screenshot("sign-in")
	p.do(chromedp.SendKeys(chromedp.CSS("#name"), "minji"), enter)
	p.openAccount("bank", "asset")
	p.openAccount("minji", "liability")
	p.openAccount("a.rather-long-account:id-that_has_no_place_to_break_at_all_012", "liability")
	p.submitTransfer("bank", "minji", "125000", "salary")
	p.waitForBalance("minji", "₩125,000")
	p.submitTransfer("minji", "a.rather-long-account:id-that_has_no_place_to_break_at_all_012", "4500",
		"커피 두 잔 — "+strings.Repeat("long", 40))
	p.waitForBalance("minji", "₩120,500")
	p.do(chromedp.Click(chromedp.CSS("#hold")))
	p.submitTransfer("minji", "bank", "500", "")
	p.waitFor("the hold", "document.querySelector('#waiting .todo')")
	p.submitTransfer("minji", "bank", "900000", "")
	p.waitFor("the rejection", "$('transfer-error').textContent !== ''")
	for _, scheme := range []string{"light", "dark"} {
		p.setColorScheme(scheme)
		for _, width := range []int64{1280, 900, 390} {
			p.do(chromedp.EmulateViewport(width, 800))
			p.waitFor("no horizontal overflow", "document.documentElement.scrollWidth <= innerWidth")
			p.screenshot(fmt.Sprintf("%s-%d", scheme, width))
		}
	}
	p.setLanguage("ko-KR")
	p.do(chromedp.Reload())
	p.waitFor("Korean",
		"document.documentElement.lang === 'ko' && $('waiting').textContent.includes('₩500') && $('past').children.length > 0")
	if !eval[bool](p, allTranslatedJS) {
		t.Error("a string lacks its English or Korean translation")
	}
	for _, width := range []int64{1280, 390} {
		p.do(chromedp.EmulateViewport(width, 2400))
		p.waitFor("no horizontal overflow", "document.documentElement.scrollWidth <= innerWidth")
		p.screenshot(fmt.Sprintf("korean-%d", width))
	}
	service.End(t)
}
