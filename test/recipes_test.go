//go:build system

package test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// These tests follow "Start your own" in the README, and "Add a service" in docs/shop.md.

var gitSettings = []string{
	"GOFLAGS=-trimpath", "GOWORK=off", "GIT_CONFIG_GLOBAL=/dev/null",
	"GIT_AUTHOR_NAME=t", "GIT_AUTHOR_EMAIL=t@example.test",
	"GIT_COMMITTER_NAME=t", "GIT_COMMITTER_EMAIL=t@example.test",
}

// do runs a script in the module, and stops the test at its first error.
func (m ownedModule) do(script string) string {
	m.t.Helper()
	shell := Process{Binary: "bash", Dir: m.dir, Env: gitSettings}
	return shell.MustRun(m.t, "-ec", script)
}

// find returns the first group of a pattern's first match in a file.
func (m ownedModule) find(name, pattern string) string {
	m.t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(m.read(name))
	if match == nil {
		m.t.Fatalf("%s has no match of %s", name, pattern)
	}
	return match[1]
}

// recipe returns the README's code block that starts with a command.
func (m ownedModule) recipe(command string) string {
	return m.find("README.md", "(?s)```sh\n("+command+".*?)```")
}

// newUpstream returns a git repository with this module, and a stand-in for the nested one.
func newUpstream(t *testing.T) ownedModule {
	m := newOwnedModule(t)
	must(t, os.CopyFS(filepath.Join(m.dir, "test"), os.DirFS(".")))
	m.write("full/go.mod", "module dongne/full\n")
	m.write(".github/workflows/full.yml", "name: full\n")
	m.do("git init -qb main; git add -A; git commit -qm First")
	return m
}

// startOwn follows the first recipe, without renaming the module.
func startOwn(upstream ownedModule) ownedModule {
	parent := ownedModule{upstream.t, upstream.t.TempDir()}
	parent.do(strings.Replace(upstream.recipe("git clone"), "URL", "file://"+upstream.dir, 1))
	return ownedModule{parent.t, filepath.Join(parent.dir, "bazaar")}
}

func TestOwnShopGetsLaterFixes(t *testing.T) {
	t.Parallel()
	upstream := newUpstream(t)
	own := startOwn(upstream)
	own.do(own.recipe("go mod edit"))
	own.addFee()
	own.addFavorites()
	own.do("git add -A; git commit -qm Features")

	for _, change := range []string{
		"echo '// Changed.' | tee -a full/go.mod .github/workflows/full.yml; touch full/new",
		"touch full/newer", // This merge has no conflict.
	} {
		upstream.do(change + "; echo '// A fix.' >>shop.go; git add -A; git commit -qm Fix")
		own.do("set +e\n" + own.recipe("git pull"))
		own.do(`test -z "$(git status --porcelain)"; git merge-base --is-ancestor dongne/main HEAD`)
		own.do("test ! -e full; test ! -e .github/workflows/full.yml")
	}
	if got := strings.Count(own.read("shop.go"), "// A fix."); got != 2 {
		t.Errorf("shop.go has %d of the two fixes", got)
	}

	own.do("go test ./...; go build -o bin/app/ ./...")
	shop := &Process{Binary: own.dir + "/bin/app/bazaar", Args: []string{"-shop"}, Dir: own.dir}
	shop.Env = []string{"PATH=", "ADMIN_PASSWORD=" + authPassword}
	shop.Start(t)
	c := shop.Client(t)
	sellBike(c, "bike")
	c.Bearer(gatewayToken(c, "anna")).Get("/pay/accounts/acct_anna:KRW").WantText(`"amount":"950"`)
	wantFavorites(t, shop, "anna", `[]`)
	own.do(`test -f data/dongne/pay/journal; test -z "$(git status --porcelain)"`)
}

func TestOneServiceIsAModule(t *testing.T) {
	for _, service := range services {
		t.Run(service, func(t *testing.T) {
			t.Parallel()
			m := newOwnedModule(t)
			recipe := strings.NewReplacer("chat/", service+"/", "../talk", t.TempDir()+"/talk")
			m.do("export GOPROXY=off\n" + recipe.Replace(m.recipe("mkdir")) + "go mod tidy -diff")
		})
	}
}

func TestInstalledShopRunsOutsideTheClone(t *testing.T) {
	t.Parallel()
	own, installed := startOwn(newUpstream(t)), t.TempDir()
	own.do("GOBIN=" + installed + " go install ./...")
	shop := &Process{Binary: installed + "/dongne", Args: []string{"-demo"}, Dir: t.TempDir()}
	shop.Env = []string{"PATH="}
	shop.Start(t)
	shop.Client(t).Get("/").Want(200)
	shop.End(t)

	// Up to 0.16.0, the larger services had this module's path, so only their version differs.
	own.do("git commit -q --allow-empty -m Later; GOBIN=" + installed + " go install .")
	wantExit(t, shop.Run(t), "auth is from another module or version")
}

// A directory stands for the image's file system.
func TestDockerfile(t *testing.T) {
	for name, change := range map[string]string{"unchanged": "true", "renamed": "go mod edit -module a/bazaar"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, image := startOwn(newUpstream(t)), t.TempDir()
			m.do(change)
			m.do("! grep ^/ .dockerignore | grep -vxFf .gitignore") // The version needs every tracked file.
			builds := regexp.MustCompile(`(?m)^RUN (.*go build.*)`)
			for _, match := range builds.FindAllStringSubmatch(m.read("Dockerfile"), -1) {
				m.do(strings.ReplaceAll(match[1], "/app/", image+"/app/"))
			}
			m.do("test ! -e " + image + "/app/maelstrom")

			p := &Process{
				Binary: image + m.find("Dockerfile", `ENTRYPOINT \["(.*)"`),
				Args:   []string{m.find("Dockerfile", `CMD \["(.*)"`)},
				Env:    []string{"PATH=", "DATA_DIR=data"},
				Dir:    image,
			}
			p.Start(t)
			p.Client(t).Get("/").Want(200)
			p.End(t)
		})
	}
}

func TestAddedServiceIsBuiltAndServed(t *testing.T) {
	t.Parallel()
	m := newOwnedModule(t)
	m.do(m.find("docs/shop.md", "`(cp -r .*?)`"))
	entry := m.find("docs/shop.md", "   ```go\n(.*)")
	m.edit("main.go", sourceEdit{`"search": {},`, `"search": {},` + entry})
	p := &Process{Binary: "go", Args: []string{"run", "."}, Dir: m.dir, Env: gitSettings}
	p.Start(t)
	c := p.Client(t)
	c.Bearer(gatewayToken(c, "anna")).Get("/reviews/search").Want(200)
}
