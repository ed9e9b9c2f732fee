//go:build system

package starters

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/internal/serve/servetest"
	"dongne/internal/testutil/testcheck"
)

const newPassword = "rainy night in busan"

// A tradingShop is a shop with an operator. Each round has its own users, such as seller1, so that
// a test can recover the same shop twice.
type tradingShop struct {
	*operator
	gateway       *servetest.Process
	round         int
	adminPassword string
	oldPassword   string            // the administrator's in the backup
	bank          []string          // the round's transfers since the backup, as the operator writes them
	balances      map[string]string // by account, before the damage
}

func newTradingShop(t *testing.T, shell string) *tradingShop {
	p := installMinigateway(t, "DATA_DIR=data/live", "ADMIN_PASSWORD="+authPassword)
	p.Args = []string{"-shop"}
	s := &tradingShop{operator: newOperator(t, shell, p.Dir), gateway: p, adminPassword: authPassword}
	s.balances = map[string]string{"shop-cash": ""}
	s.start()
	return s
}

func (s *tradingShop) start() {
	s.gateway.Start(s.t)
	s.addrs["localhost:8080"] = s.gateway.Addr
}

func (s *tradingShop) stop() {
	s.gateway.End(s.t)
	delete(s.addrs, "localhost:8080")
}

func (s *tradingShop) login(role string) string { return fmt.Sprint(role, s.round) }

func (s *tradingShop) wallet(role string) string { return "acct_" + s.login(role) + ":KRW" }

func (s *tradingShop) tryLogin(login, password string) *servetest.Reply {
	return s.gateway.Client(s.t).Post("/auth/login", authCredentials(login, password))
}

func (s *tradingShop) as(login, password string) servetest.Client {
	tokens := servetest.Decode[authTokens](s.tryLogin(login, password).Want(200))
	return s.gateway.Client(s.t).Bearer(tokens.Access)
}

func (s *tradingShop) join(role string) servetest.Client {
	c := s.gateway.Client(s.t)
	c = c.Bearer(gatewayToken(c, s.login(role)))
	c.Post("/shop/wallet", nil).Want(204)
	s.balances[s.wallet(role)] = ""
	return c
}

func (s *tradingShop) transfer(c servetest.Client, key, from, to string, amount int) *servetest.Reply {
	const body = `{"from":%q,"to":%q,"amount":{"amount":"%d","currency":"KRW"}}`
	reply := c.Post("/pay/transfers", fmt.Sprintf(body, from, to, amount), "Idempotency-Key", key)
	if reply.Status == 201 {
		s.record(key, from, to, amount)
	}
	return reply
}

func (s *tradingShop) record(key, from, to string, amount int) {
	s.bank = append(s.bank, fmt.Sprintln("admin", key, from, to, amount))
}

func (s *tradingShop) buy(c servetest.Client, key string) *servetest.Reply {
	return c.Post("/shop/purchases", map[string]any{"listing": s.login("seller") + ":" + key, "price": 1000})
}

func (s *tradingShop) readBalances(admin servetest.Client) map[string]string {
	balances := map[string]string{}
	for id := range s.balances {
		reply := admin.Get("/pay/accounts/" + id).Want(200)
		balances[id] = servetest.Decode[struct{ Posted struct{ Amount string } }](reply).Posted.Amount
	}
	return balances
}

func (s *tradingShop) refundKey() string { return "refund:" + s.login("seller") + ":broken" }

