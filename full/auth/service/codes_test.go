package service

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"dongne/full/auth/mail"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/internal/webhook"
	"dongne/full/internal/webhook/webhooktest"
)

const hookSecret = "whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="

// startWithMessages starts a service, and returns a channel that receives the codes that it sends.
func startWithMessages(t *testing.T, env ...string) (*testServer, <-chan mail.Message) {
	t.Helper()
	a, codes, _ := startWithMessagesAndNotices(t, env...)
	return a, codes
}

func startWithMessagesAndNotices(t *testing.T, env ...string) (a *testServer, codes, notices chan mail.Message) {
	t.Helper()
	codes, notices = make(chan mail.Message, 100), make(chan mail.Message, 100)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		var event webhook.CloudEvent[mail.Message]
		err := json.Unmarshal(body, &event)
		if err != nil || webhooktest.Verify(hookSecret, r.Header, body) != nil {
			t.Errorf("the webhook received %s (%v), want a signed CloudEvent", body, err)
		}
		if event.Data.Purpose == "notice" {
			notices <- event.Data
		} else {
			codes <- event.Data
		}
	}))
	t.Cleanup(hook.Close)
	env = append([]string{"MESSAGES_URL", hook.URL, "MESSAGES_SECRET", hookSecret}, env...)
	return startAuth(t, env...), codes, notices
}

type codeChallenge struct {
	Challenge string
	Expires   int `json:"expires_in"`
}

// requestCode requests a code for an address. It returns a body for POST /login/by-code or POST
// /identities, which holds the code and its challenge. It also returns the message that was sent.
func (a *testServer) requestCode(
	c servetest.Client, to string, messages <-chan mail.Message,
) (object, mail.Message) {
	a.T.Helper()
	issued := servetest.Decode[codeChallenge](c.Post("/login/code", object{"to": to}).Want(202))
	m := testwait.Receive(a.T, "a code for "+to, messages)
	remaining := m.Expires.Sub(a.now())
	expiryOK := remaining > 0 && remaining <= 5*time.Minute && issued.Expires == 300
	if !expiryOK || !strings.Contains(m.Text, m.Code) {
		a.T.Errorf("code for %s: got challenge %+v and message %+v, "+
			"want a life of 5 minutes and the code in the text", to, issued, m)
	}
	return object{"challenge": issued.Challenge, "code": m.Code}, m
}

type userInfo struct {
	Sub, Email    string
	Login         string `json:"preferred_username"`
	EmailVerified bool   `json:"email_verified"`
	Phone         string `json:"phone_number"`
	NoPassword    bool   `json:"no_password"`
}

