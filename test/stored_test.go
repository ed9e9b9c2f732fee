//go:build unix

package test

// The directory testdata/SERVICE has two files for each release that introduced a stored format.
// COMMIT.tar.gz is a data directory that the released service wrote. COMMIT.json has the responses
// that it gave with that data, just before it stopped. The gateway's archive has the data of all
// services. Its tests have the responses, and so do auth's.

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// These are the commits of the releases that have data.
const (
	release050 = "c12b911c" // introduced these services
	release060 = "e72738e2" // added auth's password changes and chat's idempotency keys
	release070 = "5166247d" // added the shop's sales and auth's bans
	release080 = "cf3d9819" // added the title and the time of a sale

	release0110 = "59192259" // added the shop's backup
	release0130 = "0843735b" // added the journals of the shop's features
	release0150 = "3eb9b19d" // added the paid feature to the manual
	release0160 = "8e77906b" // the last one without a default backup
	release0170 = "fedf7194" // the last one without access keys

	withTransfers = "602b2be3" // added a sale's transfers, and follows auth's record of the administrator
	withQueue     = "c8722a4f" // added the queue of audit lines, and follows the saved indexes of logs
	withSwitches  = "a35f3dc5" // added the journal of the kill switches
	withEtcd      = "adaa3ae3" // added pay's keys in etcd, and the last line of a moved journal
	withDocuments = "eb960098" // added a sale's listing, revoked invitations and the file signing-key
)

func unpackStored(t *testing.T, service, commit string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	tar := Process{Binary: "tar"}
	tar.MustRun(t, "-xzf", "testdata/"+service+"/"+commit+".tar.gz", "-C", dir)
	return dir
}

// startStored starts a service on the directory from unpackStored, and repeats the recorded
// requests. The responses must be the same, except that they may have more fields.
func startStored(t *testing.T, service, commit, dir string) *Process {
	t.Helper()
	var exchanges []struct {
		User, Method, Path, Key string
		Body                    any
		Status                  int
		Response                any
	}
	readJSONFile(t, "testdata/"+service+"/"+commit+".json", &exchanges)
	p := startService(t, service, "DATA_DIR="+dir)
	for _, want := range exchanges {
		c := p.Client(t).As(want.User)
		got := c.Do(want.Method, want.Path, want.Body, "Idempotency-Key", want.Key).Want(want.Status)
		if !isSubset(want.Response, decode[any](got)) {
			t.Errorf("%v\nwant the body %v", got, want.Response)
		}
	}
	return p
}

// isSubset reports whether two JSON values are equal, except that whole may have more fields.
func isSubset(part, whole any) bool {
	switch part := part.(type) {
	case map[string]any:
		fields, isObject := whole.(map[string]any)
		for name, value := range part {
			field, exists := fields[name]
			if !exists || !isSubset(value, field) {
				return false
			}
		}
		return isObject
	case []any:
		items, isArray := whole.([]any)
		return isArray && slices.EqualFunc(part, items, isSubset)
	}
	return part == whole
}

func readJSONFile(t *testing.T, name string, value any) {
	t.Helper()
	data, err := os.ReadFile(name)
	must(t, err)
	must(t, json.Unmarshal(data, value))
}

// restart stops and starts a service, and returns a client for its new port.
func restart(t *testing.T, p *Process) Client {
	t.Helper()
	p.End(t)
	p.Start(t)
	return p.Client(t)
}

// The journal has the signing key, and the users admin and minji. Minji has refreshed one session,
// and logged out of another. The archive also has their refresh tokens, in tokens.json.
// Every backup of that release has the key, so its tokens must no longer work.
func TestAuthStored(t *testing.T) {
	dir := unpackStored(t, "auth", release050)
	var tokens struct{ Previous, Current, Revoked string }
	readJSONFile(t, filepath.Join(dir, "tokens.json"), &tokens)
	extendSessions(t, filepath.Join(dir, "journal"))
	p := startService(t, "auth", "DATA_DIR="+dir)

	c := p.Client(t)
	authLogIn(c, "admin")
	authLogIn(c, "minji")
	c.Post("/login", authCredentials("minji", "another long phrase")).Want(401)
	for _, token := range []string{tokens.Previous, tokens.Current, tokens.Revoked} {
		authTokens{Refresh: token}.refresh(c, 400)
	}
	next := authLogIn(c, "minji")

	c = restart(t, p)
	c.Bearer(next.refresh(c, 200).Access).Get("/userinfo").WantBody(`{"sub":"minji"}`)
}

