package main

import "testing"

// TestTrustedEmail: /userinfo reports a seeded or confirmed address as trusted, but never as verified.
func TestTrustedEmail(t *testing.T) {
	a := start(t)
	root, access := a.as("root"), a.logIn("bo").Access
	want := func(trusted any) {
		t.Helper()
		for _, token := range []string{access, a.upstreamToken(access)} {
			info := decode[object](a.Bearer(token).Get("/userinfo"))
			if info["trusted_email"] != trusted || info["email_verified"] != false {
				t.Errorf("userinfo is %v, want trusted_email %v", info, trusted)
			}
		}
	}
	want("bo@example.com")
	a.Bearer(access).Patch("/account", object{"email": "boss@example.com"}).Want(200)
	want(nil)
	root.Put("/users/bo/email", object{}).WantProblem(400, "email-invalid")
	root.Put("/users/bo/email", object{"email": "boss"}).WantProblem(400, "email-invalid")
	root.Put("/users/nobody/email", object{"email": "a@example.com"}).WantProblem(404, "user-unknown")
	root.Put("/users/bo/email", object{"email": "boss@example.com"}).Want(204)
	a.restart()
	want("boss@example.com")
}
