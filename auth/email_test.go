package main

import "testing"

// TestTrustedEmail: /userinfo reports a seeded or confirmed address as trusted, but never as verified.
func TestTrustedEmail(t *testing.T) {
	a := start(t)
	root, bo := a.as("root"), a.as("bo")
	want := func(trusted any) {
		t.Helper()
		for _, token := range []string{bo.token, a.upstreamToken(bo.token)} {
			info := decode[object](as{a, token, ""}.do("GET", "/userinfo", nil).want(200, ""))
			if info["trusted_email"] != trusted || info["email_verified"] != false {
				t.Errorf("userinfo is %v, want trusted_email %v", info, trusted)
			}
		}
	}
	want("bo@example.com")
	bo.do("PATCH", "/account", object{"email": "boss@example.com"}).want(200, "")
	want(nil)
	root.do("PUT", "/users/bo/email", object{}).want(400, "email-invalid")
	root.do("PUT", "/users/bo/email", object{"email": "boss"}).want(400, "email-invalid")
	root.do("PUT", "/users/nobody/email", object{"email": "a@example.com"}).want(404, "user-unknown")
	root.do("PUT", "/users/bo/email", object{"email": "boss@example.com"}).want(204, "")
	a.stop()
	a.open()
	want("boss@example.com")
}