// The journal has the user minji, who has changed their password.
func TestAuthStoredPasswordChange(t *testing.T) {
	c := startService(t, "auth", "DATA_DIR="+unpackStored(t, "auth", release060)).Client(t)
	c.Post("/login", authCredentials("minji", "rainy day in busan")).Want(401)
	authLogIn(c, "minji")
}

// extendSessions moves the expiry of the stored sessions from 2027 to 9027, because a test cannot
// set a service's clock back.
func extendSessions(t *testing.T, journal string) {
	t.Helper()
	data, err := os.ReadFile(journal)
	must(t, err)
	var extended []byte
	for line := range strings.Lines(string(data)) {
		_, record, _ := strings.Cut(strings.TrimSpace(line), " ")
		record = strings.Replace(record, `"Expires":"2027-`, `"Expires":"9027-`, 1)
		extended = fmt.Appendf(extended, "%08x %s\n", crc32.ChecksumIEEE([]byte(record)), record)
	}
	must(t, os.WriteFile(journal, extended, 0o600))
}

// The journal has two rooms and three messages, from three origins: two runs of this node, and a
// peer.
func TestChatStored(t *testing.T) {
	p := startStored(t, "chat", release050, unpackStored(t, "chat", release050))
	type page struct{ Items []struct{ ID, Text string } }
	junho := p.Client(t).As("junho")
	messages := "/rooms/" + decode[page](junho.Get("/rooms")).Items[0].ID + "/messages"
	junho.Post(messages, `{"text":"Deal"}`).Want(201)

	got := decode[page](restart(t, p).As("minji").Get(messages).Want(200)).Items
	if len(got) != 4 || got[3].Text != "Deal" {
		t.Errorf("the messages are %v, want the three stored ones and then the new one", got)
	}
}

// The journal has a room, and two messages from different users with the same key. The recording
// retries all three requests, reuses the key for another text, and then lists what is stored.
func TestChatStoredKeys(t *testing.T) {
	startStored(t, "chat", release060, unpackStored(t, "chat", release060))
}

// The journal has three accounts, a rejected transfer and two successful ones. The recording
// retries all six requests. The rejection must stay, although minji now has the money.
func TestPayStored(t *testing.T) {
	p := startStored(t, "pay", release050, unpackStored(t, "pay", release050))
	const transfer = `{"from":"acct_minji:KRW","to":"shop","amount":{"amount":"7000","currency":"KRW"}}`
	p.Client(t).As("minji").Post("/transfers", transfer, "Idempotency-Key", "rest").
		Want(201).WantText(`"id":"tr_6"`)
	restart(t, p).As("junho").Get("/accounts/shop").WantText(`"amount":"10000"`)
}

// The ledger of TestPayStored was moved to etcd, and got that test's transfer there. The file
// etcd.txt has each key and its value on two lines.
func TestPayStoredInEtcd(t *testing.T) {
	dir := unpackStored(t, "pay", withEtcd)
	onFile := &Process{Binary: program(t, "pay"), Env: []string{"DATA_DIR=" + dir}}
	wantExit(t, onFile.Run(t), "set ETCD")
	for _, name := range []string{"etcd", "etcdctl"} {
		if _, err := exec.LookPath(name); err != nil {
			return // Only ".ci/run system" installs them.
		}
	}

	c := startCluster(t, 1)
	lines := strings.Split(strings.TrimSpace(ownedModule{t, dir}.read("etcd.txt")), "\n")
	for pair := range slices.Chunk(lines, 2) {
		c.etcdctl("put", pair[0], pair[1])
	}
	p := c.newPay(0, "DATA_DIR="+dir)
	p.Start(t)
	minji := payKey(p.Client(t).As("minji"), "rest")
	minji.Post("/transfers", payBody("acct_minji:KRW", "shop", 7000)).
		Want(201).WantText(`"id":"tr_6"`).WantHeader("Idempotency-Replayed", "true")
	p.Client(t).As("junho").Get("/accounts/shop").WantText(`"amount":"10000"`)
}

