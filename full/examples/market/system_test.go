//go:build system

package main

import (
	"crypto/rand"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/opensearch/opensearchtest"
	"dongne/full/internal/testutil/testwait"
)

// A testSystem runs the real chat, geo, pay and search services behind one address, and a market
// that can be killed.
type testSystem struct {
	process
	t            *testing.T
	gateway      string
	dir          string // the market's data directory
	pay          *servetest.Process
	needsRestart atomic.Bool

	// intercept, if set, handles every request to another service. It can forward the request by
	// calling the handler in its last argument.
	intercept atomic.Pointer[func(w http.ResponseWriter, r *http.Request, service http.Handler)]
}

const neighborhood = `{"type":"Feature","properties":{"id":"a","name":"역삼동"},"geometry":{"type":"Polygon",
	"coordinates":[[[127,37],[127.1,37],[127.1,37.1],[127,37.1],[127,37]]]}}`

func startParallelSystem(t *testing.T) *testSystem {
	t.Parallel()
	return startSystem(t)
}

// startSystem starts the services, with env added to their environment.
func startSystem(t *testing.T, env ...string) *testSystem {
	sys := &testSystem{t: t, dir: t.TempDir()}
	mux := http.NewServeMux()
	for _, name := range []string{"chat", "geo", "pay", "search"} {
		if _, err := os.Stat("../../" + name); err != nil {
			t.Skip("this tree has no " + name) // "dongne take" can copy a tree without this service.
		}
		p := &servetest.Process{
			Binary: servetest.Program(t, "../../"+name),
			Env: append([]string{
				"DEMO=true", "TRUSTED_PROXIES=127.0.0.1", "DATA_DIR=" + t.TempDir(),
				"SENDS_PER_SECOND=1000", "SOURCE=" + t.TempDir(), // so geo builds no sample country
			}, env...),
		}
		p.Start(t)
		p.Client(t).AwaitReady()
		if name == "pay" {
			sys.pay = p
		}
		proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: p.Addr})
		// Killing the market aborts its requests, which the proxy would log.
		proxy.ErrorLog = log.New(io.Discard, "", 0)
		service := http.StripPrefix("/"+name, proxy)
		mux.HandleFunc("/"+name+"/", func(w http.ResponseWriter, r *http.Request) {
			if intercept := sys.intercept.Load(); intercept != nil {
				(*intercept)(w, r, service)
			} else {
				service.ServeHTTP(w, r)
			}
		})
	}
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	sys.gateway = server.URL
	sys.process = start(t, sys.dir, sys.gateway, nil)

	sys.mustPost("admin", "/geo/datasets?activate=true", neighborhood)
	sys.mustPost("admin", "/pay/accounts", `{"id":"cash","currency":"KRW","kind":"asset"}`)
	sys.mustPost("junho", "/pay/accounts", `{"user":"junho","currency":"KRW"}`)
	sys.giveJunho(100_000)
	sys.await(sys.gatewayClient("minji"), "/geo/lookup?lon=127.05&lat=37.05", "역삼동")
	return sys
}

// gatewayClient returns a user's client for the other services.
func (sys *testSystem) gatewayClient(user string) servetest.Client {
	return servetest.NewClient(sys.t, sys.gateway).As(user)
}

// mustPost sends a request to another service, which must succeed.
func (sys *testSystem) mustPost(user, path, body string) {
	sys.t.Helper()
	if reply := sys.gatewayClient(user).Post(path, body, "Idempotency-Key", rand.Text()); reply.Status/100 != 2 {
		sys.t.Fatalf("POST %s = %v, want success", path, reply)
	}
}

func (sys *testSystem) giveJunho(amount int) {
	sys.mustPost("admin", "/pay/transfers",
		fmt.Sprintf(`{"from":"cash","to_user":"junho","amount":{"amount":%d,"currency":"KRW"}}`, amount))
}

// await waits until the response to a GET of the path contains the given text. It restarts the
// market if the market was killed.
func (sys *testSystem) await(c servetest.Client, path, text string) {
	sys.t.Helper()
	testwait.Eventually(sys.t, path+" has "+text, func() bool {
		sys.restartIfKilled()
		return strings.Contains(c.Get(path).Body, text)
	})
}

// listBicycle creates a listing for minji's bicycle, and returns its ID. It replaces the first
// occurrence of old in the offer's JSON with new. If both are empty, the offer is unchanged.
func (sys *testSystem) listBicycle(old, new string) string {
	id, _ := create(sys.As("minji"), strings.Replace(bicycle, old, new, 1))
	return id
}

// restartIfKilled starts the market again if it was killed.
func (sys *testSystem) restartIfKilled() {
	if sys.needsRestart.Swap(false) {
		sys.stop() // waits until the market has stopped
		sys.process = start(sys.t, sys.dir, sys.gateway, nil)
	}
}