// trade runs the next round, with a backup in its middle, and stops the shop.
func (s *tradingShop) trade() {
	s.round++
	admin := s.as("admin", s.adminPassword)
	seller, buyer, spammer, careful := s.join("seller"), s.join("buyer"), s.join("spammer"), s.join("careful")
	spammer.Put("/shop/listings/ad", shopBike).Want(204)
	for _, key := range []string{"sold", "broken", "kept"} {
		seller.Put("/shop/listings/"+key, shopBike).Want(204)
	}
	for n := range 10 {
		key := fmt.Sprint("receipt-", s.round, "-", n)
		s.transfer(admin, key, "shop-cash", s.wallet("buyer"), 5000).Want(201)
	}
	s.stop()
	s.run("rm -rf backup && cp -Rp data/live backup")
	s.start()
	s.bank = nil
	for _, c := range []*servetest.Client{&admin, &seller, &buyer, &careful} {
		c.URL = s.gateway.URL()
	}

	newcomer := s.join("newcomer")
	s.transfer(admin, s.login("deposit"), "shop-cash", s.wallet("newcomer"), 9000).Want(201)
	s.buy(newcomer, "sold").Want(204)
	s.buy(buyer, "broken").Want(204)
	for _, role := range []string{"newcomer", "buyer"} {
		s.record(s.login("sale-"+role), s.wallet(role), s.wallet("seller"), 1000)
	}
	s.transfer(admin, s.login("earnings"), s.wallet("seller"), "shop-cash", 2000).Want(201)
	s.transfer(admin, s.refundKey(), s.wallet("seller"), s.wallet("buyer"), 1000).Want(409)
	s.transfer(buyer, s.login("gift"), s.wallet("buyer"), s.wallet("seller"), 3000).Want(201)
	s.transfer(admin, s.login("payout"), s.wallet("buyer"), "shop-cash", 40000).Want(201)
	s.transfer(admin, s.refundKey()+":2", s.wallet("seller"), s.wallet("buyer"), 1000).Want(201)

	admin.Put("/auth/users/"+s.login("spammer")+"/disabled", nil).Want(204)
	s.deleteSpam()
	changePassword(careful, authPassword, newPassword)
	s.oldPassword = s.adminPassword
	s.useAdminPassword(s.login(newPassword))
	changePassword(admin, s.oldPassword, s.adminPassword)
	s.balances = s.readBalances(admin)
	s.stop()
}

func changePassword(c servetest.Client, old, password string) {
	c.Post("/auth/password", map[string]string{"password": old, "new_password": password}).Want(204)
}

func (s *tradingShop) useAdminPassword(password string) {
	s.adminPassword = password
	s.env = append(s.env, "ADMIN_PASSWORD="+password)
}

// deleteSpam runs the page's loop for a banned user's listings.
func (s *tradingShop) deleteSpam() {
	s.runAsAdmin(strings.ReplaceAll(s.block("path:/shop/listings/"), "anna", s.login("spammer")))
}

// damage changes the last occurrence of a text in a journal, and keeps the line's checksum.
func (s *tradingShop) damage(name, old, text string) {
	file := "data/live/" + name + "/journal"
	data := s.read(file)
	at := strings.LastIndex(data, old)
	s.write(file, data[:at]+text+data[at+len(old):])
}

func (s *tradingShop) zeroFirstSector(name string) {
	file := "data/live/" + name + "/journal"
	s.write(file, zeroed(s.read(file), 0))
}

func (s *tradingShop) wantDamageError(name string) {
	s.t.Helper()
	want := regexp.MustCompile("data/live/" + name + "/journal.*wrong checksum; repair")
	if got := s.gateway.Run(s.t, "-shop"); got.Code != 1 || !want.MatchString(got.Stderr) {
		s.t.Fatalf("the start = %+v, want an error that matches %s", got, want)
	}
}

func (s *tradingShop) restoreCommand(name string) string {
	return strings.ReplaceAll(s.block("restore backup pay"), "pay", name)
}

// A handwork is what the operator must find outside the journals, because it is damaged or gone.
type handwork struct {
	transfers []string // one text for each DAMAGED line
	roles     []string // of the users who were banned or got a new password
	sold      []string // the keys of listings
}

// follow runs the numbered steps of "After a restore".
func (s *tradingShop) follow(steps []string, byHand handwork) {
	for _, step := range steps {
		switch step {
		case "1":
			s.enterTransfers(byHand.transfers)
		case "2":
			s.start()
		case "3":
			s.lockAccounts(byHand.roles)
		case "4":
			s.runAsAdmin(s.block("data/old/search/lost"))
			for _, key := range byHand.sold {
				s.runAsAdmin("admin DELETE /search/documents/" + s.login("seller") + ":" + key)
				s.deleteSpam()
			}
		case "5":
			s.run("mv data/old data/" + s.login("old"))
		}
	}
}

func (s *tradingShop) enterTransfers(missing []string) {
	const list = "data/old/pay/transfers"
	s.run(s.block(">" + list))
	binary := servetest.Program(s.t, "dongne/starters/minipay")
	command := strings.NewReplacer("PORT=8085", "PORT=0", "bin/app/pay", "exec "+binary)
	pay := s.process(command.Replace(s.block("bin/app/pay")))
	pay.Start(s.t)
	s.addrs["localhost:8085"] = pay.Addr
	enter := s.block("enter() {")
	for _, text := range missing {
		s.wantFailure(enter, "unfinished", liveLedger)
		marker := regexp.MustCompile("DAMAGED.*\n").FindString(s.read(list))
		s.write(list, strings.Replace(s.read(list), marker, text, 1))
	}
	s.write(list, strings.TrimSpace(s.read(list))) // An editor can omit the last line end.
	s.run(enter)
	s.run(enter)
	pay.End(s.t)
	delete(s.addrs, "localhost:8085")
}

