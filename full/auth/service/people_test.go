package service

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/auth/realm"
	"dongne/full/internal/people"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sse"
)

// startWithShop starts a service with the client "shop", which is allowed to follow the status of
// accounts.
func startWithShop(t *testing.T) (a *testServer, shop servetest.Client) {
	a = startAuth(t, "CLIENTS", "shop:"+clientSecret+":auth:departures introspect")
	return a, a.Bearer(a.serviceToken("shop", people.Scope))
}

// wantPeople checks that GET /people with the given query returns exactly the given profiles. If
// none are given, the lookup must find nothing.
func wantPeople(c servetest.Client, query string, want ...people.Person) {
	c.T.Helper()
	got := decode[pageOf[people.Person]](c.Get("/people?" + query)).Items
	if diff := cmp.Diff(append([]people.Person{}, want...), got); diff != "" {
		c.T.Errorf("%s (-want +got):\n%s", query, diff)
	}
}

func TestPublicProfiles(t *testing.T) {
	a, shop := startWithShop(t)
	a.signUp("minji").Want(202)
	a.signUp("junho").Want(202)
	bo, root := a.clientOf("bo"), a.clientOf("root")
	a.clientOf("ana").Patch("/account", object{"login": "ana.kim"}).Want(200)
	root.Put("/users/minji/disabled", nil).Want(204)
	root.Delete("/users/junho").Want(204)

	ana := people.Person{ID: "ana", Name: "Ana", Login: "ana.kim"}
	wantPeople(bo, "ids=bo,unknown,ana,bo,shop,ana.kim",
		people.Person{ID: "bo", Name: "bo", Login: "bo"}, ana)
	wantPeople(bo, "login=Ana.Kim", ana)
	wantPeople(bo, "login=ana")
	wantPeople(bo, "login=bo@example.com")
	wantPeople(bo, "ids=minji,junho",
		people.Person{ID: "minji", Gone: true}, people.Person{ID: "junho", Gone: true})
	wantPeople(a.Bearer(a.upstreamToken(a.logIn("root").Access)), "ids=ana", ana)

	ana.Status = people.Active
	wantPeople(shop, "ids=ana,minji,junho", ana,
		people.Person{ID: "minji", Gone: true, Status: people.Disabled},
		people.Person{ID: "junho", Gone: true, Status: people.Deleted})

	tooMany := "ids=a" + strings.Repeat(",a", people.MaxIDs)
	for _, query := range []string{"", "ids=", "login=", "ids=a,,b", "ids=a&login=a", "q=a", tooMany} {
		bo.Get("/people?"+query).WantProblem(400, "query-invalid")
	}
}

func TestPeopleClient(t *testing.T) {
	a := startAuth(t)
	a.signUp("sujin@example.com").Want(202)
	sujin := a.clientOf("sujin@example.com")
	id := decode[object](sujin.Patch("/account", object{"login": "sujin"}))["sub"].(string)
	a.clientOf("root").Delete("/users/ana").Want(204)

	client := people.NewClient(must(url.Parse(a.URL)), a.HTTP)
	authorization := "Bearer " + a.logIn("bo").Access
	// The table maps a reference to the user ID that it resolves to, or to "" if Resolve should
	// return ErrUnknown. A reference with the prefix "@" is looked up only as a login.
	for reference, want := range map[string]string{
		"sujin": id, "@Sujin": id, id: id, "ana": "ana",
		"@ana": "", "@" + id: "", "nobody": "", "bo,root": "", "@": "", "수진": "",
	} {
		got, err := client.Resolve(t.Context(), authorization, reference)
		if got.ID != want || errors.Is(err, people.ErrUnknown) != (want == "") {
			t.Errorf("Resolve(%q) = %q, %v; want %q", reference, got.ID, err, want)
		}
	}
}

// An address that serves as a login is not exposed as an ID or a name, and cannot be looked up.
func TestAddressesStayPrivate(t *testing.T) {
	for _, login := range []string{"sujin@example.com", "010-1234-5678", "01012345678", "+821012345678"} {
		a, shop := startWithShop(t)
		a.Post("/signup", object{"login": login, "name": login, "password": testPassword}).Want(202)
		id := a.logIn(login).User
		if !strings.HasPrefix(id, realm.GeneratedIDPrefix) {
			t.Errorf("the login %s has the ID %s, want a generated one", login, id)
		}
		wantPeople(a.clientOf("bo"), "ids="+id, people.Person{ID: id})
		wantPeople(shop, "ids="+url.QueryEscape(login))
		wantPeople(shop, "login="+url.QueryEscape(login))
	}
}

