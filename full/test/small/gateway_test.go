//go:build system

package small

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
)

var gatewayServices = strings.Fields("auth chat geo logs pay search")

// installSmallGateway returns a process for the small gateway, whose services are next to it. It has
// no PATH, so it cannot build them.
func installSmallGateway(t *testing.T, env ...string) *servetest.Process {
	binary := filepath.Join(servetest.SmallPrograms(t), "dongne")
	return &servetest.Process{Binary: binary, Dir: t.TempDir(), Env: append(env, "PATH=")}
}

// installFullGateway is like installSmallGateway, for this module's gateway.
func installFullGateway(t *testing.T, env ...string) *servetest.Process {
	paths := []string{"dongne/full"}
	for _, name := range gatewayServices {
		paths = append(paths, "dongne/full/"+name)
	}
	binary := filepath.Join(servetest.Programs(t, paths...), "full")
	return &servetest.Process{Binary: binary, Dir: t.TempDir(), Env: append(env, "PATH=")}
}

// gatewayToken signs a user up, unless they exist, and returns an access token.
func gatewayToken(c servetest.Client, login string) string {
	c.Post("/auth/signup", authCredentials(login, authPassword)).Want(202)
	reply := c.Post("/auth/login", authCredentials(login, authPassword)).Want(200)
	return servetest.Decode[authTokens](reply).Access
}

func TestGatewayMatchesFullGateway(t *testing.T) {
	small := installSmallGateway(t, "ADMIN_PASSWORD="+authPassword)
	small.Start(t)
	seed := fmt.Sprintf(`SEED=[{"login":"admin","password":%q,"groups":`+
		`["admin","geo:write","logs:read","logs:write","pay:write","search:write"]}]`, authPassword)
	full := installFullGateway(t, seed, "ADMIN_ADDR=off", "DEMO=true", noSampleCountry(t), "PATIENCE=10")
	full.Args = gatewayServices
	full.Start(t)
	full.AwaitLine(t, "^dongne is up")

	compare(t, small, full, func(c servetest.Client) {
		unrecorded(c).Get("/health").Want(200)
		c.Get("/unknown").Want(404)
		c.Get("/chat/rooms").Want(401)
		c.Bearer("a.b.c").Get("/pay/accounts/cash").Want(401)
		admin, anna := c.Bearer(gatewayToken(c, "admin")), c.Bearer(gatewayToken(c, "anna"))
		post := func(c servetest.Client, path, key, body string) *servetest.Reply {
			return c.Post(path, body, "Idempotency-Key", key)
		}

		stream := admin.Stream("/chat/stream")
		created := post(anna, "/chat/rooms", "1", `{"kind":"group","members":["admin"]}`).Want(201)
		messages := "/chat/rooms/" + servetest.Decode[struct{ ID string }](created).ID + "/messages"
		post(anna, messages, "2", `{"text":"hello"}`).Want(201)
		post(anna, messages, "2", `{"text":"hello"}`).WantHeader("Idempotency-Replayed", "true")
		for !strings.Contains(stream.Next().Data, "hello") {
			// Skip the events before the message.
		}
		admin.Get(messages).Want(200)

		const deposit = `{"from":"cash","to":"acct_anna:KRW","amount":{"amount":"5","currency":"KRW"}}`
		post(admin, "/pay/accounts", "1", `{"id":"cash","currency":"KRW","kind":"asset"}`).Want(201)
		post(anna, "/pay/accounts", "1", `{"user":"anna","currency":"KRW"}`).Want(201)
		post(anna, "/pay/transfers", "2", deposit).Want(403)
		post(admin, "/pay/transfers", "2", deposit).Want(201)
		anna.Get("/pay/accounts/acct_anna:KRW").WantText(`"5"`)

		const borders = `{"type":"FeatureCollection","features":[{"type":"Feature","properties":` +
			`{"code":"w","name":"West"},"geometry":{"type":"Polygon","coordinates":` +
			`[[[126,37],[127,37],[127,38],[126,37]]]}}]}`
		uploadBorders(admin, small, "/geo", borders)
		anna.Get("/geo/lookup?lon=126.9&lat=37.1").WantText("West")
		anna.Put("/search/documents/a:b%20c", `{"title":"bike","region":"w"}`).Want(403)
		admin.Put("/search/documents/a:b%20c", `{"title":"bike","region":"w"}`).Want(200)
		unrecorded(anna).Get("/search/search?q=bike&region=w").WantText(`"a:b c"`) // The seller differs.
		for id := range strings.FieldsSeq("a%2Fb a%5cb %2e%2E .%2e a%2541") {
			unrecorded(anna).Get("/search/documents/" + id).Want(400)
		}
		admin.Post("/logs/ingest", `{"msg":"hello"}`).Want(200)
		anna.Get("/logs/search").Want(403)

		const switchChat = "/admin/routes/chat/switch"
		anna.Put(switchChat, `{"mode":"off"}`).Want(403)
		unrecorded(admin).Put(switchChat, `{"mode":"off"}`).Want(200)
		anna.Get("/chat/rooms").WantProblem(503, "switched-off")
		unrecorded(admin).Put(switchChat, `{"mode":"on"}`).Want(200)
		anna.Get(messages).Want(200)

		tokens := c.Post("/auth/login", authCredentials("anna", authPassword))
		authForm(c).Post("/auth/oauth2/token", servetest.Decode[authTokens](tokens).grant()).Want(200)
		anna.Post("/auth/logout", nil).Want(204)
		anna.Get("/auth/userinfo").Want(401)
	}, "access_token", "refresh_token", "id", "room", "at", "created_at", "score")
}
