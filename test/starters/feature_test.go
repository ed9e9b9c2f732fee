//go:build system

package starters

// These tests add a feature to the shop as its owner would.

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/internal/serve/servetest"
	"dongne/internal/testutil/testcheck"
)

func favoritesBlock(t *testing.T, language string) string {
	return shopBlocks(t, "README.md", "Store your own data", language)
}

// addFavorites applies the example in the gateway's README.
func (m ownedModule) addFavorites() {
	m.write("favorites.go", favoritesBlock(m.t, "go"))
	m.editWithDiff("shop.go", favoritesBlock(m.t, "diff"))
	m.edit("openapi.yaml", sourceEdit{"\npaths:\n", "\npaths:\n" + favoritesBlock(m.t, "yaml")})
}

// startWithBackup builds the module, and starts its shop on data/live.
func (m ownedModule) startWithBackup() *servetest.Process {
	m.run("go build -o bin/app/ ./...", 0, "")
	p := &servetest.Process{
		Binary: m.dir + "/bin/app/shop", Args: []string{"-shop"}, Dir: m.dir,
		Env: []string{"PORT=0", "DATA_DIR=data/live", "BACKUP=backup", "ADMIN_PASSWORD=" + authPassword},
	}
	p.Start(m.t)
	return p
}

// restoreAndStart replaces the data of a running shop with its backup.
func (m ownedModule) restoreAndStart(p *servetest.Process) {
	p.End(m.t)
	m.run("rm -r data && DATA_DIR=data/live bin/app/shop -restore backup && rm backup", 0, "Restored")
	p.Start(m.t)
}

func wantFavorites(t *testing.T, p *servetest.Process, user, want string) {
	t.Helper()
	c := p.Client(t)
	c.Bearer(gatewayToken(c, user)).Get("/shop/favorites").WantBody(`{"items":` + want + `}`)
}

