package e2e

import "testing"

// TestPayPageKeepsLaterText types the next account and the next transfer during slow requests.
func TestPayPageKeepsLaterText(t *testing.T) {
	t.Parallel()
	p := newTab(t, newBrowser(t), "minji", userPageURL(startPay(t).URL()+"/", "minji", ""))
	p.openAccount("bank", "asset")
	p.waitFor("the form", "!$('open-submit').disabled")
	p.fullHold("POST", "accounts", func() { p.fullSubmit("#open-id", "minji") })
	p.fullType("#open-id", "savings")
	p.runJS("release()")
	p.waitFor("the account", "!$('open-submit').disabled && accounts.has('minji')")
	p.fullWant("$('open-id').value", "savings")

	p.fullType("#reference", "item-7")
	p.fullHold("POST", "transfers", func() { p.submitTransfer("bank", "minji", "1000", "") })
	p.do(enter) // must not pay twice
	p.fullType("#amount", "3만")
	p.fullType("#memo", "늘 ")
	p.fullCompose("ㄱ")
	p.runJS("release()")
	p.waitForTextIn("#transfer-status", "Sent ₩1,000")
	p.fullInsert("감")
	p.fullWant("[$('amount').value, $('memo').value, $('reference').value]", "3만,늘 감,")

	p.fullSubmit("#amount", "3만")
	p.waitForTextIn("#transfer-error", "KRW")
	p.fullWant("[$('amount').value, $('transfer-error').textContent.includes('30,000')]", "3만,true")
	p.waitForBalance("minji", "₩1,000")
	p.fullCheckWidths("rejected")

	// An edit that leaves the same amount does not prepare a second payment.
	p.fullHold("POST", "transfers", func() { p.fullSubmit("#amount", "2000") })
	p.fullInsert("원")
	p.runJS("release()")
	p.waitForTextIn("#transfer-status", "Sent ₩2,000")
	p.fullWant("$('amount').value", "")
}
