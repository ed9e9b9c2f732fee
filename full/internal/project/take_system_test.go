//go:build system

package project

import (
	"encoding/json"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/disk"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/version"
)

// These tests need neither a container runtime nor a CI service, because they run the commands of
// the Dockerfile and of the workflow directly. The copies with all services keep this module's
// path, so that builds with -trimpath can reuse this module's entries in the build cache.

// TestTake copies all services and runs the copy's image. It then makes the smallest possible copy
// from that copy.
func TestTake(t *testing.T) {
	full := takeAll(t)
	checkCopy(t, full)
	checkLinks(t, full, "starters/*/*.md")
	image := buildImage(t, full)
	gateway := image.process("ADMIN_ADDR=off", "DEMO=false")
	gateway.Launch(t)
	client := servetest.NewClient(t, gateway.AwaitLine(t, `^dongne is up: (http://\S+) `)[1])
	for _, name := range []string{"chat", "desk", "market"} {
		client.Get("/" + name + "/ready").Want(200)
	}
	gateway.End(t)

	shell(t, full, "git init -q && git add . && git -c user.name=t -c user.email=t@example.test commit -qm Copy")
	shell(t, full, "go run ./deploy -for linux/$(go env GOARCH) && ls dist/dongne_*.deb")

	dongne := servetest.Process{Binary: gateway.Binary, Dir: full}
	dongne.MustRun(t, "new", "-standalone", t.TempDir(), "-module", "hello")
	dongne.MustRun(t, "new", "-standalone", t.TempDir(), "-module", "talk", "-from", "chat")
	checkShopPages(t, &dongne)
	dongne.MustRun(t, "new", "notes")
	err := writeFiles(filepath.Join(full, "notes"), map[string]string{
		"assets.go":        "package main\n\nimport \"embed\"\n\n//go:embed data\nvar assets embed.FS\n",
		"data/css/a.css":   "",
		"nfc_windows.go":   "package main\n\nimport _ \"" + module + "/internal/nfc\"\n",
		".env":             "PASSWORD=hush",
		".DS_Store":        "",
		"ignored/cpu.prof": "",
	})
	if err != nil {
		t.Fatal(err)
	}
	small := t.TempDir()
	shell(t, small, "git init -q")
	report := dongne.MustRun(t, "take", "-services", "notes", "-without", "gateway,postgres,etcd,dynamodb",
		small, "-module", "example.test/notes")
	t.Run("smallest", func(t *testing.T) { checkSmallestCopy(t, small, report) })
}

func TestShopPages(t *testing.T) {
	checkShopPages(t, &servetest.Process{Binary: servetest.Program(t, module), Dir: t.TempDir()})
}

// checkShopPages generates a module with all starters, and checks its pages.
func checkShopPages(t *testing.T, dongne *servetest.Process) {
	t.Helper()
	dir := t.TempDir()
	dongne.MustRun(t, "new", "-standalone", dir, "-module", "example.test/shop", "-from", "all")
	checkLinks(t, dir, "*.md")
	checkLinks(t, dir, "*/*.md")
	wantText(t, readFile(t, dir+"/README.md"), "## Deploy\n", "](DEPLOY.md)")
	wantText(t, readFile(t, dir+"/DEPLOY.md"), "1. Build the programs", "bin/app/shop -shop",
		"](logs/README.md#archive-old-files)", "](README.md#settings)")
}

// TestTakeWithoutEtcd copies all services without the gateway and etcd, and checks that the tests
// that remain in the copy compile.
// Take follows the imports of tests too, so one such import in internal/ can add a service's code.
func TestTakeWithoutPayHasNoLedger(t *testing.T) {
	t.Chdir("../..")
	dir := t.TempDir()
	if err := runTake([]string{dir, "-module", module, "-services", "auth,chat"}, io.Discard); err != nil {
		t.Fatal(err)
	}
	if !isMissing(filepath.Join(dir, "pay")) {
		t.Errorf("a copy of auth and chat has these files in pay:\n%s", shell(t, dir, "find pay -type f"))
	}
}

func TestTakeWithoutEtcd(t *testing.T) {
	dir := takeAll(t, "-without", "gateway,etcd")
	shell(t, dir, "! grep -r starters/ .")
	checkCopy(t, dir)
}

