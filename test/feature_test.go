//go:build system

package test

// These tests add a feature to the shop as its owner would.

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func favoritesBlock(t *testing.T, language string) string {
	return pageBlocks(t, "add-a-feature.md", "Store your own data", language)
}

// addFavorites applies the example in docs/add-a-feature.md.
func (m ownedModule) addFavorites() {
	m.write("shop/favorites.go", favoritesBlock(m.t, "go"))
	m.editWithDiff("shop/shop.go", favoritesBlock(m.t, "diff"))
	m.addPaths("shop", favoritesBlock(m.t, "yaml"))
}

// addPaths adds to the spec in a directory, and merges that into the gateway's.
func (m ownedModule) addPaths(dir, paths string) {
	m.edit(dir+"/openapi.yaml", sourceEdit{"\npaths:\n", "\npaths:\n" + paths})
	m.do("go generate")
}

// startWithBackup builds the module, and starts its shop on data/live.
func (m ownedModule) startWithBackup() *Process {
	m.run("go build -o bin/app/ ./...", 0, "")
	p := &Process{
		Binary: m.dir + "/bin/app/dongne", Args: []string{"-shop"}, Dir: m.dir,
		Env: []string{"PORT=0", "DATA_DIR=data/live", "BACKUP=backup", "ADMIN_PASSWORD=" + authPassword},
	}
	p.Env = append(p.Env, openShop...)
	p.Start(m.t)
	return p
}

// restoreAndStart replaces the data of a running shop with its backup.
func (m ownedModule) restoreAndStart(p *Process) {
	p.End(m.t)
	m.run("rm -r data && DATA_DIR=data/live bin/app/dongne -restore backup && rm backup", 0, "Restored")
	p.Start(m.t)
}

func wantFavorites(t *testing.T, p *Process, user, want string) {
	t.Helper()
	c := p.Client(t)
	c.Bearer(gatewayToken(c, user)).Get("/shop/favorites").WantBody(`{"items":` + want + `}`)
}

func TestShopFavoritesInManual(t *testing.T) {
	t.Parallel()
	m := newOwnedModule(t)
	m.addFavorites()
	m.run(`test -z "$(gofmt -l .)" && go vet ./shop && go test -run TestSpec . ./shop`, 0, "")

	p := m.startWithBackup()
	anna := p.Client(t).Bearer(gatewayToken(p.Client(t), "anna"))
	for _, id := range []string{"bo:2", "bo:1", "bo:1", "bo:3"} {
		anna.Put("/shop/favorites/"+id, nil).Want(204)
	}
	anna.Delete("/shop/favorites/bo:3").Want(204)
	anna.Put("/shop/favorites/bo", nil).Want(400)
	wantFavorites(t, p, "bo", `[]`)

	p.Kill()
	p.Start(t)
	wantFavorites(t, p, "anna", `["bo:1","bo:2"]`)
	m.restoreAndStart(p)
	wantFavorites(t, p, "anna", `["bo:1","bo:2"]`)
}

// useStoredShop gives the module the data and the backup in a release's archive.
func (m ownedModule) useStoredShop(commit string) {
	stored := unpackStored(m.t, "gateway", commit)
	m.run(fmt.Sprintf("mkdir data && mv %[1]q/data data/live && mv %[1]q/backup .", stored), 0, "")
}

// The archive has the data and the backup of a shop with the manual's favorites. Minji added three
// listings, and removed one of them.
func TestShopStoredFeature(t *testing.T) {
	t.Parallel()
	const want = `["junho:bike","junho:sofa"]`
	m := newOwnedModule(t)
	m.addFavorites()
	m.useStoredShop(release0130)
	p := m.startWithBackup()
	wantFavorites(t, p, "minji", want)
	m.restoreAndStart(p)
	wantFavorites(t, p, "minji", want)
}

// Up to 0.12.0, a feature's file was in the shop's own directory, which the backup omits.
func TestShopOwnFileMovesUnderTheBackup(t *testing.T) {
	t.Parallel()
	m := newOwnedModule(t)
	m.addFavorites()
	m.useStoredShop(release0130)
	m.run("mv data/live/favorites/journal data/live/shop/favorites && rm -r data/live/favorites", 0, "")
	m.run("rm backup data/live/backup-id", 0, "")

	move := regexp.MustCompile("mkdir data/live/favorites[^`]*").FindString(readSource(t, "docs/upgrade.md"))
	m.run(move, 0, "")
	m.run("echo other >data/live/shop/favorites; "+move, 1, "") // It must not replace a journal.
	p := m.startWithBackup()
	m.restoreAndStart(p)
	wantFavorites(t, p, "minji", `["junho:bike","junho:sofa"]`)
}