// Earlier releases used a phone number login as the user's ID. Such an ID must stay private.
func TestPhoneNumberIDIsHiddenFromOtherUsers(t *testing.T) {
	const id = "01012345678"
	a, shop := startWithShop(t)
	must(a.node.Do(t.Context(), &realm.SignUp{User: id, Login: "sujin", Password: a.node.User("bo").Password}))

	wantPeople(a.clientOf("bo"), "ids="+id)
	wantPeople(a.clientOf("bo"), "login=sujin")
	wantPeople(a.clientOf("sujin"), "ids="+id, people.Person{ID: id, Name: "sujin", Login: "sujin"})
	a.clientOf("root").Delete("/users/sujin").Want(204)
	wantPeople(a.clientOf("bo"), "ids="+id)
	wantPeople(shop, "ids="+id, people.Person{ID: id, Gone: true, Status: people.Deleted})
}

// A generated ID stays public even if its digits happen to look like a phone number.
func TestGeneratedIDWithDigits(t *testing.T) {
	const id = "u_06hb1bsdb0123456789g"
	a := startAuth(t)
	must(a.node.Do(t.Context(), &realm.SignUp{User: id, Login: "sujin", Password: a.node.User("bo").Password}))
	wantPeople(a.clientOf("bo"), "ids="+id, people.Person{ID: id, Name: "sujin", Login: "sujin"})
}

func TestGuessingIsThrottled(t *testing.T) {
	a, shop := startWithShop(t)
	guesses := "/people?ids=guess0"
	for i := 1; i < people.MaxIDs; i++ {
		guesses += fmt.Sprint(",guess", i)
	}
	bo := a.clientOf("bo")
	for range 6 {
		bo.Get(guesses).Want(200)
	}
	// Bo has used up the budget. Even the lookup of an existing user is throttled now, so it
	// reveals nothing, and a new session does not reset the budget.
	a.clientOf("bo").Get("/people?login=ana").WantProblem(429, "throttled")
	a.advance(time.Second)
	bo.Get(guesses).Want(200)
	// Each wrong guess costs one second of the budget, and the previous request had 100 of them.
	bo.Get(guesses).WantProblem(429, "throttled").WantHeader("Retry-After", "100")

	ana, otherService := a.clientOf("ana"), a.Bearer(a.serviceToken("shop", "introspect"))
	for range 250 { // these 750 lookups would be throttled if known IDs cost as much as unknown ones
		ana.Get("/people?ids=ana,bo,root").Want(200)
	}
	for range 10 {
		shop.Get(guesses).Want(200)
		otherService.Get(guesses).Want(200)
	}
}

// Pay looks up names with its caller's token, and a back end may name many users that auth lacks.
func TestBackEndIsNotThrottled(t *testing.T) {
	a := startAuth(t)
	a.clientOf("root").Put("/users/bo/groups", object{"groups": []string{"pay:write"}}).Want(204)
	bo := a.clientOf("bo")
	for range 650 {
		bo.Get("/people?ids=customer").Want(200)
	}
}

func TestLoginDoesNotTakeOverAClientID(t *testing.T) {
	a, _ := startWithShop(t)
	root := a.clientOf("root")
	wantPeople(a.clientOf("bo"), "ids=shop")
	a.signUp("shop").Want(202)
	wantPeople(a.clientOf("bo"), "ids=shop", people.Person{ID: "shop"})
	root.Delete("/users/shop").WantProblem(404, "user-unknown")
	root.Delete("/users/@shop").Want(204)
	root.Get("/events?user=@shop").WantProblem(404, "user-unknown")
}

func TestLoginsThatContainAnAt(t *testing.T) {
	a := startAuth(t)
	for name, login := range map[string]string{
		"a@example.com": "a@example.com", "@b@example.com": "b@example.com", "@@hana": "@hana",
	} {
		a.signUp(login).Want(202)
		a.clientOf("root").Get("/users/" + name).Want(200).WantText(`"` + login + `"`)
	}
}

