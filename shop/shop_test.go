package shop

import (
	"encoding/json"
	"fmt"
	"math"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/internal/journal"
	"dongne/internal/serve"
)

const (
	bike       = `{"title":"bike","region":"r","price":1000}`
	sellerGets = 1000 // for each bike
)

// TestSystem builds the real services, and uses them through the gateway.
func TestSystem(t *testing.T) {
	s := system{binDir: buildServices(t), dataDir: t.TempDir(), isDemo: true}
	// Each step restarts the system with the data of the step before.
	step := func(name string, test func(client)) {
		t.Run(name, func(t *testing.T) { test(start(t, s)) })
	}
	addAccount(t, s.dataDir, 0, "play-money", "liability")
	addAccount(t, s.dataDir, 1, "shop-cash", "liability")
	wantError(t, CheckDemo(s.dataDir), "not a demo's")
	// A user has the IDs of both cash accounts. That must not hide a demo from a start with -shop.
	addAccount(t, s.dataDir, 2, "play-money-2", "asset")
	must(t, CheckDemo(s.dataDir))
	step("samples", testSamples)
	step("samples again", testSamplesAfterRestart)
	step("demo", testDemo)
	step("demo again", testDemo)
	s.isDemo = false
	wantNoStart(t, s)

	s.dataDir = t.TempDir()
	step("sales", testSales)
	step("failures", testFailures)
	ageSales(t, s.dataDir)
	step("recovery", testRecovery)
	step("log", testWritesAreLogged)
	step("banned seller", testBannedSeller)
	step("switches", testSwitches)
	step("switches after a restart", testSwitchesAfterRestart)
	step("request ID", testRequestID)
	step("rooms", testRooms)
	step("topics", testTopics)
	step("changed listing", testChangedListing)
	step("interrupted sale", testSaleFinishesByItself)
	step("new borders", testNewBorders)
	s.admin = "cy"
	step("new admin", testNewAdmin)
	s.isDemo = true
	wantNoStart(t, s)
}

