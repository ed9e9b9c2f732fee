package e2e

import "testing"

// TestPayPageKeepsLaterText types the next account and the next transfer during slow requests.
func TestPayPageKeepsLaterText(t *testing.T) {
	t.Parallel()
	p := newTab(t, newBrowser(t), "minji", userPageURL(startPay(t).URL()+"/", "minji", ""))
	p.openAccount("bank", "asset")
	p.waitFor("the form", "!$('open-submit').disabled")
	p.holdRequest("POST", "accounts", func() { p.retypeAndEnter("#open-id", "minji") })
	p.retype("#open-id", "savings")
	p.runJS("release()")
	p.waitFor("the account", "!$('open-submit').disabled && accounts.has('minji')")
	p.wantJS("$('open-id').value", "savings")

	p.retype("#reference", "item-7")
	p.holdRequest("POST", "transfers", func() { p.submitTransfer("bank", "minji", "1000", "") })
	p.do(enter) // must not pay twice
	p.retype("#amount", "3만")
	p.retype("#memo", "늘 ")
	p.startSyllable("ㄱ")
	p.runJS("release()")
	p.waitForTextIn("#transfer-status", "Sent ₩1,000")
	p.insert("감")
	p.wantJS("[$('amount').value, $('memo').value, $('reference').value]", "3만,늘 감,")

	p.retypeAndEnter("#amount", "3만")
	p.waitForTextIn("#transfer-error", "KRW")
	p.wantJS("[$('amount').value, $('transfer-error').textContent.includes('30,000')]", "3만,true")
	p.waitForBalance("minji", "₩1,000")
	p.checkBothWidths("rejected")

	// The next amount can start with the digits of the paid one.
	p.holdRequest("POST", "transfers", func() { p.retypeAndEnter("#amount", "2000") })
	p.retype("#amount", "2000")
	p.runJS("release()")
	p.waitForTextIn("#transfer-status", "Sent ₩2,000")
	p.insert("5")
	p.wantJS("$('amount').value", "20005")
}
