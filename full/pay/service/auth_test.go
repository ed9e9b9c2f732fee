package service

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testsize"
	"dongne/full/pay/api"

	"github.com/google/go-cmp/cmp"
)

// A serviceWithAuth is a testService that requires tokens, together with the fake auth service that
// issues those tokens.
type serviceWithAuth struct {
	*testService
	auth *servetest.Auth
}

func startWithAuth(t *testing.T, env ...string) *serviceWithAuth {
	t.Helper()
	auth := servetest.NewAuth(t)
	p := start(t, append(env, "AUTH_URL", auth.URL)...)
	p.client.AwaitReady()
	return &serviceWithAuth{p, auth}
}

// as returns a client that sends a token for the user with the given scopes.
func (p *serviceWithAuth) as(user string, scopes ...string) userClient {
	return userClient{p.client.Bearer(p.auth.Token(user, scopes...)), user}
}

// fund opens an account for owner and pays the given amount into it from the account "vault".
func (p *serviceWithAuth) fund(owner userClient, id string, amount int) {
	p.t.Helper()
	owner.Post("/accounts", object{"id": id, "currency": "KRW"}).Want(201)
	bank := p.as("bank", "pay:write")
	if bank.Get("/accounts/vault").Status == 404 {
		bank.Post("/accounts",
			object{"id": "vault", "currency": "KRW", "kind": "asset", "overdraft": true}).Want(201)
	}
	if amount > 0 {
		bank.transfer(transferBody("vault", id, amount))
	}
}

// TestAllWritesCheckRevocations checks that every write route is in RevocationCheckedRoutes. The
// server rejects requests to those routes while the list of revoked tokens is unavailable.
func TestAllWritesCheckRevocations(t *testing.T) {
	s := Describe(nil, nil, api.Options{})
	var writes []string
	for pattern := range maps.Keys(s.Routes) {
		if !strings.HasPrefix(pattern, "GET ") {
			writes = append(writes, pattern)
		}
	}
	slices.Sort(writes)
	if diff := cmp.Diff(writes, slices.Sorted(slices.Values(s.RevocationCheckedRoutes))); diff != "" {
		t.Errorf("routes mismatch (-writes +RevocationCheckedRoutes):\n%s", diff)
	}
}

func TestWriteScopeIncludesReading(t *testing.T) {
	p := startWithAuth(t)
	p.fund(p.as("ana"), "ana", 1000)
	for _, scope := range []string{"pay:read", "pay:write"} {
		for _, path := range []string{"/balances", "/accounts?owner=ana", "/accounts/ana",
			"/accounts/ana/entries", "/transfers?account=ana", "/events"} {
			p.as("root", scope).Get(path).Want(200)
		}
	}
}

