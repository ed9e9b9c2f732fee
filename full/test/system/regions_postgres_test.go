//go:build system

package system

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/postgres/postgrestest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

// regionSettings returns the settings of auth and of the gateway in Seoul from the manual, one per
// line.
func regionSettings(t *testing.T) (auth, seoul string) {
	_, section, _ := strings.Cut(readFile(t, "docs/operate-capacity.md"), "### Set up two regions")
	parts := strings.Split(strings.ReplaceAll(section, "'", ""), "```")
	return strings.TrimSpace(parts[1]), strings.TrimSpace(parts[3])
}

func TestRegionsHaveAllScopes(t *testing.T) {
	auth, _ := regionSettings(t)
	xScope := regexp.MustCompile(`(?m)^  x-scope: (.*)`)
	for _, dir := range serviceDirs() {
		for _, match := range xScope.FindAllStringSubmatch(readFile(t, dir+"/openapi.yaml"), -1) {
			for scope := range strings.FieldsSeq(match[1]) {
				if strings.Count(auth, scope) != 2 {
					t.Errorf("docs/operate-capacity.md: both clients need %s for %s", scope, dir)
				}
			}
		}
	}
}

// TestTwoRegions follows "Set up two regions" in docs/operate-capacity.md. Seoul is an existing
// installation, and Busan is new.
func TestTwoRegions(t *testing.T) {
	binary, server := install(t), postgrestest.Start(t)
	databases := map[string]string{}
	for _, name := range []string{"auth", "seoul", "busan"} {
		url, err := server.CreateDatabase(t.Context(), name)
		testcheck.NoError(t, err)
		databases[name] = url
	}
	// localize replaces only addresses, ports and secrets.
	localize := func(text string) []string {
		text = regexp.MustCompile(`10\.0\.\d\.\d`).ReplaceAllString(text, "127.0.0.1")
		text = regexp.MustCompile(`PORT=\d+`).ReplaceAllString(text, "PORT=0")
		text = regexp.MustCompile(`(SEOUL|BUSAN)_SECRET`).ReplaceAllString(text, "$0$0$0")
		text = regexp.MustCompile(`postgres://.*`).ReplaceAllStringFunc(text, func(url string) string {
			return databases[filepath.Base(url)]
		})
		return append(strings.Split(text, "\n"), noDemo, servetest.AuthKey)
	}
	authSettings, seoulSettings := regionSettings(t)

	const password = `"password":"a sunny day by the river"`
	const seed = `SEED=[{"login":"root","groups":["pay:write","geo:write"],` + password + `},` +
		`{"login":"minji",` + password + `},{"login":"junho",` + password + `}]`
	seoulDir, authDir := t.TempDir(), filepath.Join(t.TempDir(), "auth")
	single := launch(t, binary, "STORE="+databases["seoul"], "DATA_DIR="+seoulDir, seed,
		noDemo, servetest.AuthKey)
	single.awaitUp()
	single.stop()
	testcheck.NoError(t, os.Rename(filepath.Join(seoulDir, "auth"), authDir))
	authBinary := filepath.Join(filepath.Dir(binary), "auth")
	newProcess(t, authBinary, "DATA_DIR="+authDir, "STORE="+databases["seoul"],
		"NEW_STORE="+databases["auth"]).MustRun(t, "move")

	auth := newProcess(t, authBinary, append(localize(authSettings), "DATA_DIR="+authDir)...)
	auth.Start(t)
	_, err := server.SQL(t.Context(), "seoul",
		"DELETE FROM dongne_slots WHERE log LIKE 'auth/%'",
		"DELETE FROM dongne_floors WHERE log LIKE 'auth/%'",
		"DELETE FROM dongne_objects WHERE prefix LIKE 'auth/%'")
	testcheck.NoError(t, err)
	seoulSettings = regexp.MustCompile(`http://.*:8081`).ReplaceAllString(seoulSettings, auth.URL())
	busanSettings := strings.NewReplacer("seoul", "busan", "SEOUL", "BUSAN").Replace(seoulSettings)
	seoulGateway := launch(t, binary, append(localize(seoulSettings), "DATA_DIR="+seoulDir)...)
	busanGateway := launch(t, binary, localize(busanSettings)...)
	seoul, busan := seoulGateway.awaitUp(), busanGateway.awaitUp()

	// Each user logs in once, in a browser. The requests look like those of the load balancer.
	visit := func(c servetest.Client, host string) servetest.Client {
		host += ".dongne.example"
		return c.With("Host", host, "Origin", "https://"+host, "X-Forwarded-Proto", "https")
	}
	cookies := map[string]string{}
	logIn := func(c servetest.Client, user string) {
		reply := visit(c, "login").Post("/gateway/login", "login="+user+"&password=a+sunny+day+by+the+river",
			"Content-Type", "application/x-www-form-urlencoded")
		cookies[user] = domainCookies(t, reply)
	}
	in := func(c servetest.Client, host string) region {
		return func(user string) servetest.Client { return visit(c, host).With("Cookie", cookies[user]) }
	}
	for _, user := range []string{"root", "minji", "junho"} {
		logIn(seoul, user)
	}
	inSeoul, inBusan := in(seoul, "seoul"), in(busan, "busan")
	uploadBorders(inSeoul("root"))
	uploadBorders(inBusan("root"))
	inSeoul.trade(t, "umbrella")
	inBusan.trade(t, "kettle")
	seoulListing, busanListing := inSeoul.offer(t, "lamp"), inBusan.offer(t, "chair")
	inBusan("junho").Get(seoulListing).Want(404)

	seoulGateway.stop()
	logs := seoulGateway.Stdout()
	logIn(busan, "junho")
	inBusan.trade(t, "bicycle")
	inBusan("minji").Do("DELETE", "/auth/account", "{"+password+"}").Want(204)
	inBusan.awaitDeletion(t, busanListing)
	seoulGateway.Launch(t)
	in(seoulGateway.awaitUp(), "seoul").awaitDeletion(t, seoulListing)

	// A region's backup must not have auth's data, because a restore would lose the other's users.
	for _, g := range []*gateway{seoulGateway, busanGateway} {
		result := g.Run(t, "backup", filepath.Join(t.TempDir(), "region.backup"))
		if result.Code != 0 || !strings.Contains(result.Stdout+result.Stderr, "auth runs elsewhere") {
			t.Errorf("backup = %+v, want one without auth", result)
		}
		g.stop()
		logs += g.Stdout()
	}
	auth.End(t)
	unwanted := regexp.MustCompile(`.*CLIENT_SECRET.*`)
	if line := unwanted.FindString(logs + auth.Stdout()); line != "" {
		t.Errorf("a process logged %s", line)
	}
}

