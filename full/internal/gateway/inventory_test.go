package gateway

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/serve"
	"dongne/full/internal/token/verify"
)

// realService runs the real server framework as the named service. The service accepts the tokens
// that the given fakeAuth issues. The settings are pairs of name and value.
func realService(t *testWorld, name string, auth *fakeAuth, settings ...string) *url.URL {
	source := verify.HTTP(auth.url, &http.Transport{DialContext: t.dial})
	verifier := verify.Start(t.Context(), source, verify.Options{Audience: serve.Audience})
	t.Cleanup(verifier.Close)
	env := stringMap{"LOGS_KEY": "hush", "GATEWAY_URL": "http://ana:hush@gateway", "LOG_LEVEL": "error"}
	for pair := range slices.Chunk(settings, 2) {
		env[pair[0]] = pair[1]
	}
	getenv := serve.Env(nil, func(name string) string { return env[name] })
	s, err := serve.New(t.Context(), getenv, io.Discard, serve.Service{Name: name, Verifier: verifier})
	check(t, err)
	return startService(t, s.ServeHTTP)
}

// Every process is listed with the available details. A process that never responds does not block
// the others.
func TestInventoryListsEveryProcess(t *testing.T) {
	simulate(t, func(t *testWorld) {
		chat := realService(t, "chat", t.auth)
		g := startGateway(t, gatewaySetup{targets: targets{
			"chat":   chat,
			"geo":    realService(t, "geo", newFakeAuth(t, 2)),
			"logs":   nil,
			"pay":    {Scheme: "http", User: url.UserPassword("ana", "hush"), Host: unreachableURL.Host},
			"search": chat, // SEARCH_URL is wrong
			"slow":   hangingService(t),
			"trick": startService(t,
				http.RedirectHandler(t.auth.url.String()+"/stolen", http.StatusFound).ServeHTTP),
		}})
		reply := g.operator().Get("/admin/inventory").WantText(`{"name":"LOGS_KEY","secret":true}`)
		all := decodeItems[InventoryItem](reply)
		var got []string
		for _, p := range all {
			got = append(got, fmt.Sprintf("%s %v %v %v %.29s",
				p.Service, p.PID == os.Getpid(), p.Commit != "", len(p.Settings), p.Reason))
		}
		// Each line has the service, whether its PID is known, whether its commit is known, the
		// number of its settings, and the first 29 characters of the reason for missing details.
		want := []string{
			"gateway true true 8 ",
			"auth false false 0 not a dongne service",
			"chat true true 3 ",
			"geo false true 0 unexpected status 401 Unautho",
			"logs false false 0 logs is starting",
			"pay false false 0 no response: dial tcp: connec",
			"search false false 0 wrong service: chat responded",
			"slow false false 0 the request timed out",
			"trick false false 0 unexpected status 302 Found",
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("inventory as service, own PID, has commit, settings, reason (-want +got):\n%s", diff)
		}
		if strings.Contains(reply.Body, "hush") || all[0].Address != g.URL || all[2].Address != chat.String() {
			t.Errorf("inventory = %s, want no secrets and the addresses of the gateway and chat", reply.Body)
		}
	})
}

func TestInventoryMarksDifferentBuilds(t *testing.T) {
	simulate(t, func(t *testWorld) {
		build := func(commit string) *url.URL {
			return startService(t, func(w http.ResponseWriter, r *http.Request) {
				json.NewEncoder(w).Encode(serve.Process{Service: "chat", PID: 7, Version: "v1.0.0", Commit: commit})
			})
		}
		next, same := build("bbb"), build("aaa")
		g := startWithChat(t, build("aaa"))
		g.changeRoute("POST", "chat/canary", `{"do":"lock"}`)
		for candidate, differs := range map[*url.URL]bool{next: true, same: false} {
			g.changeRoute("POST", "chat/canary", `{"do":"stage","candidate":"`+candidate.String()+`"}`)
			all := decodeItems[InventoryItem](g.operator().Get("/admin/inventory"))
			// The items are the gateway, auth, chat's primary and chat's candidate, in that order.
			if len(all) != 4 || all[3].Address != candidate.String() ||
				all[1].Differs || all[2].Differs != differs || all[3].Differs != differs {
				t.Errorf("want Differs = %v for chat's primary and candidate only, got %+v", differs, all)
			}
		}
	})
}

// Gateways query each other with PEER_SECRET, and reject a query without it.
func TestInventoryQueriesPeersWithSecret(t *testing.T) {
	simulate(t, func(t *testWorld) {
		a := startWithPeer(t, "g1", "g2", nil)
		operator := a.operator()
		t.auth = newFakeAuth(t, 2) // the peer does not accept the operator's token
		startWithPeer(t, "g2", "g1", nil)
		reply := operator.Get("/admin/inventory")
		p := decodeItems[InventoryItem](reply)[1]
		hasDetails := p.Service == "gateway" && p.Address == "http://g2" &&
			p.Reason == "" && p.PID == os.Getpid()
		leaksSecret := strings.Contains(reply.Body, "sixteen") // a word in PEER_SECRET
		if !hasDetails || leaksSecret {
			t.Errorf("inventory = %s, want the details of g2 without PEER_SECRET", reply.Body)
		}
		a.Post("/peer/process", "?", "X-Peer-From", "g2").WantProblem(401, "signature-wrong")
	})
}

// Outside a demo, the admin API and the processes' descriptions are only at ADMIN_ADDR, whatever the
// token. A loopback HOST proves nothing, because a proxy may be in front of it.
func TestProcessDetailsAreNotPublic(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startGateway(t, gatewaySetup{targets: targets{"chat": realService(t, "chat", t.auth)},
			routes: fmt.Sprintf(`{"routes":{"shop":{"upstream":%q}}}`, textService(t, "shop"))})
		root := g.asUser("root", AdminScope)
		for _, path := range []string{"/admin/routes", "/admin/inventory", "/health/process"} {
			root.Get(path).WantProblem(404, "not-found")
			g.operator().Get(path).Want(200)
		}
		for _, path := range []string{"/chat/health/process", "/chat/%68ealth/process", "/chat/health/process?x"} {
			root.Get(path).WantProblem(404, "not-found")
		}
		root.Get("/shop/health/process").WantBody("shop")
	})
}
