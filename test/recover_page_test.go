//go:build system

package test

// This file runs the commands of docs/deploy.md and docs/backup.md.

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const (
	liveLedger = "data/live/pay/journal"
	liveBackup = "disk/shop" // in place of the page's /mnt/backup/shop
)

// A deployedShop is a shop whose owner pastes the page's commands into a shell. Each round of
// trade has its own users, such as seller1, so that a test can recover the same shop twice.
type deployedShop struct {
	t        *testing.T
	gateway  *Process
	shell    string
	round    int
	commands int // It stands for the time in new names, so that no test waits for the next second.
}

// deployShop starts a shop with the settings of the page's command.
func deployShop(t *testing.T) *deployedShop {
	p := newGateway(t, "ADMIN_PASSWORD="+authPassword)
	s := &deployedShop{t: t, gateway: p, shell: "bash"}
	s.run("mkdir -p bin disk remote && ln -s " + filepath.Dir(p.Binary) + " bin/app")
	settings, args, _ := strings.Cut(s.block("dongne -shop"), "bin/app/dongne")
	p.Env = append(p.Env, strings.Fields(settings)...)
	p.Args = strings.Fields(args)
	p.Start(t)
	return s
}

// block returns the pages' only code block that contains text, with local paths for all disks.
func (s *deployedShop) block(text string) string {
	s.t.Helper()
	var found []string
	page := readSource(s.t, "docs/deploy.md") + readSource(s.t, "docs/backup.md")
	blocks := regexp.MustCompile("(?s)```(?:sh|crontab)\n(?:\\* \\* \\* \\* \\* )?(.*?)```")
	for _, match := range blocks.FindAllStringSubmatch(page, -1) {
		if strings.Contains(match[1], text) {
			found = append(found, match[1])
		}
	}
	if len(found) != 1 {
		s.t.Fatalf("the manual has %d code blocks with %q, want 1", len(found), text)
	}
	return strings.NewReplacer("/mnt/backup/", "disk/", "other-machine:", "remote/").Replace(found[0])
}

func (s *deployedShop) try(script string) Result {
	s.t.Helper()
	s.commands++
	const date = "date() { if [ $1 = -I ]; then echo today; else echo %d; fi; }\n"
	shell := Process{Binary: s.shell, Dir: s.gateway.Dir}
	return shell.Run(s.t, "-c", fmt.Sprintf(date, s.commands)+script)
}

// run is like try, but stops the test if the script fails or prints an error.
func (s *deployedShop) run(script string) string {
	s.t.Helper()
	got := s.try(script)
	if got.Code != 0 || got.Stderr != "" {
		s.t.Fatalf("%s: %s = %+v, want success", s.shell, script, got)
	}
	return got.Stdout
}

func (s *deployedShop) read(name string) string {
	s.t.Helper()
	data, err := os.ReadFile(filepath.Join(s.gateway.Dir, name))
	must(s.t, err)
	return string(data)
}

func (s *deployedShop) write(name, text string) {
	s.t.Helper()
	must(s.t, os.WriteFile(filepath.Join(s.gateway.Dir, name), []byte(text), 0o600))
}

// zeroSector overwrites the 512 bytes of a file that start at offset.
func (s *deployedShop) zeroSector(name string, offset int) {
	data := []byte(s.read(name))
	clear(data[offset : offset+512])
	s.write(name, string(data))
}

// wantNoStart checks that a start fails with an error that matches pattern, and changes no file.
func (s *deployedShop) wantNoStart(pattern string) {
	s.t.Helper()
	const list = "find . -type f -exec cksum {} + | sort"
	before := s.run(list)
	got := s.gateway.Run(s.t, "-shop")
	if got.Code != 1 || !regexp.MustCompile("(?s)"+pattern).MatchString(got.Stderr) {
		s.t.Fatalf("the start = %+v, want an error that matches %s", got, pattern)
	}
	if diff := cmp.Diff(before, s.run(list)); diff != "" {
		s.t.Errorf("the failed start changed files (-before +after):\n%s", diff)
	}
}

