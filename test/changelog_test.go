//go:build system

package test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The archive has the default data directories of 0.16.0's seven programs, such as data/minichat.
// Auth has the user minji, and each of the others has stored the word "kept".
func TestStoredDirectoriesAreRenamed(t *testing.T) {
	for _, shell := range []string{"bash", "zsh"} {
		if _, err := exec.LookPath(shell); err != nil {
			continue // Only ".ci/run system" installs zsh.
		}
		dir := unpackStored(t, "checkout", "8e77906b")
		step := ownedModule{t, moduleDir}.find("CHANGELOG.md", "(?s)```sh\n(for name in .*?)```")
		owner := Process{Binary: shell, Dir: dir}
		start := func(name string, args ...string) *Process {
			p := &Process{Binary: program(t, name), Args: args, Dir: dir, Env: openShop}
			p.Start(t)
			return p
		}

		start("pay").End(t) // This early start has created an empty ledger.
		if got := owner.MustRun(t, "-c", step); got != "data/pay exists, so data/minipay stays\n" {
			t.Errorf("%s printed %q, want only the message about pay", shell, got)
		}
		owner.MustRun(t, "-ec", "rm data/pay/journal data/pay/access-key; rmdir data/pay\n"+step)

		authLogIn(start("auth").Client(t), "minji")
		for name, path := range map[string]string{
			"chat": "/rooms", "geo": "/lookup?lon=0.5&lat=0.5", "logs": "/search",
			"pay": "/accounts/kept", "search": "/search",
		} {
			start(name).Client(t).As("admin").Get(path).Want(200).WantText(`"kept"`)
		}
		shop := start("dongne", "-shop").Client(t)
		shop.Bearer(gatewayToken(shop, "admin")).Get("/search/search").WantText(`"admin:kept"`)
	}
}

// The archive has the example of 0.17.0's docs/add-a-service.md, and anna's profile.
func TestOwnServiceIsPorted(t *testing.T) {
	t.Parallel()
	m := ownedModule{t, unpackStored(t, "gateway", release0170)}
	must(t, os.CopyFS(m.dir, os.DirFS(newOwnedModule(t).dir)))
	m.editWithDiff("profiles/main.go", m.find("CHANGELOG.md", "(?s)```diff\n(.*?)```"))
	m.run("go vet ./profiles && go build -o bin/ ./profiles", 0, "")

	p := &Process{Binary: m.dir + "/bin/profiles", Dir: m.dir}
	p.Start(t)
	p.Client(t).As("bo").Get("/users/anna").WantBody(`{"text":"I fix bikes."}`)
}

// The archive has a shop that 0.16.0 generated, with the fee, the favorites and the pins of that
// release's manual, and with its data and backup. Of the generated files, it has only the two that
// the owner has edited. Bo deposited 5,000, bought anna:bike for 2,000, likes anna:lamp, and opened
// a room about it. Anna pinned the lamp for a day with the key "a", and could not afford "poor".
func TestGeneratedShopIsPorted(t *testing.T) {
	t.Parallel()
	m := ownedModule{t, filepath.Join(unpackStored(t, "generated", "8e77906b"), "bazaar")}
	must(t, os.CopyFS(m.dir, os.DirFS(newOwnedModule(t).dir)))
	steps := m.find("CHANGELOG.md", "(?s)### If you have a generated copy\n(.*?)\n##")
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(steps, -1)
	if len(blocks) != 3 {
		t.Fatalf("the changelog has %d blocks of commands, want 3", len(blocks))
	}
	m.run(blocks[0][1], 1, "+\topened.Fee = price / 20") // diff exits with 1.
	merge, fixImports, _ := strings.Cut(blocks[1][1], "go run")
	m.run(merge, 0, "")
	conflict := regexp.MustCompile(`(?s)<<<<<<<.*?\n(.*?)=======.*?>>>>>>>.*?\n`)
	m.write("shop/shop.go", conflict.ReplaceAllString(m.read("shop/shop.go"), "$1"))
	m.editWithDiff("shop/shop.go", m.find("docs/add-a-feature.md", "(?s)@@ transfers\n(.*?)```"))
	routes := regexp.MustCompile(`(?s)@@ userRoutes.*?@@`) // Only this part has no conflict.
	for _, diff := range []string{favoritesBlock(t, "diff"), pinsBlock(t, pinsHeading, "diff")} {
		m.editWithDiff("shop/shop.go", routes.ReplaceAllString(diff, "@@"))
	}
	m.do("go run" + fixImports)
	// The archive has only the files that differ, so this adds an edited demo.
	m.do("cp shop/demo.go ../base && (cat shop/demo.go; echo; echo '// own') >../old/demo.go")
	m.do(blocks[2][1] + "grep -q '// own' shop/demo.go")
	m.run("go build ./shop 2>&1", 1, "s.mu undefined") // The old pins must not race silently.
	m.do(m.find("CHANGELOG.md", "`(cp docs/_examples/pins.go.*?)`"))
	m.addPaths("shop", favoritesBlock(t, "yaml")+pinsBlock(t, pinsHeading, "yaml"))
	m.run(`test -z "$(gofmt -l .)" && go vet ./shop && go test -run TestSpec . ./shop`, 0, "ok")

	m.do("cp -R ../old/data ../old/backup .")
	p := m.startWithBackup()
	check := func() {
		anna := pinUser{t, p, "anna", gatewayToken(p.Client(t), "anna")}
		bo := pinUser{t, p, "bo", gatewayToken(p.Client(t), "bo")}
		anna.pin("a", "anna:lamp", 1).Want(204)
		anna.pin("poor", "anna:lamp", 30).WantProblem(409, "insufficient-funds")
		bo.client().Post("/shop/purchases", `{"listing":"anna:bike","price":2000}`).Want(204)
		anna.wantBalance(900)
		bo.wantBalance(3000)
		anna.client().Get("/shop/sales").WantText(`"listing":"anna:bike"`, `"buyer":"bo"`)
		anna.client().Get("/chat/rooms").WantText("about the lamp")
		bo.client().Get("/search/documents/anna:lamp").Want(200)
		wantFavorites(t, p, "bo", `["anna:lamp"]`)
	}
	check()
	p.End(t)
	m.run("rm -r data backup && DATA_DIR=data/live bin/app/dongne -restore ../old/backup", 0, "Restored")
	p.Start(t)
	check()

	sellBike(p.Client(t), "new") // The ported code still takes its fee.
	c := p.Client(t)
	c.Bearer(gatewayToken(c, "admin")).Get("/pay/accounts/acct_Fees:KRW").WantText(`"1150"`)
}
