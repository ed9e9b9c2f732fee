package service

import (
	"encoding/base32"
	"strings"
	"testing"
	"time"

	"dongne/full/auth/password"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testwait"
)

// wantTexts checks that the next notices go to the keys of want, and contain its values.
func (b mailbox) wantTexts(want map[string]string) {
	b.T.Helper()
	for range len(want) {
		m := testwait.Receive(b.T, "a notice", b.notices)
		if want[m.To] == "" || !strings.Contains(m.Text, want[m.To]) {
			b.T.Errorf("the notice to %s is %q, want %q", m.To, m.Text, want[m.To])
		}
		delete(want, m.To)
	}
}

func (a *testServer) turnOnFactor(c servetest.Client) {
	secret := created[object](c.Post("/second-factor", object{"password": testPassword}))["secret"]
	key := must(base32.StdEncoding.WithPadding(base32.NoPadding).DecodeString(secret.(string)))
	c.Post("/second-factor/confirm", object{"code": password.TOTPCode(key, password.TOTPStep(a.now()))}).Want(200)
}

const (
	anaEmail = "ana@example.com"
	anaPhone = "+821011112222"
)

func startWithAddresses(t *testing.T) mailbox {
	b := startWithMailbox(t)
	b.addAddress(b.clientOf("ana"), anaEmail)
	b.addAddress(b.clientOf("ana"), anaPhone)
	b.wantTexts(map[string]string{anaEmail: "reset your password with this address"})
	return b
}

func TestResetReportsRemovedMethods(t *testing.T) {
	b := startWithAddresses(t)
	b.Post("/password/forgotten", object{"login": "ana"}).Want(202)
	b.reset("ana", b.nextCode(anaEmail), testPassword).Want(204)
	b.wantTexts(map[string]string{anaEmail: "log in and add it:\n\n" + anaPhone, anaPhone: "계정에서 삭제"})

	b.advance(400 * 24 * time.Hour)
	b.restart()
	proof, _ := b.requestCode(b.Client, anaPhone, b.codes)
	b.Post("/login/by-code", proof).WantProblem(409, "address-elsewhere")
	b.addAddress(b.clientOf("ana"), anaPhone)
	b.Post("/login/by-code", proof).WantText(`"user":"ana"`)
}

func TestRemovedProviderCreatesNoAccountSilently(t *testing.T) {
	a, upstream := startWithProvider(t)
	upstream.Claims = object{"sub": "7"}
	a.advance(time.Second)
	a.clientOf("ana").Post("/identities", a.visitProvider("/")).Want(204)
	a.reset("ana", createResetCode(a.clientOf("root"), "ana").Code, testPassword).Want(204)
	proof := a.visitProvider("/")
	a.Post("/login/by-code", proof).WantProblem(409, "address-elsewhere")
	a.clientOf("root").Delete("/users/ana").Want(204)
	a.Post("/login/by-code", proof).WantText(`"user":"u_`)
}

func TestAdviceOfNotices(t *testing.T) {
	const english, korean = "not you, contact an administrator", "관리자에게 문의"
	b := startWithAddresses(t)
	b.userByCode(anaEmail)
	b.userByCode(anaPhone)
	b.wantTexts(map[string]string{anaEmail: "remove that phone number"})

	ana := b.clientOf("ana")
	b.turnOnFactor(ana)
	b.wantTexts(map[string]string{anaEmail: english, anaPhone: korean})
	ana.Delete("/identities/" + identityID(anaEmail)).Want(204)
	b.wantTexts(map[string]string{anaEmail: english, anaPhone: "비밀번호를 재설정"})
	ana.Do("DELETE", "/account", object{}).Want(204)
	b.wantTexts(map[string]string{anaPhone: "계정이 삭제"})

	// An address from SEED is not verified, so it cannot reset the password.
	b.clientOf("bo").Patch("/account", object{"login": "bob"}).Want(200)
	b.wantTexts(map[string]string{"bo@example.com": english})
}

func TestSecondFactorEndsOtherSessions(t *testing.T) {
	a := startAuth(t)
	intruder, owner := a.logIn("ana"), a.clientOf("ana")
	key := createKey(owner, object{}).Key
	a.turnOnFactor(owner)
	a.Bearer(intruder.Access).Do("DELETE", "/second-factor", object{"password": testPassword}).Want(401)
	wantOAuthError(a.refresh(intruder.Refresh), "invalid_grant")
	owner.Get("/userinfo").Want(200)
	a.Bearer(key).Get("/userinfo").Want(200)
}

func TestAddressAsUsernameCanBeRecovered(t *testing.T) {
	const email, phone = "sora@example.com", "+821033334444"
	b := startWithMailbox(t)
	wantUsernameClaim := func(want any) {
		t.Helper()
		user := b.node.User(b.node.UserID(email))
		if got := b.node.UserClaims(&user, []string{"profile"})["preferred_username"]; got != want {
			t.Errorf("apps get the username %v, want %v", got, want)
		}
	}
	b.signUp(email).Want(202)
	wantUsernameClaim(nil)
	b.clientOf(email).Post("/identities", object{"code": b.nextCode(email)}).Want(204)
	wantUsernameClaim(email)
	b.signUp(phone).Want(202)
	b.addAddress(b.clientOf(phone), phone)
	for _, login := range []string{email, phone} {
		b.Post("/password/forgotten", object{"login": login}).Want(202)
		b.reset(login, b.nextCode(login), otherPassword).Want(204)
	}
}
