package e2e

import (
	"fmt"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
)

// holdRequest holds the next request that has this method, and this text in its URL. It calls trigger,
// and waits for the request. In the page, release() then sends the request, and release(status)
// fails it.
func (p *tab) holdRequest(method, path string, trigger func()) {
	p.t.Helper()
	p.runJS(fmt.Sprintf(`((real) => {
		globalThis.release = undefined;
		globalThis.fetch = async (url, options) => {
			if (options?.method !== %q || !String(url).includes(%q)) return real(url, options);
			globalThis.fetch = real;
			const status = await new Promise((resolve) => { globalThis.release = resolve; });
			if (status) return new Response('{}', { status });
			return real(url, { ...options, signal: null });
		};
	})(fetch)`, method, path))
	trigger()
	p.waitFor(method+" "+path, "release")
}

// trackCall makes the page set its variable "finished" when the next call of a global async
// function has ended, so that a test can check that the call left something alone.
func (p *tab) trackCall(function string) {
	p.t.Helper()
	p.runJS(fmt.Sprintf(`((real) => {
		globalThis.finished = false;
		%[1]s = (...values) => {
			%[1]s = real;
			return real(...values).finally(() => { finished = true; });
		};
	})(%[1]s)`, function))
}

// releaseRequest sends the held request, and waits for the function that trackCall named.
func (p *tab) releaseRequest() {
	p.t.Helper()
	p.runJS("release()")
	p.waitFor("the response", "finished")
}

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

// wantJS checks the value of a JavaScript expression, which may use await, as a string.
func (p *tab) wantJS(expression, want string) {
	p.t.Helper()
	if got := eval[string](p, "(async () => String("+expression+"))()"); got != want {
		p.t.Errorf("%s = %q, want %q", expression, got, want)
	}
}

// checkBothWidths checks for horizontal overflow on a phone and on a wide screen.
func (p *tab) checkBothWidths(name string) {
	p.t.Helper()
	for _, width := range []int64{390, 1280} {
		p.do(chromedp.EmulateViewport(width, 1000))
		p.waitFor("no horizontal overflow", "document.documentElement.scrollWidth <= innerWidth")
		p.screenshot(fmt.Sprint(name, "-", width))
	}
}
