package main

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"
)

// TestSystem calls the functions in this file that take a client.

const (
	bike       = `{"title":"bike","region":"r","price":1000}`
	sellerGets = 1000 // for each bike
)

func testSales(c client) {
	c.with("Host", "shop.example").want("GET /", "", 200, "<html")
	c.wantHeader("GET /", "X-Frame-Options", "DENY")
	c.buy("anna:1", 1000, 401, "unauthenticated")
	admin, anna, bo, cy := c.logIn("admin"), c.logIn("anna"), c.logIn("bo"), c.logIn("cy")
	bo.want("POST /demo/samples", "", 404, "")
	bo.want("POST /demo/samples", `{"region":"r"}`, 404, "")
	bo.want("GET /geo/lookup?lon=126.91&lat=37.55", "", 404, "no-dataset")
	bo.want("POST /shop/wallet", "", 204, "")
	admin.wantBalance("bo", 0)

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
		order("anna:1", 1000) + "{}":                   "JSON",
		`{"listing":"anna:1","price":1000,"titel":""}`: "titel",
		tooLong: fmt.Sprint(maxBodyBytes),
	} {
		got := bo.want("POST /shop/purchases", body, 400, "request-invalid")
		if !strings.Contains(got, cause) {
			c.Errorf("the purchase %.60s got %s, want the cause %q", body, got, cause)
		}
	}
	bo.want("PUT /shop/listings/1", tooLong, 400, fmt.Sprint(maxBodyBytes))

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

// readSales returns the records of the shop's journal, and the journal's path.
func readSales(t *testing.T) (records []sale, path string) {
	path = filepath.Join(defaultDir, "shop", "journal")
	content, err := os.ReadFile(path)
	must(t, err)
	for line := range strings.Lines(string(content)) {
		_, data, _ := strings.Cut(line, " ")
		var record sale
		must(t, json.Unmarshal([]byte(data), &record))
		records = append(records, record)
	}
	return records, path
}

// ageSales makes all sales ten years old, as after a very long outage.
func ageSales(t *testing.T) {
	records, path := readSales(t)
	var lines []byte
	for _, record := range records {
		record.Time = record.Time.AddDate(-10, 0, 0)
		data, err := json.Marshal(record)
		must(t, err)
		lines = append(lines, journalLine(data)...)
	}
	must(t, os.WriteFile(path, lines, 0o600))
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
	records, _ := readSales(c.T)
	for _, record := range records {
		if strings.Contains(sales, record.Key) {
			c.Errorf("the buyer can see the idempotency key of %s", record.Listing)
		}
	}
}

func testLimits(c client) {
	admin, flo := c.logIn("admin"), c.logIn("flo")
	c.g.mu.Lock()
	c.g.windowEnd = time.Now().Add(time.Hour) // in case the machine is slow
	c.g.mu.Unlock()

	flo.want("PUT /shop/listings/%31?secret", bike, 204, "")
	flo.want("PUT /shop/listings/2", "{}", 400, "")
	c.setFault(&fault{route: "POST /ingest"})
	for range maxWrites - 2 {
		flo.want("POST /shop/wallet", "", 204, "")
		admin.want("POST /shop/wallet", "", 204, "")
		admin.want("POST /shop/wallet", "", 204, "")
	}
	c.setFault(nil)
	flo.want("POST /chat/rooms", `{"kind":"group"}`, 429, "throttled")
	flo.want("GET /chat/rooms", "", 200, "")
	c.setFault(&fault{route: "POST /logout"})
	flo.want("POST /auth/logout", "", 502, "")
	c.setFault(nil)
	flo.with("Cookie", strings.Repeat("a", maxHeaderBytes/2)).want("GET /chat/rooms", "", 200, "")
	flo.with("Cookie", strings.Repeat("a", maxHeaderBytes+10_000)).want("GET /chat/rooms", "", 431, "")
	flo.want("POST /auth/logout", "", 204, "")
	testRefreshLimit(c)

	const line = `"address":"127.0.0.1","status":204,"method":"PUT","path":"/shop/listings/1"}`
	lines := admin.want("GET /logs/search?q=user:flo", "", 200, line)
	if strings.Count(lines, `"line"`) != 2 {
		c.Errorf("logs has %s, want the first listing and the logout", lines)
	}
	admin.want("GET /logs/search?q=login", "", 200, `"items":[]`)
}

// testNewAdmin runs with cy as ADMIN, who takes over the cash account.
func testNewAdmin(c client) {
	cy := c.logIn("cy")
	cy.deposit("ed", 1)
	cy.wantBalance("ed", 7001)
}