func TestShopFavoritesInREADME(t *testing.T) {
	t.Parallel()
	m := newOwnedModule(t)
	m.addFavorites()
	m.run(`test -z "$(gofmt -l .)" && go vet . && go test -run TestSpec .`, 0, "")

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

// The archive has the data and the backup of a shop with the README's favorites. Minji added three
// listings, and removed one of them.
func TestShopStoredFeature(t *testing.T) {
	t.Parallel()
	const want = `["junho:bike","junho:sofa"]`
	m := newOwnedModule(t)
	m.addFavorites()
	stored := unpackStored(t, "gateway", release0130)
	m.run(fmt.Sprintf("mkdir data && mv %[1]q/data data/live && mv %[1]q/backup .", stored), 0, "")
	p := m.startWithBackup()
	wantFavorites(t, p, "minji", want)
	m.restoreAndStart(p)
	wantFavorites(t, p, "minji", want)
}

// oldFavorites is a feature as 0.12.0's README advised it. Its names are those of the services.
const oldFavorites = `package main

import (
	"encoding/json"
	"net/http"
	"path/filepath"
)

type journal struct{ path string }

func openJournal(dir string) *journal { return &journal{filepath.Join(dir, "shop", "favorites")} }

func (s *shop) putFavorite(w http.ResponseWriter, r *http.Request, user string) error {
	data, _ := json.Marshal(map[string]string{"User": user, "Listing": r.PathValue("id")})
	return noContent(w, createFile(openJournal(s.dataDir).path, journalLine(data)))
}
`

// An owner of 0.12.0 updates a shop that has the fee and favorites, moves those under the backup,
// restores it, and goes back to the old programs.
func TestShopUpdateKeepsAFeature(t *testing.T) {
	t.Parallel()
	o := newShopOwner(t, release0120, generateShop)
	const lastRoute = "s.getSales,\n"
	route := sourceEdit{lastRoute, lastRoute + "\t\t\"PUT /shop/favorites/{id}\":    s.putFavorite,\n"}
	o.addFee()
	o.write("favorites.go", oldFavorites)
	o.edit("shop.go", route)
	o.do("git init; git add -A; git commit -m Features")
	p := o.startWithBackup()
	sellBike(p.Client(t), "old")
	p.Client(t).Bearer(gatewayToken(p.Client(t), "anna")).Put("/shop/favorites/bo:1", nil).Want(204)
	p.End(t)
	o.do("cp -r bin/app bin/old")

	o.inCheckout(commandBlocks(o.read("README.md"), "Updates")[0])
	o.do("git diff --exit-code HEAD^ -- shop_test.go")
	o.run("go test -run TestSpec .", 1, "lacks the route PUT /shop/favorites/{id}")
	o.edit("shop.go", sourceEdit{route.new, route.old})
	o.addFavorites()
	o.do("go test .")

	guide, err := os.ReadFile("../../docs/upgrade-starters.md")
	testcheck.NoError(t, err)
	move := regexp.MustCompile(`mkdir data/live/favorites.*`).FindString(string(guide))
	o.do(move)
	o.run("echo other >data/live/shop/favorites; "+move, 1, "") // It must not replace a journal.
	p = o.startWithBackup()
	sellBike(p.Client(t), "new")
	o.restoreAndStart(p)
	wantFavorites(t, p, "anna", `["bo:1"]`)

	p.Binary = o.dir + "/bin/old/shop"
	c := restart(t, p)
	sellBike(c, "rollback")
	c.Bearer(gatewayToken(c, "anna")).Get("/pay/accounts/acct_anna:KRW").WantText(`"amount":"2850"`)
	o.restoreAndStart(p) // The old programs keep the feature's journal in their backup.
	p.Binary = o.dir + "/bin/app/shop"
	restart(t, p)
	wantFavorites(t, p, "anna", `["bo:1"]`)
}

func TestShopUpdateKeepsTheREADMEsFeatures(t *testing.T) {
	for _, commit := range []string{release0130, release0140} {
		t.Run(commit, func(t *testing.T) {
			t.Parallel()
			checkUpdateWithFeatures(t, commit)
		})
	}
}

// The owner of a release has followed the README, and has set the page's only region.
func checkUpdateWithFeatures(t *testing.T, commit string) {
	o := newShopOwner(t, commit, generateShop)
	o.addFee()
	o.addFavorites()
	o.edit("index.html", sourceEdit{"onlyRegion = ''", "onlyRegion = 'home'"})
	o.do("git init; git add -A; git commit -m Features")
	p := o.startWithBackup()
	sellBike(p.Client(t), "old")
	p.Client(t).Bearer(gatewayToken(p.Client(t), "anna")).Put("/shop/favorites/bo:1", nil).Want(204)
	p.End(t)
	o.do("cp -r bin/app bin/old")

	output := o.inCheckout(commandBlocks(o.read("README.md"), "Updates")[0])
	if !strings.Contains(output, "open the page") {
		t.Errorf("the update printed %q, want the advice to open the page", output)
	}
	o.do("go test . ./search")
	p = o.startWithBackup()
	sellBike(p.Client(t), "new")
	o.restoreAndStart(p)

	p.Binary = o.dir + "/bin/old/shop"
	c := restart(t, p)
	sellBike(c, "rollback")
	c.Bearer(gatewayToken(c, "anna")).Get("/pay/accounts/acct_anna:KRW").WantText(`"amount":"2850"`)
	wantFavorites(t, p, "anna", `["bo:1"]`)
}

// An owner of 0.13.0 has added an order to search. Pagination must not change its first page.
func TestSearchUpdateKeepsAnOwnOrder(t *testing.T) {
	t.Parallel()
	o := newShopOwner(t, release0130, generateShop)
	const byAge, orders = "b.serial, a.serial)\n\t\t}\n", `&& order != "newest"`
	const byPrice = "\t\tif order == \"priciest\" {\n" +
		"\t\t\treturn cmp.Compare(*b.Document.Price, *a.Document.Price)\n\t\t}\n"
	o.edit("search/main.go", sourceEdit{byAge, byAge + byPrice})
	o.edit("search/main.go", sourceEdit{orders, orders + ` && order != "priciest"`})
	o.do("git init; git add -A; git commit -m Order")
	o.inCheckout(commandBlocks(o.read("README.md"), "Updates")[0])
	o.do("go build -o bin/search ./search")

	p := &servetest.Process{Binary: o.dir + "/bin/search", Dir: o.dir, Env: []string{"DATA_DIR=data"}}
	p.Start(t)
	admin := p.Client(t).As("admin")
	admin.Put("/documents/bike", shopBike).Want(200)
	admin.Get("/search?sort=priciest").WantText(`"id":"bike"`)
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
  /shop/elsewhere:
    $ref: elsewhere.yaml
  /shop/last:
    post: {}
components:
  schemas:
    Budget: {}
`
	want := map[string]bool{ // whether the test must name the route
		"GET /shop/photos/{name...}": false,
		"GET /shop/help/{$}":         false,
		"PUT /shop/files/":           false,
		"POST /shop/flow":            false,
		"/shop/flow":                 false,
		"PATCH /shop/elsewhere":      false,
		"GET /pay/accounts/{id}":     false,
		"GET /shop/offers":           true,
		"/shop/anything":             true,
		"DELETE /shop/wallet":        true,
		"GET /shop/listings":         true,
		"DELETE /shop/files/{path}":  true,
		"PUT /shop/flow":             true,
		"GET /shop/last":             true,
	}
	m := newOwnedModule(t)
	m.edit("openapi.yaml", sourceEdit{"\ncomponents:\n", "\n" + paths})
	m.write("openapi.yaml", strings.ReplaceAll(m.read("openapi.yaml"), "\n", "\r\n"))
	const table = "return map[string]userHandler{\n"
	for route := range want {
		m.edit("shop.go", sourceEdit{table, table + fmt.Sprintf("%q: s.postWallet,\n", route)})
	}
	m.run("go test -run TestSpec . >output", 1, "")
	got := map[string]bool{}
	for route := range want {
		got[route] = strings.Contains(m.read("output"), "lacks the route "+route+"\n")
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the named routes (-want +got):\n%s", diff)
	}
}
