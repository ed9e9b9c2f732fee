//go:build system

package project

// This file has the small releases and the owner for the tests of -update, which use real git.

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

// useOwnGitSettings hides the developer's settings from git. Subtests may still be parallel.
func useOwnGitSettings(t *testing.T) {
	const settings = "[user]\nname=t\nemail=t@example.test\nuseConfigOnly=true\n[init]\ndefaultBranch=main\n" +
		"[core]\nfsync=none\n[maintenance]\nauto=false\n"
	dir := t.TempDir()
	testcheck.NoError(t, writeFiles(dir, map[string]string{"config": settings}))
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "GIT_") || name == "EMAIL" {
			t.Setenv(name, "") // restores it after the test
			os.Unsetenv(name)
		}
	}
	for name, value := range map[string]string{
		"GIT_CONFIG_GLOBAL": filepath.Join(dir, "config"), "GIT_CONFIG_NOSYSTEM": "1", "XDG_CONFIG_HOME": dir,
		"GIT_CEILING_DIRECTORIES": os.TempDir(), "GIT_EDITOR": "true", "GIT_TEMPLATE_DIR": "",
		"LC_ALL": "C",
	} {
		t.Setenv(name, value)
	}
}

// A generator stands in for one release of dongne, and accepts the options of both commands.
type generator struct {
	record
	number   int  // 1 for the release 0.1.0
	hasNoise bool // The output has a file whose bytes put CRLF into the compressed archive.
	hasPage  bool // The output has index.html, which only release 2 changes.
}

func (g generator) withRelease(number int) generator {
	g.number = number
	if g.Release != "" {
		g.Release = fmt.Sprintf("0.%d.0", number)
	}
	return g
}

// output returns the release's files. Release 2 adds a bug that release 3 takes back, so a merge
// from the wrong base would silently keep it.
func (g generator) output(options []string) (fileSet, record, error) {
	flags := flag.NewFlagSet(g.Command, flag.ContinueOnError)
	module, from := flags.String("module", "", ""), flags.String("from", "", "")
	services, without := flags.String("services", "", ""), flags.String("without", "", "")
	if err := flags.Parse(options); err != nil || *from == "none" {
		return nil, record{}, errors.Join(err, errors.New("unknown starter"))
	}
	files := fileSet{}
	put := func(name, format string, args ...any) {
		files.put(name, strings.Repeat("a line of "+name+"\n", 8)+fmt.Sprintf(format+"\n", args...))
	}
	files.put(attributesName, "* text=auto eol=lf\n")
	files.put("go.mod", "module "+*module+"\n")
	put("main.go", "fix %d", g.number)
	put("limit.go", "bug %v", g.number == 2)
	put("unwanted.go", "")
	if g.hasPage {
		put("index.html", "fix %d", min(g.number, 2))
	}
	if g.number == 1 {
		put("obsolete.go", "")
	} else {
		put("added/새 파일.go", "fix %d", g.number)
	}
	if *from != "" {
		const main = "// The starter %s.\ndefaultPort = \"808%d\"\ndefaultDir = \"data/%s\"\n%sfix %d\n"
		filler := strings.Repeat("a line\n", 8)
		files.put("main.go", fmt.Sprintf(main, *from, len(*from), path.Base(*module), filler, g.number))
	}
	for _, service := range splitList(*services) {
		put(service+"/openapi.yaml", "")
	}
	if g.Command == "take" {
		put(versionFile, "")
	}
	if g.Command == "take" && *without != "etcd" {
		put(storeDir+"/etcd.go", "")
	}
	if g.hasNoise {
		noise := make([]byte, 200_000)
		rand.NewChaCha8([32]byte{}).Read(noise)
		copy(noise[100_000:], "\r\n")
		files.put("noise", string(noise))
		files.put(attributesName, "* text=auto eol=lf\nnoise -text\n")
	}
	g.Options = []string{"-module", *module, "-from", *from, "-services", *services, "-without", *without}
	return files, g.record, nil
}

func (g generator) generate(dir string, options []string) error {
	files, origin, err := g.output(options)
	if err != nil {
		return err
	}
	return files.writeCopy(dir, origin, func() error { return nil })
}

// An owner has a copy of release 1 in the directory shop, which is not committed yet.
type owner struct {
	t         *testing.T
	root, dir string
	dongne    generator
	options   []string
}

func newOwner(t *testing.T, command string, changes ...func(*generator)) *owner {
	root, err := filepath.EvalSymlinks(t.TempDir())
	testcheck.NoError(t, err)
	o := &owner{t: t, root: root, dir: filepath.Join(root, "shop")}
	o.dongne = generator{record: record{Command: command, Release: "0.1.0", Generator: "dongne"}, number: 1}
	for _, change := range changes {
		change(&o.dongne)
	}
	o.options = strings.Fields("-module example.com/shop -from chat")
	if command == "take" {
		o.options = strings.Fields("-module example.com/shop -services auth,chat")
	}
	testcheck.NoError(t, o.dongne.generate(o.dir, o.options))
	return o
}

