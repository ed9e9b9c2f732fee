package service

import (
	"context"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/people"
	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
)

// directory is a fake for the auth service's route GET /people, which looks up users by ID or
// login.
type directory struct {
	mu      sync.Mutex
	users   map[string]people.Person // by ID
	status  int                      // if nonzero, every lookup fails with this HTTP status
	lookups int
}

func (d *directory) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lookups++
	if d.status != 0 {
		w.WriteHeader(d.status)
		return
	}
	var found []people.Person
	for person := range maps.Values(d.users) {
		hasID := slices.Contains(strings.Split(r.FormValue("ids"), ","), person.ID)
		if hasID || person.Login != "" && person.Login == r.FormValue("login") {
			found = append(found, person)
		}
	}
	serve.List(w, found, "")
}

// RoundTrip calls ServeHTTP directly, so that a lookup cannot time out on a busy machine.
func (d *directory) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	d.ServeHTTP(w, r.Clone(r.Context()))
	return w.Result(), nil
}

// set adds or replaces users, and sets the error status of all later lookups. With status 0,
// lookups succeed.
func (d *directory) set(status int, users ...people.Person) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.status = status
	for _, person := range users {
		d.users[person.ID] = person
	}
}

func (d *directory) lookupCount() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.lookups
}

// startWithLogins starts a service in which ana has 1000 won, and u_1 and u_2 have empty wallets.
// The login of u_1 is sujin.
func startWithLogins(t *testing.T, shards string) (p *serviceWithAuth, ana userClient, d *directory) {
	d = &directory{users: map[string]people.Person{}}
	d.set(0, people.Person{ID: "u_1", Login: "sujin", Name: "수진"}, people.Person{ID: "u_2"})

	p = startWithAuth(t, "SHARDS", shards)
	p.people = people.NewClient(&url.URL{Scheme: "http", Host: "auth.test"}, &http.Client{Transport: d})
	p.restart(p.now)
	p.client.AwaitReady()
	ana = p.as("ana")
	p.fund(ana, "ana", 1000)
	for _, user := range []string{"u_1", "u_2"} {
		p.as(user).Post("/accounts", object{"user": user, "currency": "KRW"}).Want(201)
	}
	return p, ana, d
}

// toUser returns the body of a transfer from ana's account to a user.
func toUser(user string, amount int) object {
	return object{"from": "ana", "to_user": user, "amount": won(amount)}
}

func TestPayLogin(t *testing.T) {
	p, ana, d := startWithLogins(t, "1")
	ana.transfer(toUser("u_1", 1))
	if d.lookupCount() != 0 {
		t.Error("a payment to a known account called auth")
	}
	ana.transfer(toUser("@sujin", 2))
	ana.transfer(toUser("sujin", 4))
	p.as("u_1").wantPostedHeldAvailable("acct_u_1:KRW", "7 0 7")
	for _, reference := range []string{"@sujin", "sujin", "u_1"} {
		if got := ana.transfer(claimableBody("ana", reference, 1)).Recipient; got != "u_1" {
			t.Errorf("a claimable transfer to %s is for %s, want u_1", reference, got)
		}
		ana.Get("/users/" + reference).Want(200).WantText(`"user":"u_1","name":"수진"`)
	}
	ana.Post("/transfers", transferBody("ana", "acct_sujin:KRW", 1)).WantProblem(404, "account-unknown")
	ana.Post("/transfers", claimableBody("ana", "@nobody", 1)).WantProblem(404, "user-unknown")
	ana.Post("/transfers:batch", object{"items": []object{claimableBody("ana", "@sujin", 1)}}).
		WantProblem(400, "request-invalid")

	// The user hana exists in auth, but has no account in pay.
	d.set(0, people.Person{ID: "u_3", Login: "hana", Name: "하나"})
	ana.Get("/users/@hana").Want(200).WantText(`"name":"하나","accounts":[]`)
	ana.Get("/users/hana").WantProblem(404, "account-unknown")

	// Delete the user sujin.
	d.set(0, people.Person{ID: "u_1", Login: "sujin", Gone: true})
	ana.Post("/transfers", toUser("@sujin", 1)).WantProblem(404, "user-unknown")
	ana.Post("/transfers", toUser("sujin", 1)).WantProblem(404, "user-unknown")

	// Make the lookups in auth fail, first with 429 and then with 500.
	d.set(429)
	ana.Post("/transfers", claimableBody("ana", "@hana", 1)).WantProblem(429, "too-many-lookups")
	d.set(500)
	ana.Post("/transfers", claimableBody("ana", "@hana", 1)).WantProblem(503, "auth-away")
	ana.Post("/transfers", toUser("sujin", 1)).WantProblem(404, "account-unknown")
	ana.Get("/users/u_2").Want(200).WantText(`"name":"u_2"`)
}