// The first login creates a user. Later logins find that user, however the number is typed.
func TestLogInByPhoneCreatesUser(t *testing.T) {
	a, messages := startWithMessages(t)
	proof, m := a.requestCode(a.Client, "010-1234-5678", messages)
	if m.Channel != mail.SMS || m.To != "+821012345678" || len(m.Code) != 6 {
		t.Errorf("message = %+v, want an SMS with 6 digits to +821012345678", m)
	}
	first := decodeTokens(a.Post("/login/by-code", proof))
	a.Post("/login/by-code", proof).WantProblem(401, "login-code-wrong")
	minji := a.Bearer(first.Access)
	info := decode[userInfo](minji.Get("/userinfo"))
	loginHasNumber := strings.Contains(info.Login, "1234")
	if info.Phone != "+821012345678" || !info.NoPassword || info.Sub != first.User || loginHasNumber {
		t.Errorf("GET /userinfo = %+v, want the phone number, no password, and a login without the number", info)
	}
	proof, _ = a.requestCode(a.Client, "+82 (0)10 1234 5678", messages)
	if again := decodeTokens(a.Post("/login/by-code", proof)); again.User != first.User {
		t.Errorf("the second login has user %s, want %s", again.User, first.User)
	}

	// The user has no password yet, so their recent login is enough to set one. After that, the old
	// password is required.
	minji.Post("/password", object{"password": "", "new_password": otherPassword}).Want(204)
	minji.Post("/password", object{"password": "", "new_password": testPassword}).
		WantProblem(401, "credentials-wrong")

	// The user verifies an e-mail address, and resets the password with the link that is sent
	// there.
	proof, m = a.requestCode(minji, "Minji@Example.com", messages)
	minji.Post("/identities", proof).Want(204)
	info = decode[userInfo](minji.Get("/userinfo"))
	if info.Email != "minji@example.com" || !info.EmailVerified || m.Channel != mail.Email {
		t.Errorf("GET /userinfo = %+v, want the verified e-mail address", info)
	}
	a.Post("/password/forgotten", object{"login": "minji@example.com "}).Want(202)
	m = <-messages
	link, err := url.Parse(m.Link)
	if err != nil || !strings.Contains(m.Text, m.Link) || !strings.HasPrefix(m.Link, a.URL+"/#") {
		t.Errorf("reset message = %+v, want a link to auth in its text", m)
	}
	fragment := must(url.ParseQuery(link.Fragment))
	a.Post("/password/reset", object{"login": fragment.Get("login"), "code": fragment.Get("reset"),
		"new_password": testPassword}).Want(204)
	for _, login := range []string{"minji@example.com", "010 1234 5678"} {
		if loggedIn := decodeTokens(a.tryLogIn(login, testPassword)); loggedIn.User != first.User {
			t.Errorf("logging in as %s gave user %s, want the first login's user", login, loggedIn.User)
		}
	}
}

// A code works only with its own challenge, for five minutes, and until five wrong guesses.
// Requests for codes are throttled.
func TestLoginCodeLimits(t *testing.T) {
	a, messages := startWithMessages(t)
	proof, m := a.requestCode(a.Client, "a@example.com", messages)
	otherProof, _ := a.requestCode(a.Client, "b@example.com", messages)
	a.Post("/login/by-code", object{"challenge": otherProof["challenge"], "code": m.Code}).
		WantProblem(401, "login-code-wrong")
	guess := object{"challenge": proof["challenge"], "code": "x"}
	for range 5 {
		a.Post("/login/by-code", guess).WantProblem(401, "login-code-wrong")
	}
	a.Post("/login/by-code", proof).WantProblem(401, "login-code-wrong")
	proof, _ = a.requestCode(a.Client, "a@example.com", messages)
	a.advance(5 * time.Minute)
	a.Post("/login/by-code", proof).WantProblem(401, "login-code-wrong")

	// An address can request five codes before it is throttled. Two codes were sent to this address
	// above, and the throttle has forgotten at most one of them, so four more requests reach the
	// limit.
	for range 4 {
		a.Post("/login/code", object{"to": "a@example.com"})
	}
	r := a.Post("/login/code", object{"to": "A@example.com"}).WantProblem(429, "throttled")
	if r.Header.Get("Retry-After") == "" {
		t.Error("the 429 response has no Retry-After")
	}
	a.Post("/login/code", object{"to": "somebody"}).WantProblem(400, "address-invalid")
}

// A code for an address does not log in to an account that merely has the address as its login. It
// does so only after the account's owner has verified the address.
func TestUnverifiedAddressAsLoginGivesNoAccess(t *testing.T) {
	a, messages := startWithMessages(t)
	a.signUp("minji@example.com").Want(202)
	testwait.Receive(t, "the verification code", messages)
	proof, _ := a.requestCode(a.Client, "minji@example.com", messages)
	a.Post("/login/by-code", proof).WantProblem(409, "address-elsewhere")
	minji := a.clientOf("minji@example.com")
	minji.Post("/identities", proof).Want(204) // the code was not used up
	proof, _ = a.requestCode(a.Client, "minji@example.com", messages)
	a.Post("/login/by-code", proof).Want(200)
	ana := a.clientOf("ana")
	proof, _ = a.requestCode(ana, "minji@example.com", messages)
	ana.Post("/identities", proof).WantProblem(409, "identity-taken")

	identities := decode[pageOf[struct{ ID, Kind, Value string }]](minji.Get("/identities")).Items
	if len(identities) != 1 || identities[0].Kind != "mailto" || identities[0].Value != "minji@example.com" {
		t.Fatalf("GET /identities = %+v, want only minji@example.com", identities)
	}
	minji.Delete("/identities/nothing").WantProblem(404, "unknown")
	minji.Delete("/identities/" + identities[0].ID).Want(204)
}

