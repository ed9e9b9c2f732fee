package service

import (
	"io"
	"net/http"
	"net/http/httptrace"
	"strings"
	"testing"

	"dongne/full/auth/api"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testwait"
)

func setGroups(c servetest.Client, user string, groups ...string) {
	c.T.Helper()
	c.Put("/users/"+user+"/groups", object{"groups": append([]string{}, groups...)}).Want(204)
}

func (a *testServer) accept(code, login string) reply {
	return a.Post("/invitations/accept", object{"code": code, "login": login, "password": testPassword})
}

func TestCodesEndWithTheirCreatorsRight(t *testing.T) {
	for name, revoke := range map[string]func(root servetest.Client){
		"demoted":  func(root servetest.Client) { setGroups(root, "ana", "auth:reset") },
		"disabled": func(root servetest.Client) { root.Put("/users/ana/disabled", nil).Want(204) },
		"deleted":  func(root servetest.Client) { root.Delete("/users/ana").Want(204) },
	} {
		t.Run(name, func(t *testing.T) {
			b := startWithMailbox(t)
			root := b.clientOf("root")
			setGroups(root, "ana", "admin")
			ana := b.clientOf("ana")
			invite := func(c servetest.Client) string {
				return created[object](c.Post("/invitations", object{"groups": []string{"admin"}}))["code"].(string)
			}
			invitation, unaffected := invite(ana), invite(root)
			reset := createResetCode(ana, "root").Code
			revoke(root)
			b.restart()

			b.reset("root", reset, otherPassword).WantProblem(401, "reset-code-wrong")
			b.accept(invitation, "back").WantProblem(404, "invitation-unknown")
			proof, _ := b.requestCode(b.Client, "back@example.com", b.codes)
			proof["invitation"] = invitation
			b.Post("/login/by-code", proof).WantProblem(404, "invitation-unknown")
			if open := decode[pageOf[api.Invitation]](root.Get("/invitations")).Items; len(open) != 1 {
				t.Errorf("the invitations are %+v, want only root's", open)
			}
			if name != "deleted" { // restoring the right does not make the codes valid again
				root.Delete("/users/ana/disabled").Want(204)
				setGroups(root, "ana", "admin")
				b.reset("root", reset, otherPassword).WantProblem(401, "reset-code-wrong")
				b.accept(invitation, "back").WantProblem(404, "invitation-unknown")
			}
			b.accept(unaffected, "welcome").Want(201)
		})
	}
}

// An intruder in ana's administrator account has created a reset code for root. Resetting ana's
// password invalidates that code.
func TestResetCodeEndsWithItsCreatorsPassword(t *testing.T) {
	a := startAuth(t)
	root := a.clientOf("root")
	setGroups(root, "ana", "admin")
	planted := createResetCode(a.clientOf("ana"), "root").Code
	a.reset("ana", createResetCode(root, "ana").Code, otherPassword).Want(204)
	a.reset("root", planted, otherPassword).WantProblem(401, "reset-code-wrong")
}

func TestServiceLosesScope(t *testing.T) {
	a := startAuth(t, "CLIENTS", "mailer:"+clientSecret+":admin")
	service := a.mailer()
	invitation := created[object](service.Post("/invitations", object{}))["code"].(string)
	reset := createResetCode(service, "ana").Code
	a.env["CLIENTS"] = "mailer:" + clientSecret + ":introspect"
	a.restart()
	service.Put("/users/bo/groups", object{"groups": []string{"admin"}}).WantProblem(403, "scope-missing")
	a.accept(invitation, "back").WantProblem(404, "invitation-unknown")
	a.reset("ana", reset, otherPassword).WantProblem(401, "reset-code-wrong")
}

// holdRequest sends a request's headers, and waits until the handler starts to read the body. The
// returned function sends the body, and returns the response's status.
func (a *testServer) holdRequest(token, method, path, body string) func() int {
	reading, statuses := make(chan bool), make(chan int, 1)
	trace := &httptrace.ClientTrace{Got100Continue: func() { close(reading) }}
	content, send := io.Pipe()
	r := must(http.NewRequestWithContext(httptrace.WithClientTrace(a.T.Context(), trace), method,
		a.URL+path, content))
	r.Header = http.Header{"Authorization": {"Bearer " + token}, "Expect": {"100-continue"},
		"Content-Type": {"application/json"}}
	transport := &http.Transport{ExpectContinueTimeout: testwait.Timeout, DisableKeepAlives: true}
	go func() {
		response := must(transport.RoundTrip(r))
		response.Body.Close()
		statuses <- response.StatusCode
	}()
	testwait.Receive(a.T, "the handler reads the body", reading)
	return func() int {
		must(io.Copy(send, strings.NewReader(body)))
		send.Close()
		return testwait.Receive(a.T, "the response", statuses)
	}
}

func TestDelayedBodyDoesNotOutlastRevocation(t *testing.T) {
	a := startAuth(t)
	root := a.clientOf("root")
	setGroups(root, "ana", "admin")
	token := a.logIn("ana").Access
	promote := a.holdRequest(token, "PUT", "/users/ana/groups", `{"groups":["admin"]}`)
	rename := a.holdRequest(token, "PATCH", "/account", `{"name":"Ann"}`)
	createKey := a.holdRequest(token, "POST", "/api-keys", `{"name":"backdoor"}`)

	setGroups(root, "ana") // removes all her groups
	if status := promote(); status != 403 {
		t.Errorf("the demoted administrator's delayed request got %d, want 403", status)
	}
	if status := rename(); status != 200 {
		t.Errorf("a delayed request that is still allowed got %d, want 200", status)
	}
	a.reset("ana", createResetCode(root, "ana").Code, otherPassword).Want(204)
	if status := createKey(); status != 403 {
		t.Errorf("the intruder's delayed request got %d after the reset, want 403", status)
	}
}
