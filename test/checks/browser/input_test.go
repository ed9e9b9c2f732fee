package browser

// This file types into a page, and moves through the history.

import (
	"context"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

// enter presses Enter like a real keyboard does, with a single keydown event that the page can
// cancel. chromedp.SendKeys would send a separate event for the character, which would insert a
// line break after the page has sent the message.
var enter = chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
	press := input.DispatchKeyEventParams{
		Key: "Enter", Code: "Enter", WindowsVirtualKeyCode: '\r', NativeVirtualKeyCode: '\r',
	}
	press.Type, press.Text = input.DispatchKeyEventTypeKeyDown, "\r"
	if _, err := chromedp.Call(ctx, input.DispatchKeyEvent, press); err != nil {
		return err
	}
	press.Type, press.Text = input.DispatchKeyEventTypeKeyUp, ""
	_, err := chromedp.Call(ctx, input.DispatchKeyEvent, press)
	return err
})

// retype focuses a field and replaces its text.
func (p *tab) retype(selector, text string) {
	p.t.Helper()
	field := "document.querySelector(" + quoted(selector) + ")"
	p.waitFor("the field "+selector, field)
	p.runJS(field + ".focus(), " + field + ".select()")
	p.insert(text)
}

// retypeAndEnter replaces the text of a field, and presses Enter.
func (p *tab) retypeAndEnter(selector, text string) {
	p.t.Helper()
	p.retype(selector, text)
	p.do(enter)
}

// startSyllable shows an unfinished Korean syllable in the focused field.
func (p *tab) startSyllable(syllable string) {
	p.t.Helper()
	devTools(p, input.ImeSetComposition,
		input.ImeSetCompositionParams{Text: syllable, SelectionStart: 1, SelectionEnd: 1})
}

// insert types text into the focused field, in place of any unfinished syllable.
func (p *tab) insert(text string) {
	p.t.Helper()
	devTools(p, input.InsertText, input.InsertTextParams{Text: text})
}

// openCacheable opens a page without Web Locks, because Chromium does not cache a page that holds
// one. The page also gets no storage events, which Safari drops while a page is in the cache.
func (p *tab) openCacheable(address string) {
	p.t.Helper()
	const script = `navigator.locks.request = async (name, ...rest) => rest.at(-1)(null);
		addEventListener('storage', (event) => event.stopImmediatePropagation());`
	devTools(p, page.AddScriptToEvaluateOnNewDocument,
		page.AddScriptToEvaluateOnNewDocumentParams{Source: script})
	p.do(chromedp.Navigate(address))
}

// leavePage opens another page of the same site. It sets isOld in the page that it leaves, so that
// a test can tell that page from a reloaded one.
func (p *tab) leavePage() {
	p.t.Helper()
	p.runJS(`window.isOld = true, sessionStorage.removeItem('restored'),
		addEventListener('pageshow', () => sessionStorage.setItem('restored', 'yes'))`)
	p.runJS(`setTimeout(() => location.assign('/health'))`)
	p.waitFor("another page", `location.pathname === '/health' && document.readyState === 'complete'`)
}

// goBack presses Back after leavePage, and fails unless the browser restores the page from its cache.
func (p *tab) goBack() {
	p.t.Helper()
	p.runJS(`setTimeout(() => history.back())`)
	p.waitFor("a page from the back/forward cache", `sessionStorage.getItem('restored')`)
}
