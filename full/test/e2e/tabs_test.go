package e2e

import (
	"fmt"
	"testing"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

// openSiblingTab opens another tab that shares p's cookies and storage.
func (p *tab) openSiblingTab(name, address string) *tab {
	p.t.Helper()
	s := &tab{t: p.t, name: name}
	ctx, cancel := chromedp.NewContext(p.ctx, chromedp.WithListener(s.recordEvent))
	p.t.Cleanup(cancel)
	s.ctx = ctx
	if err := chromedp.Do(ctx); err != nil {
		p.t.Fatalf("%s: open a tab: %v", name, err)
	}
	s.do(chromedp.EmulateViewport(1280, 800), chromedp.Navigate(address))
	return s
}

// TestTabsShareOneStream opens seven tabs, although a browser allows only six connections to a
// host. One tab reads the stream for all tabs. When that tab leaves the page, another tab takes
// over.
func TestTabsShareOneStream(t *testing.T) {
	t.Parallel()
	c, minji, junho := startDirectChat(t)
	tabs := []*tab{minji}
	for i := range 6 {
		tabs = append(tabs, minji.openSiblingTab(fmt.Sprint("minji-", i+2), userPageURL(c.url("n1"), "minji", "")))
	}
	for i, p := range tabs {
		p.openRoom("junho")
		p.waitFor("presence", "$('about').textContent === 'Online'")
		want := fmt.Sprint("from tab ", i)
		p.sendMessage(want)
		junho.waitFor(want, "currentRoom().messages.at(-1)?.text === "+quoted(want))
	}
	want := []string{
		"from tab 0", "from tab 1", "from tab 2", "from tab 3", "from tab 4", "from tab 5", "from tab 6",
	}
	for _, p := range tabs {
		p.waitForMessages(want...)
	}
	minji.do(chromedp.Navigate("about:blank")) // The first tab is the one that reads the stream.
	junho.sendMessage("who is there?")
	for _, p := range tabs[1:] {
		p.waitForMessages(append(want, "who is there?")...)
		p.checkConsole()
	}
}

// TestVisibleTabTakesOverFromFrozenTab freezes the tab that reads the stream, as browsers do with
// hidden tabs.
func TestVisibleTabTakesOverFromFrozenTab(t *testing.T) {
	t.Parallel()
	c, minji, junho := startDirectChat(t)
	second := minji.openSiblingTab("minji-2", userPageURL(c.url("n1"), "minji", ""))
	second.openRoom("junho")
	minji.runJS("Object.defineProperty(document, 'hidden', { configurable: true, value: true })")
	devTools(minji, page.SetWebLifecycleState, page.SetWebLifecycleStateParams{
		State: page.SetWebLifecycleStateStateFrozen,
	})
	eval[bool](second, "document.dispatchEvent(new Event('visibilitychange'))")
	junho.sendMessage("is the bike still there?")
	second.waitForMessages("is the bike still there?")
	devTools(minji, page.SetWebLifecycleState, page.SetWebLifecycleStateParams{
		State: page.SetWebLifecycleStateStateActive,
	})
	second.sendMessage("yes")
	junho.waitForMessages("is the bike still there?", "yes")
	minji.waitForMessages("is the bike still there?", "yes")
}

// TestTabsWithoutLocks removes the Web Locks API, which is unavailable over plain HTTP from another
// machine. A tab then reads the stream only while it is visible, and must catch up when it becomes
// visible again.
func TestTabsWithoutLocks(t *testing.T) {
	t.Parallel()
	c, minji, junho := startDirectChat(t)
	devTools(minji, page.AddScriptToEvaluateOnNewDocument,
		page.AddScriptToEvaluateOnNewDocumentParams{Source: "delete Navigator.prototype.locks"})
	minji.do(chromedp.Navigate("about:blank"), chromedp.Navigate(userPageURL(c.url("n1"), "minji", "")))
	minji.openRoom("junho")
	const setHiddenJS = "Object.defineProperty(document, 'hidden', { configurable: true, value: %v }), document.dispatchEvent(new Event('visibilitychange'))"
	junho.waitFor("minji online", "$('about').textContent === 'Online'")
	eval[bool](minji, fmt.Sprintf(setHiddenJS, true))
	junho.waitFor("minji offline", "$('about').textContent === 'Offline'")
	junho.sendMessage("are you there?")
	junho.waitForMessages("are you there?")
	eval[bool](minji, fmt.Sprintf(setHiddenJS, false))
	minji.waitForMessages("are you there?")
	junho.waitFor("minji online again", "$('about').textContent === 'Online'")
}
