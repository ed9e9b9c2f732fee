package main

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dongne/internal/serve"
	"dongne/internal/serve/servetest"

	"github.com/google/go-cmp/cmp"
)

// programs has those of the other services, each built once for all tests.
var programs struct {
	sync.Mutex
	folder string
}

func TestMain(m *testing.M) {
	var err error
	if programs.folder, err = os.MkdirTemp("", "market-test-"); err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(programs.folder)
	m.Run()
}

// program returns that of another service. In a tree that does not have the service, the test is skipped.
func program(t *testing.T, name string) string {
	t.Helper()
	if _, err := os.Stat("../../" + name); err != nil {
		t.Skip("there is no " + name)
	}
	programs.Lock()
	defer programs.Unlock()
	path := filepath.Join(programs.folder, name)
	if _, err := os.Stat(path); err != nil {
		if err := os.Rename(servetest.Program(t, "../../"+name), path); err != nil {
			t.Fatal(err)
		}
	}
	return path
}

// A town is chat, geo, pay and search, the real ones, behind one address as behind a gateway, and a market that can be killed.
type town struct {
	t      *testing.T
	others string // their address
	dir    string // of the market
	market *httptest.Server
	kill   func() // as kill -9: nothing more is written or sent
	dead   atomic.Bool

	mu sync.Mutex
	// meet is told of every request to another service. It may answer in the service's place, or let it answer before.
	meet func(w http.ResponseWriter, r *http.Request, service http.Handler) // guarded by mu
}

const neighbourhood = `{"type":"Feature","properties":{"id":"a","name":"역삼동"},"geometry":{"type":"Polygon","coordinates":[[[127,37],[127.1,37],[127.1,37.1],[127,37.1],[127,37]]]}}`

func newTown(t *testing.T) *town {
	t.Helper()
	town := &town{t: t, dir: t.TempDir(), meet: func(w http.ResponseWriter, r *http.Request, service http.Handler) { service.ServeHTTP(w, r) }}
	mux := http.NewServeMux()
	for _, name := range []string{"chat", "geo", "pay", "search"} {
		p := &servetest.Process{Binary: program(t, name), Env: []string{"DATA_DIR=" + t.TempDir(), "SENDS_PER_SECOND=1000"}}
		p.Start(t)
		servetest.AwaitReady(t, p.URL())
		handler := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: p.Addr})
		handler.ErrorLog = log.New(io.Discard, "", 0) // of requests whose market was killed
		mux.HandleFunc("/"+name+"/", func(w http.ResponseWriter, r *http.Request) {
			town.mu.Lock()
			meet := town.meet
			town.mu.Unlock()
			meet(w, r, http.StripPrefix("/"+name, handler))
		})
	}
	server := httptest.NewServer(mux)
	town.others = server.URL
	t.Cleanup(func() {
		town.kill()
		town.market.Close()
		server.Close()
	})
	town.start()
	town.ask("admin", "POST", town.others+"/geo/datasets?activate=true", neighbourhood, nil)
	town.ask("admin", "POST", town.others+"/pay/accounts", `{"id":"cash","currency":"KRW","kind":"asset"}`, nil)
	for _, who := range []string{"minji", "junho"} {
		town.ask(who, "POST", town.others+"/pay/accounts", `{"user":"`+who+`","currency":"KRW"}`, nil)
		town.ask("admin", "POST", town.others+"/pay/transfers", `{"from":"cash","to_user":"`+who+`","amount":{"amount":100000,"currency":"KRW"}}`, nil)
	}
	town.until("a neighbourhood", func() bool {
		status, text := town.try("minji", "GET", town.others+"/geo/lookup?lon=127.05&lat=37.05", "")
		return status == http.StatusOK && strings.Contains(text, "역삼동")
	})
	return town
}