func testRefreshLimit(c client) {
	var tokens struct {
		Refresh string `json:"refresh_token"`
	}
	refresh := func(times, want int) {
		c.Helper()
		for range times {
			form := url.Values{"grant_type": {"refresh_token"}, "refresh_token": {tokens.Refresh}}
			response, err := http.PostForm(c.url+"/auth/oauth2/token", form)
			must(c.T, err)
			must(c.T, json.NewDecoder(response.Body).Decode(&tokens))
			response.Body.Close()
			if response.StatusCode != want {
				c.Fatalf("a refresh = %d, want %d", response.StatusCode, want)
			}
		}
	}
	logIn := func(user string) {
		credentials := fmt.Sprintf(`{"login":%q,"password":%q}`, user, password)
		must(c.T, json.Unmarshal([]byte(c.want("POST /auth/login", credentials, 200, "")), &tokens))
	}
	journalBytes := func() int {
		content, err := os.ReadFile(filepath.Join(defaultDir, "auth", "journal"))
		must(c.T, err)
		return len(content)
	}
	refresh(maxWrites+1, 400)
	logIn("flo")
	refresh(maxWrites, 200)
	refresh(1, 429)
	before := journalBytes()
	refresh(3, 429)
	if after := journalBytes(); after != before {
		c.Errorf("auth's journal grew from %d to %d bytes, want no change", before, after)
	}

	throttledTokens := tokens
	logIn("anna") // a neighbor with the same address
	refresh(1, 200)
	c.g.mu.Lock()
	c.g.windowEnd = time.Time{}
	c.g.mu.Unlock()
	tokens = throttledTokens
	refresh(2, 200)
}

// takeAccountIDs must neither stop the demo, nor hide it from a later start with -shop.
func takeAccountIDs(c client) {
	anna := c.logIn("anna")
	for _, id := range []string{"play-money", "shop-cash"} {
		anna.with("Idempotency-Key", id).
			want("POST /pay/accounts", `{"id":"`+id+`","currency":"KRW"}`, 201, "")
	}
	anna.with("Idempotency-Key", "fees").
		want("POST /pay/accounts", `{"user":"Fees","currency":"KRW"}`, 403, "forbidden")
}

func testDemo(c client) {
	c.want("GET /", "", 200, "<html data-demo")
	c.want("POST /shop/wallet", "", 401, "unauthenticated")
	anna := c.logIn("anna")
	for _, name := range []string{"Host", "Forwarded", "X-Forwarded-For", "X-Real-IP", "Via"} {
		for _, route := range []string{"GET /", "POST /demo/samples", "POST /shop/wallet"} {
			anna.with(name, "shop.example").want(route, "", 421, "host-not-loopback")
		}
	}

	anna.with("Idempotency-Key", "1").
		want("POST /pay/accounts", `{"user":"anna","currency":"KRW"}`, 201, "")
	anna.want("POST /shop/wallet", "", 204, "")
	anna.want("POST /shop/wallet", "", 204, "")
	anna.want("GET /pay/accounts/acct_anna:KRW", "", 200, `"100000"`)
	anna.want("GET /geo/lookup?lon=126.91&lat=37.55", "", 200, "riverside")
	anna.want("PUT /shop/listings/1", `{"title":"bike","region":"riverside"}`, 204, "")
	anna.want("PUT /shop/listings/1", `{"title":"a","region":"a","id":"bo:1"}`, 400, "differ")
	anna.want("PUT /shop/listings/%2f..%2fbo:1", `{"title":"a","region":"a"}`, 400, "key")
	c.setFault(&fault{route: "GET /accounts/shop-cash-2"}) // Only the first start needs this one.
	if id, err := (&shop{gateway: c.g}).openCash(); !strings.HasPrefix(id, "play-money") || err != nil {
		c.Errorf("openCash() = %q, %v, want the account of the play money", id, err)
	}
	anna.want("GET /search/search?q=bike", "", 200, `"anna:1"`)

	for range maxWrites { // The demo neither limits nor logs writes.
		anna.want("POST /shop/wallet", "", 204, "")
	}
	c.logIn("admin").want("GET /logs/search", "", 200, `"items":[]`)
}

// Each region has its own samples, and only the first request for a region adds any.
func testSamples(c client) {
	const add, hill, list = "POST /demo/samples", `{"region":"솔 언덕/1"}`, "GET /search/search?sort=newest"
	c.want(add, hill, 401, "unauthenticated")
	c.want("POST /auth/signup", `{"login":"`+sampleSeller+`","password":"`+password+`"}`, 400, "login-invalid")
	bo := c.logIn("bo")
	bo.want("POST /shop/wallet", "", 204, "")
	bo.want(add, `{"place":"a"}`, 400, "request-invalid")
	bo.want(add, `{}`, 400, "region")
	bo.want(list, "", 200, `"items":[]`)

	bo.want(add, hill, 204, "")
	first := regexp.MustCompile(sampleSeller + `:[\w-]+`).FindString(bo.want(list, "", 200, "City bike"))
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

func wantNoStart(t *testing.T, binDir string, flags mode) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	listener.Close() // A gateway that does start then stops with another error.
	g := newTestGateway(t)
	g.mode = flags
	if err := g.serve(listener, binDir); !strings.Contains(err.Error(), "choose another DATA_DIR") {
		t.Errorf("serve(%+v) = %v, want it to reject the data", flags, err)
	}
}

