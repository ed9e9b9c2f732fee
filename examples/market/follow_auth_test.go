package main

import (
	"strings"
	"testing"

	"dongne/internal/people"
	"dongne/internal/serve/servetest"
	"dongne/internal/testutil/testwait"
)

// An authMarket is a market that authenticates its users with a fake auth service.
type authMarket struct {
	process
	auth     *servetest.Auth
	services *stubs
}

// startWithAuth starts a market on the data directory dir. Before that, it sets account statuses in
// the fake auth service, from a map of users to statuses.
func startWithAuth(t *testing.T, dir string, statuses map[string]string) authMarket {
	auth, services := servetest.NewAuth(t), newStubs(t)
	for user, status := range statuses {
		auth.SetStatus(user, status)
	}
	settings := map[string]string{"AUTH_URL": auth.URL, "CLIENT_ID": "market", "CLIENT_SECRET": "secret"}
	p := start(t, dir, services.URL, settings)
	p.AwaitReady()
	return authMarket{p, auth, services}
}

func (m authMarket) logIn(user string, scopes ...string) servetest.Client {
	token := m.auth.Token(user, scopes...)
	m.services.locked(func() { m.services.users["Bearer "+token] = user })
	return m.Bearer(token)
}

// awaitText waits until the response to a GET of the path contains the given text.
func awaitText(t *testing.T, c servetest.Client, path, text string) {
	t.Helper()
	testwait.Eventually(t, path+" has "+text, func() bool {
		return strings.Contains(c.Get(path).Body, text)
	})
}

func TestSellerGone(t *testing.T) {
	m := startWithAuth(t, t.TempDir(), nil)
	minji, junho, sora := m.logIn("minji"), m.logIn("junho"), m.logIn("sora")
	_, bought := create(minji, bicycle)
	junho.Post(bought+"/purchase", `{"price":90000}`).Want(200)
	id, path := create(minji, bicycle)
	sora.Post(path+"/room", nil).Want(200)
	before := sora.Get("/listings?seller=minji").Body

	wantGone := func() {
		t.Helper()
		awaitText(t, sora, path, "listing-unknown")
		m.services.awaitIndexed(t, id, false)
		sora.Get("/listings?q=a").WantBody(`{"items":[]}`)
		sora.Get("/listings?seller=minji").WantBody(`{"items":[]}`)
		sora.Post(path+"/purchase", `{"price":90000}`).WantProblem(404, "listing-unknown")
		sora.Post(path+"/room", nil).WantProblem(404, "listing-unknown")
		junho.Get("/listings?bought").WantText(`"seller_gone":true`, `"status":"held"`)
		junho.Post(bought+"/purchase/cancel-request", nil).WantProblem(409, "user-gone").WantText("help desk")
	}
	m.auth.SetStatus("minji", people.Disabled)
	wantGone()
	minji.Put(path+"/reservation", `{"buyer":"sora"}`).WantProblem(409, "not-on-sale")

	m.auth.SetStatus("minji", people.Active)
	awaitText(t, sora, "/listings?seller=minji", before)
	m.services.awaitIndexed(t, id, true)

	m.auth.SetStatus("minji", people.Deleted)
	wantGone()
	junho.Get(bought).WantText(`"status":"deleted"`)
	minji.Post("/listings", bicycle).WantProblem(409, "user-gone")
	m.services.awaitNotices(t, "sora", id, "seller-gone on_sale seller-gone")
}

func TestBuyerGone(t *testing.T) {
	m := startWithAuth(t, t.TempDir(), map[string]string{"junho": people.Active})
	minji, sora := m.logIn("minji"), m.logIn("sora")
	id, path := create(minji, bicycle)
	minji.Put(path+"/reservation", `{"buyer":"junho"}`).Want(200)

	m.auth.SetStatus("junho", people.Disabled)
	awaitText(t, sora, path, `"status":"on_sale"`)
	m.services.awaitNotices(t, "junho", id, "reserved-for-you(junho) buyer-gone(junho) on_sale")
	minji.Get(path + "/rooms").WantBody(`{"items":[]}`)
	minji.Put(path+"/reservation", `{"buyer":"junho"}`).WantProblem(409, "user-gone")
	sora.Post(path+"/purchase", `{"price":90000}`).Want(200)
}

// The seller of a listing in the previous release's journal was disabled before the upgrade.
func TestGoneBeforeUpgrade(t *testing.T) {
	dir := servetest.Stored(t, "testdata/69627d4.tar.gz")
	m := startWithAuth(t, dir, map[string]string{"minji": people.Disabled})
	m.services.awaitIndexed(t, storedChair, false)
	m.logIn("sora").Get("/listings/"+storedChair).WantProblem(404, "listing-unknown")
}

// An operator removes a listing while its money is held. The parties can still finish the purchase.
func TestOperatorRemoves(t *testing.T) {
	m := startWithAuth(t, t.TempDir(), nil)
	minji, junho, sora := m.logIn("minji"), m.logIn("junho"), m.logIn("sora")
	buyAndRemove := func() (id, path string) {
		id, path = create(minji, bicycle)
		sora.Post(path+"/room", nil).Want(200)
		junho.Post(path+"/purchase", `{"price":90000}`).Want(200)
		m.logIn("admin", "admin").Delete(path).WantText(`"deleted_by":"operator"`)
		m.services.awaitIndexed(t, id, false)
		sora.Get(path).WantProblem(404, "listing-unknown")
		minji.Put(path, bicycle).WantProblem(404, "listing-unknown")
		minji.Get("/listings?mine").WantText(id)
		junho.Get("/listings?bought").WantText(id)
		return id, path
	}

	_, unsold := create(minji, bicycle)
	m.logIn("admin", "admin").Delete(unsold).Want(200)
	minji.Get(unsold).WantText(`"deleted_by":"operator"`)

	id, path := buyAndRemove()
	junho.Post(path+"/received", nil).WantText(`"status":"deleted"`, `"status":"captured"`)
	m.services.awaitNotices(t, "junho", id, "paid(junho) removed sold(junho)")

	id, path = buyAndRemove()
	minji.Delete(path+"/purchase").WantText(`"status":"deleted"`, `"status":"refunded"`)
	m.services.awaitNotices(t, "junho", id, "paid(junho) removed refunded(junho)")
	m.services.awaitNotices(t, "sora", id, "reserved-for-other removed")
}