// TestAuthorization checks that users can move only their own money, while a token with pay:write
// can move anyone's. Other users' accounts and transfers appear not to exist, and errors reveal
// nothing about them.
func TestAuthorization(t *testing.T) {
	p := startWithAuth(t)
	ana, bo, eve := p.as("ana"), p.as("bo"), p.as("eve")
	bank, auditor := p.as("bank", "pay:write"), p.as("audit", "pay:read")
	p.fund(ana, "ana", 1000)
	p.fund(bo, "bo", 100)
	p.fund(eve, "eve", 10)
	hold := ana.transfer(transferBody("ana", "bo", 100, "hold", true)).ID
	claimable := ana.transfer(claimableBody("ana", "bo", 50)).ID
	paid := ana.transfer(transferBody("ana", "bo", 40)).ID
	// Eve tries to guess the version of ana's account. A 412 for a wrong guess would reveal how
	// often the account has changed.
	for _, version := range []string{`"v1"`, `"v2"`, `"v3"`, `"v4"`, `"v5"`} {
		eve.Post("/transfers", transferBody("ana", "eve", 1), "If-Match", version).WantProblem(403, "forbidden")
	}
	const maxAmount = "4611686018427387903"
	evePaysAna := func(amount string) object {
		return legsBody("ana", amount, "eve", "-"+amount)
	}
	for _, test := range []struct {
		caller       userClient
		method, path string
		body         any
		status       int
		code         string
	}{
		{ana, "POST", "/accounts", object{"currency": "KRW", "kind": "asset"}, 403, "forbidden"},
		{ana, "POST", "/accounts", object{"currency": "KRW", "overdraft": true}, 403, "forbidden"},
		{auditor, "POST", "/accounts", object{"currency": "KRW", "kind": "asset"}, 403, "forbidden"},
		{eve, "POST", "/transfers", transferBody("ana", "eve", 1), 403, "forbidden"},
		{eve, "POST", "/transfers", transferBody("vault", "eve", 1), 403, "forbidden"},
		{auditor, "POST", "/transfers", transferBody("ana", "eve", 1), 403, "forbidden"},
		{eve, "POST", "/transfers", transferBody("ana", "eve", 1, "hold", true), 403, "forbidden"},
		{eve, "POST", "/transfers", claimableBody("ana", "eve", 1), 403, "forbidden"},
		{eve, "POST", "/transfers", legsBody("eve", 2, "ana", -2), 403, "forbidden"},
		// This transfer would also overflow ana's balance. Eve's funds are checked first, because
		// the error balance-overflow would reveal that ana has money.
		{eve, "POST", "/transfers", evePaysAna(maxAmount), 409, "insufficient-funds"},
		{eve, "PATCH", "/accounts/ana", `{"closed":true}`, 404, "account-unknown"},
		{eve, "PATCH", "/accounts/nobody", `{"closed":true}`, 404, "account-unknown"},
		{ana, "PATCH", "/accounts/ana", `{"overdraft":true}`, 403, "forbidden"},
		{ana, "PATCH", "/accounts/ana", `{"limits":{"per_day":1}}`, 403, "forbidden"},
		{ana, "PATCH", "/accounts/ana", `{"closed":true}`, 409, "account-not-empty"},
		// Only the payee, bo, is allowed to capture or void the hold.
		{ana, "POST", "/transfers/" + hold + "/capture", object{}, 403, "forbidden"},
		{ana, "POST", "/transfers/" + hold + "/void", object{}, 403, "forbidden"},
		{eve, "POST", "/transfers/" + hold + "/capture", object{}, 404, "transfer-unknown"},
		{eve, "POST", "/transfers/" + hold + "/void", object{}, 404, "transfer-unknown"},
		{eve, "POST", "/transfers/" + paid + "/refund", object{"amount": won(41)}, 404, "transfer-unknown"},
		{eve, "POST", "/transfers/" + paid + "/refund", object{"amount": won(40)}, 404, "transfer-unknown"},
		{auditor, "POST", "/transfers/" + paid + "/refund", object{}, 404, "transfer-unknown"},
		{ana, "POST", "/transfers/" + paid + "/refund", object{}, 403, "forbidden"},
		{eve, "POST", "/transfers/" + claimable + "/claim", object{"account": "eve"}, 404, "transfer-unknown"},
		{ana, "POST", "/transfers/" + claimable + "/claim", object{"account": "ana"}, 403, "forbidden"},
		{bo, "POST", "/transfers/" + claimable + "/void", object{}, 403, "forbidden"},
		{ana, "POST", "/webhooks", object{"url": "http://127.0.0.1:1/"}, 403, "scope-missing"},
		{auditor, "POST", "/webhooks", object{"url": "http://127.0.0.1:1/"}, 403, "scope-missing"},
		{ana, "POST", "/webhooks/x/enable", nil, 403, "scope-missing"},
		{ana, "POST", "/webhooks/x/rotate", nil, 403, "scope-missing"},
		{ana, "POST", "/webhooks/x/skip", object{"event_id": "0-1"}, 403, "scope-missing"},
		{ana, "POST", "/webhooks/x/resend", object{"event_id": "0-1"}, 403, "scope-missing"},
		{ana, "POST", "/webhooks/x/test", nil, 403, "scope-missing"},
		{ana, "DELETE", "/webhooks/x", nil, 403, "scope-missing"},
		// A client from p.testService.as sends no token. The row after it sends a corrupted token.
		{p.testService.as("ana"), "POST", "/transfers", transferBody("ana", "bo", 1), 401, "unauthenticated"},
		{userClient{p.client.Bearer(p.auth.Token("ana") + "x"), "ana"}, "POST", "/accounts",
			object{"currency": "KRW"}, 401, "token-invalid"},

		{ana, "GET", "/accounts/bo", nil, 404, "account-unknown"},
		{ana, "GET", "/accounts/nobody", nil, 404, "account-unknown"},
		{ana, "GET", "/accounts/@claims.KRW.0", nil, 404, "account-unknown"},
		{ana, "GET", "/accounts/bo/entries", nil, 404, "account-unknown"},
		{ana, "GET", "/accounts?owner=bo", nil, 403, "scope-missing"},
		{ana, "GET", "/balances", nil, 403, "scope-missing"},
		{eve, "GET", "/transfers/" + hold, nil, 404, "transfer-unknown"},
		{eve, "GET", "/transfers/" + claimable, nil, 404, "transfer-unknown"},
		{ana, "GET", "/webhooks", nil, 403, "scope-missing"},
		{auditor, "GET", "/webhooks", nil, 403, "scope-missing"},
		{auditor, "GET", "/webhooks/x/attempts", nil, 403, "scope-missing"},
		{p.testService.as("ana"), "GET", "/accounts/ana", nil, 401, "unauthenticated"},
		{p.testService.as("ana"), "GET", "/events", nil, 401, "unauthenticated"},
	} {
		reply := test.caller.Do(test.method, test.path, test.body)
		wrongOutcome := test.method != "GET" && problemOf(reply).Outcome != "not_applied"
		if reply.Status != test.status || reply.Code() != test.code || wrongOutcome {
			t.Errorf("%s %s with %v as %s = %v, want %d %s and no effect",
				test.method, test.path, test.body, test.caller.user, reply, test.status, test.code)
		}
	}
	bank.wantPostedHeldAvailable("ana", "910 100 810", "bo", "140 0 140", "eve", "10 0 10")

	// These requests are allowed.
	for _, caller := range []userClient{ana, bo, bank, auditor} {
		caller.Get("/transfers/" + hold).Want(200)
		caller.Get("/transfers/" + claimable).Want(200) // bo may read it because bo is the recipient
	}
	auditor.Get("/accounts/ana/entries").Want(200)
	bo.Post("/transfers/"+hold+"/capture", object{"amount": won(30)}).Want(201)
	void := servetest.Decode[transferJSON](bo.Post("/transfers/"+hold+"/void", object{}).Want(201)).ID
	ana.Get("/transfers/" + void).Want(200) // visible because the void belongs to ana's hold
	eve.Get("/transfers/"+void).WantProblem(404, "transfer-unknown")
	bo.Post("/transfers/"+paid+"/refund", object{"amount": won(5)}).Want(201)
	bank.Post("/transfers/"+paid+"/refund", object{}).Want(201)
	bo.Post("/transfers/"+claimable+"/claim", object{"account": "bo"}).Want(201)
	bank.transfer(transferBody("ana", "eve", 1))
	bank.Patch("/accounts/ana", `{"limits":{"per_day":"100000"}}`).Want(200)
	bank.Post("/webhooks", object{
		"url": "http://" + servetest.Nobody(t), "types": []string{"dongne.pay.portion.dropped"},
	}).Want(201)
	bank.wantPostedHeldAvailable("ana", "919 0 919", "bo", "180 0 180", "eve", "11 0 11")
	eve.transfer(transferBody("eve", "ana", 11))
	eve.Patch("/accounts/eve", `{"closed":true}`).Want(200) // The owner may close an empty account.
}