func TestAddingIdentityNeedsRecentLogin(t *testing.T) {
	a, messages := startWithMessages(t)
	old := a.logIn("ana")
	a.advance(16 * time.Minute)
	ana := a.Bearer(decodeTokens(a.refresh(old.Refresh)).Access)
	proof, _ := a.requestCode(ana, "ana@example.com", messages)
	ana.Post("/identities", proof).WantProblem(403, "log-in-again")
	a.clientOf("ana").Post("/identities", proof).Want(204)
}

// With SIGNUP=off, an unknown address gets the same response as a known one, but no message.
func TestClosedSignUpHidesUnknownAddresses(t *testing.T) {
	a, messages := startWithMessages(t, "SIGNUP", "off", "PASSWORD_MIN", "10")
	a.signUp("minji").WantProblem(403, "sign-up-closed")
	ana := a.clientOf("ana")
	proof, _ := a.requestCode(ana, "ana@example.com", messages)
	ana.Post("/identities", proof).Want(204)
	unknown := a.Post("/login/code", object{"to": "minji@example.com"}).Want(202)
	known := a.Post("/login/code", object{"to": "ana@example.com"}).Want(202)
	if len(known.Body) != len(unknown.Body) {
		t.Errorf("an unknown address got %s and a known one %s, want the same length", unknown.Body, known.Body)
	}
	if m := <-messages; m.To != "ana@example.com" {
		t.Errorf("the next message went to %s, want ana@example.com", m.To)
	}
	ana.Post("/password", object{"password": testPassword, "new_password": "ten grey h"}).Want(204) // 10 characters
	a.Get("/login/ways").Want(200).
		WantBody(`{"email":true,"phone":true,"codes_logged":false,"sign_up":"off","password_min":10,"providers":[]}`)
}

// With SIGNUP=invited, an invitation lets one person sign up with a login code. The new user gets
// the invitation's groups.
func TestInvitationWorksWithLoginCode(t *testing.T) {
	a, messages := startWithMessages(t, "SIGNUP", "invited")
	invitation := created[struct{ Code string }](a.clientOf("root").Post("/invitations",
		object{"groups": []string{"pay:read"}}))
	a.signUp("minji").WantProblem(403, "sign-up-closed")
	issued := servetest.Decode[codeChallenge](a.Post("/login/code",
		object{"to": "minji@example.com", "invitation": invitation.Code}).Want(202))
	proof := object{"challenge": issued.Challenge, "code": (<-messages).Code}
	a.Post("/login/by-code", proof).WantProblem(403, "sign-up-closed")
	proof["invitation"] = invitation.Code
	if p := decodeTokens(a.Post("/login/by-code", proof)); p.Scope != "pay:read" {
		t.Errorf("the invited user has the scope %q, want pay:read", p.Scope)
	}
	a.Post("/login/code", object{"to": "junho@example.com", "invitation": invitation.Code}).Want(202)
	a.Post("/login/code", object{"to": "minji@example.com"}).Want(202)
	if m := <-messages; m.To != "minji@example.com" {
		t.Errorf("the next code went to %s, want minji@example.com, and no code for the used invitation", m.To)
	}
}

// Without a sender, codes are logged if ISSUER is a loopback URL. Otherwise, login codes are
// unavailable.
func TestCodesAreLoggedOnlyInDemo(t *testing.T) {
	a := startAuth(t)
	a.Get("/login/ways").Want(200).WantText(`"codes_logged":true`)
	a.env["DEMO"] = "false"
	a.restart()
	a.Post("/login/code", object{"to": "a@example.com"}).WantProblem(400, "address-invalid")
}
