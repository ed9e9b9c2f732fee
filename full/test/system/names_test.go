//go:build system

package system

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testwait"
)

// A nameForm is a way to name the target, while a bystander must stay unaffected. Each test replaces
// "#" with its own number.
type nameForm struct {
	title, name       string
	target, bystander seedUser
	deleteTarget      bool
}

type seedUser struct {
	ID       string   `json:"id"`
	Login    string   `json:"login"`
	Password string   `json:"password"`
	Groups   []string `json:"groups,omitempty"`
}

var (
	bora     = seedUser{ID: "u_b#", Login: "bora#"}
	olga     = seedUser{ID: "olga#", Login: "renamed#"}
	newcomer = seedUser{ID: "u_n#", Login: "olga#"}
	operator = seedUser{
		ID: "u_o#", Login: "op#", Groups: []string{"admin", "pay:write", "chat:system", "geo:write"},
	}

	nameForms = []nameForm{
		{"generated ID", "u_b#", bora, olga, false},
		{"bare login", "bora#", bora, olga, false},
		{"ID that is a login", "olga#", olga, newcomer, false},
		{"login that is an ID", "@olga#", newcomer, olga, false},
		{"retired ID", "olga#", olga, newcomer, true},
	}
)

func (u seedUser) numbered(n int) seedUser {
	return seedUser{numbered(u.ID, n), numbered(u.Login, n), testPassword, u.Groups}
}

func numbered(text string, n int) string {
	return strings.ReplaceAll(text, "#", fmt.Sprintf("%03d", n))
}

// TestNames checks that each request reaches the user that it names, or says how to name them.
func TestNames(t *testing.T) {
	t.Parallel()
	users := []seedUser{operator.numbered(0), olga.numbered(0), newcomer.numbered(0)}
	for i := range len(namingCases) * len(nameForms) {
		form := nameForms[i%len(nameForms)]
		users = append(users, operator.numbered(i+1), form.target.numbered(i+1), form.bystander.numbered(i+1))
	}
	codes := &mailbox{}
	url := launchWithUsers(t, users, codes).awaitUp().URL
	first := scene{t: t, codes: codes, Client: servetest.NewClient(t, url), operator: users[0]}
	first.send("POST /pay/accounts "+bankAccount, users[0]).Want(201)
	uploadBorders(first.logIn(users[0]))

	n := 0
	for _, c := range namingCases {
		for _, form := range nameForms {
			n++
			t.Run(c.input+"/"+form.title, func(t *testing.T) {
				s := scene{
					t: t, codes: codes, Client: servetest.NewClient(t, url),
					name:      numbered(form.name, n),
					operator:  operator.numbered(n),
					target:    form.target.numbered(n),
					bystander: form.bystander.numbered(n),
				}
				s.run(c, form.deleteTarget)
			})
		}
	}
	checkLimitedKeys(first)
	checkLostAccountReport(first)
	checkCompanyChannel(first)
}

// A mailbox receives auth's messages at MESSAGES_URL, and keeps each address's last code.
type mailbox struct{ sync.Map }

func (m *mailbox) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	var message struct{ Data struct{ To, Code string } }
	json.NewDecoder(r.Body).Decode(&message) // any other body leaves it empty
	if message.Data.Code != "" {
		m.Store(message.Data.To, message.Data.Code)
	}
}