// TestLoginThatEqualsAnID checks that a name without "@" refers to a user ID, even if another user
// has the same name as a login. It covers an ID that exists in auth ("dan") and an ID that exists
// only in pay ("shop").
func TestLoginThatEqualsAnID(t *testing.T) {
	p, ana, d := startWithLogins(t, "1")
	p.as("shop").Post("/accounts", object{"id": "till", "currency": "USD"}).Want(201)
	d.set(0, people.Person{ID: "dan", Gone: true},
		people.Person{ID: "u_1", Login: "dan"}, people.Person{ID: "u_2", Login: "shop"})
	for _, name := range []string{"dan", "shop"} {
		ana.Post("/transfers", toUser(name, 100)).WantProblem(404, "account-unknown")
		ana.Get("/users/"+name).WantProblem(404, "account-unknown")
		ana.transfer(toUser("@"+name, 1))
	}
	p.as("audit", "pay:read").wantPostedHeldAvailable("acct_u_1:KRW", "1 0 1", "acct_u_2:KRW", "1 0 1")
}

// TestRetryAfterLoginChangesHands pays a login, and then gives that login to another user. Retries
// must still get their original responses, even while auth is unavailable.
func TestRetryAfterLoginChangesHands(t *testing.T) {
	for _, shards := range []string{"1", "4"} {
		p, ana, d := startWithLogins(t, shards)
		requests := map[string]object{
			"login":    toUser("@sujin", 1),
			"bare":     toUser("sujin", 2),
			"claim":    claimableBody("ana", "@sujin", 4),
			"escrow":   {"from": "ana", "to_user": "@sujin", "amount": won(8), "escrow": true},
			"rejected": toUser("@sujin", 5000),
		}
		first := map[string]*servetest.Reply{}
		for key, body := range requests {
			first[key] = ana.Post("/transfers", body, "Idempotency-Key", key)
		}
		first["rejected"].WantProblem(409, "insufficient-funds")
		retryAll := func() {
			t.Helper()
			for key, body := range requests {
				got := ana.Post("/transfers", body, "Idempotency-Key", key).Want(first[key].Status)
				if !isReplay(got) || got.Status == 201 && got.Body != first[key].Body {
					t.Errorf("the retry returned %v, want %v", got, first[key])
				}
			}
		}
		d.set(0, people.Person{ID: "u_1", Login: "other"}, people.Person{ID: "u_2", Login: "sujin"})
		retryAll()
		ana.Post("/transfers", toUser("@other", 1), "Idempotency-Key", "login").
			WantProblem(422, "idempotency-key-reused")

		d.set(500)
		p.restart(p.now)
		p.client.AwaitReady()
		retryAll()
		p.as("audit", "pay:read").wantPostedHeldAvailable("acct_u_1:KRW", "3 0 3", "acct_u_2:KRW", "0 0 0")
	}
}

func TestLoginIsTheIDWithoutAuth(t *testing.T) {
	_, ana := startFunded(t)
	if got := ana.transfer(claimableBody("ana", "@hana", 1)).Recipient; got != "hana" {
		t.Errorf("the recipient is %s, want hana", got)
	}
}

func TestOpenWalletWithOwnLogin(t *testing.T) {
	for _, shards := range []string{"1", "4"} {
		p, _, d := startWithLogins(t, shards)
		for _, login := range []string{"anna", "bora", "chul", "dami", "eun", "fred", "gil", "hana"} {
			id := "u_" + login
			d.set(0, people.Person{ID: id, Login: login})
			wallet := object{"user": login, "currency": "USD"}
			for range 2 { // the second round is a retry
				p.as("u_2").Post("/accounts", wallet, "Idempotency-Key", login).Want(403)
				p.as(id).Post("/accounts", wallet, "Idempotency-Key", login).
					Want(201).WantText(`"id":"acct_` + id + `:USD"`)
			}
			d.set(500)
			p.as(id).Post("/accounts", wallet, "Idempotency-Key", login).WantProblem(503, "auth-away")
		}
		// A service must send an ID, and the user with that login gets their own wallet.
		d.set(0)
		p.as("shop", "pay:write").Post("/accounts", object{"user": "sujin", "currency": "USD"}).
			WantProblem(400, "request-invalid").WantText("u_1")
		p.as("u_1").Post("/accounts", object{"user": "sujin", "currency": "USD"}).
			Want(201).WantText(`"owner":"u_1"`)
	}
}