// start starts the market, on what an earlier one has left.
func (town *town) start() {
	town.t.Helper()
	set := map[string]string{"DATA_DIR": town.dir, "GATEWAY_URL": town.others}
	getenv := serve.Env(vars, func(name string) string { return set[name] })
	ctx, cancel := context.WithCancel(context.Background())
	m, err := open(ctx, getenv, io.Discard)
	if err != nil {
		town.t.Fatal(err)
	}
	handler, err := serve.New(ctx, getenv, io.Discard, m.service())
	if err != nil {
		town.t.Fatal(err)
	}
	town.market = httptest.NewServer(servetest.Contract(town.t, "market", openapi, handler))
	town.dead.Store(false)
	town.kill = sync.OnceFunc(func() {
		town.dead.Store(true)
		cancel()
		m.log.Close()
	})
}

// revive starts the market again if it was killed.
func (town *town) revive() {
	town.t.Helper()
	if town.dead.Load() {
		town.kill() // which returns when it is dead
		town.market.Close()
		town.start()
	}
}

func (town *town) meetBy(meet func(w http.ResponseWriter, r *http.Request, service http.Handler)) {
	town.mu.Lock()
	defer town.mu.Unlock()
	town.meet = meet
}

func (town *town) try(who, method, address, body string) (status int, text string) {
	town.t.Helper()
	if strings.HasPrefix(address, "/") {
		address = town.market.URL + address
	}
	r, err := http.NewRequestWithContext(town.t.Context(), method, address, strings.NewReader(body))
	if err != nil {
		town.t.Fatal(err)
	}
	r.Header.Set("X-User", who)
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Idempotency-Key", fmt.Sprintf("%x", sha256.Sum256([]byte(body))))
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, err.Error()
	}
	defer answer.Body.Close()
	all, err := io.ReadAll(answer.Body)
	if err != nil {
		return 0, err.Error()
	}
	return answer.StatusCode, string(all)
}

// ask is a request that must be answered with 2xx.
func (town *town) ask(who, method, address, body string, answer any) {
	town.t.Helper()
	status, text := town.try(who, method, address, body)
	if status/100 != 2 {
		town.t.Fatalf("%s: %s %s %s: %d %s", who, method, address, body, status, text)
	}
	if answer != nil {
		if err := json.Unmarshal([]byte(text), answer); err != nil {
			town.t.Fatal(err)
		}
	}
}

// refused is a request that must be refused with a code.
func (town *town) refused(code, who, method, address, body string) {
	town.t.Helper()
	if status, text := town.try(who, method, address, body); status < 400 || !strings.Contains(text, `"code":"`+code+`"`) {
		town.t.Errorf("%s: %s %s %s: %d %s, want %s", who, method, address, body, status, text, code)
	}
}

func (town *town) until(what string, so func() bool) {
	town.t.Helper()
	limit, tick := time.After(20*time.Second), time.NewTicker(5*time.Millisecond)
	defer tick.Stop()
	for !so() {
		select {
		case <-tick.C:
		case <-limit:
			town.t.Fatal("waited in vain for " + what)
		}
	}
}

// found are the titles that a search has.
func (town *town) found(query string) string {
	town.t.Helper()
	var list listings
	town.ask("junho", "GET", "/listings?"+query, "", &list)
	titles := ""
	for _, l := range list.Items {
		titles += l.Title + ";"
	}
	return titles
}

// said are the types of the market's messages in a room, in order.
func (town *town) said(room string) string {
	town.t.Helper()
	var list struct{ Items []struct{ Type string } }
	town.ask("minji", "GET", town.others+"/chat/rooms/"+room+"/messages", "", &list)
	types := ""
	for _, m := range list.Items {
		types += m.Type + ";"
	}
	return types
}