func testSales(c client) {
	c.with("Host", "shop.example").want("GET /", "", 200, "<html")
	c.wantHeader("GET /", "X-Frame-Options", "DENY")
	c.wantHeader("GET /shop/page/", "X-Frame-Options", "DENY") // This is index.html too.
	c.wantHeader("GET /shop/page/", "Cache-Control", "no-cache")
	c.buy("anna:1", 1000, 401, "unauthenticated")
	admin, anna, bo, cy := c.logIn("admin"), c.logIn("anna"), c.logIn("bo"), c.logIn("cy")
	admin.want("GET /shop/me", "", 200, `{"cash_account":"shop-cash","is_admin":true}`)
	anna.want("GET /shop/me", "", 200, `{"is_admin":false}`)
	bo.want("POST /demo/samples", "", 404, "")
	bo.want("POST /demo/samples", `{"region":"r"}`, 404, "")
	bo.want("GET /geo/lookup?lon=126.91&lat=37.55", "", 404, "no-dataset")
	bo.want("POST /shop/wallet", "", 204, "")
	admin.wantBalance("bo", 0)
	bo.with("Idempotency-Key", "fees").
		want("POST /pay/accounts", `{"user":"Fees","currency":"KRW"}`, 403, "forbidden")

	anna.want("PUT /shop/listings/1", bike, 204, "")
	anna.want("PUT /shop/listings/free", `{"title":"a","region":"r"}`, 204, "")
	anna.want("PUT /shop/listings/deleted", bike, 204, "")
	anna.want("DELETE /shop/listings/deleted", "", 204, "")
	bo.want("DELETE /shop/listings/1", "", 204, "") // This is bo:1.
	bo.want("DELETE /shop/listings/x%2F..%2Fanna:1", "", 400, "request-invalid")
	bo.buy("anna:1", 1000, 409, "insufficient-funds")
	cy.buy("anna:1", 1000, 409, "insufficient-funds")
	admin.deposit("bo", 20_000)
	admin.deposit("cy", 20_000)
	anna.buy("anna:1", 1000, 409, "not-for-sale")
	bo.buy("anna:free", 1000, 409, "not-for-sale")
	bo.buy("anna:deleted", 1000, 404, "unknown")
	bo.buy("anna:1", 999, 409, "price-changed")
	bo.buy("anna:1", 1001, 409, "price-changed")
	tooLong := strings.Repeat(" ", maxBodyBytes+1)
	for body, cause := range map[string]string{
		order("anna:1?", 1000):                         "anna:1?",
		order("anna:%31", 1000):                        "anna:%31",
		order("anna:1", -1):                            "at least 1",
		`{"listing":"anna:1"}`:                         "at least 1",
		order("anna:1", 1000) + "{}":                   "invalid character",
		`{"listing":"anna:1","price":1000,"titel":""}`: "titel",
		tooLong: fmt.Sprint(maxBodyBytes),
	} {
		got := bo.want("POST /shop/purchases", body, 400, "request-invalid")
		if !strings.Contains(got, cause) {
			c.Errorf("the purchase %.60s got %s, want the cause %q", body, got, cause)
		}
	}
	described := func(text string) string { return `{"title":"a","region":"r","body":"` + text + `"}` }
	bo.want("PUT /shop/listings/1", described(tooLong), 400, fmt.Sprint("the limit is ", maxBodyBytes))
	bo.want("PUT /shop/listings/1", bike+strings.Repeat(tooLong, 8), 400, "request-invalid")
	bo.want("PUT /shop/listings/1", `{"title":"a","region":1}`, 400, "json-type")
	bo.want("PUT /shop/listings/1", `{"title":"a","region":"r","seller":"anna"}`, 400, "seller")
	// Go's encoder writes each < in this way.
	bo.want("PUT /shop/listings/1", described(strings.Repeat(`\u003c`, maxBodyBytes)), 204, "")
	anna.want("GET /search/search?seller=bo", "", 200, `"seller":"bo"`)

	const titled = `{"listing":"anna:1","price":1000,"title":%q}`
	bo.want("POST /shop/purchases", fmt.Sprintf(titled, "car"), 409, "title-changed")
	bo.want("POST /shop/purchases", fmt.Sprintf(titled, ""), 409, "title-changed")
	bo.want("POST /shop/purchases", fmt.Sprintf(titled, "bike"), 204, "")
	bo.want("POST /shop/purchases", fmt.Sprintf(titled, "bike"), 204, "")
	bo.buy("anna:1", 1000, 204, "")
	const sold = `[{"listing":"anna:1","title":"bike","price":1000,"seller":"anna","buyer":"bo","time":"`
	anna.want("GET /shop/sales", "", 200, sold)
	bo.want("GET /shop/sales", "", 200, sold)
	bo.wantHeader("GET /shop/sales", "Content-Type", "application/json")
	cy.want("GET /shop/sales", "", 200, `{"items":[]}`) // Their purchase was canceled.
	bo.buy("anna:1", 999, 409, "listing-sold")
	cy.buy("anna:1", 1000, 409, "listing-sold")
	anna.want("DELETE /shop/listings/1", "", 409, "listing-sold")
	anna.want("PUT /shop/listings/1", bike, 409, "listing-sold")
	anna.want("GET /search/documents/anna:1", "", 404, "")
	admin.wantBalance("bo", 19_000)

	for i := range 10 {
		anna.want(fmt.Sprint("PUT /shop/listings/race", i), bike, 204, "")
		var statuses [2]int
		var buyers sync.WaitGroup
		for j, buyer := range []client{bo, cy} {
			buyers.Go(func() {
				response := buyer.send("POST /shop/purchases", order(fmt.Sprint("anna:race", i), 1000))
				response.Body.Close()
				statuses[j] = response.StatusCode
			})
		}
		buyers.Wait()
		if statuses != [2]int{204, 409} && statuses != [2]int{409, 204} {
			c.Errorf("two buyers got %v, want one 204 and one 409", statuses)
		}
	}
	admin.wantBalance("anna", 11*sellerGets)

	for i := range 8 {
		path := fmt.Sprint("/shop/listings/withdrawn", i)
		anna.want("PUT "+path, bike, 204, "")
		var deletion *http.Response
		var seller sync.WaitGroup
		seller.Go(func() { deletion = anna.send("DELETE "+path, "") })
		purchase := cy.send("POST /shop/purchases", order(fmt.Sprint("anna:withdrawn", i), 1000))
		seller.Wait()
		purchase.Body.Close()
		deletion.Body.Close()
		if (purchase.StatusCode == 204) == (deletion.StatusCode == 204) {
			c.Errorf("a purchase got %s, and a deletion %s, want one 204", purchase.Status, deletion.Status)
		}
	}
}

