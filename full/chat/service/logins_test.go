package service

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/people"
	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testhttp"
)

// fakePeople is a fake of auth's GET /people.
type fakePeople struct {
	mu       sync.Mutex
	users    []people.Person
	status   int
	requests int
}

func (p *fakePeople) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.requests++
	items := []people.Person{}
	for _, u := range p.users {
		hasID := slices.Contains(strings.Split(r.FormValue("ids"), ","), u.ID)
		if hasID || u.Login != "" && u.Login == r.FormValue("login") {
			items = append(items, u)
		}
	}
	serve.JSON(w, p.status, map[string]any{"items": items})
}

// set replaces the users and the status of responses, and returns the number of requests so far.
func (p *fakePeople) set(status int, users ...people.Person) (requests int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.status, p.users = status, users
	return p.requests
}

var sujin = people.Person{ID: "u_1", Login: "sujin"}

// withPeople starts a node that looks up users in a fake directory, which contains sujin.
func withPeople(t *testing.T, c *cluster) (ana userClient, directory *fakePeople) {
	directory = new(fakePeople)
	directory.set(200, sujin)
	auth := testhttp.ServeOn(t, &c.network, directory)
	c.adjustConfig = func(config *Config) {
		address, _ := url.Parse(auth.URL)
		config.directory = people.NewClient(address, auth.HTTP)
	}
	return c.start("n1").as("ana", "n1"), directory
}

func groupWith(members ...string) map[string]any {
	return map[string]any{"kind": "group", "members": members}
}

// A request can refer to a user by ID (u_1), by login (sujin), or by login with an @ (@sujin).
func TestLogins(t *testing.T) {
	onEachLog(t, func(t *testing.T, c *cluster) {
		ana, directory := withPeople(t, c)
		direct := ana.createRoom("direct", "@sujin")
		for _, name := range []string{"u_1", "sujin"} {
			ana.Post("/rooms", `{"kind":"direct","members":["`+name+`"]}`).Want(200).WantText(direct)
		}
		ana.Post("/rooms", groupWith("@sujin", "sujin", "u_1", "desk")).
			Want(201).WantText(`"members":["ana","desk","u_1"]`)
		group := "/rooms/" + ana.createRoom("group")
		ana.Post(group+"/members", `{"user":"@sujin"}`).Want(204)
		ana.Get(group).WantText(`"members":["ana","u_1"]`)
		ana.Delete(group + "/members/@sujin").Want(204)
		ana.Get(group).WantText(`"members":["ana"]`)
		ana.Put("/blocks/@sujin", nil).Want(204)
		ana.Get("/blocks").WantText(`["u_1"]`)
		ana.Delete("/blocks/sujin").Want(204)
		ana.Get("/blocks").WantText(`[]`)

		// If a new user chooses a login that equals an ID under which someone has acted, that name
		// still refers to the ID. Here, "desk" must not become u_2.
		c.as("desk", "n1").createRoom("group")
		requestsBefore := directory.set(200, people.Person{ID: "u_2", Login: "desk"})
		ana.post(direct, "sending does not call auth")
		if directory.set(200, people.Person{ID: "u_2", Login: "desk"}) != requestsBefore {
			t.Error("sending a message called auth")
		}
		ana.Post("/rooms", groupWith("desk")).Want(201).WantText(`["ana","desk"]`)
	})
}

func TestLoginFailures(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		ana, directory := withPeople(t, c)
		ana.Post("/rooms", groupWith("@nobody")).WantProblem(404, "user-unknown")
		ana.Post("/rooms", groupWith("@")).WantProblem(400, "request-invalid")
		ana.Post("/rooms", groupWith("@@sujin")).WantProblem(400, "request-invalid")
		var logins []string
		for i := range 21 { // one more than a request may have
			logins = append(logins, fmt.Sprint("@user", i))
		}
		ana.Post("/rooms", groupWith(logins...)).Want(400)
		// If auth fails, a request with a login fails too, but a request with an ID still succeeds.
		for _, test := range []struct {
			authStatus, status int
			code               string
		}{
			{404, 400, "request-invalid"},
			{429, 429, "too-many-lookups"},
			{503, 503, "auth-away"},
		} {
			directory.set(test.authStatus, sujin)
			ana.Post("/rooms", groupWith("@sujin")).WantProblem(test.status, test.code)
			ana.Post("/rooms", groupWith("u_1")).Want(201)
		}
	})
}

