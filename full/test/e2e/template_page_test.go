package e2e

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
)

// TestTemplatePage uses the page of the service that the command "new" generates.
func TestTemplatePage(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	service := start(t, "internal/project/testdata/example")
	junho := service.Client(t).As("junho")
	for n := range 21 {
		junho.Post("/items", fmt.Sprintf(`{"text":"Item %d"}`, n+1)).Want(201)
	}
	p := newTab(t, browser, "minji", service.URL())
	click := func(selector string) { p.do(chromedp.Click(chromedp.CSS(selector))) }
	waitForRows := func(count int) {
		t.Helper()
		p.waitFor(fmt.Sprint(count, " rows"),
			fmt.Sprintf("$('items').children.length === %d && !document.body.ariaBusy", count))
	}
	waitForRows(20)
	p.waitFor("no buttons on another user's items", "!document.querySelector('#items button')")

	eval[string](p, `$('text').value = '<b>markup stays text</b>'`)
	click("#create button")
	waitForRows(21)
	p.waitFor("the new item", "$('items').firstChild.textContent.startsWith('<b>markup stays text</b>')")
	click("#more")
	waitForRows(22)
	p.waitFor("the end of the list", "$('more').hidden")
	p.screenshot("template")

	click("#items button")
	eval[string](p, `document.querySelector('#items input').value = 'Edited'`)
	click("#items .main-button")
	p.waitFor("the edited item", "$('items').firstChild.textContent.startsWith('Edited')")
	junho.Get("/items/22").Want(200).WantText("Edited")

	eval[bool](p, `Boolean(window.confirm = () => true)`)
	click("#items button:last-child")
	waitForRows(21)
	junho.Get("/items/22").Want(404)
	p.checkConsole()
}