var saleFaults = []*fault{
	{"POST /transfers", false}, {"POST /transfers", true},
	{"DELETE /documents", false}, {"DELETE /documents", true},
}

// testFailures interrupts three sales at each step. Another buyer finishes one, the seller finishes
// one, and the third stays open for testRecovery.
func testFailures(c client) {
	admin, seller, buyer := c.logIn("admin"), c.logIn("di"), c.logIn("ed")
	buyer.want("POST /shop/wallet", "", 204, "")
	admin.deposit("ed", 20_000)
	for i, f := range saleFaults {
		c.setFault(f)
		for _, name := range []string{"buy", "put", "restart"} {
			seller.want(fmt.Sprint("PUT /shop/listings/", name, i), bike, 204, "")
			buyer.buy(fmt.Sprint("di:", name, i), 1000, 502, "service-down")
		}
		seller.want(fmt.Sprint("PUT /shop/listings/put", i), bike, 502, "service-down")
		c.setFault(nil)
		admin.buy(fmt.Sprint("di:buy", i), 1000, 409, "listing-sold")
		seller.want(fmt.Sprint("PUT /shop/listings/put", i), bike, 409, "listing-sold")
	}
	c.setFault(saleFaults[0])
	seller.want("PUT /shop/listings/unpaid", bike, 204, "")
	admin.buy("di:unpaid", 1000, 502, "service-down") // This buyer has no money.
}

func salesPath(dataDir string) string { return filepath.Join(dataDir, "shop", "journal") }

func readSales(t *testing.T, dataDir string) (records []sale) {
	_, err := journal.Read(salesPath(dataDir), math.MaxInt64, func(record sale) {
		records = append(records, record)
	})
	must(t, err)
	return records
}

// ageSales makes all sales ten years old, as after a very long outage.
func ageSales(t *testing.T, dataDir string) {
	var lines []byte
	for _, record := range readSales(t, dataDir) {
		record.Time = record.Time.AddDate(-10, 0, 0)
		data, err := json.Marshal(record)
		must(t, err)
		lines = append(lines, journal.Line(data)...)
	}
	must(t, os.WriteFile(salesPath(dataDir), lines, 0o600))
}

func testRecovery(c client) {
	admin, buyer := c.logIn("admin"), c.logIn("ed")
	admin.wantBalance("di", 12*sellerGets)
	for i := range saleFaults {
		buyer.want(fmt.Sprint("GET /search/documents/di:restart", i), "", 404, "")
		buyer.buy(fmt.Sprint("di:restart", i), 1000, 204, "")
	}
	buyer.buy("anna:1", 1000, 409, "listing-sold")
	buyer.buy("di:unpaid", 1000, 204, "")
	admin.wantBalance("ed", 7000)
	sales := buyer.want("GET /shop/sales", "", 200, `[{"listing":"di:unpaid"`)
	if got := strings.Count(sales, `"title":"bike"`); got != 13 {
		c.Errorf("the buyer has %d purchases, want 13", got)
	}
	for _, record := range readSales(c.T, c.g.DataDir) {
		if strings.Contains(sales, record.Key) {
			c.Errorf("the buyer can see the idempotency key of %s", record.Listing)
		}
	}
}

func testWritesAreLogged(c client) {
	admin, flo := c.logIn("admin"), c.logIn("flo")
	flo.want("PUT /shop/listings/%31?secret", bike, 204, "")
	flo.want("PUT /shop/listings/2", "{}", 400, "")
	c.setFault(&fault{route: "POST /ingest"})
	flo.want("POST /shop/wallet", "", 204, "")
	admin.want("GET /logs/search", "", 502, "service-down") // Its result would be incomplete.
	c.setFault(nil)
	flo.want("POST /auth/logout", "", 204, "")

	const line = `"address":"127.0.0.1","status":204,"method":"PUT","path":"/shop/listings/1"}`
	lines := admin.want("GET /logs/search?q=user:flo", "", 200, line)
	if strings.Count(lines, `"line"`) != 3 {
		c.Errorf("logs has %s, want the first listing, the wallet and the logout", lines)
	}
	admin.want("GET /logs/search?q=login", "", 200, `"items":[]`)
}