func TestBatchItemsAreAuthorizedSeparately(t *testing.T) {
	p := startWithAuth(t)
	ana, bo := p.as("ana"), p.as("bo")
	p.fund(ana, "ana", 1000)
	p.fund(bo, "bo", 0)
	items := []object{
		transferBody("ana", "bo", 10), transferBody("bo", "ana", 1),
		transferBody("ana", "bo", 5, "linked", true), transferBody("vault", "ana", 5),
	}
	got := batchSummary(ana.batch(items))
	if want := "201, 403 forbidden, 409 linked-failed, 403 forbidden"; got != want {
		t.Errorf("a user's batch = %s, want %s", got, want)
	}
	if got := batchSummary(p.as("bank", "pay:write").batch(items)); got != "201, 201, 201, 201" {
		t.Errorf("the same batch with pay:write = %s, want 201 for all items", got)
	}
}

// TestPayeeCapturesHoldAcrossShards checks that only the payee can capture or void a hold, even if
// the two accounts are in different shards.
func TestPayeeCapturesHoldAcrossShards(t *testing.T) {
	p := startWithAuth(t, "SHARDS", "3")
	ana, bo, eve := p.as("ana"), p.as("bo"), p.as("eve")
	accounts := []string{"a", "b", "c", "d", "e", "f"}
	p.fund(ana, "from", 1000)
	for _, id := range accounts {
		p.fund(bo, id, 0)
		for range 2 {
			hold := ana.transfer(transferBody("from", id, 10, "hold", true)).ID
			for _, path := range []string{"/capture", "/void"} {
				eve.Post("/transfers/"+hold+path, object{}).WantProblem(404, "transfer-unknown")
				ana.Post("/transfers/"+hold+path, object{}).WantProblem(403, "forbidden")
			}
			bo.Get("/transfers/" + hold).Want(200)
			bo.Post("/transfers/"+hold+"/capture", object{"amount": won(4)}).Want(201)
			bo.Post("/transfers/"+hold+"/void", object{}).Want(201)
		}
		bo.wantPostedHeldAvailable(id, "8 0 8")
	}
}

