package e2e

import (
	"fmt"
	"testing"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

// sibling opens another tab of the same browser window's user: it has the same cookies and storage.
func (p *tab) sibling(name, address string) *tab {
	p.t.Helper()
	s := &tab{t: p.t, name: name}
	ctx, end := chromedp.NewContext(p.ctx, chromedp.WithListener(s.note))
	p.t.Cleanup(end)
	s.ctx = ctx
	if err := chromedp.Do(ctx); err != nil {
		p.t.Fatalf("%s: open a tab: %v", name, err)
	}
	s.do(chromedp.EmulateViewport(1280, 800), chromedp.Navigate(address))
	return s
}

// TestTabs: as many tabs as one likes work at once, though a browser allows six connections to a host. One of them reads the stream for all,
// and when that one goes, another does.
func TestTabs(t *testing.T) {
	t.Parallel()
	c, minji, junho := pair(t)
	tabs := []*tab{minji}
	for i := range 6 {
		tabs = append(tabs, minji.sibling(fmt.Sprint("minji-", i+2), as(c.url("n1"), "minji", "")))
	}
	for i, p := range tabs {
		p.open("junho")
		p.until("presence", "$('about').textContent === 'Online'")
		want := fmt.Sprint("from tab ", i)
		p.say(want)
		junho.until(want, "currentRoom().messages.at(-1)?.text === "+quoted(want))
	}
	want := []string{"from tab 0", "from tab 1", "from tab 2", "from tab 3", "from tab 4", "from tab 5", "from tab 6"}
	for _, p := range tabs {
		p.untilTexts(want...)
	}
	minji.do(chromedp.Navigate("about:blank")) // the first one, which reads
	junho.say("who is there?")
	for _, p := range tabs[1:] {
		p.untilTexts(append(want, "who is there?")...)
		p.untroubled()
	}
}

// TestFrozenTab: browsers freeze tabs that nobody sees. When that is the one which reads the stream, the one that is shown takes its place.
func TestFrozenTab(t *testing.T) {
	t.Parallel()
	c, minji, junho := pair(t)
	second := minji.sibling("minji-2", as(c.url("n1"), "minji", ""))
	second.open("junho")
	eval[bool](minji, "Object.defineProperty(document, 'hidden', { configurable: true, value: true }), true")
	call(minji, page.SetWebLifecycleState, page.SetWebLifecycleStateParams{State: page.SetWebLifecycleStateStateFrozen})
	eval[bool](second, "document.dispatchEvent(new Event('visibilitychange'))")
	junho.say("is the bike still there?")
	second.untilTexts("is the bike still there?")
	call(minji, page.SetWebLifecycleState, page.SetWebLifecycleStateParams{State: page.SetWebLifecycleStateStateActive})
	second.say("yes")
	junho.untilTexts("is the bike still there?", "yes")
	minji.untilTexts("is the bike still there?", "yes")
}

// TestTabsWithoutLocks: where tabs cannot agree on one that reads, as over http from another machine, each reads while it is shown, and has
// missed nothing when it is shown again.
func TestTabsWithoutLocks(t *testing.T) {
	t.Parallel()
	c, minji, junho := pair(t)
	call(minji, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: "delete Navigator.prototype.locks"})
	minji.do(chromedp.Navigate("about:blank"), chromedp.Navigate(as(c.url("n1"), "minji", "")))
	minji.open("junho")
	const turn = "Object.defineProperty(document, 'hidden', { configurable: true, value: %v }), document.dispatchEvent(new Event('visibilitychange'))"
	junho.until("minji there", "$('about').textContent === 'Online'")
	eval[bool](minji, fmt.Sprintf(turn, true))
	junho.until("minji away", "$('about').textContent === 'Offline'")
	junho.say("are you there?")
	junho.untilTexts("are you there?")
	eval[bool](minji, fmt.Sprintf(turn, false))
	minji.untilTexts("are you there?")
	junho.until("minji there again", "$('about').textContent === 'Online'")
}