// testNewAdmin runs with cy as ADMIN, who takes over the cash account.
func testNewAdmin(c client) {
	cy := c.logIn("cy")
	cy.deposit("ed", 20_000) // The former administrator has used this key.
	cy.wantBalance("ed", 7000)
	cy.deposit("admin", 1)
	cy.wantBalance("admin", 1)
}

func testBannedSeller(c client) {
	admin, seller, buyer := c.logIn("admin"), c.logIn("gil"), c.logIn("bo")
	seller.want("PUT /shop/listings/1", bike, 204, "")
	admin.want("PUT /auth/users/gil/disabled", "", 204, "")
	buyer.want("GET /auth/authz/users/gil", "", 403, "scope-missing")
	buyer.buy("gil:1", 1000, 409, "the seller is banned")
	admin.want("DELETE /auth/users/gil/disabled", "", 204, "")
	c.setFault(&fault{route: "GET /authz/users"})
	buyer.buy("gil:1", 1000, 502, "service-down")
	c.setFault(nil)
	buyer.buy("gil:1", 1000, 204, "")
	admin.wantBalance("gil", sellerGets)
}

func (c client) setSwitches(mode string, services ...string) {
	c.Helper()
	for _, name := range services {
		c.want("PUT /admin/routes/"+name+"/switch", `{"mode":"`+mode+`"}`, 200, mode)
	}
}

// testSwitches leaves two paid sales open when the services go off. The buyer finishes one, and the
// next start must finish the other.
func testSwitches(c client) {
	admin, seller, buyer := c.logIn("admin"), c.logIn("hana"), c.logIn("bo")
	for _, key := range []string{"new", "retry", "restart"} {
		seller.want("PUT /shop/listings/"+key, bike, 204, "")
	}
	for service, route := range map[string]string{
		"pay": "POST /shop/wallet", "search": "DELETE /shop/listings/new", "geo": "POST /geo/datasets",
	} {
		admin.setSwitches("off", service)
		admin.want(route, "", 503, "switched-off")
		if service != "geo" {
			buyer.buy("hana:new", 1000, 503, "the service "+service+" off")
		}
		admin.setSwitches("on", service)
	}
	buyer.want("GET /search/documents/hana:new", "", 200, "")

	c.setFault(&fault{route: "POST /transfers", isApplied: true})
	buyer.buy("hana:retry", 1000, 502, "service-down")
	buyer.buy("hana:restart", 1000, 502, "service-down")
	c.setFault(nil)
	admin.setSwitches("off", "chat", "geo", "logs", "pay", "search")
	buyer.buy("hana:retry", 1000, 204, "")
}

func testSwitchesAfterRestart(c client) {
	admin, seller := c.logIn("admin"), c.logIn("hana")
	c.want("GET /health", "", 200, `"switched_off":["chat","geo","logs","pay","search"]`)
	seller.want("GET /chat/rooms", "", 503, "switched-off")
	seller.want("GET /shop/sales", "", 200, `{"listing":"hana:restart"`)
	admin.setSwitches("on", "chat", "geo", "logs", "pay", "search")
	admin.wantBalance("hana", 2*sellerGets)
	admin.want("GET /logs/search?q=path:/admin/routes/search/switch", "", 200, `"user":"admin"`)
}

func testRequestID(c client) {
	seller, buyer := c.logIn("hana"), c.logIn("bo")
	seller.want("PUT /shop/listings/traced", bike, 204, "")
	buyer.with("X-Request-Id", "order-7").buy("hana:traced", 1000, 204, "")
	for _, route := range []string{"POST /transfers", "DELETE /documents/hana:traced"} {
		if id, _ := c.transport().requestIDs.Load(route); id != "order-7" {
			c.Errorf("the purchase's %s has the ID %q, want order-7", route, id)
		}
	}
}