// TestSale: a bicycle is offered, found, talked about, paid and handed over.
func TestSale(t *testing.T) {
	t.Parallel()
	town := newTown(t)
	if status, text := town.try("", "GET", "/", ""); status != http.StatusOK || !strings.Contains(text, "<title>") {
		t.Errorf("the page: %d %.100s", status, text)
	}
	var l, again Listing
	town.ask("minji", "POST", "/listings", bicycle, &l)
	if l.Lon != 127.053 || l.Lat != 37.05 || l.Region != "역삼동" || l.Status != onSale {
		t.Errorf("it is %+v", l)
	}
	if town.ask("minji", "POST", "/listings", bicycle, &again); again.ID != l.ID {
		t.Error("the same request once more is another listing")
	}
	path := "/listings/" + l.ID
	for _, query := range []string{"q=" + url.QueryEscape("자젼거"), "lon=127.05&lat=37.05&km=3&category=sports&sort=newest", "seller=minji"} {
		town.until("it in "+query, func() bool { return town.found(query) == "접이식 자전거;" })
	}
	for _, wrong := range []struct{ code, who, method, path, body string }{
		{"listing-unknown", "junho", "GET", "/listings/none", ""},
		{"not-yours", "junho", "DELETE", path, ""},
		{"lifted-already", "minji", "POST", path + "/lift", ""},
		{"your-own", "minji", "POST", path + "/purchase", `{"price":90000}`},
		{"price-changed", "junho", "POST", path + "/purchase", `{"price":80000}`},
		{"not-paid", "junho", "POST", path + "/received", ""},
		{"not-paid", "minji", "DELETE", path + "/purchase", ""},
		{"offer-invalid", "minji", "POST", "/listings", `{"title":" ","category":"other"}`},
		{"offer-invalid", "minji", "PUT", path, strings.Replace(bicycle, "drawn:bike/205", "https://elsewhere.example/a.jpg", 1)},
		{"place-unknown", "minji", "PUT", path, strings.Replace(bicycle, "127.05312", "12", 1)},
		{"query-invalid", "minji", "GET", "/listings?category=a%20b", ""},
	} {
		town.refused(wrong.code, wrong.who, wrong.method, wrong.path, wrong.body)
	}

	var room struct{ ID string }
	town.ask("junho", "POST", path+"/room", "", &room)
	town.ask("minji", "PUT", path, strings.Replace(bicycle, "90000", "200000", 1), nil)
	town.refused("insufficient-funds", "junho", "POST", path+"/purchase", `{"price":200000}`)
	town.ask("minji", "PUT", path, strings.Replace(bicycle, "90000", "80000", 1), nil)
	town.ask("junho", "POST", path+"/purchase", `{"price":80000}`, &l)
	if l.Status != reserved || l.Purchase.Buyer != "junho" {
		t.Errorf("paid, it is %+v", l)
	}
	town.refused("not-on-sale", "sora", "POST", path+"/purchase", `{"price":80000}`)
	town.refused("bought", "minji", "PUT", path, bicycle)
	var seen Listing
	if town.ask("sora", "GET", path, "", &seen); seen.Status != reserved || seen.Purchase != nil {
		t.Errorf("others see %+v", seen)
	}
	town.ask("minji", "DELETE", path+"/purchase", "", &l)
	if l.Status != onSale {
		t.Errorf("given back, it is %+v", l)
	}
	town.ask("junho", "POST", path+"/purchase", `{"price":80000}`, nil)
	town.refused("not-paid", "minji", "POST", path+"/received", "")
	town.refused("not-paid", "junho", "DELETE", path+"/purchase", "")
	town.ask("junho", "POST", path+"/received", "", &l)
	town.ask("junho", "POST", path+"/received", "", &l) // once more
	if l.Status != sold {
		t.Errorf("handed over, it is %+v", l)
	}
	if found := town.found("q=" + url.QueryEscape("자전거")); found != "" {
		t.Errorf("sold, it is still found: %s", found)
	}
	town.until("what is said in the room", func() bool { return strings.HasSuffix(town.said(room.ID), "sold;") })
	if diff := cmp.Diff("price-changed;price-changed;paid;on_sale;paid;sold;", town.said(room.ID)); diff != "" {
		t.Errorf("said in the room (-want +got):\n%s", diff)
	}
}

