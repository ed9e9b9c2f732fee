//go:build system

package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"image/png"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	genqlient "github.com/Khan/genqlient/graphql"
	"github.com/google/go-cmp/cmp"
	"github.com/vektah/gqlparser/v2/gqlerror"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testwait"
)

const (
	password    = "a yellow bicycle by the river"
	sellerCount = 20
)

// A testSystem is the real gateway with the real services. The gateway forwards to this service as
// routes.json specifies. Each seller has one listing, about which minji has sent a message.
type testSystem struct {
	t        *testing.T
	gateway  servetest.Client
	requests atomic.Int64
	tokens   map[string]string // by user
	listings []string          // the ID of each seller's listing
	photo    string
}

func startSystem(t *testing.T) *testSystem {
	server := httptest.NewUnstartedServer(nil)
	t.Cleanup(server.Close)
	routes, err := os.ReadFile("routes.json")
	if err != nil {
		t.Fatal(err)
	}
	routes = bytes.Replace(routes, []byte("127.0.0.1:8095"), []byte(server.Listener.Addr().String()), 1)
	routesFile := filepath.Join(t.TempDir(), "routes.json")
	if err := os.WriteFile(routesFile, routes, 0o644); err != nil {
		t.Fatal(err)
	}
	seed := fmt.Sprintf(`[{"login":"admin","password":%q,"groups":["admin"]},
		{"login":"minji","password":%[1]q,"name":"민지"}`, password)
	for i := range sellerCount {
		seed += fmt.Sprintf(`,{"login":"seller%d","password":%q,"name":"Seller %[1]d"}`, i, password)
	}
	programs := servetest.Programs(t, "dongne/full", "dongne/full/auth", "dongne/full/chat", "dongne/full/geo",
		"dongne/full/pay", "dongne/full/search", "dongne/full/examples/market", "dongne/full/examples/photos")
	gateway := &servetest.Process{
		Binary: filepath.Join(programs, "full"), Args: []string{"market", "photos"}, Dir: "../..",
		Env: []string{"PATH=", "HOST=127.0.0.1", "ADMIN_ADDR=off", "DATA_DIR=" + t.TempDir(),
			"ROUTES=" + routesFile, "SEED=" + seed + "]", "SENDS_PER_SECOND=1000", "DEMO=true"},
	}
	gateway.Start(t)
	sys := &testSystem{t: t, gateway: gateway.Client(t), tokens: map[string]string{}}
	for _, name := range []string{"auth", "chat", "geo", "pay", "search", "market", "photos"} {
		servetest.AwaitReady(t, gateway.URL()+"/"+name)
	}
	server.Config.Handler = newHandler(t, gateway.URL(), gateway.URL()+"/auth", &sys.requests)
	server.Start()
	servetest.AwaitReady(t, server.URL)
	sys.addListings()
	sys.await("minji", "/graphql/ready", "")
	return sys
}

func (sys *testSystem) addListings() {
	var picture bytes.Buffer
	png.Encode(&picture, image.NewGray(image.Rect(0, 0, 8, 8)))
	minji := sys.as("minji")
	sys.photo = "/photos/photos/" + idOf(minji.Post("/photos/photos", picture.String()).Want(201))
	for i := range sellerCount {
		offer := map[string]any{"title": fmt.Sprint("Chair ", i), "price": 1000 + i,
			"category": "furniture", "lon": 127.568, "lat": 36.675, "photos": []string{sys.photo}}
		id := idOf(sys.as(fmt.Sprint("seller", i)).Post("/market/listings", offer).Want(200))
		sys.listings = append(sys.listings, id)
		room := idOf(minji.Post("/market/listings/"+id+"/room", nil).Want(200))
		minji.Post("/chat/rooms/"+room+"/messages", `{"text":"Still there?"}`).Want(201)
	}
}

func idOf(reply *servetest.Reply) string { return servetest.Decode[struct{ ID string }](reply).ID }

// as returns a user's REST client.
func (sys *testSystem) as(user string) servetest.Client {
	if sys.tokens[user] == "" {
		reply := sys.gateway.Post("/auth/login", map[string]any{"login": user, "password": password})
		sys.tokens[user] = servetest.Decode[map[string]any](reply.Want(200))["access_token"].(string)
	}
	return sys.gateway.Bearer(sys.tokens[user])
}

// await waits until a GET of the path succeeds with a response that contains the given text.
func (sys *testSystem) await(user, path, text string) {
	testwait.Eventually(sys.t, path+" has "+text, func() bool {
		reply := sys.as(user).Get(path)
		return reply.Status == 200 && strings.Contains(reply.Body, text)
	})
}

// A bearer is an access token. It is also an HTTP client that adds the token to each request.
type bearer string