// TestListAccountsReturnsOwnAccounts pages through the caller's accounts. With pay:read, the list
// contains all accounts.
func TestListAccountsReturnsOwnAccounts(t *testing.T) {
	p := startWithAuth(t, "SHARDS", "3")
	want := map[string][]string{}
	for i := range 40 {
		user := []string{"ana", "bo"}[i%2]
		id := fmt.Sprintf("%s-%d", user, i)
		p.as(user).Post("/accounts", object{"id": id, "currency": "KRW"}).Want(201)
		want[user] = append(want[user], id)
	}
	listIDs := func(caller userClient, query string, limit int) (ids []string) {
		for _, a := range list[accountJSON](caller, fmt.Sprint("/accounts?limit=", limit, query)) {
			ids = append(ids, a.ID)
		}
		slices.Sort(ids)
		return ids
	}
	all := slices.Sorted(slices.Values(slices.Concat(want["ana"], want["bo"])))
	slices.Sort(want["ana"])
	for _, limit := range []int{1, 3, 20, 500} {
		for _, test := range []struct {
			caller userClient
			query  string
			want   []string
		}{
			{p.as("ana"), "", want["ana"]},
			{p.as("ana"), "&owner=ana", want["ana"]},
			{p.as("eve"), "", nil},
			{p.as("audit", "pay:read"), "", all},
			{p.as("bank", "pay:write"), "&owner=ana", want["ana"]},
		} {
			if diff := cmp.Diff(test.want, listIDs(test.caller, test.query, limit)); diff != "" {
				t.Errorf("accounts for %s%s with limit %d mismatch (-want +got):\n%s",
					test.caller.user, test.query, limit, diff)
			}
		}
	}
	p.restart(time.Now)
	p.client.AwaitReady()
	if diff := cmp.Diff(want["ana"], listIDs(p.as("ana"), "", 7)); diff != "" {
		t.Errorf("accounts of ana after a restart (-want +got):\n%s", diff)
	}
}

// isVisibleTo reports whether a user is allowed to see event e. It is the reference implementation
// of that rule. The map owner gives the owner of each account. The set visibleSubjects contains the
// subjects of the earlier events that were visible to the user.
func isVisibleTo(e map[string]any, user string, owner map[string]string, visibleSubjects map[string]bool) bool {
	data := e["data"].(map[string]any)
	legs, isTransfer := data["legs"].([]any)
	if !isTransfer {
		return owner[fmt.Sprint(data["id"])] == user
	}
	if data["by"] == user || data["recipient"] == user || visibleSubjects[fmt.Sprint(data["parent"])] {
		return true
	}
	return slices.ContainsFunc(legs, func(leg any) bool {
		return owner[fmt.Sprint(leg.(map[string]any)["account"])] == user
	})
}