// ownerFunctions are available in an owner's scripts. The function edit does their work.
const ownerFunctions = `commit() { git add -A; git commit -qm Work; }
edit() { { echo mine; cat main.go; } >new; mv new main.go; echo mine >notes; rm unwanted.go; }
start() { git init -q; commit; edit; commit; }
`

func (o *owner) sh(script string) string {
	o.t.Helper()
	return (&servetest.Process{Binary: "sh", Dir: o.dir}).MustRun(o.t, "-ec", ownerFunctions+script)
}

// do runs the lines of a script in turn. The line "update 2" must update the copy to that release,
// and the line "cd PATH" changes the copy's path, relative to the test's directory.
func (o *owner) do(script string) {
	o.t.Helper()
	for line := range strings.Lines(script) {
		switch command, argument, _ := strings.Cut(strings.TrimSpace(line), " "); command {
		case "update":
			number, _ := strconv.Atoi(argument)
			o.mustUpdate(number)
		case "cd":
			o.dir = filepath.Join(o.root, argument)
		default:
			o.sh(line)
		}
	}
}

func (o *owner) update(number int, options ...string) (stdout string, err error) {
	g := o.dongne.withRelease(number)
	u := update{g.record, o.dir, g.generate}
	u.Options = options
	var out strings.Builder
	err = u.run(&out)
	return out.String(), err
}

// mustUpdate checks that an update is one commit, which changes nothing outside the copy.
func (o *owner) mustUpdate(number int, options ...string) (stdout string) {
	o.t.Helper()
	before := o.sh("git rev-parse HEAD")
	stdout, err := o.update(number, options...)
	if err != nil {
		o.t.Fatalf("the update to release %d: %v", number, err)
	}
	got := o.sh(`git rev-parse HEAD^@; git status --porcelain -uno
		git diff --name-only HEAD^ HEAD -- :/ ':!.'`)
	if got != before {
		o.t.Errorf("the parents, uncommitted files and changes elsewhere are %q, want only %q", got, before)
	}
	return stdout
}

// readTree returns the files under dir, without git's own.
func readTree(t *testing.T, dir string) map[string]string {
	files := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Name() == ".git" && entry.IsDir() {
			return fs.SkipDir
		}
		if err == nil && entry.Name() != ".git" && entry.Type().IsRegular() {
			files[name] = readFile(t, filepath.Join(dir, name))
		}
		return err
	})
	testcheck.NoError(t, err)
	return files
}

// wantRelease checks that the copy has a release and the work of edit, and that its archive is
// intact in git. It ignores line ends and .gitattributes.
func (o *owner) wantRelease(number int) {
	o.t.Helper()
	fresh := o.t.TempDir()
	testcheck.NoError(o.t, o.dongne.withRelease(number).generate(fresh, o.options))
	want, got := readTree(o.t, fresh), readTree(o.t, o.dir)
	if got[baseName] != want[baseName] || o.sh("git cat-file blob HEAD:./"+baseName) != want[baseName] {
		o.t.Errorf("the archive, or its committed version, is not that of release %d", number)
	}
	if o.dongne.hasNoise && !strings.Contains(want[baseName], "\r\n") {
		o.t.Error("the archive has no CRLF that git could damage")
	}
	want["main.go"], want["notes"] = "mine\n"+want["main.go"], "mine\n"
	delete(want, "unwanted.go")
	for _, name := range []string{baseName, attributesName, "noise"} {
		delete(want, name)
		delete(got, name)
	}
	for name, text := range got {
		got[name] = strings.ReplaceAll(text, "\r", "")
	}
	if diff := cmp.Diff(want, got); diff != "" {
		o.t.Errorf("the copy is not release %d with the owner's work (-want +got):\n%s", number, diff)
	}
}

// state returns all files in the test's directory, and what git has staged and committed.
func (o *owner) state() map[string]string {
	state := readTree(o.t, o.root)
	state["git"] = o.sh("git status 2>&1 || true; git for-each-ref 2>&1 || true")
	return state
}

func (o *owner) wantState(want map[string]string) {
	o.t.Helper()
	if diff := cmp.Diff(want, o.state()); diff != "" {
		o.t.Errorf("the copy has changed (-before +after):\n%s", diff)
	}
}

// wantStop checks that an update fails with a text, and changes nothing.
func (o *owner) wantStop(text string, number int, options ...string) {
	o.t.Helper()
	before := o.state()
	_, err := o.update(number, options...)
	wantError(o.t, "the update", err, text)
	o.wantState(before)
}