func (token bearer) Do(r *http.Request) (*http.Response, error) {
	r.Header.Set("Authorization", "Bearer "+string(token))
	return http.DefaultClient.Do(r)
}

// query sends a query as the given user, with the client of the genqlient library, and decodes the
// result into data. The variables are pairs of name and value.
func (sys *testSystem) query(user, text string, data any, variables ...string) error {
	sys.as(user) // logs in, which sets sys.tokens[user]
	values := map[string]string{}
	for i := 0; i < len(variables); i += 2 {
		values[variables[i]] = variables[i+1]
	}
	client := genqlient.NewClient(sys.gateway.URL+"/graphql/", bearer(sys.tokens[user]))
	request := &genqlient.Request{Query: text, Variables: values}
	return client.MakeRequest(sys.t.Context(), request, &genqlient.Response{Data: data})
}

// wantQuery fails the test unless a query has no errors and returns exactly the JSON in want.
func (sys *testSystem) wantQuery(user, text, want string, variables ...string) {
	sys.t.Helper()
	var got json.RawMessage
	if err := sys.query(user, text, &got, variables...); err != nil || string(got) != want {
		sys.t.Errorf("%s as %s:\n got %s, %v\nwant %s", text, user, got, err, want)
	}
}

// TestBehindGateway is one test because starting the services takes most of its time.
func TestBehindGateway(t *testing.T) {
	sys := startSystem(t)
	sys.checkMyChats()
	sys.checkPagination()
	sys.checkFullPages()
	sys.checkPurchase()
	sys.checkPermissions()
	sys.checkOutages()
}

const myChats = `{ me { person { name } unread rooms { items {
	others { name } last { text from { name } } listing { price photos seller { name } }
} } } }`

func (sys *testSystem) checkMyChats() {
	var rooms []string
	for i := sellerCount - 1; i >= 0; i-- {
		rooms = append(rooms, fmt.Sprintf(`{"others":[{"name":"Seller %d"}],`+
			`"last":{"text":"Still there?","from":{"name":"민지"}},`+
			`"listing":{"price":%d,"photos":["%s/320"],"seller":{"name":"Seller %[1]d"}}}`,
			i, 1000+i, sys.photo))
	}
	want := `{"me":{"person":{"name":"민지"},"unread":0,"rooms":{"items":[` +
		strings.Join(rooms, ",") + `]}}}`
	for range 10 {
		sys.requests.Store(0)
		sys.wantQuery("minji", myChats, want)
		if got := sys.requests.Load(); got > 5 {
			sys.t.Errorf("my chats took %d upstream requests, want at most 5", got)
		}
	}
	sys.as("minji").Get(sys.photo + "/320").Want(200)
}

func (sys *testSystem) checkPagination() {
	testwait.Eventually(sys.t, "search has all listings", func() bool {
		reply := sys.as("minji").Get("/market/listings?q=chair")
		return strings.Count(reply.Body, `"title":"Chair`) == sellerCount
	})
	for _, list := range []string{
		`list: listings(q: "chair", near: {lon: 127.568, lat: 36.675, km: 1}, first: 15, after: $after)
			{ items { id } next }`,
		`me { list: rooms(first: 15, after: $after) { items { id } next } }`,
	} {
		type idPage = page[struct{ ID string }]
		var sizes []int
		var variables []string
		for range 3 {
			var data struct {
				List *idPage
				Me   struct{ List *idPage }
			}
			text := "query($after: String) {" + list + "}"
			if err := sys.query("minji", text, &data, variables...); err != nil {
				sys.t.Fatal(err)
			}
			got := data.List
			if got == nil {
				got = data.Me.List
			}
			sizes = append(sizes, len(got.Items))
			if got.Next == nil {
				break
			}
			variables = []string{"after", *got.Next}
		}
		if diff := cmp.Diff([]int{15, 5}, sizes); diff != "" {
			sys.t.Errorf("page sizes of %s (-want +got):\n%s", list, diff)
		}
	}
}

// checkFullPages loads a nested list for each item of a full page, with the real services.
// TestFullPages covers all combinations of lists with a fake gateway.
func (sys *testSystem) checkFullPages() {
	for i := range defaultPageItems {
		offer := map[string]any{"title": fmt.Sprint("Lamp ", i), "category": "home",
			"lon": 127.568, "lat": 36.675}
		sys.as("minji").Post("/market/listings", offer).Want(200)
	}
	for _, text := range []string{
		`{ me { selling { items { title list: rooms { items { unread } } } } } }`,
		`{ me { rooms { items { list: messages { items { text from { name } } } } } } }`,
		`{ listings(q: "chair") { items { seller { list: listings { items { title } } } } } }`,
	} {
		var data json.RawMessage
		err := sys.query("minji", text, &data)
		if got := bytes.Count(data, []byte(`"list":{`)); err != nil || got != defaultPageItems {
			sys.t.Errorf("%s returned %d lists and %v, want %d", text, got, err, defaultPageItems)
		}
	}
}

