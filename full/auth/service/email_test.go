package service

import "testing"

// /userinfo reports an address that SEED or an administrator set as trusted, but not as verified.
func TestTrustedEmail(t *testing.T) {
	a := startAuth(t)
	root, access := a.clientOf("root"), a.logIn("bo").Access
	wantTrustedEmail := func(want any) {
		t.Helper()
		for _, token := range []string{access, a.upstreamToken(access)} {
			info := decode[object](a.Bearer(token).Get("/userinfo"))
			if info["trusted_email"] != want || info["email_verified"] != false {
				t.Errorf("userinfo is %v, want trusted_email %v", info, want)
			}
		}
	}
	wantTrustedEmail("bo@example.com")
	a.Bearer(access).Patch("/account", object{"email": "boss@example.com"}).Want(200)
	wantTrustedEmail(nil)
	root.Put("/users/bo/email", object{}).WantProblem(400, "email-invalid")
	root.Put("/users/bo/email", object{"email": "boss"}).WantProblem(400, "email-invalid")
	root.Put("/users/nobody/email", object{"email": "a@example.com"}).WantProblem(404, "user-unknown")
	root.Put("/users/bo/email", object{"email": "boss@example.com"}).Want(204)
	a.restart()
	wantTrustedEmail("boss@example.com")
}