// killAt kills the market at its next request whose "METHOD PATH" matches the regular expression.
// If afterHandling is true, the service handles the request first, but the market gets no response.
// The returned flag becomes true when the market has been killed.
func (sys *testSystem) killAt(pattern string, afterHandling bool) (killed *atomic.Bool) {
	killed, request, stop := new(atomic.Bool), regexp.MustCompile(pattern), sys.stop
	sys.intercept.Store(new(func(w http.ResponseWriter, r *http.Request, service http.Handler) {
		if !request.MatchString(r.Method+" "+r.URL.Path) || killed.Swap(true) {
			service.ServeHTTP(w, r)
			return
		}
		if afterHandling {
			service.ServeHTTP(httptest.NewRecorder(), r)
		}
		sys.needsRestart.Store(true)
		stop()
		panic(http.ErrAbortHandler)
	}))
	return killed
}

// TestWithRealServices covers the behavior that depends on the other services' real responses.
// TestListingLifecycle covers the market's own rules.
func TestWithRealServices(t *testing.T) { startParallelSystem(t).trade() }

// TestWithOpenSearch runs the scenario of TestWithRealServices, and a complete sale, while the
// search service stores its index in OpenSearch.
func TestWithOpenSearch(t *testing.T) {
	t.Parallel()
	cluster := opensearchtest.Start(t)
	sys := startSystem(t, "ENGINE=elasticsearch://"+cluster.Addr()+"/listings", "PATIENCE=10")
	sys.trade()
	sys.await(servetest.NewClient(t, cluster.URL()), "/listings/_search", "책상")
	sys.sell()
}

// trade lists a bicycle, finds it, and buys and refunds it.
func (sys *testSystem) trade() {
	minji, junho := sys.As("minji"), sys.As("junho")
	id := sys.listBicycle("90000", "200000")
	path := "/listings/" + id
	minji.Get(path).WantText(`"region":"역삼동"`)
	minji.Put(path, strings.Replace(bicycle, "127.05312", "12", 1)).WantProblem(400, "place-unknown")
	// The query misspells 자전거 (bicycle), so search must correct it.
	sys.await(junho, "/listings?q="+url.QueryEscape("자젼거"), id)
	sys.await(junho, "/listings?lon=127.05&lat=37.05&km=3&category=sports&sort=newest", id)
	junho.Post(path+"/room", nil).WantText(itemRoomID("junho", "minji", id))
	junho.Post(path+"/purchase", `{"price":200000}`).WantText(`"code":"insufficient-funds"`)
	minji.Put(path, bicycle).Want(200)
	for range 2 { // junho has enough money to pay again only after a refund
		junho.Post(path+"/purchase", `{"price":90000}`).Want(200)
		minji.Delete(path + "/purchase").WantText(`"status":"on_sale"`)
	}

	// After the market's data has been restored from an older backup, search must not mistake the
	// market's new messages for duplicates. An empty directory stands in for that backup.
	sys.dir = sys.t.TempDir()
	sys.needsRestart.Store(true)
	sys.restartIfKilled()
	sys.await(sys.As("junho"), "/listings?q="+url.QueryEscape("책상"), sys.listBicycle("접이식 자전거", "책상"))
}

// The market is killed at each of its requests to other services, and then restarted. The user
// whose request was interrupted tries again. In the end, every step must have taken effect exactly
// once.
func TestKilled(t *testing.T) {
	sys := startParallelSystem(t)
	for _, request := range []string{
		"GET /geo/lookup$", "POST /pay/accounts$", "PUT /search/", "POST /chat/rooms$",
		"GET /chat/users/", "POST /pay/transfers$", "POST /chat/rooms/.*/messages$", "/capture$",
		"DELETE /search/",
	} {
		for _, afterHandling := range []bool{false, true} {
			killed := sys.killAt(request, afterHandling)
			sys.sell()
			if !killed.Load() {
				t.Errorf("the market sent no request that matches %q during a sale, want one", request)
			}
			sys.giveJunho(90_000)
		}
	}
}

// sell sells a bicycle, and checks that each step took effect once. It tolerates one kill of the
// market during the sale.
func (sys *testSystem) sell() {
	post := func(user, path, body string) string {
		key := rand.Text()
		reply, _ := sys.As(user).Try("POST", path, body, "Idempotency-Key", key)
		if reply.Status != 200 {
			sys.restartIfKilled()
			reply = sys.As(user).Post(path, body, "Idempotency-Key", key).Want(200)
		}
		return servetest.Decode[Listing](reply).ID
	}
	id := post("minji", "/listings", bicycle)
	messages := "/chat/rooms/" + post("junho", "/listings/"+id+"/room", "") + "/messages"
	post("junho", "/listings/"+id+"/purchase", `{"price":90000}`)
	post("junho", "/listings/"+id+"/received", "")

	junho := sys.gatewayClient("junho")
	sys.await(junho, messages, `"sold"`)
	testwait.Eventually(sys.t, "search has removed the listing", func() bool {
		sys.restartIfKilled()
		return junho.Get("/search/documents/"+id).Status == 404
	})
	notices := servetest.Decode[struct{ Items []notice }](junho.Get(messages)).Items
	if got := summarize(notices); got != "paid(junho) sold(junho)" {
		sys.t.Errorf("the room has the notices %s, want paid(junho) sold(junho)", got)
	}
	transfers := servetest.Decode[struct{ Items []transfer }](junho.Get("/pay/transfers?reference=" + id)).Items
	if len(transfers) != 1 || transfers[0].Status != "captured" {
		sys.t.Errorf("pay has the transfers %+v, want one that is captured", transfers)
	}
}
