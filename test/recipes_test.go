//go:build system

package test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// These tests follow "Start your own" in the README, docs/your-copy.md and docs/add-a-service.md.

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

// recipe returns the code block that starts with a command.
func (m ownedModule) recipe(command string) string {
	return m.find("docs/your-copy.md", "(?s)```sh\n("+command+".*?)```")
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
	steps := upstream.find("README.md", "(?s)```sh\n(git clone.*?)```")
	parent.do(strings.Replace(steps, "URL", "file://"+upstream.dir, 1))
	return ownedModule{parent.t, filepath.Join(parent.dir, "bazaar")}
}

func TestOwnShopGetsLaterFixes(t *testing.T) {
	t.Parallel()
	upstream := newUpstream(t)
	own := startOwn(upstream)
	own.addFee()
	own.addFavorites()
	own.do("git add -A; git commit -qm Features")
	own.do(own.recipe("go mod edit"))

	for _, change := range []string{
		"echo '// Changed.' | tee -a full/go.mod .github/workflows/full.yml; touch full/new",
		"touch full/newer", // This merge has no conflict.
	} {
		upstream.do(change + "; echo '// A fix.' >>shop/shop.go; git add -A; git commit -qm Fix")
		own.do("set +e\n" + own.recipe("git pull"))
		own.do(`test -z "$(git status --porcelain)"; git merge-base --is-ancestor dongne/main HEAD`)
		own.do("test ! -e full; test ! -e .github/workflows/full.yml")
	}
	if got := strings.Count(own.read("shop/shop.go"), "// A fix."); got != 2 {
		t.Errorf("shop.go has %d of the two fixes", got)
	}

	own.do("go -C test/checks vet ./tidy; go test ./...; go build -o bin/app/ ./...")
	shop := &Process{Binary: own.dir + "/bin/app/bazaar", Args: []string{"-shop"}, Dir: own.dir}
	shop.Env = append(openShop, "PATH=", "ADMIN_PASSWORD="+authPassword)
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
			if service == "chat" { // The recipe must also work after the module is renamed.
				m.do("git init -q; git add -A\n" + m.recipe("go mod edit"))
			}
			recipe := strings.NewReplacer("chat/", service+"/", "../talk", t.TempDir()+"/talk")
			steps := m.recipe("mkdir")
			if service != "chat" {
				steps = strings.Replace(steps, " chat/index.html", "", 1)
			}
			m.do("export GOPROXY=off\n" + recipe.Replace(steps) + "go mod tidy -diff")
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
	rename := ownedModule{t, moduleDir}.recipe("go mod edit")
	for name, change := range map[string]string{"unchanged": "true", "renamed": rename} {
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
				Env:    []string{"PATH=", "DATA_DIR=data", "TRUSTED_PROXIES=172.17.0.1"},
				Dir:    image,
			}
			p.Start(t)
			p.Client(t).Get("/").Want(200)
			p.End(t)
		})
	}
}

func profilesBlock(t *testing.T, language string) string {
	return pageBlocks(t, "add-a-service.md", "Add a service", language)
}

// addProfiles adds the example in docs/add-a-service.md and its test, but does not merge its spec.
func (m ownedModule) addProfiles() {
	m.write("profiles/main.go", profilesBlock(m.t, "go"))
	m.write("profiles/main_test.go", pageBlocks(m.t, "add-a-service.md", "Test it", "go"))
	m.write("profiles/openapi.yaml", profilesBlock(m.t, "yaml"))
	m.editWithDiff("main.go", profilesBlock(m.t, "diff"))
}

func TestAddedServiceInManual(t *testing.T) {
	t.Parallel()
	m := newOwnedModule(t)
	m.addProfiles()
	m.run("go test .", 1, "openapi.yaml is stale")
	m.run("go generate && grep /profiles/me: openapi.yaml", 0, "")
	m.run(`test -z "$(gofmt -l .)" && go vet ./profiles && go test . ./profiles`, 0, "ok")

	p := m.startWithBackup()
	wantProfile := func() {
		c := p.Client(t)
		c.Get("/profiles/users/anna").Want(401)
		c.Bearer(gatewayToken(c, "bo")).Get("/profiles/users/anna").WantBody(`{"text":"Hi"}`)
	}
	c := p.Client(t)
	c.Bearer(gatewayToken(c, "anna")).Put("/profiles/me", `{"text":"Hi"}`).Want(204)
	p.Kill()
	p.Start(t)
	wantProfile()
	m.restoreAndStart(p)
	wantProfile()

	alone := &Process{Binary: m.dir + "/bin/app/profiles", Dir: m.dir}
	alone.Start(t)
	got := m.do(strings.ReplaceAll(profilesBlock(t, "sh"), "127.0.0.1:8087", alone.Addr()))
	if want := `{"text":"I fix bikes."}` + "\n"; got != want {
		t.Errorf("the commands printed %q, want %q", got, want)
	}
	alone.Client(t).As("anna").Get("/metrics").Want(200)

	// The example's test must notice a service that keeps its data only in memory.
	m.edit("profiles/main.go", sourceEdit{"err := s.journal.Append(", "var err error; s.apply("})
	m.run("go test ./profiles", 1, "--- FAIL: TestProfiles")
}