// launchWithUsers starts all services with generated IDs, and without the gateway's rate limits.
func launchWithUsers(t *testing.T, users []seedUser, codes *mailbox) *gateway {
	messages := httptest.NewServer(codes)
	t.Cleanup(messages.Close)
	routes := filepath.Join(t.TempDir(), "routes.json")
	if err := os.WriteFile(routes, []byte(`{"defaults":{"rates":[]}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	seed, _ := json.Marshal(users) // strings always encode
	return launch(t, install(t), noDemo, servetest.AuthKey, "SEED="+string(seed), "SIGNUP=open",
		"ROUTES="+routes, "TRUSTED_PROXIES=127.0.0.1",
		"MESSAGES_URL="+messages.URL, "MESSAGES_SECRET=whsec_"+strings.Repeat("A", 44))
}

// A scene is one namingCase with one nameForm, and with users of its own.
type scene struct {
	servetest.Client
	t                           *testing.T
	codes                       *mailbox
	operator, target, bystander seedUser
	name, thing                 string
}

func (s scene) run(c namingCase, deleteTarget bool) {
	if c.create != "" {
		s.thing = textField(s.send(c.create, s.operator), "id")
	}
	for _, user := range []seedUser{s.bystander, s.target} {
		for _, request := range c.prepare {
			reply := s.send(request, user)
			if reply.Status >= 300 {
				s.t.Fatalf("%s = %v, want success", request, reply)
			}
			if request == verifyAddress {
				methods := s.send("GET /auth/users/$ID/identities", user)
				s.thing = servetest.Decode[struct{ Items []struct{ ID string } }](methods).Items[0].ID
			}
		}
	}
	if deleteTarget {
		s.send("DELETE /auth/users/$ID", s.target).Want(204)
	}
	reply := s.send(c.request, s.target)
	reached := func(user seedUser) bool {
		checked := reply
		if c.check != "" {
			checked = s.send(c.check, user)
		}
		text, negated := strings.CutPrefix(s.expand(c.effect, user), "!")
		return strings.Contains(checked.Body, text) != negated
	}
	switch {
	case deleteTarget: // the request may fail, or act on the deleted user's data
	case c.rejectsBareLogin && s.name == s.target.Login:
		reply.WantProblem(400, "request-invalid").WantText(s.target.ID)
	case c.rejectsAtLogin && strings.HasPrefix(s.name, "@"):
		reply.WantProblem(400, "request-invalid").WantText("user ID")
	case reply.Status >= 300 || !reached(s.target):
		s.t.Errorf("the request for %s did not reach %s: %v", s.name, s.target.ID, reply)
	}
	if reached(s.bystander) {
		s.t.Errorf("the request for %s reached %s: %v", s.name, s.bystander.ID, reply)
	}
}

func (s scene) expand(text string, user seedUser) string {
	other := s.target
	if user.ID == s.target.ID {
		other = s.bystander
	}
	return strings.NewReplacer("$NAME", s.name, "$ID", user.ID, "$OTHER", other.ID,
		"$OPERATOR", s.operator.ID, "$THING", s.thing).Replace(text)
}

// These requests do not fit into one line, so send implements them.
const (
	verifyAddress       = "verify the address $ID@example.com"
	exchangeLegacyToken = "exchange the legacy token t-$OPERATOR"
)

// send sends a request of a namingCase about a user.
func (s scene) send(request string, user seedUser) *servetest.Reply {
	switch request {
	case verifyAddress:
		return s.verifyAddress(user)
	case exchangeLegacyToken:
		return s.Post("/auth/oauth2/token", "grant_type=urn:ietf:params:oauth:grant-type:token-exchange&"+
			"subject_token_type=urn:dongne:params:oauth:token-type:legacy-session&subject_token=t-"+s.operator.ID,
			"Content-Type", "application/x-www-form-urlencoded")
	}
	request, byUser := strings.CutPrefix(s.expand(request, user), "user ")
	if !byUser {
		user = s.operator
	}
	method, rest, _ := strings.Cut(request, " ")
	path, body, _ := strings.Cut(rest, " ")
	return s.logIn(user).Do(method, path, body, "Idempotency-Key", rand.Text())
}

func (s scene) logIn(user seedUser) servetest.Client {
	reply := s.Post("/auth/login", map[string]string{"login": user.Login, "password": testPassword})
	return s.Bearer(textField(reply.Want(200), "access_token"))
}

// verifyAddress adds a login method. Auth limits codes by IP address, so each test has its own.
func (s scene) verifyAddress(user seedUser) *servetest.Reply {
	address := user.ID + "@example.com"
	c := s.logIn(user).With("X-Forwarded-For", "2001:db8:"+strings.TrimPrefix(s.operator.Login, "op")+"::1")
	challenge := textField(c.Post("/auth/login/code", map[string]string{"to": address}), "challenge")
	var code any
	testwait.Eventually(s.t, "a code for "+address, func() (sent bool) {
		code, sent = s.codes.LoadAndDelete(address)
		return sent
	})
	return c.Post("/auth/identities", map[string]any{"challenge": challenge, "code": code})
}

func textField(reply *servetest.Reply, name string) string {
	return fmt.Sprint(servetest.Decode[map[string]any](reply)[name])
}

// checkLimitedKeys checks that the services can look up names with a limited key.
func checkLimitedKeys(s scene) {
	key := func(scope string) servetest.Client {
		request := `POST /auth/api-keys {"name":"job","limited":true,"scope":["` + scope + `"]}`
		return s.Bearer(textField(s.send(request, s.operator).Want(201), "key"))
	}
	key("admin").Delete("/chat/users/@olga000/silence").Want(204)
	key("pay:write").Post("/pay/accounts", `{"user":"renamed000","currency":"KRW"}`, "Idempotency-Key", "k").
		WantProblem(400, "request-invalid")
}

// checkLostAccountReport checks that a typed username means a login, and that the decision erases it.
func checkLostAccountReport(s scene) {
	report := `{"kind":"lost_account","values":{"login":"olga000","contact":"010-5555"}}`
	path := "/desk/cases/" + textField(s.Post("/desk/cases", report).Want(200), "id")
	admin := s.logIn(s.operator)
	admin.Post(path+"/actions/code", nil).Want(200).WantText(`"preferred_username":"olga000"`)
	admin.Post(path+"/steps", `{"do":"decide","note":"Sent."}`).Want(200).WantText(`"values":{}`)
}

// checkCompanyChannel follows "Company channels" in docs/chat.md. Olga is the shared account.
func checkCompanyChannel(s scene) {
	shared := olga.numbered(0)
	leaver, admin, subscriber := s.logIn(shared), s.logIn(s.operator), s.logIn(newcomer.numbered(0))
	channel := "/chat/rooms/" + textField(leaver.Post("/chat/rooms", `{"kind":"channel","name":"News"}`), "id")
	subscriber.Post(channel+"/members", `{"user":"@olga000"}`).Want(204)
	leaver.Post(channel+"/messages", `{"text":"first"}`).Want(201)

	code := textField(admin.Post("/auth/users/@"+shared.Login+"/reset-code", `{"remove_second_factor":true}`), "code")
	const password = "another long pass phrase"
	s.Post("/auth/password/reset", map[string]string{"login": shared.Login, "code": code, "new_password": password}).
		Want(204)
	testwait.Eventually(s.t, "the former employee is locked out", func() bool {
		return leaver.Get(channel).Status == 401
	})
	login := s.Post("/auth/login", map[string]string{"login": shared.Login, "password": password})
	s.Bearer(textField(login, "access_token")).Post(channel+"/messages", `{"text":"second"}`).Want(201)
	subscriber.Get(channel+"/messages").WantText("first", "second")

	// A channel of a personal account is unlisted by removing its owner.
	subscriber.Get("/chat/channels").WantText("News")
	admin.Delete(channel + "/members/@" + shared.Login).Want(204)
	admin.Get("/chat/channels?name=News").WantText(`"items":[]`)
}