// The journal has a replaced listing, a deleted one, one without a price, and one that is free.
func TestSearchStored(t *testing.T) {
	p := startStored(t, "search", release050, unpackStored(t, "search", release050))
	p.Client(t).As("admin").Put("/documents/helmet", `{"title":"자전거 헬멧","region":"mapo"}`).Want(200)
	restart(t, p).As("minji").Get("/search?q=자전거").WantText(`"id":"bike"`, `"id":"helmet"`)
}

// The first file has two short lines, and 18 long ones that fill it. The second file has a line
// that is older than all of them.
func TestLogsStored(t *testing.T) {
	p := startStored(t, "logs", release050, unpackStored(t, "logs", release050))
	p.Client(t).As("admin").Post("/ingest", `{"msg":"appended"}`).Want(200)

	admin := restart(t, p).As("admin")
	admin.Get("/search?q=appended").WantText(`"id":"21"`)
	padding := `"padding":"` + strings.Repeat("x", 60_000) + `"`
	if got := strings.Count(admin.Get("/search").Want(200).Body, padding); got != 18 {
		t.Errorf("a search returned %d long lines, want 18", got)
	}
}

// The first file is full. In its saved index, send_invoice is one word.
func TestLogsStoredIndex(t *testing.T) {
	p := startService(t, "logs", "DATA_DIR="+unpackStored(t, "logs", release0170))
	check := func(c Client) {
		c.As("admin").Get("/search?q=invoice").WantText(`"send_invoice"`, `"invoice paid"`)
		c.As("admin").Get("/search?q=send_invoice").WantText(`"send_invoice"`, `"searched":1`)
	}
	check(p.Client(t))
	check(restart(t, p))
}

// The journal has two uploads, whose IDs and names are in different properties. The second one has
// a region with a hole, and a region with two islands.
func TestGeoStored(t *testing.T) {
	p := startStored(t, "geo", release050, unpackStored(t, "geo", release050))
	const file = `{"type":"FeatureCollection","features":[{"id":"new","properties":{"name":"New"},` +
		`"geometry":{"type":"Polygon","coordinates":[[[0,0],[2,0],[0,2],[0,0]]]}}]}`
	p.Client(t).As("admin").Post("/datasets?id=id&name=name", file).Want(204)
	restart(t, p).Get("/lookup?lon=0.5&lat=0.5").WantText(`"id":"new"`)
}

// Anna has her play money and a listing.
func TestShopStoredDemoStaysADemo(t *testing.T) {
	p := newGateway(t, "DATA_DIR="+unpackStored(t, "gateway", release060))
	if got := p.Run(t, "-shop"); got.Code != 1 || !strings.Contains(got.Stderr, "another DATA_DIR") {
		t.Errorf("-shop = %+v, want it to reject the demo's data", got)
	}
	p.Args = []string{"-demo"}
	p.Start(t)
	anna := p.Client(t).Bearer(gatewayToken(p.Client(t), "anna"))
	anna.Post("/shop/wallet", nil).Want(204)
	anna.Get("/pay/accounts/acct_anna:KRW").WantText(`"100000"`)
	anna.Get("/search/search?q=bike").WantText(`"anna:1"`)
}