// addReviews applies the second example in docs/add-a-service.md.
func (m ownedModule) addReviews() {
	const guide, table = "docs/add-a-service.md", "return map[string]serve.UserHandler{\n"
	block := func(language string) string {
		return pageBlocks(m.t, "add-a-service.md", "Use the shop's data", language)
	}
	m.do(m.find(guide, "`(cp docs/.*?)`"))
	m.editWithDiff("profiles/main.go", block("diff"))
	m.write("shop/shop.go", m.read("shop/shop.go")+"\n"+block("go"))
	m.edit("shop/shop.go", sourceEdit{table, table + m.find(guide, "`(\"PUT /shop/.*?)`") + ",\n"})
	servicePaths, shopPaths, _ := strings.Cut(block("yaml"), "  /shop/")
	m.addPaths("profiles", servicePaths)
	m.addPaths("shop", "  /shop/"+shopPaths)
}

func TestReviewsInManual(t *testing.T) {
	t.Parallel()
	m := newOwnedModule(t)
	m.addProfiles()
	m.addReviews()
	m.run(`test -z "$(gofmt -l profiles)" && go vet ./profiles ./shop`, 0, "")
	m.run("go test -run 'TestSpec|TestProfiles' . ./profiles ./shop", 0, "ok")
	path := m.find("openapi.yaml", `(?s)/profiles/reviews/\{id\}:(.*?)\n  /`)
	if !strings.Contains(path, "get:") || strings.Contains(path, "put:") {
		t.Errorf("the top spec has %s\nwant only the operation get", path)
	}

	p := m.startWithBackup()
	as := func(user string) Client { return p.Client(t).Bearer(gatewayToken(p.Client(t), user)) }
	admin, anna, bo, cy := as("admin"), as("anna"), as("bo"), as("cy")
	const review, text = "/shop/reviews/anna:bike", `{"text":"Fine"}`
	anna.Put("/shop/listings/bike", shopBike).Want(204)
	bo.Put(review, text).WantProblem(403, "forbidden")
	buyBike(bo, "anna:bike").WantProblem(409, "insufficient-funds")
	bo.Put(review, text).WantProblem(403, "forbidden") // The sale is canceled.
	transferKRW(admin, "1", "shop-cash", "acct_bo:KRW", 1000).Want(201)
	buyBike(bo, "anna:bike").Want(204)

	for _, other := range []Client{anna, cy} {
		other.Put(review, text).WantProblem(403, "forbidden")
	}
	bo.Put("/profiles/reviews/anna:bike?buyer=bo", text).WantProblem(403, "scope-missing")
	bo.Put(review, `{"text":"Fine","buyer":"cy"}`).WantProblem(400, "json-unknown-field")
	admin.Put("/admin/routes/profiles/switch", `{"mode":"off"}`).Want(200)
	bo.Put(review, text).WantProblem(503, "switched-off")
	admin.Put("/admin/routes/profiles/switch", `{"mode":"on"}`).Want(200)
	cy.Get("/profiles/reviews/anna:bike").WantProblem(404, "unknown")
	bo.Put(review, text).Want(204)

	p.Kill()
	p.Start(t)
	bo = as("bo")
	bo.Put(review, text).Want(204) // This is a retry.
	bo.Put(review, `{"text":"Bad"}`).WantProblem(409, "review-exists")
	as("cy").Get("/profiles/reviews/anna:bike").WantBody(`{"buyer":"bo","text":"Fine"}`)
	bo.Get("/profiles/users/bo").WantProblem(404, "unknown") // A review is not a profile.
}

func TestAddedChatEventInManual(t *testing.T) {
	t.Parallel()
	block := func(language string) string {
		return pageBlocks(t, "../chat/README.md", "Add a kind of event", language)
	}
	m := newOwnedModule(t)
	m.write("chat/topic.go", block("go"))
	m.editWithDiff("chat/main.go", block("diff"))
	m.addPaths("chat", block("yaml"))
	m.run(`test -z "$(gofmt -l .)" && go test . ./chat && go build -o bin/ ./chat`, 0, "ok")

	const secret = "PEER_SECRET=0123456789abcdef"
	first := &Process{Binary: m.dir + "/bin/chat", Dir: t.TempDir(), Env: []string{secret}}
	first.Start(t)
	anna := first.Client(t).As("anna")
	room := decode[struct{ ID string }](anna.Post("/rooms", `{"kind":"group"}`).Want(201))
	path := "/rooms/" + room.ID + "/topic"
	anna.Post(path, `{"text":"bikes"}`, "Idempotency-Key", "1").Want(201)
	anna.Post(path, `{"text":"lamps"}`).Want(201)
	anna.Post(path, `{"text":"bikes"}`, "Idempotency-Key", "1").WantHeader("Idempotency-Replayed", "true")
	first.Client(t).As("bo").Get(path).Want(403)
	first.Kill()
	first.Start(t)

	second := &Process{Binary: first.Binary, Dir: t.TempDir()}
	second.Env = []string{secret, "NODE_ID=n2", "PEERS=n1=" + first.URL()}
	second.Start(t)
	for _, p := range []*Process{first, second} {
		eventually(t, "the last topic", func() bool {
			return strings.Contains(p.Client(t).As("anna").Get(path).Body, "lamps")
		})
	}

	m.edit("chat/main.go", sourceEdit{"\tcase e.Topic != nil:\n\t\treturn e.Topic\n", ""})
	m.run("go test -run EachKind ./chat", 1, "needs a case in event.change")
}