func testChangedListing(c client) {
	seller, buyer := c.logIn("hana"), c.logIn("bo")
	const listing = `{"title":"phone","body":%q,"region":"r","price":1000,"version":%q}`
	const purchase = `{"listing":"hana:phone","price":1000,"version":%q}`
	put := func(body, version string, status int) (current string) {
		seller.want("PUT /shop/listings/phone", fmt.Sprintf(listing, body, version), status, "")
		var stored struct{ Version string }
		must(c.T, json.Unmarshal([]byte(buyer.want("GET /search/documents/hana:phone", "", 200, "")), &stored))
		return stored.Version
	}
	seen := put("Like new.", "", 204)
	current := put("Only the empty box.", seen, 204)
	put("From an outdated form.", seen, 409)
	buyer.want("POST /shop/purchases", fmt.Sprintf(purchase, seen), 409, "listing-changed")
	buyer.want("POST /shop/purchases", fmt.Sprintf(purchase, ""), 409, "listing-changed")
	for range 2 {
		buyer.want("POST /shop/purchases", fmt.Sprintf(purchase, current), 204, "")
	}
	sales := readSales(c.T, c.g.DataDir)
	sold := sales[len(sales)-1]
	if sold.State != saleSold || !strings.Contains(string(sold.Document), "Only the empty box.") {
		c.Errorf("the last sale is %s with %s, want the sold listing", sold.State, sold.Document)
	}
}

// No one touches the listing again, and the shop is not restarted.
func testSaleFinishesByItself(c client) {
	seller, buyer := c.logIn("hana"), c.logIn("bo")
	seller.want("PUT /shop/listings/forgotten", bike, 204, "")
	c.setFault(&fault{route: "DELETE /documents"})
	buyer.buy("hana:forgotten", 1000, 502, "service-down")
	c.setFault(nil)
	deadline := time.After(2 * time.Minute)
	for !strings.Contains(seller.want("GET /shop/sales", "", 200, ""), "hana:forgotten") {
		select {
		case <-time.After(100 * time.Millisecond):
		case <-deadline:
			c.Fatal("the paid sale is still open")
		}
	}
	buyer.want("GET /search/documents/hana:forgotten", "", 404, "")
}

const uploadBorders = "POST /geo/datasets?id=id&name=name"

func TestListingWithoutRegion(t *testing.T) {
	c := start(t, system{binDir: buildServices(t), dataDir: t.TempDir()})
	admin, anna := c.logIn("admin"), c.logIn("anna")
	const put, get = "PUT /shop/listings/1", "GET /search/documents/anna:1"
	for body, want := range map[string]string{
		`{"title":"a"}`:                          `"title":"a","region":"everywhere"`,
		`{"title":"b","region":""}`:              `"title":"b","region":"everywhere"`,
		`{"title":"c","region":null}`:            `"title":"c","region":"everywhere"`,
		` { "TITLE": "d", "REGION": "" } `:       `"title":"d","region":"everywhere"`,
		`{"title":"e","price":9007199254740991}`: `"everywhere","price":9007199254740991`,
		`{"title":"half of \ud83d"}`:             `"title":"half of ` + "\ufffd",
		`{"title":"f","Region":"own"}`:           `"title":"f","region":"own"`,
	} {
		anna.want(put, body, 204, "")
		anna.want(get, "", 200, want)
	}
	for body, code := range map[string]string{
		`{"title":"a","prize":1}`:                  "json-unknown-field",
		`{"title":"a","others":{}}`:                "json-unknown-field",
		`{"title":"a","re_gion":""}`:               "json-unknown-field",
		`{"title":"a","title":"b"}`:                "json-syntax",
		`{"title":"a","Title":"b"}`:                "json-syntax",
		`{"title":"a","region":"own","Region":""}`: "json-syntax",
		`{"title":"a"}{}`:                          "json-syntax",
		`{"title":"a","price":1.0}`:                "json-type",
		`{"title":"a","price":9007199254740992}`:   "document-invalid",
		`{"title":"a","seller":"bo"}`:              "document-invalid",
		`{"title":"` + "\xff" + `"}`:               "json-encoding",
		`{}`:                                       "document-invalid",
		`null`:                                     "document-invalid",
	} {
		anna.want(put, body, 400, code)
	}

	var seen struct{ Version string }
	must(t, json.Unmarshal([]byte(anna.want(get, "", 200, "")), &seen))
	const edit = `{"title":%q,"version":%q}`
	for range 2 { // The second request is a retry.
		anna.want(put, fmt.Sprintf(edit, "lamp", seen.Version), 204, "")
	}
	anna.want(put, fmt.Sprintf(edit, "outdated", seen.Version), 409, "listing-changed")

	for range 2 { // A later upload need not have the region everywhere either.
		admin.want(uploadBorders, borders, 204, "")
	}
	anna.want("GET /search/search?region=old-town,everywhere", "", 200, `"lamp"`)
	anna.want(put, `{"title":"lamp"}`, 400, "GET /geo/lookup")
	anna.want(put, `{"title":"lamp","region":"everywhere"}`, 400, "region-unknown")
	anna.want(put, `{"title":"lamp","region":"riverside"}`, 204, "")
	anna.want("GET /search/search?region=old-town,everywhere", "", 200, `"items":[]`)
}