func TestLoginThatDiffersByAnAtIsTaken(t *testing.T) {
	a, upstream := startWithProvider(t)
	root, bo := a.clientOf("root"), a.clientOf("bo")
	a.signUp("@hana").Want(202)
	code := created[object](root.Post("/invitations", object{}))["code"]
	for _, login := range []string{"@Ana", "hana", "@@hana"} {
		a.signUp(login).Want(202)
		a.Post("/invitations/accept", object{"code": code, "login": login, "password": testPassword}).
			WantProblem(409, "login-taken")
		bo.Patch("/account", object{"login": login}).WantProblem(409, "login-taken")
		upstream.Claims = object{"sub": login, "preferred_username": login}
		a.Post("/login/by-code", a.visitProvider("/")).Want(200)
		root.Get("/users/@" + login).Want(404)
	}
	root.Put("/users/@ana/disabled", nil).Want(204)

	for _, login := range []string{"@bo", "bo", "@@ana"} { // None of these forms a pair.
		bo.Patch("/account", object{"login": login}).Want(200)
	}
}

func TestReservedLoginCanFormAPair(t *testing.T) {
	a, _ := startWithProvider(t)
	root, ana, bo := a.clientOf("root"), a.clientOf("ana"), a.clientOf("bo")
	ana.Patch("/account", object{"login": "ana2"}).Want(200)
	bo.Patch("/account", object{"login": "@ana"}).Want(200)
	root.Patch("/account", object{"login": "ana"}).WantProblem(409, "login-taken")
	ana.Patch("/account", object{"login": "ana"}).Want(200)

	// The name is now ambiguous, but an ID bans exactly one of the two users.
	root.Put("/users/@ana/disabled", nil).WantProblem(400, "request-invalid")
	root.Put("/users/ana/disabled", nil).Want(204)
	ana.Get("/userinfo").Want(401)
	bo.Get("/userinfo").Want(200)
	root.Delete("/users/ana/disabled").Want(204)
	root.Put("/users/bo/disabled", nil).Want(204)
	bo.Get("/userinfo").Want(401)
	a.logIn("ana")
}

func TestOtherReservationsCannotFormAPair(t *testing.T) {
	a, _ := startWithProvider(t)
	ana, bo := a.clientOf("ana"), a.clientOf("bo")
	for _, login := range []string{"@dana", "hana", "ana"} {
		ana.Patch("/account", object{"login": login}).Want(200)
	}
	bo.Patch("/account", object{"login": "dana"}).Want(200)
	ana.Patch("/account", object{"login": "@dana"}).WantProblem(409, "login-taken")

	bo.Patch("/account", object{"login": "@hana"}).Want(200)
	ana.Patch("/account", object{"login": "hana"}).Want(200)
	ana.Patch("/account", object{"login": "ana"}).Want(200)
	a.advance(31 * 24 * time.Hour) // the reservation expires
	a.clientOf("ana").Patch("/account", object{"login": "hana"}).WantProblem(409, "login-taken")
}

func TestMigrateSkipsBlankLines(t *testing.T) {
	const line = `{"token":"t","user":"ana","expires_at":"2200-01-01T00:00:00Z"}`
	root := startAuth(t).clientOf("root")
	root.Post("/migrate", "\n \t\r\n"+line+"\n ", "Content-Type", "application/x-ndjson").
		Want(200).WantText(`"added":1`)
}

func TestNameThatMatchesTwoLogins(t *testing.T) {
	a := startAuth(t)
	a.env["SEED"] = `[{"id":"other","login":"@ana","password":"` + testPassword + `"}]`
	a.restart()
	root := a.clientOf("root")
	for _, login := range []string{"ana", "@ana"} {
		a.clientOf(login).Patch("/account", object{"login": login, "name": "A"}).Want(200)
	}
	other := a.node.UserID("@@ana")
	for _, reply := range []*servetest.Reply{
		root.Put("/users/@ana/disabled", nil),
		root.Post("/users/@ANA/reset-code", object{}),
		root.Get("/events?user=@ana"),
		root.Post("/migrate", `{"token":"t","user":"@ana","expires_at":"2200-01-01T00:00:00Z"}`),
		root.Delete("/users/@ana"),
	} {
		reply.Want(400).WantText(`ID \"ana\"`, other)
	}
	a.clientOf("bo").Get("/users/@ana").Want(403)
	a.clientOf("bo").Get("/events?user=@ana").Want(403)
	root.Get("/users/ana").Want(200)
	root.Get("/users/" + other).Want(200)
	root.Delete("/users/@@ana").Want(204)
	root.Get("/users/@ana").Want(200)
}

