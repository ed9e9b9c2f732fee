package e2e

import "github.com/chromedp/chromedp"

// logOut logs out through the header's menu, and waits for the login page.
func (p *tab) logOut() {
	p.t.Helper()
	p.until("the menu", "$('site-logout')")
	p.do(chromedp.Click(chromedp.CSS("#site-more")), chromedp.Click(chromedp.CSS("#site-logout")))
	p.until("the login form", atLoginForm)
}