// The archive has a shop's directory and its backup. The shop had the data of TestShopStoredTitles.
// Minji then lowered the sofa's price to 9,000, and junho bought it after a restart.
func TestShopStoredBackup(t *testing.T) {
	dir := unpackStored(t, "gateway", release0110)
	backup, restored := filepath.Join(dir, "backup"), "DATA_DIR="+filepath.Join(dir, "restored")
	got := newGateway(t, restored).MustRun(t, "-restore", backup)
	if !strings.Contains(got, "moment 2027-01-03T") {
		t.Errorf("-restore printed %q, want the moment", got)
	}
	for _, env := range [][]string{
		{restored},
		{"DATA_DIR=" + filepath.Join(dir, "data"), "BACKUP=" + backup},
	} {
		c := startShop(t, env...).Client(t)
		junho := c.Bearer(gatewayToken(c, "junho"))
		junho.Get("/shop/sales").WantText("minji:sofa", "minji:lamp", "minji:bike")
		junho.Get("/pay/accounts/acct_junho:KRW").WantText(`"6000"`)
	}
}

// The archive has two shops, whose ADMIN is boss: plain, which had no BACKUP, and data. In each, bo
// deposited 5,000 with the key receipt-1, opened a room, and bought anna:bike for 1,000.
func TestShopStoredWithAndWithoutBackup(t *testing.T) {
	dir := unpackStored(t, "gateway", release0160)
	for _, env := range [][]string{{"DATA_DIR=plain"}, {"DATA_DIR=data", "BACKUP=backup"}} {
		p := newGateway(t, append(env, "ADMIN=anna")...)
		p.Dir, p.Args = dir, []string{"-shop"}
		wantExit(t, p.Run(t, "-shop"), "anna is not recorded as the administrator")
		p.Env = append(p.Env, "ADMIN=boss") // As in the manual's unit, there is no password.
		p.Start(t)
		c := p.Client(t)
		bo := c.Bearer(gatewayToken(c, "bo"))
		bo.Get("/shop/sales").WantText("anna:bike")
		bo.Get("/chat/rooms").WantText("about the lamp")
		bo.Get("/geo/lookup?lon=0.5&lat=0.5").WantText("Home")
		bo.Get("/search/search").WantText("anna:lamp")
		c.Bearer(gatewayToken(c, "boss")).Get("/logs/search").WantText("/shop/purchases")

		p.Env = append(p.Env, "ADMIN=anna", "ADMIN_PASSWORD="+authPassword)
		c = restart(t, p)
		const deposit = `{"from":"shop-cash","to":"acct_bo:KRW","amount":{"amount":"5000","currency":"KRW"}}`
		anna := c.Bearer(gatewayToken(c, "anna"))
		anna.Post("/pay/transfers", deposit, "Idempotency-Key", "receipt-1").Want(201)
		anna.Get("/pay/accounts/acct_bo:KRW").WantText(`"4000"`)
	}
}

// The shop was killed, once while pay was starting. Bo deposited 5,000, bought anna:bike for 1,000,
// and wrote to anna. The defaults of encoding/json/v2 would reject geo's file and a line in logs.
func TestStoredRequestsAreRecognized(t *testing.T) {
	const room = "/rooms/0664aa383a18e5-n1-KMP2JMQ4KTC5"
	check := func(as func(service, user string) Client) {
		retry := func(c Client, path, key, body string) {
			c.Post(path, body, "Idempotency-Key", key).Want(201).WantHeader("Idempotency-Replayed", "true")
		}
		// The first request had the amount "05000".
		retry(as("pay", "admin"), "/transfers", "receipt-1", payBody("shop-cash", "acct_bo:KRW", 5000))
		retry(as("chat", "bo"), "/rooms", "room", `{"Kind":"group","members":["anna"]}`)
		retry(as("chat", "bo"), room+"/messages", "message", `{"text":"half of an emoji: \ud83d"}`)
		as("pay", "bo").Get("/accounts/acct_bo:KRW").WantText(`"4000"`)
		as("geo", "bo").Get("/lookup?lon=0.5&lat=0.5").WantText("Home")
		as("search", "bo").Get("/search").WantText("anna:lamp")
		as("logs", "admin").Get("/search?q=twice").WantText(`"msg":"twice","msg":"kept`)
	}

	dir := unpackStored(t, "gateway", release0170) + "/data/dongne"
	authLogIn(startService(t, "auth", "DATA_DIR="+dir+"/auth").Client(t), "bo")
	clients := map[string]Client{}
	for _, service := range services[1:] {
		clients[service] = startService(t, service, "DATA_DIR="+dir+"/"+service).Client(t)
	}
	check(func(service, user string) Client { return clients[service].As(user) })

	c := startShop(t, "DATA_DIR="+unpackStored(t, "gateway", release0170)+"/data/dongne").Client(t)
	tokens := map[string]string{"admin": gatewayToken(c, "admin"), "bo": gatewayToken(c, "bo")}
	c.Bearer(tokens["bo"]).Post("/shop/purchases", `{"listing":"anna:bike","price":1000}`).Want(204)
	check(func(service, user string) Client {
		return newClient(t, c.URL+"/"+service).Bearer(tokens[user])
	})
}