// TestTakeUpdate runs the command under "Updates" in a copy's README. The copy has only the user's
// own service, which the newer checkout lacks.
func TestTakeUpdate(t *testing.T) {
	for _, role := range []string{"AUTHOR", "COMMITTER"} {
		t.Setenv("GIT_"+role+"_NAME", "t")
		t.Setenv("GIT_"+role+"_EMAIL", "t@example.test")
	}
	root := t.TempDir()
	checkout, shop := filepath.Join(root, "dongne"), filepath.Join(root, "shop")
	shell(t, "../..", "mkdir "+checkout+" && git ls-files -co --exclude-standard | "+
		"tar -c --ignore-failed-read -T - | tar -x -C "+checkout)
	shell(t, checkout, "go run . new notes && "+
		"go run . take ../shop -module example.test/shop -services notes -without gateway,etcd")
	readme := readFile(t, shop+"/README.md")
	wantText(t, readme, "release was "+version.Number)
	_, updates, _ := strings.Cut(readme, "## Updates")
	update := strings.TrimSpace(strings.Split(updates, "```")[1])
	copyService := regexp.MustCompile("tar [^`]*DIRECTORY").FindString(updates)

	shell(t, shop, "git init && git add -A && git commit -m Copy")
	shell(t, shop, "git check-ignore .env && git check-ignore notes/data/notes/store.json")
	const shared, removed = "internal/wait/wait.go", "internal/wait/wait_test.go"
	shell(t, shop, "sed -i '1i // Mine.' notes/main.go "+shared+" && git commit -qam Mine")
	shell(t, checkout, "rm -r notes "+removed+" && echo '// Fixed.' >>"+shared)
	wantText(t, shell(t, checkout, "! "+update+" 2>&1"), `unknown service "notes"`)
	shell(t, shop, strings.Replace(copyService, "DIRECTORY", "notes", 1))
	shell(t, checkout, update)
	wantText(t, shell(t, checkout, update), "Nothing is new")

	wantText(t, readFile(t, filepath.Join(shop, shared)), "// Mine.", "// Fixed.")
	changes := shell(t, shop, "git diff --name-status HEAD^")
	if want := "M\t" + baseName + "\nM\t" + shared + "\nD\t" + removed + "\n"; changes != want {
		t.Errorf("the merge changed:\n%swant:\n%s", changes, want)
	}
}

// checkSmallestCopy checks the copy in dir, which has only the service "notes". The report is the
// output of the take command that created the copy.
func checkSmallestCopy(t *testing.T, dir, report string) {
	count := func(filter string) string {
		return strings.TrimSpace(shell(t, dir, "find . -name '*.go' "+filter+" -exec cat {} + | wc -l"))
	}
	wantText(t, report, " "+count("! -name '*_test.go'")+" lines of Go source and "+
		count("-name '*_test.go'")+" lines of tests")
	shell(t, dir, "ls notes/data/css/a.css internal/nfc/nfc.go .gitattributes "+journalDir+"/journaltest")
	for _, name := range strings.Fields(`main.go deploy notes/.env notes/ignored
		notes/.DS_Store pay internal/gateway
		internal/gossip internal/aws internal/testserver/etcd internal/testserver/dynamodb internal/sharedlog/etcdlog
		internal/sharedlog/dynamolog internal/sharedlog/pglog internal/sharedlog/pgwire internal/testserver/postgres`) {
		if !isMissing(filepath.Join(dir, name)) {
			t.Errorf("the copy has %s, want it left out", name)
		}
	}
	checkDocs(t, dir, `postgres://|etcds?://|dynamodb://|go run \.[ \n`+"`]")
	wantText(t, readFile(t, dir+"/docs/your-service.md"), "## Add a route", "in its SQL example",
		`"example.test/notes/internal/serve"`)
	wantText(t, readFile(t, dir+"/docs/operate-backups.md"), "$ go run ./notes restore ")

	workflow := readFile(t, filepath.Join(dir, ".github/workflows/ci.yml"))
	wantText(t, workflow, "run: go vet ./...", "run: go test ./...", "run: docker build .")
	for _, step := range regexp.MustCompile(`- run: (.*)`).FindAllStringSubmatch(workflow, -1) {
		if !strings.HasPrefix(step[1], "docker ") {
			shell(t, dir, step[1])
		}
	}

	image := buildImage(t, dir)
	notes := image.process()
	notes.Start(t)
	notes.Client(t).AwaitReady()
	notes.End(t)
	if help := notes.MustRun(t, "-h"); regexp.MustCompile(`AWS_|STORE_CA|etcd://`).MatchString(help) {
		t.Errorf("-h lists variables of absent engines:\n%s", help)
	}
	rejected := image.process("STORE=etcd://127.0.0.1:1").Run(t)
	wantText(t, rejected.Stderr, "is not a store that this program supports; use file\n")
}

// takeAll copies all services of this checkout, and returns the directory of the copy.
func takeAll(t *testing.T, options ...string) (dir string) {
	t.Chdir("../..")
	dir = t.TempDir()
	services := strings.Join(slices.Sorted(maps.Keys(findServices())), ",")
	if err := runTake(append(options, dir, "-module", module, "-services", services), io.Discard); err != nil {
		t.Fatal(err)
	}
	return dir
}