func TestUnknownNameIsChargedOnce(t *testing.T) {
	for _, test := range []struct {
		queries    []string
		wantRounds int
	}{
		{[]string{"login=a"}, 595},
		{[]string{"ids=a", "login=a"}, 588},
		{[]string{"ids=a", "login=b"}, 297},
		{[]string{"ids=a", "login=a", "login=a"}, 296},
	} {
		bo := startAuth(t).clientOf("bo")
		sent := 0
		for sent < 2000 && bo.Get("/people?"+test.queries[sent%len(test.queries)]).Status == 200 {
			sent++
		}
		if got := sent / len(test.queries); got != test.wantRounds {
			t.Errorf("the budget allows %v %d times, want %d", test.queries, got, test.wantRounds)
		}
	}
}

// nextEvent returns the next event that has data. It skips the heartbeats, which have only a
// position.
func nextEvent(stream *servetest.Stream) sse.Event {
	for {
		if e := stream.Next(); e.Data != "" {
			return e
		}
	}
}

// wantStatus checks that the next event reports the given status for the user, and returns the
// event's position.
func wantStatus(t *testing.T, stream *servetest.Stream, user, status string) string {
	t.Helper()
	got := nextEvent(stream)
	if got.Name != "" || got.ID == "" || got.Data != fmt.Sprintf(`{"user":%q,"status":%q}`, user, status) {
		t.Fatalf("the next event is %+v, want an unnamed event with an ID, the user %s and the status %s",
			got, user, status)
	}
	return got.ID
}

func TestPeopleEvents(t *testing.T) {
	a, shop := startWithShop(t)
	root := a.clientOf("root")
	root.Put("/users/bo/disabled", nil).Want(204) // before the stream starts

	stream := shop.Stream("/people/events")
	first := stream.Next()
	if first.ID == "" || first != (sse.Event{ID: first.ID}) {
		t.Fatalf("the stream starts with %+v, want only a position", first)
	}
	ready := shop.Stream("/people/events", "Cache-Control", "no-cache").Next()
	if want := (sse.Event{ID: first.ID, Name: "ready", Data: "{}"}); ready != want {
		t.Errorf("an EventSource's stream starts with %+v, want %+v", ready, want)
	}
	root.Delete("/users/bo/disabled").Want(204)
	enabled := wantStatus(t, stream, "bo", people.Active)
	a.logIn("ana")
	root.Put("/users/ana/disabled", nil).Want(204)
	root.Delete("/users/ana").Want(204)
	wantStatus(t, stream, "ana", people.Disabled)
	wantStatus(t, stream, "ana", people.Deleted)

	a.restart() // from a snapshot
	stream = shop.Stream("/people/events", "Last-Event-ID", enabled)
	wantStatus(t, stream, "ana", people.Disabled)
	wantStatus(t, stream, "ana", people.Deleted)

	token := a.serviceToken("shop", people.Scope)
	stream = a.Bearer(token).Stream("/people/events")
	a.revoke(token).Want(200)
	if last := nextEvent(stream); last.Name != "bye" {
		t.Errorf("after the token was revoked, the stream has %+v, want bye", last)
	}
}

func TestPeopleEventsAfterRestore(t *testing.T) {
	a, shop := startWithShop(t)
	root := a.clientOf("root")
	backup := t.TempDir()
	a.stop()
	if err := os.CopyFS(backup, os.DirFS(a.env["DATA_DIR"])); err != nil {
		t.Fatal(err)
	}
	a.open()
	stream := shop.Stream("/people/events")
	root.Put("/users/ana/disabled", nil).Want(204)
	lost := wantStatus(t, stream, "ana", people.Disabled)

	a.env["DATA_DIR"] = backup
	a.advance(time.Second)
	a.restart()
	wantReset := func(position string) *servetest.Stream {
		t.Helper()
		stream := shop.Stream("/people/events", "Last-Event-ID", position)
		if got := stream.Next(); got.Name != "reset" || got.ID == "" {
			t.Errorf("after %q, the stream starts with %+v, want a reset with an ID", position, got)
		}
		return stream
	}
	wantReset("not a position")
	stream = wantReset(lost)
	root.Put("/users/bo/disabled", nil).Want(204) // this event gets the sequence number of the lost one
	wantStatus(t, stream, "bo", people.Disabled)
	wantReset(lost)
}