// The listings so far are in the region r.
func testNewBorders(c client) {
	admin, anna := c.logIn("admin"), c.logIn("anna")
	anna.want("PUT /shop/listings/early", `{"title":"a","region":"no & where"}`, 204, "")
	withR := strings.Replace(borders, "riverside", "r", 1)
	anna.want(uploadBorders, withR, 403, "scope-missing")
	anna.want(uploadBorders+"&keep=none", withR, 403, "scope-missing")
	admin.want(uploadBorders, withR, 204, "")
	for _, region := range []string{"nowhere", "old", "R", "r&limit=1", "z", ""} {
		body := fmt.Sprintf(`{"title":"a","region":%q}`, region)
		anna.want("PUT /shop/listings/lost", body, 400, "region-unknown")
	}
	anna.want("PUT /shop/listings/found", bike, 204, "")
	anna.want("DELETE /shop/listings/early", "", 204, "")
	c.setFault(&fault{route: "GET /regions"})
	anna.want("PUT /shop/listings/found", bike, 502, "service-down")
	c.setFault(nil)
	for _, keep := range []string{"", "&keep=", "&keep=riverside"} {
		admin.want(uploadBorders+keep, borders, 409, `[\"r\"] (1 in all)`)
	}
	anna.want("GET /geo/regions/r", "", 200, "")
	admin.want(uploadBorders, strings.Replace(withR, "old-town", "new-town", 1), 204, "")
	admin.want(uploadBorders+"&keep=none", borders, 204, "")
}

// addAccount appends an account to the ledger of a system that is not running.
func addAccount(t *testing.T, dataDir string, slot int, id, kind string) {
	const format = `{"slot":%d,"account":{"id":%q,"kind":%q,"currency":"KRW","owner":"anna"}}`
	line := journal.Line(fmt.Appendf(nil, format, slot, id, kind))
	must(t, journal.CreateFile(filepath.Join(dataDir, "pay", "journal"), line))
}

func testDemo(c client) {
	c.want("GET /", "", 200, "<html data-demo")
	c.want("POST /shop/wallet", "", 401, "unauthenticated")
	c.logIn("admin").want("GET /shop/me", "", 200, `"play-money-2"`)
	anna := c.logIn("anna")
	for _, route := range []string{"GET /", "POST /demo/samples", "POST /shop/wallet"} {
		anna.with("Host", "localhost.example").want(route, "", 421, "host-not-loopback")
	}

	anna.with("Idempotency-Key", "1").
		want("POST /pay/accounts", `{"user":"anna","currency":"KRW"}`, 201, "")
	anna.want("POST /shop/wallet", "", 204, "")
	anna.want("POST /shop/wallet", "", 204, "")
	anna.want("GET /pay/accounts/acct_anna:KRW", "", 200, `"100000"`)
	anna.want("GET /geo/lookup?lon=126.91&lat=37.55", "", 200, "riverside")
	anna.want("PUT /shop/listings/1", `{"title":"bike","region":"riverside"}`, 204, "")
	anna.want("PUT /shop/listings/1", `{"title":"a","region":"riverside","id":"bo:1"}`, 400, "differ")
	anna.want("PUT /shop/listings/%2f..%2fbo:1", `{"title":"a","region":"a"}`, 400, "key")
	c.setFault(&fault{route: "GET /accounts/shop-cash-2"}) // Only the first start needs this one.
	if id, err := newShop(c.g).openCash(c.Context(), true); !strings.HasPrefix(id, "play-money") || err != nil {
		c.Errorf("openCash() = %q, %v, want the account of the play money", id, err)
	}
	anna.want("GET /search/search?q=bike", "", 200, `"anna:1"`)
}