// shell runs a command that must succeed, and returns its output.
func shell(t *testing.T, dir, command string) string {
	t.Helper()
	sh := servetest.Process{Binary: "sh", Dir: dir, Env: []string{"GOFLAGS=-trimpath", "GOWORK=off"}}
	return sh.MustRun(t, "-c", command)
}

func checkCopy(t *testing.T, dir string) {
	t.Helper()
	if unformatted := shell(t, dir, "gofmt -l ."); unformatted != "" {
		t.Errorf("gofmt would change:\n%s", unformatted)
	}
	shell(t, dir, "go mod tidy -diff && go vet -tags system ./...")
	checkDocs(t, dir, `\./maelstrom|deploy/kubernetes|deploy/Dockerfile`)
}

// checkDocs reports dead links and anchors in a copy's pages, and any text that matches
// forbiddenPattern.
func checkDocs(t *testing.T, dir, forbiddenPattern string) {
	t.Helper()
	checkLinks(t, dir, "README.md")
	checkLinks(t, dir, "*/*.md")
	pages, _ := disk.Glob(dir, "docs/*.md")
	for _, page := range append(pages, dir+"/README.md") {
		// That command runs in dongne's checkout, so it needs nothing in the copy.
		text := strings.ReplaceAll(readFile(t, page), "go run . take -update", "")
		if found := regexp.MustCompile(forbiddenPattern).FindString(text); found != "" {
			t.Errorf("%s mentions %q", page, found)
		}
	}
}

// checkLinks reports dead links and anchors in the pages that match a pattern.
func checkLinks(t *testing.T, dir, pattern string) {
	t.Helper()
	code := regexp.MustCompile("(?s)```.*?```|`[^`]*`")
	link := regexp.MustCompile(`\]\(([^):#]*)#?([^):]*)\)`)
	pages, _ := disk.Glob(dir, pattern)
	if len(pages) == 0 {
		t.Errorf("%s has no %s", dir, pattern)
	}
	for _, page := range pages {
		text := readFile(t, page)
		for _, match := range link.FindAllStringSubmatch(code.ReplaceAllString(text, ""), -1) {
			target, anchor := page, match[2]
			if match[1] != "" {
				target = filepath.Join(filepath.Dir(page), match[1])
			}
			// Build a pattern for a heading that has the anchor's letters, with any punctuation
			// between them.
			letters := strings.Split(strings.ReplaceAll(anchor, "-", ""), "")
			heading := `(?im)^#+ \W*` + strings.Join(letters, `\W*`) + `\W*$`
			if isMissing(target) || anchor != "" && !regexp.MustCompile(heading).MatchString(readFile(t, target)) {
				t.Errorf("%s has the dead link %s", page, match[0])
			}
		}
	}
}

// An image stands in for a container image. It has the files of a Dockerfile's last stage in a
// directory.
type image struct {
	root, workDir, command string
	env                    []string
}

// buildImage runs the instructions of the Dockerfile in dir on this machine. It assumes that the
// first stage has the build context in /src.
func buildImage(t *testing.T, dir string) image {
	t.Helper()
	img := image{root: t.TempDir()}
	for line := range strings.Lines(readFile(t, filepath.Join(dir, "Dockerfile"))) {
		instruction, argument, _ := strings.Cut(strings.TrimSpace(line), " ")
		var words []string
		if json.Unmarshal([]byte(argument), &words) != nil {
			words = strings.Fields(argument)
		}
		switch instruction {
		case "FROM":
			img.env = nil
		case "WORKDIR":
			img.workDir = argument
		case "ENV":
			img.env = append(img.env, words...)
		case "CMD":
			img.command = words[0]
		case "RUN":
			shell(t, dir, strings.Join(img.env, " ")+" "+argument)
		case "COPY":
			from, to := strings.TrimPrefix(words[len(words)-2], "/src/"), img.root+words[len(words)-1]
			// Skip the entire context (".") and the base image's files.
			if from != "." && !path.IsAbs(from) {
				shell(t, dir, "mkdir -p "+path.Dir(to)+" && cp -R "+from+" "+to)
			}
		}
	}
	if err := os.RemoveAll(filepath.Join(dir, "dist")); err != nil {
		t.Fatal(err)
	}
	return img
}

// process returns a process that runs the image's command and listens on a free loopback port.
func (img image) process(env ...string) *servetest.Process {
	p := &servetest.Process{Dir: img.root + img.workDir}
	for _, variable := range img.env {
		if dir, ok := strings.CutPrefix(variable, "PATH="); ok {
			p.Binary = filepath.Join(img.root, dir, img.command)
		}
		p.Env = append(p.Env, strings.Replace(variable, "=/", "="+img.root+"/", 1))
	}
	p.Env = slices.Concat(p.Env, []string{"HOST=127.0.0.1", "PORT=0"}, env)
	return p
}
