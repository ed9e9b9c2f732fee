package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/internal/serve"
	"dongne/internal/serve/servetest"
	"dongne/internal/testwait"
)

// TestRoutes: openapi.yaml and the route table have the same routes.
func TestRoutes(t *testing.T) { servetest.Routes(t, openapi, (&market{}).service().Routes) }

// start runs the market on a data directory. Its responses must match openapi.yaml. After stop, as
// after kill -9, it writes and sends nothing.
func start(t *testing.T, dir, gateway string) (c servetest.Client, stop func()) {
	t.Helper()
	settings := map[string]string{"DATA_DIR": dir, "GATEWAY_URL": gateway}
	getenv := serve.Env(vars, func(name string) string { return settings[name] })
	ctx, cancel := context.WithCancel(t.Context())
	m, err := open(ctx, getenv, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	stop = sync.OnceFunc(func() {
		cancel()
		m.log.Close()
	})
	t.Cleanup(stop)
	handler, err := serve.New(ctx, getenv, io.Discard, m.service())
	if err != nil {
		t.Fatal(err)
	}
	return servetest.Serve(t, servetest.Contract(t, "market", openapi, handler)), stop
}

// stubs stand in for the other services, and accept everything. The system tests use the real ones.
type stubs struct {
	*httptest.Server
	mu      sync.Mutex
	found   string              // the listing that search has received last
	notices map[string][]notice // by room
}

func newStubs(t *testing.T) *stubs {
	s := &stubs{notices: map[string][]notice{}}
	s.Server = httptest.NewServer(s)
	t.Cleanup(s.Close)
	return s
}

func (s *stubs) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var body struct {
		notice
		Item struct{ ID string }
	}
	json.NewDecoder(r.Body).Decode(&body)
	switch path := strings.Split(r.URL.Path, "/"); {
	case path[1] == "geo":
		io.WriteString(w, `{"regions":[{"id":"a","name":"역삼동"}]}`)
	case path[1] == "pay":
		io.WriteString(w, `{"id":"tr_1"}`)
	case path[2] == "users":
		io.WriteString(w, `{"blocked":false}`)
	case path[2] == "search":
		fmt.Fprintf(w, `{"items":[{"document":{"id":%q}}]}`, s.found)
	case path[2] == "documents":
		s.found = path[3]
	case len(path) == 3:
		fmt.Fprintf(w, `{"id":%q}`, itemRoomID(r.Header.Get("X-User"), "minji", body.Item.ID))
	default:
		s.notices[path[3]] = append(s.notices[path[3]], body.notice)
	}
}

// awaitNotices waits for the notices in the room of a buyer and minji, and compares them.
func (s *stubs) awaitNotices(t *testing.T, buyer, listing string, want ...string) {
	t.Helper()
	var got []notice
	testwait.Eventually(t, "the notices arrive", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		got = s.notices[itemRoomID(buyer, "minji", listing)]
		return len(got) >= len(want)
	})
	if summarize(got) != strings.Join(want, " ") {
		t.Errorf("%s gets the notices %s, want %s", buyer, summarize(got), want)
	}
	for _, n := range got {
		if strings.Contains(n.Text, "Paid") != (n.Type == "paid") {
			t.Errorf("a notice of type %s has the text %q", n.Type, n.Text)
		}
	}
}

const bicycle = `{"title":"접이식 자전거","text":"출퇴근에 썼어요","price":90000,"category":"sports","photos":["drawn:bike/205"],"lon":127.05312,"lat":37.04987}`

// TestOperator: who operates the market takes a listing away for good, also from its seller, and while somebody pays for it.
func TestOperator(t *testing.T) {
	s := newState()
	s.apply(time.Now(), change{Do: "offer", ID: "l", By: "minji", Offer: &Offer{Title: "what nobody may sell", Price: 1, Status: onSale}, Region: &region{}})
	s.apply(time.Now(), change{Do: "reserve", ID: "l", By: "sora", Price: 1})
	for _, c := range []struct {
		by       string
		operator bool
		code     string
	}{{"junho", false, "not-yours"}, {"minji", false, "bought"}, {"admin", true, ""}, {"minji", false, "listing-unknown"}} {
		done := s.apply(time.Now(), change{Do: "delete", ID: "l", By: c.by, Operator: c.operator})
		if refused := done.err; (refused == nil) != (c.code == "") || refused != nil && !strings.Contains(refused.Error(), c.code) {
			t.Errorf("%s deletes it: %v, want %q", c.by, refused, c.code)
		}
	}
	if seen := s.listings["l"].viewFor("minji"); seen.Status != deleted || len(s.outbox["search"]) != 2 {
		t.Errorf("its seller sees %v, and search gets %d messages", seen, len(s.outbox["search"]))
	}
}

