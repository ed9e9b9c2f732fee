//go:build system

package system

import (
	"crypto/rand"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testwait"
)

const (
	townPassword = "a sunny day by the river"
	// rootPassword is the administrator's password after the backup.
	rootPassword = "a rainy night in the hills"
)

// townSeed returns the setting SEED. Its users' IDs are their logins, as in the manual's examples.
func townSeed() string {
	users := []string{`{"login":"root","groups":["admin","pay:write","geo:write"],`}
	for _, login := range []string{"sam", "bea", "cy", "eve"} {
		users = append(users, `{"login":"`+login+`",`)
	}
	const end = `"password":"` + townPassword + `"}`
	return "SEED=[" + strings.Join(users, end+",") + end + "]"
}

var townPrices = map[string]int{
	"lamp": 50000, "table": 20000, "bike": 30000, "sofa": 40000, "kettle": 5000, "chair": 9000,
}

// A town is an installation for the tests of recovery. It has the users and amounts of the examples
// in docs/operate-backups.md.
type town struct {
	t        *testing.T
	binary   string
	dir      string   // contains the directory "data"
	settings []string // besides those that start sets

	listings map[string]string // the paths, by title
	payments map[string]string // the IDs of the escrows, by title

	danasWallet string // its ID has the user ID that auth generated

	gateway *gateway
	client  servetest.Client
	tokens  map[string]string // of the users who could log in at the last start
}

func newTown(t *testing.T, settings ...string) *town {
	return &town{
		t: t, binary: install(t), dir: t.TempDir(), settings: settings,
		listings: map[string]string{}, payments: map[string]string{},
	}
}

func (w *town) path(name string) string { return filepath.Join(w.dir, name) }

// openShell starts a shell that has the town's programs and settings.
func (w *town) openShell(name string) *operatorShell {
	path := "PATH=" + filepath.Dir(w.binary) + ":" + os.Getenv("PATH")
	return startShell(w.t, name, w.dir, append([]string{path}, w.settings...)...)
}

func (w *town) start(settings ...string) {
	w.t.Helper()
	common := []string{"DATA_DIR=" + w.path("data"), noDemo, servetest.AuthKey, "SIGNUP=open", townSeed()}
	w.gateway = launch(w.t, w.binary, slices.Concat(common, w.settings, settings)...)
	w.client = w.gateway.awaitUp()
	w.client.AwaitReady()
	w.tokens = map[string]string{}
	for _, user := range []string{"root", "sam", "bea", "cy", "eve"} {
		w.logIn(user, townPassword)
	}
	w.logIn("root", rootPassword)
}

// logIn reports whether the user can log in, and if so stores their token.
func (w *town) logIn(user, password string) bool {
	reply := w.client.Post("/auth/login", map[string]string{"login": user, "password": password})
	if reply.Status != 200 {
		reply.Want(401)
		return false
	}
	w.tokens[user] = servetest.Decode[map[string]any](reply)["access_token"].(string)
	return true
}

// as returns a client for one request of a user.
func (w *town) as(user string) servetest.Client {
	return w.client.Bearer(w.tokens[user]).With("Idempotency-Key", rand.Text())
}

func (w *town) signUp(user string) {
	credentials := map[string]string{"login": user, "password": townPassword}
	w.client.Post("/auth/signup", credentials).Want(202)
	if !w.logIn(user, townPassword) {
		w.t.Fatalf("%s cannot log in after signing up", user)
	}
}

func (w *town) post(seller, title string) {
	offer := map[string]any{
		"title": title, "price": townPrices[title], "category": "other", "lon": 127.5552, "lat": 36.6868,
	}
	reply := w.as(seller).Post("/market/listings", offer).Want(200)
	w.listings[title] = "/market/listings/" + servetest.Decode[struct{ ID string }](reply).ID
}

func (w *town) tryToBuy(buyer, title string) *servetest.Reply {
	return w.as(buyer).Post(w.listings[title]+"/purchase", map[string]int{"price": townPrices[title]})
}

// pay lets bea pay for an item, and leaves the money in escrow.
func (w *town) pay(title string) {
	type listing struct{ Purchase struct{ Transfer string } }
	w.payments[title] = servetest.Decode[listing](w.tryToBuy("bea", title).Want(200)).Purchase.Transfer
}

// buy lets bea pay for an item and confirm its receipt.
func (w *town) buy(title string) {
	w.pay(title)
	w.as("bea").Post(w.listings[title]+"/received", nil).Want(200)
}

func (w *town) transfer(from, to string, won int, hold bool) *servetest.Reply {
	amount := map[string]string{"amount": fmt.Sprint(won), "currency": "KRW"}
	body := map[string]any{"from": from, "to": to, "amount": amount, "hold": hold}
	return w.as("root").Post("/pay/transfers", body)
}