func (s *tradingShop) lockAccounts(roles []string) {
	const list = "data/old/auth/users"
	s.env = append(s.env, "ADMIN_PASSWORD="+s.oldPassword, "NEW_PASSWORD="+s.adminPassword)
	s.runAsAdmin(s.block("NEW_PASSWORD"))
	s.useAdminPassword(s.adminPassword)
	s.run(s.block(">" + list))
	logins := strings.Fields(s.read(list))
	for _, role := range roles {
		logins = append(logins, s.login(role))
	}
	s.write(list, strings.Join(logins, "\n"))
	s.runAsAdmin(s.block("<" + list))
}

// check verifies the balances, the listings and the users of the running shop.
func (s *tradingShop) check(lostAuth bool) {
	admin, c := s.as("admin", s.adminPassword), s.gateway.Client(s.t)
	s.tryLogin("admin", s.oldPassword).Want(401)
	if diff := cmp.Diff(s.balances, s.readBalances(admin)); diff != "" {
		s.t.Errorf("the balances in round %d (-want +got):\n%s", s.round, diff)
	}
	if refunds := s.run(s.block(`startswith("refund:")`)); strings.Count(refunds, s.refundKey()) != 1 {
		s.t.Errorf("the refunds are %s, want %s once", refunds, s.refundKey())
	}
	if got := s.buy(s.as(s.login("buyer"), authPassword), "sold"); got.Status != 404 && got.Status != 409 {
		s.t.Errorf("a second purchase = %v, want 404 or 409", got)
	}
	admin.Get("/search/documents/" + s.login("seller") + ":sold").Want(404)
	admin.Get("/search/documents/" + s.login("seller") + ":kept").Want(200)
	admin.Get("/search/documents/" + s.login("spammer") + ":ad").Want(404)

	s.tryLogin(s.login("spammer"), authPassword).Want(401)
	s.tryLogin(s.login("careful"), authPassword).Want(401)
	const strangers = "the password of a stranger"
	c.Post("/auth/signup", authCredentials(s.login("newcomer"), strangers)).Want(202)
	s.tryLogin(s.login("newcomer"), strangers).Want(401)
	for role, password := range map[string]string{"newcomer": authPassword, "careful": newPassword} {
		if lostAuth {
			user := "/auth/users/" + s.login(role)
			code := movedField(admin.Post(user+"/reset-code", "{}").Want(201), "code")
			reset := map[string]string{"login": s.login(role), "code": code, "new_password": password}
			c.Post("/auth/password/reset", reset).Want(204)
			admin.Delete(user + "/disabled").Want(204)
		}
		s.as(s.login(role), password).Get("/pay/accounts/" + s.wallet(role)).Want(200)
	}
}

func (s *tradingShop) bankLine(key string) string {
	return s.bank[slices.IndexFunc(s.bank, func(line string) bool { return strings.Contains(line, key) })]
}

// TestShopRecovery recovers each shop twice, first with bash and then with zsh.
func TestShopRecovery(t *testing.T) {
	for name, c := range map[string]struct {
		lostAuth bool
		recover  func(*tradingShop)
	}{
		"repair":     {false, repairJournals},
		"pay":        {false, restorePay},
		"auth":       {true, restoreAuth},
		"rollback":   {false, restoreListings},
		"everything": {true, restoreEverything},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newTradingShop(t, "bash")
			for _, s.shell = range []string{"bash", "zsh"} {
				s.trade()
				c.recover(s)
				s.check(c.lostAuth)
				s.stop() // This also resets the limit on logins.
				s.start()
			}
		})
	}
}

func repairJournals(s *tradingShop) {
	names := []string{"auth", "pay"}
	if s.round > 1 { // Only now do these have more than a sector in the backup.
		names = append(names, "search", "shop")
	}
	for _, name := range names {
		s.zeroFirstSector(name)
	}
	for _, name := range names {
		s.wantDamageError(name)
		s.run(strings.ReplaceAll(s.block("repair backup/"), "pay", name))
	}
	s.start()
}

