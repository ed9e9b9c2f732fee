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
		minji.fullTrack("submitReport")
		minji.fullHold("POST", "cases", func() { minji.pressText("Send") })
		minji.deskTypeQuestion("Another question")
		minji.fullRelease()
		minji.fullWant("document.querySelector('textarea')?.value", "Another question")
	}

	p := visit("admin")
	p.deskOpen("case/1", "#1")
	p.fullTrack("caseScreen")
	p.runJS("screens.set('case', caseScreen)")
	p.fullHold("POST", "/steps", func() { p.pressText("Assign to me") })
	p.fullType("#decision", "늘 ")
	p.fullCompose("ㄱ")
	p.fullRelease()
	p.fullInsert("감")
	p.waitFor("the assigned case", "document.querySelector('.state.taken')")
	p.fullInsert("사")
	p.fullWant("$('decision').value", "늘 감사")

	const field = "document.querySelector('.talk input').value"
	const sent = "[...document.querySelector('.talk ol').children].map((li) => li.lastChild.data)"
	p.pressText("Reply in chat")
	p.fullHold("POST", "/messages", func() { p.fullSubmit(".talk input", "one") })
	p.fullSubmit(".talk input", "two")
	p.fullWant(field, "")
	p.fullType(".talk input", "늘 ")
	p.fullCompose("ㄱ")
	p.runJS("release()")
	p.waitFor("the first message", sent+".includes('one')")
	p.fullInsert("감")
	p.fullWant(field, "늘 감")
	p.waitFor("both messages in order", "String("+sent+") === 'one,two'")

	p.fullHold("POST", "/messages", func() { p.fullSubmit(".talk input", "three") })
	p.fullSubmit(".talk input", "four")
	p.deskOpen("case/2", "#2")
	p.runJS("release(503)")
	p.waitFor("the rejection", "[...outboxes.values()][0].list.querySelector('.error')")
	p.fullWant("$('decision').value + $('notice').textContent", "")
	p.deskOpen("case/1", "#1")
	p.waitForTextIn(".unsent", "threeNot sent.")
	p.fullCheckWidths("rejected")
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
	p.fullType("textarea", text)
}