// The shop had a fee of 10%, and its ADMIN changed from boss to carol. The journals' last lines were
// removed, as if it had crashed after bo paid 1,000 for anna:bike, but before anna got her share.
func TestShopStoredOpenSaleKeepsItsFee(t *testing.T) {
	p := newGateway(t, "DATA_DIR="+unpackStored(t, "gateway", withTransfers), "ADMIN=boss")
	wantExit(t, p.Run(t, "-shop"), "boss is not recorded as the administrator")
	p.Env, p.Args = append(p.Env, "ADMIN=carol"), []string{"-shop"}
	p.Start(t)
	carol := p.Client(t).Bearer(gatewayToken(p.Client(t), "carol"))
	for user, balance := range map[string]string{"bo": `"4000"`, "anna": `"900"`, "Fees": `"100"`} {
		carol.Get("/pay/accounts/acct_" + user + ":KRW").WantText(balance)
	}
	carol.Get("/search/documents/anna:bike").Want(404)
}

// The shop was killed just after a write, whose line is still queued. Logs has a full file with 20
// long lines, and its index.
func TestShopStoredQueueAndIndex(t *testing.T) {
	dir := unpackStored(t, "gateway", withQueue)
	must(t, os.Remove(dir+"/backup-id")) // The archive lacks the backup, so this begins a new one.
	c := startShop(t, "DATA_DIR="+dir).Client(t)
	admin := c.Bearer(gatewayToken(c, "admin"))
	for q, want := range map[string]int{"path:/shop/listings/queued": 1, "indexed": 20} {
		if got := strings.Count(admin.Get("/logs/search?q="+q).Want(200).Body, `"line"`); got != want {
			t.Errorf("a search for %s returned %d lines, want %d", q, got, want)
		}
	}
}

// The administrator switched chat and pay off, and chat on again.
func TestShopStoredSwitches(t *testing.T) {
	dir := unpackStored(t, "gateway", withSwitches)
	newGateway(t, "DATA_DIR="+dir+"/restored").MustRun(t, "-restore", dir+"/backup")
	for data, backup := range map[string]string{"/data": "/backup", "/restored": "/new"} {
		p := startShop(t, "DATA_DIR="+dir+data, "BACKUP="+dir+backup)
		p.Client(t).Get("/health").WantText(`"switched_off":["pay"]`)
	}
}

// The administrator revoked all invitations once. The last line of the sales was removed, as if the
// shop had crashed after bo paid for anna:bike.
func TestShopStoredListingAndSigningKey(t *testing.T) {
	m := ownedModule{t, unpackStored(t, "gateway", withDocuments)}
	c := startShop(t, "DATA_DIR="+m.dir).Client(t)
	c.Get("/auth/.well-known/jwks.json").WantText("z_m_ImMxDmp5sR_w-iT01n4RE5HcPSee638KXvqkZts")
	c.Bearer(gatewayToken(c, "bo")).Get("/shop/sales").WantText("anna:bike")
	if sales := m.read("shop/journal"); strings.Count(sales, "Seven gears.") != 2 {
		t.Errorf("the sales are %s, want the description in the open and in the sold record", sales)
	}
	c.Bearer(gatewayToken(c, "admin")).Delete("/auth/invitations").Want(204)
	if users := m.read("auth/journal"); !strings.Contains(users, `{"Invitations":2}`) {
		t.Errorf("auth's journal is %s, want the second generation of invitations", users)
	}
}