func TestDeletedUserCannotBeAdded(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		ana, directory := withPeople(t, c)
		direct, group := ana.createRoom("direct", "u_1"), ana.createRoom("group")
		directory.set(200, people.Person{ID: "u_1", Gone: true})
		ana.Post("/rooms", `{"kind":"direct","members":["u_1"]}`).Want(200).WantText(direct)
		ana.Post("/rooms", `{"kind":"direct","members":["u_1"],"item":{"id":"bike"}}`).
			WantProblem(409, "user-gone")
		ana.Post("/rooms/"+group+"/members", `{"user":"u_1"}`).WantProblem(409, "user-gone")
		ana.Put("/blocks/u_1", nil).Want(204)
	})
}

// A retry returns the original room, even if the login now belongs to another user or auth is down.
func TestRetryWithLogin(t *testing.T) {
	onEachLog(t, func(t *testing.T, c *cluster) {
		ana, directory := withPeople(t, c)
		create := func(member string) *servetest.Reply {
			return ana.Post("/rooms", groupWith(member), "Idempotency-Key", "k")
		}
		id := servetest.Decode[roomJSON](create("@sujin").Want(201)).ID
		directory.set(200, people.Person{ID: "u_2", Login: "sujin"})
		create("@sujin").Want(201).WantText(id, `["ana","u_1"]`)
		directory.set(503)
		c.restart("n1", removeHistory)
		create("@sujin").Want(201).WantText(id)
		create("@minji").WantProblem(422, "idempotency-key-reused")
	})
}

func TestLoginInDevelopmentMode(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1").as("ana", "n1").Post("/rooms", groupWith("@bo", "@ana")).
			Want(201).WantText(`"members":["ana","bo"]`)
	})
}

// Auth has lost the user with the ID sujin, and u_1 now has that login.
func TestStoredIDIsNotALogin(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		ana, _ := withPeople(t, c)
		ana.Post("/rooms?exact=maybe", groupWith("sujin")).Want(400)
		ana.Post("/rooms?exact=true", groupWith("sujin")).Want(201).WantText(`["ana","sujin"]`)
		ana.Post("/rooms?exact=true", groupWith("@sujin")).Want(201).WantText(`["ana","u_1"]`)
		ana.Put("/blocks/sujin?exact=true", nil).Want(204)
		ana.Get("/blocks").WantText(`["sujin"]`)
		ana.Delete("/users/sujin/messages").WantProblem(400, "request-invalid").WantText("u_1")
		ana.Delete("/users/sujin/messages?exact=true").Want(204)
	})
}

func TestSilenceByLogin(t *testing.T) {
	onEachLog(t, func(t *testing.T, c *cluster) {
		ana, _ := withPeople(t, c)
		messages := "/rooms/" + ana.createRoom("direct", "u_1") + "/messages"
		for _, name := range []string{"sujin", "@sujin", "u_1"} {
			ana.Put("/users/"+name+"/silence", `{"days":7}`).Want(204)
			c.as("u_1", "n1").Post(messages, `{"text":"hi"}`).WantProblem(403, "silenced")
			ana.Delete("/users/" + name + "/silence").Want(204)
			c.as("u_1", "n1").Post(messages, `{"text":"hi"}`).Want(201)
		}
	})
}

// A lost user keeps their ID even after they have left all rooms, and after a restart.
func TestUserWhoPostedKeepsTheirID(t *testing.T) {
	onEachLog(t, func(t *testing.T, c *cluster) {
		ana, directory := withPeople(t, c)
		group := ana.createRoom("group", "olga")
		c.as("olga", "n1").post(group, "hello")
		directory.set(200, people.Person{ID: "u_2", Login: "olga"})
		ana.Delete("/rooms/" + group + "/members/olga").Want(204)
		ana.Get("/export?user=olga").Want(200).WantText("hello")
		c.restart("n1", func(string) error { return nil })
		ana.Get("/export?user=olga").Want(200).WantText("hello")
	})
}