// TestAway: what there is while one of the others is away.
func TestAway(t *testing.T) {
	t.Parallel()
	town := newTown(t)
	var l Listing
	town.ask("minji", "POST", "/listings", bicycle, &l)
	town.meetBy(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) { w.WriteHeader(http.StatusBadGateway) })
	town.refused("search-away", "minji", "GET", "/listings?q=a", "")
	town.refused("pay-away", "junho", "POST", "/listings/"+l.ID+"/purchase", `{"price":90000}`)
	town.refused("chat-away", "junho", "POST", "/listings/"+l.ID+"/room", "")
	town.ask("minji", "POST", "/listings", strings.Replace(bicycle, "접이식", "빨간", 1), &l)
	if found := town.found("seller=minji"); found != "빨간 자전거;접이식 자전거;" {
		t.Errorf("minji sells %s", found)
	}
}

// TestKilled: the market is killed at each of its requests to others, before that was done there or after, and started again. Whoever was
// interrupted asks once more. In the end all is as if nothing had happened, and nothing was done twice.
func TestKilled(t *testing.T) {
	t.Parallel()
	town := newTown(t)
	number := 0
	for _, at := range []string{"GET /geo/lookup$", "POST /pay/accounts$", "PUT /search/", "POST /chat/rooms$", "POST /pay/transfers$", "POST /chat/rooms/.*/messages$", "/capture$", "DELETE /search/"} {
		for _, done := range []bool{false, true} {
			number++
			killed := town.killAt(regexp.MustCompile(at), done)
			town.sell(fmt.Sprintf("자전거 %d", number))
			if !killed.Load() {
				t.Errorf("%s: there was no such request", at)
			}
		}
	}
}

// killAt has the market die at its next request that matches.
func (town *town) killAt(at *regexp.Regexp, done bool) *atomic.Bool {
	killed := new(atomic.Bool)
	town.meetBy(func(w http.ResponseWriter, r *http.Request, service http.Handler) {
		if !at.MatchString(r.Method+" "+r.URL.Path) || killed.Swap(true) {
			service.ServeHTTP(w, r)
			return
		}
		if done {
			service.ServeHTTP(httptest.NewRecorder(), r)
		}
		town.kill()
		panic(http.ErrAbortHandler)
	})
	return killed
}

// sell has a thing sold. The market may be killed meanwhile, once.
func (town *town) sell(title string) {
	town.t.Helper()
	ask := func(who, method, path, body string, answer any) {
		town.t.Helper()
		status, text := town.try(who, method, path, body)
		if status/100 != 2 {
			town.revive()
			status, text = town.try(who, method, path, body)
		}
		if status/100 != 2 || answer != nil && json.Unmarshal([]byte(text), answer) != nil {
			town.t.Fatalf("%s: %s %s %s: %d %s", who, method, path, body, status, text)
		}
	}
	var l Listing
	var room struct{ ID string }
	ask("minji", "POST", "/listings", strings.Replace(bicycle, "접이식 자전거", title, 1), &l)
	ask("junho", "POST", "/listings/"+l.ID+"/room", "", &room)
	ask("junho", "POST", "/listings/"+l.ID+"/purchase", `{"price":90000}`, nil)
	ask("junho", "POST", "/listings/"+l.ID+"/received", "", nil)
	town.until("all that others are told of "+title, func() bool {
		town.revive()
		status, _ := town.try("minji", "GET", town.others+"/search/documents/"+l.ID, "")
		return status == http.StatusNotFound && strings.HasSuffix(town.said(room.ID), "sold;")
	})
	if said := town.said(room.ID); said != "paid;sold;" {
		town.t.Errorf("%s: in the room was said %s", title, said)
	}
	var paid struct {
		Items []struct{ Kind, Status string }
	}
	town.ask("junho", "GET", town.others+"/pay/transfers?reference="+l.ID, "", &paid)
	if len(paid.Items) != 1 || paid.Items[0].Status != "captured" {
		town.t.Errorf("%s: pay knows %+v", title, paid.Items)
	}
	town.ask("admin", "POST", town.others+"/pay/transfers", `{"from":"cash","to_user":"junho","amount":{"amount":90000,"currency":"KRW"},"memo":"`+title+`"}`, nil)
}