// TestUserSeesOnlyOwnEvents generates random traffic. Both pages and streams must return exactly
// the events that are visible to the user, in the same order as in the complete feed.
func TestUserSeesOnlyOwnEvents(t *testing.T) {
	for _, shards := range []string{"1", "3"} {
		t.Run(shards, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(testsize.Seed(t), 0))
			p := startWithAuth(t, "SHARDS", shards)
			users := []string{"ana", "bo", "chae", "dan"}
			owner := map[string]string{"vault": ""} // a company account belongs to no user
			streams := map[string]eventStream{}
			for _, user := range users {
				streams[user] = p.as(user).stream("")
				for i := range 2 {
					id := fmt.Sprintf("%s-%d", user, i)
					owner[id] = user
					p.fund(p.as(user), id, 10_000)
				}
			}
			sendRandomTraffic(p, rng, slices.Sorted(maps.Keys(owner)), users)
			allEvents, end := drainEvents(p.as("audit", "pay:read"), 500)
			for _, user := range append(users, "eve", "bank") {
				var want []string
				visibleSubjects := map[string]bool{}
				for _, e := range allEvents {
					if isVisibleTo(e, user, owner, visibleSubjects) {
						want = append(want, fmt.Sprint(e["id"]))
						visibleSubjects[fmt.Sprint(e["subject"])] = true
					}
				}
				// Check that the traffic is useful. Every user except eve must see some events, and
				// no user may see all of them.
				seesNone, seesAll := len(want) == 0, len(want) == len(allEvents)
				if seesNone != (user == "eve") || seesAll {
					t.Fatalf("%s may see %d of %d events, so the random traffic tests nothing",
						user, len(want), len(allEvents))
				}
				for _, limit := range []int{1, 7, 500} {
					got, last := drainEvents(p.as(user), limit)
					if diff := cmp.Diff(want, eventIDs(got)); diff != "" || last != end {
						t.Errorf("events for %s with limit %d end at %s, want %s; (-want +got):\n%s",
							user, limit, last, end, diff)
					}
				}
				if s, ok := streams[user]; ok {
					checkStream(t, p.as(user), s, want)
				}
			}
		})
	}
}

// checkStream checks that s delivers the wanted event IDs, and that a second stream can resume in
// the middle.
func checkStream(t *testing.T, caller userClient, s eventStream, want []string) {
	t.Helper()
	for i, id := range want {
		e, position := s.nextEvent()
		if e.ID != id {
			t.Fatalf("event %d on %s's stream is %s, want %s", i, caller.user, e.ID, id)
		}
		if i == len(want)/2 && i+1 < len(want) {
			resumed := caller.stream("", "Last-Event-ID", position)
			if e, _ := resumed.nextEvent(); e.ID != want[i+1] {
				t.Errorf("%s's stream resumes after %s with %s, want %s", caller.user, position, e.ID, want[i+1])
			}
			resumed.Close()
		}
	}
}

// sendRandomTraffic sends random transfers, holds, claimables, captures, voids, refunds and claims.
func sendRandomTraffic(p *serviceWithAuth, rng *rand.Rand, accounts, users []string) {
	bank := p.as("bank", "pay:write")
	var transferIDs []string
	bank.Patch("/accounts/"+accounts[0], `{"limits":{"per_day":"1000000"}}`).Want(200)
	for range 150 {
		from, to := accounts[rng.IntN(len(accounts))], accounts[rng.IntN(len(accounts))]
		body := transferBody(from, to, 1+rng.IntN(50))
		path := "/transfers"
		switch kind := rng.IntN(8); {
		case kind == 0:
			body["hold"] = true
		case kind == 1:
			delete(body, "to")
			body["recipient"] = users[rng.IntN(len(users))]
		case kind == 2:
			body = legsBody(from, -5, to, 3, "vault", 2)
		case kind > 4 && len(transferIDs) > 0:
			action := []string{"/capture", "/void", "/refund", "/claim"}
			path += "/" + transferIDs[rng.IntN(len(transferIDs))] + action[rng.IntN(4)]
			body = object{}
			if strings.HasSuffix(path, "claim") {
				body["account"] = to
			}
		}
		caller := bank
		if rng.IntN(2) == 0 {
			caller = p.as(users[rng.IntN(len(users))])
		}
		// Many of these requests are rejected, which is fine.
		reply := caller.Post(path, body)
		if reply.Status == 201 && path == "/transfers" {
			transferIDs = append(transferIDs, servetest.Decode[transferJSON](reply).ID)
		}
	}
}