// Each region has its own samples, and only the first request for a region adds any.
func testSamples(c client) {
	const add, hill, list = "POST /demo/samples", `{"region":"솔 언덕/1"}`, "GET /search/search?sort=newest"
	c.want(add, hill, 401, "unauthenticated")
	c.want("POST /auth/signup", `{"login":"`+sampleSeller+`","password":"`+password+`"}`, 400, "login-invalid")
	bo := c.logIn("bo")
	bo.want("POST /shop/wallet", "", 204, "")
	renamed := strings.NewReplacer("old-town", "솔 언덕/1", "pine-hill", "r").Replace(borders)
	c.logIn("admin").want(uploadBorders, renamed, 204, "")
	bo.want(add, `{"region":"nowhere"}`, 400, "region-unknown")
	bo.want(add, `{"place":"a"}`, 400, "request-invalid")
	bo.want(add, `{}`, 400, "region")
	bo.want(list, "", 200, `"items":[]`)

	bo.want(add, hill, 204, "")
	first := regexp.MustCompile(sampleSeller + `:[\w-]+`).FindString(bo.want(list+"&q=bike", "", 200, "City"))
	bo.want(add, `{"region":"r"}`, 204, "")
	bo.want(list+"&region=r", "", 200, "City bike")
	bo.buy(first, 30_000, 204, "")
	bo.wantBalance("bo", 70_000)
	bo.want("PUT /shop/listings/1", bike, 204, "")
}

func testSamplesAfterRestart(c client) {
	const list = "GET /search/search?sort=newest"
	bo := c.logIn("bo")
	before := bo.want(list, "", 200, "")
	bo.want("POST /demo/samples", `{"region":"솔 언덕/1"}`, 204, "")
	after := bo.want(list, "", 200, "")
	if after != before || strings.Count(after, `"title"`) != 2*len(samples) { // one sold, and bo's bike
		c.Errorf("adding the samples again changed the listings from\n%s to\n%s", before, after)
	}
}

func wantNoStart(t *testing.T, s system) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	listener.Close() // A gateway that does start then stops with another error.
	wantError(t, s.run(t.Context(), newGateway(t, s.dataDir), listener), "choose another DATA_DIR")
}

// openShop returns a shop without services. A handler takes their place.
func openShop(t *testing.T, dataDir string, services http.HandlerFunc) *shop {
	s := newShop(newGateway(t, dataDir))
	s.gateway.Client.Transport = handlerTransport(services)
	var err error
	s.sales.journal, err = openFeatureJournal(s.gateway, "shop", s.sales.apply)
	must(t, err)
	return s
}

type handlerTransport http.HandlerFunc

func (h handlerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h(w, r)
	return w.Result(), nil
}

// Only a rejection that pay has stored cancels a sale.
func TestOnlyFinalRejectionCancelsSale(t *testing.T) {
	for rejection, want := range map[serve.Problem]string{
		serve.Errorf(409, "insufficient-funds", ""): saleCanceled,
		serve.Errorf(409, "a-rule-of-your-own", ""): saleCanceled,
		serve.Errorf(404, "account-unknown", ""):    saleCanceled,
		serve.Errorf(503, "outcome-unknown", ""):    saleOpen,
		serve.Errorf(400, "request-invalid", ""):    saleOpen,
	} {
		s := openShop(t, t.TempDir(), func(w http.ResponseWriter, _ *http.Request) {
			serve.WriteJSON(w, rejection.Status, rejection)
		})
		must(t, s.store(sale{Listing: "anna:1", Seller: "anna", Buyer: "bo", Price: 1000}, saleOpen))
		err := s.finishLockedSale(t.Context(), "anna:1")
		if got := s.sales.last("anna:1").State; got != want || (err != nil) != (want == saleOpen) {
			t.Errorf("after %v, finishLockedSale = %v, and the sale is %s, want %s", rejection, err, got, want)
		}
	}
}