func TestShopTestNamesRoutesThatTheSpecLacks(t *testing.T) {
	t.Parallel()
	const paths = `  /shop/photos/{photo-name}:
    get: {}
  "/shop/help/":
    # A comment.
    "get": {}
  /shop/files/{path}:
      put:
        properties:
          delete: {}
  /shop/flow: {get: {}, post: {}}
  /shop/hidden:
    x-internal: true
    get: {}
  /shop/last:
    post: {}
`
	want := map[string]bool{ // whether the test must name the route
		"GET /shop/photos/{name...}": false,
		"GET /shop/help/{$}":         false,
		"PUT /shop/files/":           false,
		"POST /shop/flow":            false,
		"/shop/flow":                 false,
		"GET /pay/accounts/{id}":     false,
		"GET /shop/hidden":           false,
		"GET /shop/offers":           true,
		"/shop/anything":             true,
		"DELETE /shop/wallet":        true,
		"GET /shop/listings":         true,
		"DELETE /shop/files/{path}":  true,
		"PUT /shop/flow":             true,
		"GET /shop/last":             true,
	}
	m := newOwnedModule(t)
	m.addPaths("shop", paths)
	m.write("openapi.yaml", strings.ReplaceAll(m.read("openapi.yaml"), "\n", "\r\n"))
	const table = "return map[string]serve.UserHandler{\n"
	for route := range want {
		m.edit("shop/shop.go", sourceEdit{table, table + fmt.Sprintf("%q: s.postWallet,\n", route)})
	}
	m.run("go test -run TestSpec ./shop >output", 1, "")
	got := map[string]bool{}
	for route := range want {
		got[route] = strings.Contains(m.read("output"), "lacks the route "+route+"\n")
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the named routes (-want +got):\n%s", diff)
	}
}

// The owner makes one mistake after another. None of them may cost a favorite.
func TestShopFeatureSurvivesMistakes(t *testing.T) {
	t.Parallel()
	m := newOwnedModule(t)
	m.addFavorites()
	m.edit("shop/favorites.go", sourceEdit{"delete(f.byUser[record.User], record.Listing)", `panic("boom")`})
	p := m.startWithBackup()
	anna := p.Client(t).Bearer(gatewayToken(p.Client(t), "anna"))
	anna.Put("/shop/favorites/bo:1", nil).Want(204)
	anna.Delete("/shop/favorites/bo:2").WantProblem(500, "internal")
	wantExit(t, Result{Code: p.Wait(t), Stderr: p.Stderr()}, "not stored: a panic in apply: boom")

	for _, mistake := range []struct{ file, old, new, want string }{
		{"shop/favorites.go", "IsRemoved     bool", "IsRemoved, x bool", "the field x of shop.favorite"},
		{"shop/shop.go", `"favorites"`, `"likes"`, `no feature opens "favorites"`},
	} {
		m.edit(mistake.file, sourceEdit{mistake.old, mistake.new})
		m.run("go build -o bin/app/ .", 0, "")
		wantExit(t, p.Run(t, "-shop"), mistake.want)
		m.edit(mistake.file, sourceEdit{mistake.new, mistake.old})
	}

	// The favorites are removed, and a feature with another journal is added.
	source := m.read("shop/shop.go")
	const retry = "\tg.Repeat(s.retrySales)"
	m.edit("shop/shop.go", sourceEdit{`"favorites"`, `"likes"`})
	keepOpen := pageBlocks(t, "add-a-feature.md", "Remove a feature", "go")
	m.edit("shop/shop.go", sourceEdit{retry, keepOpen + retry})
	m.startWithBackup().End(t)

	m.write("shop/shop.go", source)
	p = m.startWithBackup()
	wantFavorites(t, p, "anna", `["bo:1"]`)

	// This is the manual's way to rename the journal.
	p.End(t)
	m.edit("shop/shop.go", sourceEdit{`"favorites"`, `"likes"`})
	m.do("mv data/live/favorites/journal data/live/likes/ && rm -r data/live/favorites")
	m.do("mv backup old && rm data/live/backup-id")
	wantFavorites(t, m.startWithBackup(), "anna", `["bo:1"]`)
}
