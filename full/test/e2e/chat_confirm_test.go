package e2e

import (
	"testing"

	"github.com/chromedp/chromedp"
)

// safariFocusJS emulates Safari, where a press on a button without a tabindex moves the focus to the
// nearest focusable ancestor, or removes it. See HTMLFormControlElement::isMouseFocusable in WebKit.
const safariFocusJS = `addEventListener('mousedown', (event) => {
	const pressed = event.target.closest('button:not([tabindex])');
	if (!pressed || event.defaultPrevented) return;
	event.preventDefault();
	document.activeElement.blur();
	pressed.closest('[tabindex], dialog')?.focus({ preventScroll: true });
})`

func TestConfirmButtonsWithSafariFocus(t *testing.T) {
	t.Parallel()
	address := userPageURL(start(t, "chat").URL(), "minji", "")
	p := newTab(t, newBrowser(t), "minji", address)
	p.waitFor("the room list", "loaded")
	p.createRoom("group", "Bikes", "junho")
	p.runJS(safariFocusJS)
	click := func(selector string) { p.do(chromedp.Click(chromedp.CSS(selector))) }
	const (
		bubble       = ".message[data-id]:not(.deleted) .bubble"
		deleteButton = ".message .wrong-button"
		isAskingJS   = "document.querySelector('[data-confirming]')"
		isDeletedJS  = "!document.querySelector('" + bubble + "')"
	)
	send := func(text string) {
		p.sendMessage(text)
		p.waitFor("the sent message", "document.querySelector('"+deleteButton+"')")
	}

	// A press elsewhere cancels, so the next press asks again.
	send("by pointer")
	for _, elsewhere := range []string{bubble, "#text"} {
		click(bubble)
		click(deleteButton)
		p.waitFor("the question", isAskingJS)
		click(elsewhere)
		p.waitFor("no question after a press on "+elsewhere, "!"+isAskingJS)
	}
	click(bubble)
	click(deleteButton)
	p.screenshot("delete")
	click(deleteButton)
	p.waitFor("the deletion by pointer", isDeletedJS)

	send("by keyboard")
	click(bubble)
	p.do(chromedp.KeyEvent("\t\t\t"), enter) // Reply and Edit come first.
	p.waitFor("the question", isAskingJS)
	p.do(enter)
	p.waitFor("the deletion by keyboard", isDeletedJS)

	p.do(chromedp.EmulateViewport(390, 800))
	click("#info")
	click("#leave")
	p.waitFor("the question", isAskingJS)
	p.screenshot("leave")
	click("#leave")
	p.waitFor("no open room", "!currentRoom()")
}