// A bicycle is offered, found, discussed, paid, refunded, paid again and handed over.
func TestListing(t *testing.T) {
	others := newStubs(t)
	c, _ := start(t, t.TempDir(), others.URL)
	minji, junho, sora := c.As("minji"), c.As("junho"), c.As("sora")
	c.Get("/").WantText("<title>")
	offered := minji.Post("/listings", bicycle, "Idempotency-Key", "k").
		WantText(`"lon":127.053,"lat":37.05,"status":"on_sale","region":"역삼동"`)
	minji.Post("/listings", bicycle, "Idempotency-Key", "k").WantBody(offered.Body)
	id := servetest.Decode[Listing](offered).ID
	path := "/listings/" + id
	testwait.Eventually(t, "search finds it", func() bool {
		return strings.Contains(junho.Get("/listings?q=a").Body, id)
	})
	junho.Get("/listings?seller=minji").WantText(id)

	junho.Get("/listings/none").WantProblem(404, "listing-unknown")
	junho.Get("/listings?category=a%20b").WantProblem(400, "query-invalid")
	junho.Delete(path).WantProblem(403, "not-yours")
	minji.Post(path+"/lift", nil).WantProblem(409, "lifted-already")
	minji.Post(path+"/purchase", `{"price":90000}`).WantProblem(409, "your-own")
	junho.Post(path+"/purchase", `{"price":80000}`).WantProblem(409, "price-changed")
	junho.Post(path+"/received", nil).WantProblem(409, "not-paid")
	minji.Delete(path+"/purchase").WantProblem(409, "not-paid")
	minji.Post("/listings", `{"title":" ","category":"other"}`).WantProblem(400, "offer-invalid")
	minji.Put(path, strings.Replace(bicycle, "drawn:bike/205", "https://elsewhere.example/a.jpg", 1)).
		WantProblem(400, "offer-invalid")

	junho.Post(path+"/room", nil).Want(200)
	sora.Post(path+"/room", nil).Want(200)
	minji.Put(path, strings.Replace(bicycle, "90000", "80000", 1)).Want(200)
	junho.Post(path+"/purchase", `{"price":80000}`).WantText(`"status":"reserved"`, `"buyer":"junho"`)
	sora.Post(path+"/purchase", `{"price":80000}`).WantProblem(409, "not-on-sale")
	minji.Put(path, bicycle).WantProblem(409, "bought")
	if seen := servetest.Decode[Listing](sora.Get(path)); seen.Status != reserved || seen.Purchase.Buyer != "" {
		t.Errorf("others see %+v", seen)
	}
	minji.Delete(path + "/purchase").WantText(`"status":"on_sale"`)
	junho.Post(path+"/purchase", `{"price":80000}`).Want(200)
	minji.Post(path+"/received", nil).WantProblem(409, "not-paid")
	junho.Delete(path+"/purchase").WantProblem(409, "not-paid")
	for range 2 {
		junho.Post(path+"/received", nil).WantText(`"status":"sold"`)
	}
	junho.Get("/listings?q=a").WantBody(`{"items":[]}`) // although search still has it
	others.awaitNotices(t, "junho", id, "price-changed", "paid(junho)", "on_sale(junho)", "paid(junho)", "sold(junho)")
	others.awaitNotices(t, "sora", id,
		"price-changed", "reserved-for-other", "on_sale", "reserved-for-other", "sold-to-other")
}

// Sellers can list items while the other services are down, or misconfigured. Messages to those
// services are retried, and not dropped.
func TestOthersFail(t *testing.T) {
	for code, status := range map[string]int{"": 502, "scope-missing": 403, "not-found": 404} {
		documents := make(chan string, 100)
		others := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPut {
				documents <- r.URL.Path
			}
			http.Error(w, `{"code":"`+code+`"}`, status)
		}))
		defer others.Close()
		c, stop := start(t, t.TempDir(), others.URL)
		minji, junho := c.As("minji"), c.As("junho")
		path := "/listings/" + servetest.Decode[Listing](minji.Post("/listings", bicycle).Want(200)).ID
		minji.Get("/listings?seller=minji").WantText("자전거")
		minji.Get("/listings?q=a").WantProblem(503, "search-away")
		junho.Post(path+"/purchase", `{"price":90000}`).WantProblem(503, "pay-away")
		junho.Post(path+"/room", nil).WantProblem(503, "chat-away")
		testwait.Receive(t, "the document", documents)
		testwait.Receive(t, "its retry", documents)
		stop()
	}
}