// TestUnfinished: the buyer paid, the market was killed before it heard of that, and he never asks again. Whoever of the two looks sees it paid.
func TestUnfinished(t *testing.T) {
	t.Parallel()
	town := newTown(t)
	var l Listing
	town.ask("minji", "POST", "/listings", bicycle, &l)
	town.killAt(regexp.MustCompile("POST /pay/transfers$"), true)
	if status, text := town.try("junho", "POST", "/listings/"+l.ID+"/purchase", `{"price":90000}`); status/100 == 2 {
		t.Errorf("it was killed, and answers %d %s", status, text)
	}
	town.revive()
	town.refused("not-on-sale", "sora", "POST", "/listings/"+l.ID+"/purchase", `{"price":90000}`)
	if town.ask("minji", "GET", "/listings/"+l.ID, "", &l); l.Purchase == nil || l.Purchase.Transfer == "" {
		t.Errorf("its seller sees %+v", l)
	}
}

// TestOtherPayment: while it is not known whether a buyer paid, he makes a payment of his own with the listing's reference. Unless that is all that the
// market would have asked for, the seller is not told that it is paid.
func TestOtherPayment(t *testing.T) {
	t.Parallel()
	town := newTown(t)
	var l Listing
	town.ask("sora", "POST", town.others+"/pay/accounts", `{"user":"sora","currency":"KRW"}`, nil)
	town.ask("minji", "POST", "/listings", strings.Replace(bicycle, "90000", "9000", 1), &l)
	path := "/listings/" + l.ID
	town.meetBy(func(w http.ResponseWriter, r *http.Request, service http.Handler) {
		if strings.HasPrefix(r.Header.Get("Idempotency-Key"), "market-"+l.ID) { // the market's request to pay is lost
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		service.ServeHTTP(w, r)
	})
	town.refused("pay-away", "junho", "POST", path+"/purchase", `{"price":9000}`)
	town.ask("junho", "GET", path, "", &l)
	until := l.Purchase.At.Add(7 * 24 * time.Hour).Format(time.RFC3339Nano)
	right := `{"from":"acct_junho:KRW","to_user":"minji","amount":{"amount":9000,"currency":"KRW"},"escrow":true,"reference":"` + l.ID + `","expires_at":"` + until + `"}`
	for _, c := range []struct {
		old, new string
		paid     bool
	}{
		{"9000,", "1,", false},
		{"minji", "sora", false},
		{"escrow", "hold", false},
		{until, l.Purchase.At.Add(time.Hour).Format(time.RFC3339Nano), false},
		{"", "", true},
	} {
		town.ask("junho", "POST", town.others+"/pay/transfers", strings.Replace(right, c.old, c.new, 1), nil)
		if town.ask("minji", "GET", path, "", &l); (l.Purchase.Transfer != "") != c.paid {
			t.Fatalf("after a payment with %q in place of %q its seller sees %+v", c.new, c.old, l.Purchase)
		}
	}
}

// TestRestored: the market gets an older folder back, while the others remember all its idempotency keys. What happens then reaches them all the same.
func TestRestored(t *testing.T) {
	t.Parallel()
	town := newTown(t)
	for _, title := range []string{"의자", "책상"} {
		var l Listing
		town.ask("minji", "POST", "/listings", strings.Replace(bicycle, "접이식 자전거", title, 1), &l)
		town.until(title+" in search", func() bool { return town.found("q="+url.QueryEscape(title)) == title+";" })
		town.kill()
		town.dir = t.TempDir()
		town.revive()
	}
}

// TestMisconfigured: what search refuses since the market has no right, or the gateway no route, is not given up.
func TestMisconfigured(t *testing.T) {
	t.Parallel()
	town := newTown(t)
	codes := make(chan string, 2)
	codes <- "scope-missing"
	codes <- "not-found"
	close(codes)
	town.meetBy(func(w http.ResponseWriter, r *http.Request, service http.Handler) {
		if r.Method == http.MethodPut {
			if code, refuses := <-codes; refuses {
				http.Error(w, `{"code":"`+code+`"}`, map[string]int{"scope-missing": http.StatusForbidden, "not-found": http.StatusNotFound}[code])
				return
			}
		}
		service.ServeHTTP(w, r)
	})
	town.ask("minji", "POST", "/listings", bicycle, nil)
	town.until("it in search", func() bool { return town.found("q="+url.QueryEscape("자전거")) == "접이식 자전거;" })
}

// awaitNotices waits for the last of the wanted notices in one of minji's rooms, and compares all.
func (town *town) awaitNotices(room string, want ...string) {
	town.t.Helper()
	var list struct{ Items []notice }
	town.until(fmt.Sprint(len(want), " notices"), func() bool {
		list.Items = nil
		town.ask("minji", "GET", town.others+"/chat/rooms/"+room+"/messages", "", &list)
		return len(list.Items) >= len(want)
	})
	if diff := cmp.Diff(strings.Join(want, " "), summarize(list.Items)); diff != "" {
		town.t.Errorf("notices in room %s (-want +got):\n%s", room, diff)
	}
	for _, n := range list.Items {
		if strings.Contains(n.Text, "Paid") != (n.Type == paid) {
			town.t.Errorf("a notice of type %s has the text %q", n.Type, n.Text)
		}
	}
}

// TestTwoBuyers checks through the API that only the payer's room reports the payment.
func TestTwoBuyers(t *testing.T) {
	t.Parallel()
	town := newTown(t)
	var l Listing
	var junho, sora struct{ ID string }
	town.ask("minji", "POST", "/listings", bicycle, &l)
	town.ask("sora", "POST", "/listings/"+l.ID+"/room", "", &sora)
	town.ask("junho", "POST", "/listings/"+l.ID+"/room", "", &junho)
	town.ask("junho", "POST", "/listings/"+l.ID+"/purchase", `{"price":90000}`, nil)
	town.awaitNotices(junho.ID, "paid(junho)")
	town.awaitNotices(sora.ID, "reserved-for-other")
}

// TestStoredRooms opens a journal of 69627d4, which did not record the buyer of a room. In it, junho
// and sora asked about minji's chair, and a new price was reported to both. Then chat went down,
// junho paid, and minji refunded the payment. Only the notices of the last two steps are
// still to be sent.
func TestStoredRooms(t *testing.T) {
	t.Parallel()
	const chair = "ffc397c6fc84f0f6"
	town := newTown(t)
	var junho, sora struct{ ID string }
	body := `{"kind":"direct","members":["minji"],"item":{"id":"` + chair + `"}}`
	town.ask("junho", "POST", town.others+"/chat/rooms", body, &junho)
	town.ask("sora", "POST", town.others+"/chat/rooms", body, &sora)
	town.kill()
	town.dir = servetest.Stored(t, "testdata/69627d4.tar.gz")
	town.revive()

	town.ask("junho", "POST", "/listings/"+chair+"/room", "", nil) // must not add the room again
	town.ask("junho", "POST", "/listings/"+chair+"/purchase", `{"price":8000}`, nil)
	town.ask("junho", "POST", "/listings/"+chair+"/received", "", nil)
	town.awaitNotices(junho.ID, "paid(junho)", "on_sale(junho)", "paid(junho)", "sold(junho)")
	town.awaitNotices(sora.ID, "reserved-for-other", "on_sale", "reserved-for-other", "sold-to-other")
}