func restorePay(s *tradingShop) {
	s.zeroFirstSector("pay")
	s.damage("pay", `"9000"`, `"1000"`)
	s.damage("pay", `"key":"`+s.login("payout"), strings.Repeat("\x00", 14))
	s.wantDamageError("pay")
	s.wantFailure(s.block("repair backup/"), "does not have all", liveLedger)
	s.run(s.restoreCommand("pay"))
	s.follow(s.stepsFor("pay"), handwork{transfers: []string{s.bankLine("deposit"), s.bankLine("payout")}})

	buyer := s.as(s.login("buyer"), authPassword) // A client's retry must not pay again.
	s.transfer(buyer, s.login("gift"), s.wallet("buyer"), s.wallet("seller"), 3000).Want(201)
}

func restoreAuth(s *tradingShop) {
	s.damage("auth", `"Login":"newcomer`, "\x00\x00\x00")
	s.damage("auth", "banned:", "\x00\x00\x00\x00\x00\x00\x00")
	s.wantDamageError("auth")
	if got := s.run(s.restoreCommand("auth")); strings.Count(got, "DAMAGED") != 2 {
		s.t.Errorf("restore printed %q, want two damaged parts", got)
	}
	s.follow(s.stepsFor("auth"), handwork{roles: []string{"spammer"}})

	page := readStarterFile(s.t, "gateway", "DEPLOY.md")
	search := regexp.MustCompile("`(admin GET '/logs/[^`]*)`").FindStringSubmatch(page)[1]
	got := s.runAsAdmin(search)
	for _, want := range []string{"/auth/users/" + s.login("spammer") + "/disabled", s.login("careful")} {
		if !strings.Contains(got, want) {
			s.t.Errorf("%s printed %s, want %s", search, got, want)
		}
	}
}

// restoreListings restores intact journals, as an owner does whose older code rejects them.
func restoreListings(s *tradingShop) {
	s.wantFailure("repair backup/search/journal data/live/search/journal", "nothing to repair",
		"data/live/search/journal")
	s.run(s.restoreCommand("search"))
	s.run(s.restoreCommand("shop"))
	s.follow(s.stepsFor("search", "shop"), handwork{})
}

func restoreEverything(s *tradingShop) {
	command := s.block("cp -Rp backup/.")
	s.wantFailure(command, "data/live", liveLedger)
	testcheck.NoError(s.t, os.RemoveAll(filepath.Join(s.dir, "data")))
	s.run(command)
	s.follow(strings.Fields("1 2 3 4 5"), handwork{
		transfers: []string{strings.Join(s.bank, "")},
		roles:     []string{"spammer", "careful"},
		sold:      []string{"sold", "broken"},
	})
}

// No step may succeed with a list that is empty, partial or from an earlier restore.
func TestShopRestoreFailsVisibly(t *testing.T) {
	t.Parallel()
	s := newTradingShop(t, "bash")
	s.trade()
	intact, backup := s.read(liveLedger), s.read(backupLedger)
	restore, list := s.restoreCommand("pay"), s.block(">data/old/pay/transfers")
	s.start()
	s.wantFailure(restore, "stop the shop first", liveLedger)
	s.stop()
	for _, s.shell = range []string{"bash", "zsh"} {
		s.write(liveLedger, intact)
		s.wantFailure(list, "data/old/pay", liveLedger)
		s.wantFailure("restore missing pay", "missing/pay/journal", liveLedger)
		s.write("other/pay/journal", s.read("backup/auth/journal"))
		s.wantFailure("restore other pay", "another history", liveLedger)
		s.write("other/pay/journal", zeroed(backup, 0))
		s.wantFailure("restore other pay", "is damaged", liveLedger)

		s.run(restore)
		s.run("mv data/old data/first")
		s.wantFailure(restore, "nothing newer", liveLedger)
		s.write(liveLedger, intact)
		s.run("mv data/first data/old")
		s.wantFailure(restore, "data/old/pay", liveLedger)

		for _, c := range []struct{ journal, want string }{
			{"", "DAMAGED"},
			{backup[:len(backup)/2], "DAMAGED"},
			{zeroed(intact, len(backup)), "DAMAGED"},
			{zeroed(intact, len(intact)-1), "INCOMPLETE"},
		} {
			s.write(liveLedger, c.journal)
			if got := s.run("rm -r data/old && " + restore + list); strings.Count(got, c.want) < 2 {
				t.Errorf("restore and the list printed %q, want %s in both", got, c.want)
			}
		}
		s.run("rm -r data/old")
	}
}