func (sys *testSystem) checkPurchase() {
	sys.wantQuery("seller0", `{ me { unread selling { items { rooms { items {
		unread messages(last: 1) { items { text type } } } } } } } }`,
		`{"me":{"unread":1,"selling":{"items":[{"rooms":{"items":[`+
			`{"unread":1,"messages":{"items":[{"text":"Still there?","type":null}]}}]}}]}}}`)
	sys.wantQuery("minji", `{ me { available } }`, `{"me":{"available":"0"}}`)
	minji := sys.as("minji")
	minji.Post("/pay/play-money", `{"amount":{"amount":5000,"currency":"KRW"}}`, "Idempotency-Key", "k").
		Want(201)
	minji.Post("/market/listings/"+sys.listings[0]+"/purchase", `{"price":1000}`).Want(200)
	sys.wantQuery("minji", `{ me { available bought { items {
		status purchase { status price buyer { id } } } } } }`,
		`{"me":{"available":"4000","bought":{"items":[`+
			`{"status":"reserved","purchase":{"status":"held","price":1000,"buyer":{"id":"minji"}}}]}}}`)
}

func (sys *testSystem) checkPermissions() {
	sys.wantQuery("seller1", `{ person(id: "seller0") { gone listings { items { title purchase { price } } } }
		nobody: person(id: "nobody") { id } listing(id: "none") { id } }`,
		`{"person":{"gone":false,"listings":{"items":[{"title":"Chair 0","purchase":null}]}},`+
			`"nobody":null,"listing":null}`)

	const roomQuery = `query($id: ID!) { room(id: $id) { listing { title } } }`
	room := idOf(sys.as("minji").Post("/market/listings/"+sys.listings[2]+"/room", nil))
	sys.wantQuery("minji", roomQuery, `{"room":{"listing":{"title":"Chair 2"}}}`, "id", room)
	var data json.RawMessage
	err := sys.query("seller1", roomQuery, &data, "id", room)
	sys.wantError(err, "chat", "not-a-member")
	sys.as("seller2").Delete("/market/listings/" + sys.listings[2]).Want(200)
	sys.wantQuery("minji", roomQuery, `{"room":{"listing":null}}`, "id", room)

	const whoami = `{"query":"{ me { person { name } } }"}`
	sys.gateway.Post("/graphql/", whoami).Want(401)
	form := url.Values{"login": {"minji"}, "password": {password}}.Encode()
	login := sys.gateway.Post("/gateway/login", form,
		"Content-Type", "application/x-www-form-urlencoded").Want(303)
	var cookies []string
	for _, line := range login.Header["Set-Cookie"] {
		cookie, _, _ := strings.Cut(line, ";")
		cookies = append(cookies, cookie)
	}
	browser := sys.gateway.With("Cookie", strings.Join(cookies, "; "), "Origin", sys.gateway.URL)
	browser.Post("/graphql/", whoami).Want(200).WantText(`{"name":"민지"}`)
}

func (sys *testSystem) checkOutages() {
	const text = `query($id: ID!) { me { available } room(id: $id) { unread listing { price } } }`
	room := idOf(sys.as("minji").Post("/market/listings/"+sys.listings[5]+"/room", nil))
	for service, want := range map[string]string{
		"pay":    `{"me":{"available":null},"room":{"unread":0,"listing":{"price":1005}}}`,
		"market": `{"me":{"available":"4000"},"room":{"unread":0,"listing":null}}`,
		"chat":   `{"me":{"available":"4000"},"room":null}`,
	} {
		sys.as("admin").Put("/admin/routes/"+service+"/switch", `{"mode":"off"}`).Want(200)
		var got json.RawMessage
		err := sys.query("minji", text, &got, "id", room)
		sys.wantError(err, service, "switched-off")
		if string(got) != want {
			sys.t.Errorf("without %s:\n got %s\nwant %s", service, got, want)
		}
		sys.as("admin").Put("/admin/routes/"+service+"/switch", `{"mode":"on"}`).Want(200)
	}
}

func (sys *testSystem) wantError(err error, service, code string) {
	sys.t.Helper()
	list, _ := errors.AsType[gqlerror.List](err)
	if len(list) != 1 || list[0].Extensions["service"] != service || list[0].Extensions["code"] != code {
		sys.t.Errorf("got the errors %v, want %s from %s", err, code, service)
	}
}