// drainEvents reads pages of events until the cursor stops advancing, and returns the events and
// the last cursor.
func drainEvents(caller userClient, limit int) (events []map[string]any, end string) {
	caller.T.Helper()
	for after := ""; ; {
		page := get[pageOf[object]](caller, fmt.Sprintf("/events?limit=%d&after=%s", limit, after))
		events = append(events, page.Items...)
		if page.Next == after {
			return events, after
		}
		after = page.Next
	}
}

func eventIDs(events []map[string]any) (all []string) {
	for _, e := range events {
		all = append(all, fmt.Sprint(e["id"]))
	}
	return all
}

// TestEventsSkipManyEventsOfOtherUsers puts 2,700 of ana's events before eve's first event. The
// first pages for eve must be empty but advance the cursor, and a stream for eve must reach that
// event.
func TestEventsSkipManyEventsOfOtherUsers(t *testing.T) {
	p := startWithAuth(t)
	ana, eve := p.as("ana"), p.as("eve")
	p.fund(ana, "ana", 10_000)
	for range 3 {
		var items []object
		for range 900 {
			items = append(items, transferBody("ana", "vault", 1))
		}
		ana.batch(items)
	}
	p.fund(eve, "eve", 0)
	after, pages := "", 0
	for {
		page := get[pageOf[eventJSON]](eve, "/events?limit=1&after="+after)
		pages++
		if len(page.Items) > 0 {
			if page.Items[0].Subject != "eve" {
				t.Errorf("eve received %+v, want an event about eve's account", page.Items[0])
			}
			break
		}
		if page.Next == after || pages > 20 {
			t.Fatalf("page %d is empty with the cursor %q, want the cursor to advance to eve's event",
				pages, page.Next)
		}
		after = page.Next
	}
	if pages < 3 {
		t.Errorf("the event is on page %d, want at least two empty pages before it", pages)
	}
	if e, _ := eve.stream("?after=0").nextEvent(); e.Subject != "eve" {
		t.Errorf("eve's stream starts with %+v, want an event about eve's account", e)
	}
}

// TestStreamClosesWhenSessionIsRevoked checks that revoking a session closes its stream with a
// "bye" event. A client with a valid token can then resume after the last event that was received.
func TestStreamClosesWhenSessionIsRevoked(t *testing.T) {
	p := startWithAuth(t)
	ana := p.as("ana")
	p.fund(ana, "ana", 10)
	s := ana.stream("?after=0")
	_, position := s.nextEvent()
	p.auth.Revoke(servetest.SessionOf("ana"))
	s.wantBye()
	ana.Get("/accounts/ana").WantProblem(401, "token-invalid")
	otherUser := p.as("ana2")
	otherUser.Get("/accounts/ana").WantProblem(404, "account-unknown")
	resumed := p.as("bank", "pay:write").stream("", "Last-Event-ID", position)
	e, _ := resumed.nextEvent()
	if text, err := json.Marshal(e.Data); err != nil || !strings.Contains(string(text), "vault") {
		t.Errorf("the event after %s is %s, %v; want the opening of the vault account", position, text, err)
	}
}

// TestLimitedKeyNeedsPayScopes uses API keys that are limited to one scope. Such a key needs
// pay:write to move money, and one of pay's scopes to read.
func TestLimitedKeyNeedsPayScopes(t *testing.T) {
	p := startWithAuth(t)
	p.fund(p.as("ana"), "ana", 1000)
	p.fund(p.as("bo"), "bo", 0)
	key := func(scope string) userClient {
		return userClient{p.client.Bearer(p.auth.LimitedKey("ana", scope)), "ana"}
	}
	transfer := transferBody("ana", "bo", 1)
	key("logs:read").Get("/accounts/ana").WantProblem(403, "scope-missing")
	key("logs:read").Post("/transfers", transfer).WantProblem(403, "scope-missing")
	key("pay:read").Get("/accounts/bo").Want(200)
	key("pay:read").Post("/transfers", transfer).WantProblem(403, "scope-missing")
	key("pay:write").Post("/transfers", transfer).Want(201)
}
