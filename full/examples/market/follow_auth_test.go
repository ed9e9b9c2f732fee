package main

import (
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"

	"dongne/full/internal/feed"
	"dongne/full/internal/people"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/servicetoken"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/internal/token"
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
	auth.SetStatus("minji", people.Active)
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

	m.awaitPosition(t, "2") // only an event cancels the reservation, and the first resync does not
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

func TestDeletedSellerIsErased(t *testing.T) {
	dir := t.TempDir()
	m := startWithAuth(t, dir, map[string]string{"junho": people.Active})
	minji, junho := m.logIn("minji"), m.logIn("junho")
	create(junho, `{"title":"kept lamp","category":"home"}`)
	_, removed := create(minji, bicycle)
	minji.Delete(removed).Want(200)
	id, path := create(minji, bicycle)
	junho.Post(path+"/purchase", `{"price":90000}`).Want(200)
	for _, path := range []string{path, "/listings?bought", "/listings?ids=" + id, "/listings?q=a"} {
		if body := junho.Get(path).Body; strings.Contains(body, "FirstOffer") {
			t.Errorf("GET %s = %s, want no internal fields", path, body)
		}
	}

	m.auth.SetStatus("minji", people.Deleted)
	m.services.awaitIndexed(t, id, false)
	junho.Get(path).WantText("Deleted listing", `"text":""`, `"status":"held","price":90000`)
	m.stop()
	stored := ""
	fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, _ error) error {
		data, _ := fs.ReadFile(os.DirFS(dir), name) // empty for a directory
		stored += string(data)
		return nil
	})
	for text, want := range map[string]bool{"kept lamp": true, "자전거": false, "출퇴근": false, "127.053": false} {
		if got := strings.Contains(stored, text); got != want {
			t.Errorf("the files contain %q: %t, want %t", text, got, want)
		}
	}
}

// Auth does not know sora, as after a restore. It never knows a service, which must keep selling.
func TestAuthLosesSeller(t *testing.T) {
	m := startWithAuth(t, t.TempDir(), nil)
	_, ofLost := create(m.logIn("sora"), bicycle)
	_, ofKnown := create(m.logIn("minji"), bicycle)
	_, ofService := create(m.Bearer(m.auth.Sign(token.Claims{Subject: "shop"})), bicycle)

	authURL := urlOf(t, m.auth)
	credentials := servicetoken.Credentials{AuthURL: authURL, ID: "market", Secret: "secret"}
	auth := people.NewClient(authURL, credentials.Client(people.Scope))
	resync := func() bool {
		position, _ := m.market.newFollower("auth", "", nil).Position(t.Context())
		return m.market.resyncUsers(t.Context(), auth, feed.Step{From: position, To: position}) == nil
	}
	testwait.Eventually(t, "the market resynchronizes", resync)
	junho := m.logIn("junho")
	junho.Get(ofLost).Want(404)
	junho.Get(ofKnown).Want(200)
	junho.Get(ofService).Want(200)

	m.auth.SetStatus("sora", people.Active)
	awaitText(t, junho, ofLost, "자전거")
}

// Auth starts with no data or outdated data, and then gets its real data back. Junho is a seller
// too, and was disabled and enabled again before getting the reservation.
func TestSwappedAuth(t *testing.T) {
	for _, wrongStatus := range []string{"", people.Disabled} {
		m := startWithAuth(t, t.TempDir(), map[string]string{"junho": people.Active})
		minji, junho := m.logIn("minji"), m.logIn("junho")
		_, ofJunho := create(junho, bicycle)
		id, path := create(minji, bicycle)
		before := minji.Put(path+"/reservation", `{"buyer":"junho","price":6000}`).Want(200).Body

		wrong, original := servetest.NewAuth(t), servetest.NewAuth(t)
		wantNotices := "reserved-for-you(junho) paid(junho)"
		if wrongStatus != "" {
			wrong.SetStatus("junho", wrongStatus)
			wantNotices = "reserved-for-you(junho) buyer-gone(junho) paid(junho)"
		}
		m.awaitPosition(t, "2")
		auth := people.NewClient(urlOf(t, wrong), http.DefaultClient)
		testcheck.NoError(t, m.market.resyncUsers(t.Context(), auth, feed.Step{From: "2", To: "2"}))
		junho.Get(path).Want(404)
		minji.Get(ofJunho).Want(404)

		// The real feed continues at the stored position, so there is no reset.
		original.SetStatus("minji", people.Active)
		for _, status := range []string{people.Active, people.Active, people.Disabled, people.Active} {
			original.SetStatus("junho", status)
		}
		original.SetStatus("sora", people.Deleted)
		go m.market.followAuth(t.Context(), urlOf(t, original), http.DefaultClient)
		m.awaitPosition(t, "6")
		minji.Get(ofJunho).Want(200)
		junho.Get(path).WantText(before)
		junho.Post(path+"/purchase", `{"price":6000}`).Want(200)
		m.services.awaitNotices(t, "junho", id, wantNotices)
	}
}

func urlOf(t *testing.T, auth *servetest.Auth) *url.URL {
	parsed, err := url.Parse(auth.URL)
	testcheck.NoError(t, err)
	return parsed
}

func (m authMarket) awaitPosition(t *testing.T, want string) {
	testwait.Eventually(t, "the position "+want+" in auth's feed", func() bool {
		position, _ := m.market.newFollower("auth", "", nil).Position(t.Context())
		return position == want
	})
}

// The market stores its position only once a minute, so the feed may not reveal a lost sign-up.
func TestSellerIsLostWithoutAReset(t *testing.T) {
	m := startWithAuth(t, t.TempDir(), map[string]string{"junho": people.Active})
	_, ofJunho := create(m.logIn("junho"), bicycle)
	_, ofMinji := create(m.logIn("minji"), bicycle)
	m.awaitPosition(t, "2")

	older := servetest.NewAuth(t)
	older.SetStatus("minji", people.Active)
	older.SetStatus("sora", people.Active)
	older.SetStatus("hana", people.Deleted)
	go m.market.followAuth(t.Context(), urlOf(t, older), http.DefaultClient)
	m.awaitPosition(t, "3")
	m.logIn("sora").Get(ofJunho).Want(404)
	m.logIn("sora").Get(ofMinji).Want(200)
}