// domainCookies returns the Cookie header that a browser sends to all regions after a login.
func domainCookies(t *testing.T, login *servetest.Reply) string {
	var pairs []string
	for _, cookie := range (&http.Response{Header: login.Header}).Cookies() {
		if cookie.Domain == "dongne.example" && cookie.Value != "" {
			pairs = append(pairs, cookie.Name+"="+cookie.Value)
		}
	}
	if len(pairs) == 0 {
		t.Fatalf("%v set no cookies for the domain: %v", login, login.Header)
	}
	return strings.Join(pairs, "; ")
}

// A region returns a user's client for one region's gateway.
type region func(user string) servetest.Client

// offer posts a listing of minji, waits until junho finds it, and returns its path.
func (as region) offer(t *testing.T, title string) string {
	offer := `{"title":"` + title + `","price":7000,"category":"other","lon":127.5552,"lat":36.6868}`
	id := idOf(as("minji").Post("/market/listings", offer, "Idempotency-Key", title).Want(200))
	testwait.Eventually(t, "junho finds the "+title, func() bool {
		return strings.Contains(as("junho").Get("/market/listings?q="+title).Body, id)
	})
	return "/market/listings/" + id
}

// trade gives junho money, with which they buy an item from minji.
func (as region) trade(t *testing.T, title string) {
	as("root").Post("/pay/accounts", bankAccount, "Idempotency-Key", "bank").Want(201)
	for _, user := range []string{"minji", "junho"} {
		wallet := `{"user":"` + user + `","currency":"KRW"}`
		as(user).Post("/pay/accounts", wallet, "Idempotency-Key", "open").Want(201)
	}
	deposit := `{"from":"bank","to_user":"junho","amount":{"amount":"7000","currency":"KRW"}}`
	as("root").Post("/pay/transfers", deposit, "Idempotency-Key", title).Want(201)

	listing, junho := as.offer(t, title), as("junho")
	room := idOf(junho.Post(listing+"/room", nil).Want(200))
	junho.Post(listing+"/purchase", `{"price":7000}`).Want(200)
	junho.Post(listing+"/received", nil).Want(200).WantText(`"captured"`)
	testwait.Eventually(t, "the room has a notice of the sale", func() bool {
		return strings.Contains(junho.Get("/chat/rooms/"+room+"/messages").Body, `"sold"`)
	})
}

// awaitDeletion waits until the market and pay have handled the deletion of minji.
func (as region) awaitDeletion(t *testing.T, listing string) {
	testwait.Eventually(t, "minji's listing is gone", func() bool {
		return as("junho").Get(listing).Status == 404
	})
	testwait.Eventually(t, "minji's wallet is closed", func() bool {
		return strings.Contains(as("root").Get("/pay/accounts/acct_minji:KRW").Body, `"closed":true`)
	})
}