// A back end opens a wallet for bora before anyone has that login. The test ends with the steps of
// "Wallets without an owner" in docs/pay.md.
func TestWalletWithoutOwner(t *testing.T) {
	for _, shards := range []string{"1", "4"} {
		p, ana, d := startWithLogins(t, shards)
		shop := p.as("shop", "pay:write")
		earlierRequests := func() {
			shop.Post("/accounts", object{"user": "bora", "currency": "KRW"}, "Idempotency-Key", "w").Want(201)
			ana.Post("/transfers", toUser("bora", 1), "Idempotency-Key", "t").Want(201)
			ana.Post("/transfers:batch", object{"items": []object{toUser("bora", 2)}}, "Idempotency-Key", "b").
				WantText(`"status":201`)
		}
		earlierRequests()
		d.set(0, people.Person{ID: "u_2", Login: "bora"})
		earlierRequests()
		for _, reply := range []*servetest.Reply{
			ana.Post("/transfers", toUser("bora", 4)),
			ana.Post("/transfers", claimableBody("ana", "bora", 4)),
			ana.Post("/transfers:batch", object{"items": []object{toUser("bora", 4)}}),
			ana.Get("/users/bora"),
		} {
			reply.WantProblem(400, "request-invalid").WantText("u_2")
		}
		shop.Get("/accounts?owner=bora").Want(200).WantText("acct_bora:KRW")
		shop.Get("/accounts?owner=@bora").Want(200).WantText("acct_u_2:KRW")
		p.as("u_2").Get("/accounts?owner=bora").Want(200).WantText("acct_u_2:KRW")
		ana.Get("/accounts?owner=bora").WantProblem(403, "scope-missing")

		shop.Post("/transfers", object{"from": "acct_bora:KRW", "to_user": "@bora", "amount": won(3)}).Want(201)
		shop.Patch("/accounts/acct_bora:KRW", object{"closed": true}).Want(200)
		ana.transfer(toUser("bora", 8))
		shop.wantPostedHeldAvailable("acct_bora:KRW", "0 0 0", "acct_u_2:KRW", "11 0 11")
	}
}

// Logins are IDs, and a back end opens the wallets. Auth does not know the customer c17.
func TestWalletsThatABackEndOpened(t *testing.T) {
	p, ana, d := startWithLogins(t, "1")
	d.set(0, people.Person{ID: "dan", Login: "dan"})
	shop := p.as("shop", "pay:write")
	for _, user := range []string{"dan", "c17"} {
		shop.Post("/accounts", object{"user": user, "currency": "KRW"}).Want(201)
		for _, status := range []int{500, 429, 0} {
			d.set(status)
			ana.transfer(toUser(user, 1))
			ana.Post("/transfers:batch", object{"items": []object{toUser(user, 1)}}).Want(200)
		}
		shop.wantPostedHeldAvailable("acct_"+user+":KRW", "6 0 6")
	}
	before := d.lookupCount()
	ana.transfer(toUser("dan", 1))
	if d.lookupCount() != before {
		t.Error("a payment to an ID that auth has confirmed called auth again")
	}
	d.set(500)
	shop.Post("/accounts", object{"user": "eun", "currency": "KRW"}).Want(201)
}

func TestLoginFailsOnlyItsChainInABatch(t *testing.T) {
	p, ana, d := startWithLogins(t, "1")
	linked := toUser("u_2", 2)
	linked["linked"] = true
	items := []object{toUser("u_2", 1), linked, claimableBody("ana", "sujin", 4), toUser("u_2", 8)}
	type item struct{ Status int }
	for authStatus, status := range map[int]int{0: 400, 429: 429} {
		d.set(authStatus)
		reply := ana.Post("/transfers:batch", object{"items": items}, "Idempotency-Key", "b").Want(200)
		got := servetest.Decode[struct{ Items []item }](reply).Items
		if want := []item{{201}, {status}, {status}, {201}}; !slices.Equal(got, want) {
			t.Errorf("the items have the statuses %v, want %v", got, want)
		}
	}
	p.as("u_2").wantPostedHeldAvailable("acct_u_2:KRW", "9 0 9")
}

type timeoutTransport struct{}

func (timeoutTransport) RoundTrip(*http.Request) (*http.Response, error) {
	return nil, context.DeadlineExceeded
}

func TestLookupTimesOut(t *testing.T) {
	p, ana, _ := startWithLogins(t, "1")
	p.as("shop", "pay:write").Post("/accounts", object{"user": "c17", "currency": "KRW"}).Want(201)
	payment := claimableBody("ana", "sujin", 1)
	ana.Post("/transfers", payment, "Idempotency-Key", "k").Want(201)
	p.people = people.NewClient(&url.URL{}, &http.Client{Transport: timeoutTransport{}})
	p.restart(p.now)
	p.client.AwaitReady()

	ana, shop := p.as("ana"), p.as("shop", "pay:write")
	ana.Post("/transfers", payment).WantProblem(503, "auth-away")
	ana.Post("/transfers:batch", object{"items": []object{payment, toUser("c17", 1)}}).
		WantText("auth-away", `"status":201`)
	shop.Post("/accounts", object{"user": "sujin", "currency": "KRW"}).WantProblem(503, "auth-away")
	ana.Post("/transfers", payment, "Idempotency-Key", "k").Want(201)
	ana.transfer(toUser("c17", 1))
	shop.Post("/accounts", object{"user": "c17", "currency": "USD"}).Want(201)
}