func (s *deployedShop) sendCopy() { s.run(s.block("--append-verify")) }

// copyName returns the name of the backup's copy on the other machine.
func (s *deployedShop) copyName() string { return "shop-today-" + s.read(liveBackup)[:8] }

// restoreCopy follows the third step of Lost server.
func (s *deployedShop) restoreCopy(name string) {
	s.run(strings.Replace(s.block("other-machine:COPY"), "COPY", name, 1))
}

// drill returns the directory that it has restored.
func (s *deployedShop) drill() string { return strings.Fields(s.run(s.block("data/drill-")))[1] }

// restore follows the page's three steps with a file. The owner skips an mv if its source is lost.
func (s *deployedShop) restore(file string) {
	s.t.Helper()
	step := strings.Replace(s.block("mv data/live"), liveBackup, file, 1)
	if got := s.try(step); got.Code != 0 || !strings.HasPrefix(got.Stdout, "Restored data/live") {
		s.t.Fatalf("%s = %+v, want success", step, got)
	}
	s.beginNewBackup()
}

func (s *deployedShop) beginNewBackup() {
	s.try(s.block("mv /mnt/backup"))
	s.gateway.Start(s.t)
}

func (s *deployedShop) login(role string) string { return fmt.Sprint(role, s.round) }

func (s *deployedShop) wallet(role string) string { return "acct_" + s.login(role) + ":KRW" }

func (s *deployedShop) as(login string) Client {
	c := s.gateway.Client(s.t)
	return c.Bearer(gatewayToken(c, login))
}

func transferKRW(c Client, key, from, to string, amount int) *Reply {
	const body = `{"from":%q,"to":%q,"amount":{"amount":"%d","currency":"KRW"}}`
	return c.Post("/pay/transfers", fmt.Sprintf(body, from, to, amount), "Idempotency-Key", key)
}

func buyBike(c Client, id string) *Reply {
	return c.Post("/shop/purchases", map[string]any{"listing": id, "price": 1000})
}

// trade runs the next round: a deposit, three sales, a refund, a ban and a payout.
func (s *deployedShop) trade() {
	s.round++
	admin, seller, buyer := s.as("admin"), s.as(s.login("seller")), s.as(s.login("buyer"))
	buyer.Post("/shop/wallet", nil).Want(204)
	transferKRW(admin, s.login("deposit"), "shop-cash", s.wallet("buyer"), 50_000).Want(201)
	seller.Put("/shop/listings/kept", shopBike).Want(204)
	for _, key := range []string{"a", "b", "c"} {
		seller.Put("/shop/listings/"+key, shopBike).Want(204)
		buyBike(buyer, s.login("seller")+":"+key).Want(204)
	}
	transferKRW(admin, s.login("refund"), s.wallet("seller"), s.wallet("buyer"), 1000).Want(201)
	s.as(s.login("spammer"))
	admin.Put("/auth/users/"+s.login("spammer")+"/disabled", nil).Want(204)
	transferKRW(admin, s.login("payout"), s.wallet("buyer"), "shop-cash", 40_000).Want(201)
}

// check verifies that the running shop has the results of all rounds.
func (s *deployedShop) check() {
	admin := s.as("admin")
	admin.Get("/pay/accounts/shop-cash").WantText(fmt.Sprintf(`"%d"`, s.round*10_000))
	for past := *s; past.round > 0; past.round-- {
		transferKRW(admin, past.login("payout"), past.wallet("buyer"), "shop-cash", 40_000).
			WantHeader("Idempotency-Replayed", "true")
		admin.Get("/pay/accounts/" + past.wallet("buyer")).WantText(`"8000"`)
		admin.Get("/pay/accounts/" + past.wallet("seller")).WantText(`"2000"`)
		admin.Get("/search/documents/" + past.login("seller") + ":kept").Want(200)
		buyBike(admin, past.login("seller")+":c").Want(409).WantText("listing-sold")
		admin.Post("/auth/login", authCredentials(past.login("spammer"), authPassword)).Want(401)
	}
}