// Ana names dami before anyone has that login.
func TestMentionedNameIsNotAUser(t *testing.T) {
	onEachLog(t, func(t *testing.T, c *cluster) {
		ana, directory := withPeople(t, c)
		group := "/rooms/" + ana.createRoom("group", "dami")
		ana.Post("/rooms", groupWith("dami"), "Idempotency-Key", "k").Want(201)
		ana.Put("/blocks/dami", nil).Want(204)
		ana.Delete("/users/dami/messages").Want(204)
		directory.set(200, people.Person{ID: "u_2", Login: "dami"})
		bo := c.as("bo", "n1")
		bo.Post("/rooms", groupWith("dami")).Want(201).WantText(`["bo","u_2"]`)
		wantAmbiguous(ana.Post("/rooms", `{"kind":"direct","members":["dami"]}`))
		wantAmbiguous(ana.Post(group+"/members", `{"user":"dami"}`))
		wantAmbiguous(ana.Put("/users/dami/silence", `{"days":1}`))
		ana.Post("/rooms?exact=true", groupWith("dami")).Want(201).WantText(`["ana","dami"]`)
		ana.Post("/rooms", groupWith("@dami")).Want(201).WantText(`["ana","u_2"]`)
		ana.Post("/rooms", groupWith("dami"), "Idempotency-Key", "k").Want(201).WantText(`["ana","dami"]`)
		ana.Put("/blocks/dami", nil).Want(204)
		ana.Get("/blocks").WantText(`"u_2"`)
	})
}

func wantAmbiguous(reply *servetest.Reply) {
	reply.WantProblem(400, "request-invalid").WantText("?exact=true", "@dami", "u_2")
}

// A list has both the entry dami and the user with that login.
func TestRemovalWithTwoMeanings(t *testing.T) {
	onEachLog(t, func(t *testing.T, c *cluster) {
		ana, directory := withPeople(t, c)
		directory.set(200, people.Person{ID: "u_2", Login: "dami"})
		createGroup := func() string {
			reply := ana.Post("/rooms?exact=true", groupWith("bo", "dami", "u_2")).Want(201)
			return "/rooms/" + servetest.Decode[roomJSON](reply).ID
		}
		for name, remaining := range map[string]string{"@dami": `"dami"]`, "dami?exact=true": `"u_2"]`} {
			group := createGroup()
			ana.Put("/blocks/dami?exact=true", nil).Want(204)
			ana.Put("/blocks/u_2", nil).Want(204)
			for _, list := range []string{group + "/members/", "/blocks/"} {
				wantAmbiguous(ana.Delete(list + "dami"))
				ana.Delete(list + name).Want(204)
			}
			ana.Get(group).WantText(`["ana","bo",` + remaining)
			ana.Get("/blocks").WantText(`[` + remaining)
			ana.Delete(group + "/members/dami").Want(204)
			ana.Delete("/blocks/dami").Want(204)
			ana.Get(group).WantText(`["ana","bo"]`)
			ana.Get("/blocks").WantText(`[]`)
		}

		// These callers cannot remove the entry, and a stranger must not learn who is a member.
		group := createGroup()
		c.as("eve", "n1").Delete(group+"/members/dami").WantProblem(403, "not-a-member")
		c.as("bo", "n1").Delete(group + "/members/dami").Want(403)
		c.as("u_2", "n1").Delete(group + "/members/dami").Want(204)
		ana.Get(group).WantText(`["ana","bo","dami"]`)
	})
}

func TestTooManyNamesToLookUp(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		ana, directory := withPeople(t, c)
		var members []string
		for i := range 700 {
			members = append(members, fmt.Sprint("guest", i))
		}
		directory.set(429)
		ana.Post("/rooms", groupWith(members...)).
			WantProblem(400, "request-invalid").WantText("?exact=true").WantHeader("Retry-After", "")
		ana.Post("/rooms?exact=true", groupWith(members...)).Want(201)
	})
}

func TestLoginAmongManyUnknownNames(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		ana, _ := withPeople(t, c)
		members := []string{"sujin"}
		for i := range 25 {
			members = append(members, fmt.Sprint("guest", i))
		}
		ana.Post("/rooms", groupWith(members...)).Want(201).WantText(`"guest24"`, `"u_1"`)
	})
}

func TestBareNameWhenLookupsFail(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		ana, directory := withPeople(t, c)
		directory.set(503)
		group := "/rooms/" + ana.createRoom("group", "bo")
		ana.Delete(group + "/members/bo").Want(204)
		ana.Get(group).WantText(`"members":["ana"]`)
		ana.Get("/export?user=bo").Want(200)
		ana.Get("/users/ana/blocks/bo").Want(200)
		ana.Delete("/users/bo/messages").Want(204)

		directory.set(429, sujin)
		ana.Post("/rooms", groupWith("sujin")).WantProblem(429, "too-many-lookups")
		ana.Post("/rooms?exact=true", groupWith("bo")).Want(201)
	})
}
