//go:build system

package starters

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dongne/internal/serve/servetest"
	"dongne/internal/testutil/testcheck"
)

// commandBlocks returns the shell blocks that follow a heading.
func commandBlocks(page, heading string) (blocks []string) {
	_, section, _ := strings.Cut(page, "# "+heading+"\n")
	for _, match := range regexp.MustCompile("(?s)\n```(?:sh)?\n(.*?)```").FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, match[1])
	}
	return blocks
}

var gitSettings = []string{
	"GOWORK=off", "GIT_CONFIG_GLOBAL=/dev/null",
	"GIT_AUTHOR_NAME=t", "GIT_AUTHOR_EMAIL=t@example.test",
	"GIT_COMMITTER_NAME=t", "GIT_COMMITTER_EMAIL=t@example.test",
}

// A shopOwner has a module in the directory shop, whose shell is there too. Next to it, dongne is a
// newer checkout.
type shopOwner struct {
	ownedModule
	shell *servetest.Process
}

const generateShop = "new -standalone ../shop -module example.com/shop -from all"

// newShopOwner generates a shop with a released dongne. The newer checkout is this one.
func newShopOwner(t *testing.T, commit string) shopOwner {
	git, root := gitWithCommit(t, commit), t.TempDir()
	checkout, err := filepath.Abs(git.Dir)
	testcheck.NoError(t, err)
	testcheck.NoError(t, os.Symlink(checkout, filepath.Join(root, "dongne")))
	shell := &servetest.Process{Binary: "bash", Dir: root, Env: gitSettings}
	shell.MustRun(t, "-ec", `git clone -q dongne/ released
		git -C released config remote.origin.url "$(git -C dongne config remote.origin.url)"
		git -C released checkout -q `+commit+`
		go -C released run . `+generateShop)
	shell.Dir = filepath.Join(root, "shop")
	return shopOwner{ownedModule{t, shell.Dir}, shell}
}

// inCheckout runs a script in the newer checkout, with the path of this owner's module.
func (o shopOwner) inCheckout(script string) string {
	o.t.Helper()
	return o.do("cd -P ../dongne\n" + strings.ReplaceAll(script, "../shop", "'"+o.dir+"'"))
}

func (o shopOwner) do(script string) string {
	o.t.Helper()
	return o.shell.MustRun(o.t, "-ec", script)
}

// start builds the module, and starts its shop on data/live.
func (o shopOwner) start() (*servetest.Process, servetest.Client) {
	o.do("go build -buildvcs=true -o bin/app/ ./...")
	p := &servetest.Process{
		Binary: filepath.Join(o.dir, "bin/app/shop"), Args: []string{"-shop"}, Dir: o.dir,
		Env: []string{"PORT=0", "DATA_DIR=data/live", "ADMIN_PASSWORD=" + authPassword},
	}
	p.Start(o.t)
	return p, p.Client(o.t)
}

// sellBike lets the administrator buy a new listing of anna for 1,000, with a new deposit.
func sellBike(c servetest.Client, key string) {
	admin, anna := c.Bearer(gatewayToken(c, "admin")), c.Bearer(gatewayToken(c, "anna"))
	admin.Post("/shop/wallet", nil).Want(204)
	const deposit = `{"from":"shop-cash","to":"acct_admin:KRW","amount":{"amount":"1000","currency":"KRW"}}`
	admin.Post("/pay/transfers", deposit, "Idempotency-Key", key).Want(201)
	anna.Put("/shop/listings/"+key, `{"title":"bike","region":"r","price":1000}`).Want(204)
	admin.Post("/shop/purchases", `{"listing":"anna:`+key+`","price":1000}`).Want(204)
}

// The newer checkout has a fix in the file that the owner has edited.
func TestShopUpdateFromItsREADME(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	shell := &servetest.Process{Binary: "bash", Dir: "../..", Env: gitSettings}
	shell.MustRun(t, "-ec", `mkdir "$0/dongne"
		git ls-files -co --exclude-standard | tar -c --ignore-failed-read -T - | tar -x -C "$0/dongne"
		go -C "$0/dongne" run . `+generateShop, root)
	shell.Dir = filepath.Join(root, "shop")
	o := shopOwner{ownedModule{t, shell.Dir}, shell}
	o.addFee()
	o.do("git init; git add -A; git commit -m Fee; echo '// A fix.' >>../dongne/starters/minigateway/shop.go")

	got := o.do("cd ../dongne\n" + commandBlocks(o.read("README.md"), "Updates")[0])
	if !strings.Contains(got, "Changed files: 2.") || !strings.HasSuffix(o.read("shop.go"), "// A fix.\n") {
		t.Errorf("the update printed %q, want the fix in shop.go, and a new archive", got)
	}
	_, client := o.start()
	sellBike(client, "bike")
	client.Bearer(gatewayToken(client, "anna")).Get("/pay/accounts/acct_anna:KRW").WantText(`"amount":"950"`)
}