// Only a rejection that pay has stored cancels a sale. The other codes come from the full pay.
func TestOnlyFinalRejectionCancelsSale(t *testing.T) {
	for rejection, want := range map[problem]string{
		{409, "insufficient-funds", ""}:        saleCanceled,
		{409, "a-rule-of-your-own", ""}:        saleCanceled,
		{404, "account-unknown", ""}:           saleCanceled,
		{409, "idempotency-key-in-flight", ""}: saleOpen,
		{404, "user-unknown", ""}:              saleOpen,
		{404, "not-found", ""}:                 saleOpen,
	} {
		pay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(rejection.Status)
			json.NewEncoder(w).Encode(rejection)
		}))
		defer pay.Close()
		s := &shop{gateway: newTestGateway(t), journal: filepath.Join(t.TempDir(), "journal")}
		s.addrs["pay"] = pay.Listener.Addr().String()
		must(t, s.load())
		s.store(sale{Listing: "anna:1", Seller: "anna", Buyer: "bo", Price: 1000, Key: "k"}, saleOpen)
		err := s.finishSale("anna:1")
		if got := s.sales["anna:1"].State; got != want || hasCode(err, "service-down") != (want == saleOpen) {
			t.Errorf("after %v, finishSale = %v, and the sale is %s, want %s", rejection, err, got, want)
		}
	}
}

func TestShopJournal(t *testing.T) {
	const sold = `{"Listing":"a:1","Seller":"a","Buyer":"b","Price":5,"Key":"K","State":"sold"}`
	good := string(journalLine([]byte(sold)))
	for content, wantOK := range map[string]bool{
		good:             true,
		good + good[:20]: true,
		strings.Replace(good, `:5`, `:6`, 1) + good:   false,
		string(journalLine([]byte(`{"Newer":true}`))): false,
	} {
		s := &shop{journal: filepath.Join(t.TempDir(), "journal")}
		must(t, os.WriteFile(s.journal, []byte(content), 0o600))
		err := s.load()
		if (err == nil) != wantOK {
			t.Errorf("load(%q) = %v, want success to be %v", content, err, wantOK)
		}
		if err != nil {
			continue
		}
		s.store(sale{Listing: "a:2"}, saleOpen)
		must(t, s.load())
		if s.sales["a:1"].State != saleSold || s.sales["a:2"].State != saleOpen {
			t.Errorf("after %q, the sales are %v, want a sold and an open one", content, s.sales)
		}
	}
}

// A payment without its record could be made twice. The process ends, so this test starts another.
func TestFailedWriteEndsTheShop(t *testing.T) {
	if dir := os.Getenv("JOURNAL_IS_DIR"); dir != "" {
		s := &shop{journal: filepath.Join(dir, "journal")}
		must(t, s.load())
		s.journal = dir
		s.store(sale{Listing: "a:1"}, saleOpen)
		return
	}
	child := exec.Command(os.Args[0], "-test.run=^TestFailedWriteEndsTheShop$")
	child.Env = append(os.Environ(), "JOURNAL_IS_DIR="+t.TempDir())
	output, err := child.CombinedOutput()
	if err == nil || !strings.Contains(string(output), "check the disk") {
		t.Errorf("the process printed %s and ended with %v, want it to stop at the write", output, err)
	}
}

func TestOldSalesStaySold(t *testing.T) {
	const total = 10_500
	var lines []byte
	for n := range total {
		const sold = `{"Listing":"a:%d","Seller":"a","Buyer":"b","Price":5,"Key":"K","State":"sold"}`
		lines = append(lines, journalLine(fmt.Appendf(nil, sold, n))...)
	}
	s := &shop{gateway: newTestGateway(t), journal: filepath.Join(t.TempDir(), "journal")}
	must(t, os.WriteFile(s.journal, lines, 0o600))
	must(t, s.load())
	for n := range total {
		if err := s.sell(fmt.Sprint("a:", n), "c", 5, nil); !hasCode(err, "listing-sold") {
			t.Fatalf("a second purchase of a:%d = %v, want listing-sold", n, err)
		}
	}
}

func TestSalesAreTheLatestInTheJournal(t *testing.T) {
	s := &shop{journal: filepath.Join(t.TempDir(), "journal")}
	must(t, s.load())
	for n := range int64(maxSales + 5) { // The clock runs backward.
		s.apply(sale{Seller: "anna", Buyer: "bo", Price: n, State: saleSold, Time: time.Unix(1000-n, 0)})
	}
	for range 2 {
		w := httptest.NewRecorder()
		must(t, s.getSales(w, nil, "bo"))
		var got struct{ Items []receipt }
		must(t, decodeStrictly(w.Body.Bytes(), &got))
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
