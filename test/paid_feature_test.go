//go:build system

package test

// These tests build the example in docs/paid-feature.md.

import (
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func pinsBlock(t *testing.T, heading, language string) string {
	return pageBlocks(t, "paid-feature.md", heading, language)
}

const pinsHeading = "Add a paid feature to the shop"

func (m ownedModule) addPins() {
	m.do(m.find("docs/paid-feature.md", "`(cp docs/.*?)`"))
	m.editWithDiff("shop/shop.go", pinsBlock(m.t, pinsHeading, "diff"))
	m.addPaths("shop", pinsBlock(m.t, pinsHeading, "yaml"))
}

// A pinUser has the listings LOGIN:1 and LOGIN:2. Their token survives a restart.
type pinUser struct {
	t            *testing.T
	shop         *Process
	login, token string
}

func newPinUser(t *testing.T, shop *Process, login string) pinUser {
	u := pinUser{t, shop, login, gatewayToken(shop.Client(t), login)}
	u.client().Post("/shop/wallet", nil).Want(204)
	u.client().Put("/shop/listings/1", shopBike).Want(204)
	u.client().Put("/shop/listings/2", shopBike).Want(204)
	return u
}

func (u pinUser) client() Client { return u.shop.Client(u.t).Bearer(u.token) }

func (u pinUser) deposit(amount int) {
	c := u.shop.Client(u.t)
	admin := c.Bearer(gatewayToken(c, "admin"))
	transferKRW(admin, fmt.Sprint(u.login, amount), "shop-cash", "acct_"+u.login+":KRW", amount).Want(201)
}

func (u pinUser) pin(key, listing string, days int) *Reply {
	order := map[string]any{"listing": listing, "days": days}
	return u.client().Post("/shop/pins", order, "Idempotency-Key", key)
}

func (u pinUser) wantBalance(amount int) {
	u.t.Helper()
	u.client().Get("/pay/accounts/acct_" + u.login + ":KRW").WantText(fmt.Sprintf(`"%d"`, amount))
}

func (u pinUser) daysLeft(listing string) float64 {
	var pins struct{ Items map[string]time.Time }
	body := u.client().Get("/shop/pins").Want(200).Body
	must(u.t, json.Unmarshal([]byte(body), &pins))
	return max(time.Until(pins.Items[listing]).Hours(), 0) / 24
}

func (u pinUser) wantDays(listing string, want float64) {
	u.t.Helper()
	if got := math.Round(u.daysLeft(listing)); got != want {
		u.t.Errorf("%s is pinned for %v days, want %v", listing, got, want)
	}
}

func TestPaidFeatureRetries(t *testing.T) {
	t.Parallel()
	m := newOwnedModule(t)
	m.addFee()
	m.addFavorites()
	m.addPins()
	m.run(`test -z "$(gofmt -l .)" && go vet ./shop && go test -run TestSpec . ./shop`, 0, "")
	p := m.startWithBackup()
	anna, bo := newPinUser(t, p, "anna"), newPinUser(t, p, "bo")
	anna.pin("poor", "anna:1", 1).WantProblem(409, "insufficient-funds")
	anna.deposit(10_000)
	bo.deposit(10_000)

	for _, key := range []string{"", "\xff", "a b", strings.Repeat("k", 101)} {
		anna.pin(key, "anna:1", 1).Want(400)
	}
	for _, days := range []int{-1, 0, 31} {
		anna.pin("a", "anna:1", days).Want(400)
	}
	anna.pin("a", "anna:1/../bo:1", 1).Want(400)
	anna.pin("a", "anna:3", 1).Want(404)
	anna.pin("a", "bo:1", 1).Want(403)

	check := func() {
		anna.pin("a", "anna:1", 2).Want(204)
		anna.pin("b", "anna:1", 1).Want(204)
		bo.pin("a", "bo:1", 1).Want(204) // Each user has their own keys.
		anna.pin("a", "anna:1", 3).WantProblem(422, "idempotency-key-reused")
		anna.pin("a", "anna:2", 2).WantProblem(422, "idempotency-key-reused")
		anna.pin("poor", "anna:1", 1).WantProblem(409, "insufficient-funds")
		anna.wantBalance(7000)
		bo.wantBalance(9000)
		anna.wantDays("anna:1", 3)
		anna.wantDays("anna:2", 0)
	}
	check()
	anna.client().Delete("/shop/listings/1").Want(204) // A retry must not need the listing.
	check()
	p.Kill()
	p.Start(t)
	check()
	m.restoreAndStart(p)
	anna.token, bo.token = gatewayToken(p.Client(t), "anna"), gatewayToken(p.Client(t), "bo")
	check()
}

// Orders for different listings hold different locks, but may have the same key.
func TestPaidFeatureUsesAKeyOnce(t *testing.T) {
	t.Parallel()
	m := newOwnedModule(t)
	m.addPins()
	anna := newPinUser(t, m.startWithBackup(), "anna")
	anna.deposit(100_000)
	const keys = 20
	var orders sync.WaitGroup
	var accepted atomic.Int64
	for key := range keys {
		for _, listing := range []string{"anna:1", "anna:2"} {
			orders.Go(func() {
				if anna.pin(fmt.Sprint(key), listing, 1).Status == 204 {
					accepted.Add(1)
				}
			})
		}
		orders.Wait()
	}
	days := math.Round(anna.daysLeft("anna:1") + anna.daysLeft("anna:2"))
	if accepted.Load() != keys || days != keys {
		t.Errorf("%d orders have bought %v days, want %d of each", accepted.Load(), days, keys)
	}
	anna.wantBalance(100_000 - keys*1000)
}

func TestPaidFeatureRefund(t *testing.T) {
	t.Parallel()
	m := newOwnedModule(t)
	m.addPins()
	p := m.startWithBackup()
	anna := newPinUser(t, p, "anna")
	anna.pin("poor", "anna:1", 1).Want(409)
	anna.deposit(10_000)
	anna.pin("order-1", "anna:1", 3).Want(204)
	anna.pin("'$(pwd)'", "anna:2", 4).Want(204) // The shop could now afford a second refund.

	script := pageBlocks(t, "administer.md", "Administer the shop", "sh")
	script = strings.ReplaceAll(script, "localhost:8080", p.Addr()) + pinsBlock(t, "Refund a pin", "sh")
	shell := &Process{Binary: "bash", Dir: m.dir, Env: []string{"ADMIN_PASSWORD=" + authPassword}}
	for range 2 {
		got := shell.MustRun(t, "-ec", script)
		keys := regexp.MustCompile(`"RefundKey":"([\w:+/=]+)"`).FindAllStringSubmatch(got, -1)
		if len(keys) != 2 || !strings.Contains(script, keys[0][1]) || strings.Contains(got, "pwd") {
			t.Errorf("the commands printed %s, want two paid pins with keys that are safe to paste", got)
		}
		anna.pin("order-1", "anna:1", 3).Want(204) // A late retry must not charge again.
		anna.wantBalance(6000)
	}
}

// killSource kills the shop at the step that the request's key names, unless it has done so before.
const killSource = `package shop

import (
	"os"
	"syscall"
)

func killAt(step string, id pinID) {
	if id.ClientKey == step && os.Mkdir(step, 0o700) == nil {
		syscall.Kill(os.Getpid(), syscall.SIGKILL)
		select {}
	}
}
`

func TestPaidFeatureSurvivesKill(t *testing.T) {
	t.Parallel()
	m := newOwnedModule(t)
	m.addPins()
	m.write("shop/kill.go", killSource)
	for step, next := range map[string]string{
		"opened":   "\terr := s.transfer(",
		"paid":     "\tstart := time.Now()",
		"finished": "\tif record := s.pins.find(id);",
	} {
		m.edit("shop/pins.go", sourceEdit{next, fmt.Sprintf("killAt(%q, id)\n", step) + next})
	}
	p := m.startWithBackup()
	for _, step := range []string{"opened", "paid", "finished"} {
		user, listing := newPinUser(t, p, step), step+":1"
		user.deposit(5000)
		order := map[string]any{"listing": listing, "days": 2}
		reply, err := user.client().Try("POST", "/shop/pins", order, "Idempotency-Key", step)
		if err == nil {
			t.Fatalf("%v; want a broken connection", reply)
		}
		p.Kill()
		p.Start(t)
		for range 2 { // The start has finished the pin, and the retry must change nothing.
			user.wantBalance(3000)
			user.wantDays(listing, 2)
			user.pin(step, listing, 2).Want(204)
		}
	}
}

// addStall makes pins.go lose pay's response for the key "stall", while the file stall exists.
func (m ownedModule) addStall() {
	const transfer = "record.Price, record.Key)"
	m.edit("shop/pins.go", sourceEdit{transfer, transfer + `
	if _, missing := os.Stat("stall"); missing == nil && id.ClientKey == "stall" {
		err = serve.Errorf(502, "stalled", "pay did not respond")
	}`})
	m.edit("shop/pins.go", sourceEdit{`"regexp"`, `"os"; "regexp"`})
	m.write("stall", "")
}

func TestPaidFeatureFinishesOpenRecordFirst(t *testing.T) {
	t.Parallel()
	m := newOwnedModule(t)
	m.addPins()
	m.editWithDiff("shop/pins.go", pinsBlock(t, "Pay another user", "diff"))
	const onlyOneBuyer = `if s.pins.pinnedUntil(order.Listing).After(time.Now()) {
		return serve.Errorf(409, "reserved", "this listing is reserved")
	}
	`
	m.edit("shop/pins.go", sourceEdit{"record := pin{", onlyOneBuyer + "record := pin{"})
	m.addStall()
	p := m.startWithBackup()
	newPinUser(t, p, "anna")
	bo, cy := newPinUser(t, p, "bo"), newPinUser(t, p, "cy")
	bo.deposit(5000)
	cy.deposit(5000)

	bo.pin("stall", "anna:1", 1).WantProblem(502, "stalled")
	cy.pin("a", "anna:1", 1).WantProblem(502, "stalled")
	cy.pin("b", "anna:2", 2).Want(204) // Other listings are not blocked.
	m.run("rm stall", 0, "")
	cy.pin("a", "anna:1", 1).WantProblem(409, "reserved")
	bo.pin("stall", "anna:1", 1).Want(204)
	bo.wantBalance(4000)
	cy.wantBalance(3000)
}

// The archive has the data of a shop with the example of 0.15.0. Bo deposited 10,000, and pinned bo:1
// for one day with the key "stall", and for two with "a". Both are paid, but the first record is
// still open, although it is not the listing's last.
func TestShopStoredPaidFeature(t *testing.T) {
	t.Parallel()
	m := newOwnedModule(t)
	m.addPins()
	m.useStoredShop(release0150)
	bo := newPinUser(t, m.startWithBackup(), "bo")
	bo.wantBalance(7000)
	if math.Round(bo.daysLeft("bo:1")) < 1 { // The other two days may have passed.
		t.Error("the start has not finished the open record")
	}
	bo.pin("b", "bo:1", 4).Want(204)
	bo.pin("poor", "bo:1", 1).Want(409)
	bo.pin("stall", "bo:1", 1).Want(204)
	bo.pin("a", "bo:1", 2).Want(204)
	bo.wantBalance(3000)
}

func TestPaidFeaturePaysAnotherUser(t *testing.T) {
	t.Parallel()
	m := newOwnedModule(t)
	m.addPins()
	m.editWithDiff("shop/pins.go", pinsBlock(t, "Pay another user", "diff"))
	p := m.startWithBackup()
	anna, bo := newPinUser(t, p, "anna"), newPinUser(t, p, "bo")
	anna.deposit(5000)
	anna.pin("a", "anna:1", 1).Want(400)
	anna.pin("a", "stranger:1", 1).Want(404)
	anna.pin("a", "bo:1", 2).Want(204)
	anna.pin("a", "bo:1", 2).Want(204)
	anna.wantBalance(3000)
	bo.wantBalance(2000)
}
