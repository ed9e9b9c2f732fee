package e2e

import "testing"

// TestDeskKeepsLaterText types during slow reports, steps and messages.
func TestDeskKeepsLaterText(t *testing.T) {
	t.Parallel()
	sys := startSystem(t)
	visit := func(login string) *tab {
		p := newTab(t, newBrowser(t), login, sys.base+"/desk/")
		p.pressText("Log in to report a problem or ask a question")
		p.logIn(login, sys.passwords[login])
		p.waitFor("the desk", "document.querySelector('input[value=question]')")
		return p
	}
	minji := visit("minji")
	for _, question := range []string{"Where is my listing?", "How do I pay?"} {
		minji.deskTypeQuestion(question)
		minji.trackCall("submitReport")
		minji.holdRequest("POST", "cases", func() { minji.pressText("Send") })
		minji.deskTypeQuestion("Another question")
		minji.releaseRequest()
		minji.wantJS("document.querySelector('textarea')?.value", "Another question")
	}

	p := visit("admin")
	p.deskOpen("case/1", "#1")
	p.trackCall("caseScreen")
	p.runJS("screens.set('case', caseScreen)")
	p.holdRequest("POST", "/steps", func() { p.pressText("Assign to me") })
	p.retype("#decision", "늘 ")
	p.startSyllable("ㄱ")
	p.releaseRequest()
	p.insert("감")
	p.waitFor("the assigned case", "document.querySelector('.state.taken')")
	p.insert("사")
	p.wantJS("$('decision').value", "늘 감사")

	const field = "document.querySelector('.talk input').value"
	const sent = "[...document.querySelector('.talk ol').children].map((li) => li.lastChild.data)"
	p.pressText("Reply in chat")
	p.holdRequest("POST", "/messages", func() { p.retypeAndEnter(".talk input", "one") })
	p.retypeAndEnter(".talk input", "two")
	p.wantJS(field, "")
	p.retype(".talk input", "늘 ")
	p.startSyllable("ㄱ")
	p.runJS("release()")
	p.waitFor("the first message", sent+".includes('one')")
	p.insert("감")
	p.wantJS(field, "늘 감")
	p.waitFor("both messages in order", "String("+sent+") === 'one,two'")

	p.holdRequest("POST", "/messages", func() { p.retypeAndEnter(".talk input", "three") })
	p.retypeAndEnter(".talk input", "four")
	p.deskOpen("case/2", "#2")
	p.runJS("release(503)")
	p.waitFor("the rejection", "[...outboxes.values()][0].list.querySelector('.error')")
	p.wantJS("$('decision').value + $('notice').textContent", "")
	p.deskOpen("case/1", "#1")
	p.waitForTextIn(".unsent", "threeNot sent.")
	p.checkBothWidths("rejected")
	p.pressText("Try again")
	p.pressText("Try again")
	p.waitFor("all messages", "String("+sent+") === 'one,two,three,four'")
}

// deskOpen opens the screen at a URL fragment, and waits for its heading.
func (p *tab) deskOpen(fragment, heading string) {
	p.t.Helper()
	p.runJS("location.hash = " + quoted(fragment))
	p.waitForTextIn("main h1", heading)
}

// deskTypeQuestion types a question into a new report form.
func (p *tab) deskTypeQuestion(text string) {
	p.t.Helper()
	p.deskOpen("mine", "My reports")
	p.deskOpen("", "New report")
	p.runJS("document.querySelector('input[value=question]').click()")
	p.retype("textarea", text)
}