// fillBeforeBackup leaves sam with 70,000 won from two sales, one of which has an open case.
func (w *town) fillBeforeBackup() {
	uploadBorders(w.as("root"))
	w.as("root").Post("/pay/accounts", `{"id":"cash","currency":"KRW","kind":"asset"}`).Want(201)
	for _, user := range []string{"sam", "bea", "cy", "eve"} {
		w.as(user).Post("/pay/accounts", map[string]string{"user": user, "currency": "KRW"}).Want(201)
	}
	w.transfer("cash", "acct_bea:KRW", 200000, false).Want(201)
	w.transfer("cash", "acct_eve:KRW", 200000, false).Want(201)
	for _, title := range []string{"lamp", "table", "bike", "sofa"} {
		w.post("sam", title)
	}
	w.post("cy", "chair")
	w.buy("lamp")
	w.buy("table")
	values := map[string]string{"payment": w.payments["table"], "reason": "damaged"}
	w.as("bea").Post("/desk/cases", map[string]any{"kind": "payment", "values": values}).Want(200)
	w.as("root").Post("/desk/cases/1/steps", `{"do":"take"}`).Want(200)
}

// fillAfterBackup makes the changes that a recovery can lose, and leads to intactTown.
func (w *town) fillAfterBackup() {
	w.signUp("dana")
	dana := textField(w.as("dana").Get("/whoami"), "user")
	wallet := map[string]string{"user": dana, "currency": "KRW"}
	w.danasWallet = idOf(w.as("dana").Post("/pay/accounts", wallet).Want(201))
	w.transfer("cash", "acct_bea:KRW", 10000, false).Want(201)
	w.buy("bike")
	w.pay("sofa")
	w.post("sam", "kettle")
	w.pay("kettle")
	w.as("root").Post("/desk/cases/1/actions/refund", `{}`).Want(200)

	reply := w.transfer("acct_sam:KRW", "cash", 80000, true).Want(201)
	hold := servetest.Decode[struct{ ID string }](reply)
	w.as("root").Post("/pay/transfers/"+hold.ID+"/capture", `{}`).Want(201)

	w.as("root").Put("/auth/users/cy/disabled", nil).Want(204)
	change := map[string]string{"password": townPassword, "new_password": rootPassword}
	w.as("root").Post("/auth/password", change).Want(204)
	w.logIn("root", rootPassword)
	w.want(intactTown)
}

// townFacts describes a town. It has the available balance of each account, the state of each
// listing, and whether each user can log in.
type townFacts map[string]string

var intactTown = townFacts{
	"cash": "330000", "acct_sam:KRW": "0", "acct_bea:KRW": "85000", "acct_eve:KRW": "200000",
	"receivable:sam": "account-unknown",

	"bike": "sold", "sofa": "reserved", "kettle": "reserved", "chair": "listing-unknown",

	"cy logs in": "false", "dana logs in": "true", "root has the new password": "true",
}

// with returns a copy in which the given facts differ.
func (f townFacts) with(changes ...townFacts) townFacts {
	changed := maps.Clone(f)
	for _, change := range changes {
		maps.Copy(changed, change)
	}
	return changed
}

// want checks the town's facts, after the market has caught up with auth and pay.
func (w *town) want(want townFacts) {
	w.t.Helper()
	got := townFacts{
		"cy logs in":                fmt.Sprint(w.logIn("cy", townPassword)),
		"dana logs in":              fmt.Sprint(w.logIn("dana", townPassword)),
		"root has the new password": fmt.Sprint(w.logIn("root", rootPassword)),
	}
	defer func() { // also shows the difference if the wait below stops the test
		if diff := cmp.Diff(want, got); diff != "" {
			w.t.Errorf("-want +got:\n%s", diff)
		}
	}()
	accounts := []string{"cash", "acct_sam:KRW", "acct_bea:KRW", "acct_eve:KRW", "receivable:sam"}
	for _, id := range accounts {
		type account struct{ Available struct{ Amount string } }
		reply := w.as("root").Get("/pay/accounts/" + id)
		got[id] = reply.Code()
		if reply.Status == 200 {
			got[id] = servetest.Decode[account](reply).Available.Amount
		}
	}
	testwait.Eventually(w.t, "the market has caught up", func() bool {
		isCurrent := true
		for _, title := range []string{"bike", "sofa", "kettle", "chair"} {
			reply := w.as("sam").Get(w.listings[title])
			got[title] = reply.Code()
			if reply.Status == 200 {
				got[title] = servetest.Decode[struct{ Status string }](reply).Status
			}
			isCurrent = isCurrent && got[title] == want[title]
		}
		return isCurrent
	})
}

// wantNothingTwice checks that sam cannot be paid out again, and that no one else can buy the items
// that bea has paid for.
func (w *town) wantNothingTwice() {
	w.t.Helper()
	w.transfer("acct_sam:KRW", "cash", 1, true).WantText("insufficient-funds")
	for _, title := range []string{"bike", "sofa", "kettle"} {
		reply := w.tryToBuy("eve", title)
		if code := reply.Code(); code != "not-on-sale" && code != "listing-unknown" {
			w.t.Errorf("a second purchase of the %s = %v, want a rejection", title, reply)
		}
	}
}