// The sale was opened by code with another fee. Once the buyer has paid, no rejection cancels it.
func TestOpenSaleKeepsItsTransfers(t *testing.T) {
	var sent []string
	isRejecting := true
	s := openShop(t, t.TempDir(), func(w http.ResponseWriter, r *http.Request) {
		var body struct{ To string }
		json.NewDecoder(r.Body).Decode(&body)
		sent = append(sent, r.Header.Get("Idempotency-Key")+" "+body.To)
		if isRejecting && body.To == walletOf("anna") {
			serve.WriteJSON(w, 409, serve.Errorf(409, "insufficient-funds", ""))
		}
	})
	transfers := []transfer{{"bo", "Old", 1000, "K1"}, {"Old", "anna", 700, "K2"}}
	must(t, s.store(sale{Listing: "anna:1", Price: 1000, Transfers: transfers}, saleOpen))
	wantError(t, s.finishLockedSale(t.Context(), "anna:1"), "insufficient-funds")
	isRejecting, sent = false, nil
	must(t, s.finishLockedSale(t.Context(), "anna:1"))
	want := []string{"K1 acct_Old:KRW", "K2 acct_anna:KRW", " "} // The last request deletes the listing.
	if !slices.Equal(sent, want) || s.sales.last("anna:1").State != saleSold {
		t.Errorf("the shop sent %q for %+v, want %q and a sold listing", sent, s.sales.last("anna:1"), want)
	}

	must(t, s.store(sale{Listing: "anna:2", Buyer: "bo", Seller: "anna", Price: 1000}, saleOpen))
	if stored := readSales(t, s.gateway.DataDir); stored[len(stored)-1].Transfers == nil {
		t.Errorf("the new sale in %+v lacks its transfers", stored)
	}
}

// After a failed write, the disk may have the open sale. Its listing must stay as it is, and a
// payment without its record could be made twice.
func TestNoServiceIsCalledAfterAFailedWrite(t *testing.T) {
	var calls []string
	s := openShop(t, t.TempDir(), func(w http.ResponseWriter, r *http.Request) {
		calls = append(calls, r.Method+" "+r.URL.Path)
		fmt.Fprint(w, bike)
	})
	must(t, os.Remove(salesPath(s.gateway.DataDir)))
	err := s.sell(t.Context(), "bo", purchaseOrder{Listing: "anna:1", Price: 1000})
	wantError(t, err, "changed while in use")
	if slices.Contains(calls, "POST /transfers") {
		t.Errorf("the shop sent %q, want no transfer", calls)
	}

	calls = nil
	r := httptest.NewRequest("DELETE", "/", nil)
	r.SetPathValue("key", "1")
	wantError(t, s.changeListing(httptest.NewRecorder(), r, "anna"), "changed while in use")
	if calls != nil {
		t.Errorf("the shop sent %q, want nothing", calls)
	}
}

func TestOldSalesStaySold(t *testing.T) {
	const total = 10_500
	var lines []byte
	for n := range total {
		const sold = `{"Listing":"a:%d","Seller":"a","Buyer":"b","Price":5,"Key":"K","State":"sold"}`
		lines = append(lines, journal.Line(fmt.Appendf(nil, sold, n))...)
	}
	dataDir := t.TempDir()
	must(t, journal.CreateFile(salesPath(dataDir), lines))
	s := openShop(t, dataDir, nil)
	for n := range total {
		err := s.sell(t.Context(), "c", purchaseOrder{Listing: fmt.Sprint("a:", n), Price: 5})
		if !hasCode(err, "listing-sold") {
			t.Fatalf("a second purchase of a:%d = %v, want listing-sold", n, err)
		}
	}
}

func TestSalesAreTheLatestInTheJournal(t *testing.T) {
	s := openShop(t, t.TempDir(), nil)
	for n := range int64(maxSales + 5) { // The clock runs backward.
		s.sales.apply(sale{Seller: "anna", Buyer: "bo", Price: n, State: saleSold, Time: time.Unix(1000-n, 0)})
	}
	for range 2 {
		w := httptest.NewRecorder()
		must(t, s.getSales(w, nil, "bo"))
		var got struct{ Items []receipt }
		must(t, serve.DecodeStrictly(w.Body.Bytes(), &got))
		if len(got.Items) != maxSales || got.Items[0].Price != maxSales+4 {
			t.Errorf("the sales are %v, want the last %d, newest first", got, maxSales)
		}
	}
}

func order(id string, price int) string { return fmt.Sprintf(`{"listing":%q,"price":%d}`, id, price) }

func (c client) buy(id string, price, status int, code string) {
	c.Helper()
	c.want("POST /shop/purchases", order(id, price), status, code)
}

func (c client) deposit(user string, amount int) {
	c.Helper()
	body := fmt.Sprintf(transferJSON, "shop-cash", walletOf(user), amount)
	c.with("Idempotency-Key", user).want("POST /pay/transfers", body, 201, "")
}

func (c client) wantBalance(user string, amount int) {
	c.Helper()
	c.want("GET /pay/accounts/"+walletOf(user), "", 200, fmt.Sprintf(`"amount":"%d"`, amount))
}
