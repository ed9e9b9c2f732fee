package browser

// These tests create, use and revoke the links with which neighbors sign up.

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"dongne/test/checks/internal/product"
)

const (
	askForInvitation = "ask the shop's administrator for a new invitation link"
	createLink       = "#invite button"
	revokeLinks      = "#invite [value=revoke]"
)

// startClosedShop starts a shop with the default of SIGNUP, which requires an invitation.
func startClosedShop(t *testing.T) runningShop { return startShopWith(t, "-shop", "SIGNUP=") }

func (s runningShop) createInvitationLink() string {
	reply := s.admin.Post("/auth/invitations", "{}").Want(201)
	return s.URL() + "/#invitation=" + product.Decode[struct{ Code string }](reply).Code
}

// trySignUp presses Sign up with the tab's name as the login.
func (p *tab) trySignUp() {
	p.t.Helper()
	p.submit("#login", "login", p.name, "password", product.Password)
}

// paste opens a link that differs from the tab's address only in its hash, so nothing is loaded.
func (p *tab) paste(link string) {
	p.t.Helper()
	eval[bool](p, `new Promise((resolve) => {
		addEventListener('hashchange', () => resolve(true));
		location.href = `+quoted(link)+`;
	})`)
}

func TestShopCreateAndRevokeInvitations(t *testing.T) {
	t.Parallel()
	chromium, shop := newBrowser(t), startClosedShop(t)
	admin := shop.visit("admin")
	admin.runJS(`window.realFetch = fetch, fetch = async (path, options) => {
		const response = await realFetch(path, options);
		if (path === '/auth/invitations' && response.status === 201) {
			window.created = await response.clone().json();
		}
		return response;
	}`)
	admin.press(createLink)
	link := shop.URL() + "/#invitation=" + eval[string](admin, `created.code`)
	admin.wantJS(`invite.link.innerText`, link)
	admin.shows("#invite", eval[string](admin, `'until ' +
		new Date(created.expires_at).toLocaleString([], { dateStyle: 'short', timeStyle: 'short' })`))
	admin.checkAccessibility("invitation")

	// One click selects the link, and nothing else.
	admin.do(chromedp.EmulateViewport(390, 844), chromedp.Click(chromedp.CSS("#invite [name=link]")))
	admin.wantJS(`getSelection().toString().trim()`, link)
	admin.wantJS(smallTargetsJS, "")
	admin.screenshot("selected")

	admin.runJS(`confirm = () => false, invite.querySelector('[value=revoke]').click()`)
	admin.waitFor("the end of the action", `!invite.ariaBusy`)
	admin.wantJS(`invite.link.value`, link)
	anna := newTab(t, chromium, "anna", link)
	anna.trySignUp()
	anna.shows("#balance", "anna")

	admin.press(revokeLinks)
	admin.shows("#status", "All invitation links are revoked.")
	admin.wantJS(`/invitation=|until/.test(invite.textContent)`, "false")
	bo := newTab(t, chromium, "bo", link)
	bo.trySignUp()
	bo.shows("#status", askForInvitation)
	anna.reload()
	anna.shows("#balance", "anna · ₩0")

	admin.press(createLink)
	bo.paste(eval[string](admin, `invite.link.value`))
	bo.trySignUp()
	bo.shows("#balance", "bo")
}

func TestShopInvitationLastsUntilTheLogin(t *testing.T) {
	t.Parallel()
	shop := startClosedShop(t)
	anna := newTab(t, newBrowser(t), "anna", shop.createInvitationLink())
	anna.submit("#login", "login", "anna", "password", "short")
	anna.shows("#status", "at least 15")
	anna.reload()
	anna.runJS(loseResponsesJS)
	anna.trySignUp()
	anna.shows("#balance", "anna")
	anna.wantJS(`location.href`, shop.URL()+"/")
}

func TestShopSignUpWithoutAValidInvitation(t *testing.T) {
	t.Parallel()
	shop := startClosedShop(t)
	link := shop.createInvitationLink()
	anna := newTab(t, newBrowser(t), "anna", shop.URL())
	anna.trySignUp()
	anna.shows("#status", askForInvitation)
	anna.checkBothWidths("uninvited")

	withoutSignature, _, _ := strings.CutLast(link, ".")
	anna.paste(withoutSignature)
	anna.wantJS(`document.querySelector('#status').textContent`, "")
	anna.trySignUp()
	anna.shows("#status", askForInvitation)
	shop.Client(t).Post("/auth/login", product.Credentials("anna")).Want(401)

	anna.paste(link)
	anna.trySignUp()
	anna.shows("#balance", "anna")
}

func TestShopInvitationInAUsersTab(t *testing.T) {
	t.Parallel()
	shop := startClosedShop(t)
	link := shop.createInvitationLink()
	p := shop.visitAt(link, "admin")
	p.wantJS(`location.hash`, "")
	p.paste(link)
	p.wantJS(`location.hash`, "")

	// A logout does not load the page again, but the next visitor can use a link there.
	p.press("#logout")
	p.paste(link)
	p.submit("#login", "login", "anna", "password", product.Password)
	p.shows("#balance", "anna")
}

func TestDemoHasNoInvitations(t *testing.T) {
	t.Parallel()
	admin := startShopWith(t, "-demo").visit("admin")
	admin.wantJS(`[deposit.checkVisibility(), invite.checkVisibility()]`, "true,false")
}
