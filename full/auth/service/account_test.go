package service

import (
	"strings"
	"testing"
)

// The test also checks that a service that follows /departures is notified of the deletion.
func TestChangeProfileAndDeleteAccount(t *testing.T) {
	a := startAuth(t, "CLIENTS", "shop:"+clientSecret+":auth:departures introspect")
	a.signUp("minji").Want(202)
	minji := a.clientOf("minji")
	got := decode[object](minji.Patch("/account", object{"name": "민지", "login": "Minji.Kim"}))
	if got["name"] != "민지" || got["preferred_username"] != "minji.kim" || got["sub"] != "minji" {
		t.Errorf("PATCH /account = %v, want the new name and login with the same sub", got)
	}
	minji.Patch("/account", object{"login": "root"}).WantProblem(409, "login-taken")
	minji.Patch("/account", object{"email": "no address"}).WantProblem(400, "email-invalid")
	minji.Do("DELETE", "/account", object{"password": otherPassword}).WantProblem(401, "credentials-wrong")

	shop := a.Bearer(a.serviceToken("shop", "auth:departures"))
	a.Bearer(a.serviceToken("shop", "introspect")).Get("/departures").WantProblem(403, "scope-missing")
	stream := shop.Stream("/departures")

	minji.Do("DELETE", "/account", object{}).Want(204) // a recent login needs no password
	minji.Get("/userinfo").WantProblem(401, "token-invalid")
	a.tryLogIn("minji.kim", testPassword).WantProblem(401, "credentials-wrong")
	if e := nextNamedEvent(stream, "departure"); !strings.Contains(e.Data, `"seq":1,"user":"minji"`) {
		t.Errorf("departure event = %+v, want seq 1 for minji", e)
	}
	if deletions := decode[pageOf[object]](shop.Get("/departures?after=0")); len(deletions.Items) != 1 {
		t.Errorf("GET /departures has %d items, want 1", len(deletions.Items))
	}
	shop.Get("/departures?after=x").WantProblem(400, "query-invalid")
}

func TestAdminInvitesListsAndDeletesUsers(t *testing.T) {
	a := startAuth(t)
	root := a.clientOf("root")
	invitation := created[map[string]string](root.Post("/invitations",
		object{"groups": []string{"pay:read"}, "days": 2}))
	if !strings.HasSuffix(invitation["url"], "/#invitation="+invitation["code"]) {
		t.Errorf("POST /invitations = %v, want a URL that ends with the code", invitation)
	}
	root.Post("/invitations", object{"days": 0}).WantProblem(400, "days-invalid")
	root.Post("/invitations", object{}).Want(201)
	join := func(login string) object {
		return object{"code": invitation["code"], "login": login, "password": testPassword}
	}
	a.Post("/invitations/accept", join("root")).WantProblem(409, "login-taken")
	a.Post("/invitations/accept", join("junho")).Want(201)
	a.Post("/invitations/accept", join("other")).WantProblem(404, "invitation-unknown")
	junho := a.clientOf("junho")
	junho.Get("/users").WantProblem(403, "scope-missing")

	remaining := decode[pageOf[object]](root.Get("/invitations"))
	if len(remaining.Items) != 1 {
		t.Fatalf("GET /invitations has %d items, want 1", len(remaining.Items))
	}
	path := "/invitations/" + remaining.Items[0]["id"].(string)
	root.Delete(path).Want(204)
	root.Delete(path).WantProblem(404, "invitation-unknown")

	found := decode[pageOf[object]](root.Get("/users?query=JUN&limit=5"))
	if len(found.Items) != 1 || found.Items[0]["sub"] != "junho" || found.Next != "" {
		t.Errorf("GET /users?query=JUN = %v, want only junho", found)
	}
	pages := 0
	for path := "/users?limit=1"; ; {
		page := decode[pageOf[object]](root.Get(path))
		pages++
		if page.Next == "" {
			break
		}
		path = "/users?limit=1&cursor=" + page.Next
	}
	if pages < 2 {
		t.Errorf("GET /users?limit=1 gave %d pages, want at least 2", pages)
	}
	root.Get("/users?cursor=x").WantProblem(400, "query-invalid")
	root.Delete("/users/junho").Want(204)
	root.Delete("/users/junho").WantProblem(404, "user-unknown")
	junho.Get("/sessions").WantProblem(401, "token-invalid")
}
