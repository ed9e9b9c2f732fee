//go:build system

package project

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"dongne/full/internal/testutil/testcheck"
)

// forEach runs a parallel subtest for each case.
func forEach[Case any](t *testing.T, cases map[string]Case, test func(*testing.T, Case)) {
	useOwnGitSettings(t)
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, c)
		})
	}
}

// Each script is followed by an update to release 3.
func TestUpdateNeedsNoHistory(t *testing.T) {
	forEach(t, map[string]string{
		"a skipped release": "start",
		"a rebase": `start; git branch first HEAD^
			update 2
			git rebase -q --force-rebase first`,
		"a squash": `start; git switch -qc pr
			update 2
			git switch -q main; git merge -q --squash pr; commit`,
		"a revert": `start
			update 2
			git revert --no-edit HEAD`,
		"a second clone": `start; git clone -q . ../second
			cd second
			update 2
			git -C ../shop pull -q ../second
			cd shop`,
		"a shallow clone": `start
			update 2
			git clone -q --depth 1 "file://$PWD" ../second
			cd second`,
		"a dropped history": `start
			update 2
			rm -rf .git; git init -q; commit`,
		// The guide says to take the older archive. The newer one would hide the reverted fixes.
		"a conflict in the archive": `start
			update 2
			git switch -qc next
			update 3
			git switch -q main; git revert --no-edit HEAD; ! git merge next
			git checkout --theirs main.go; git checkout --ours .dongne-base; commit`,
		"edits before the first commit": "edit; git init -q; commit",
		"a linked worktree":             "start; git worktree add -q ../linked\ncd linked",
	}, testUpdateAfter)
}

func testUpdateAfter(t *testing.T, script string) {
	o := newOwner(t, "new")
	o.do(script)
	o.mustUpdate(3)
	o.wantRelease(3)
}

func TestUpdateInAnyDirectory(t *testing.T) {
	forEach(t, map[string]string{
		// Git must not take the other copy's obsolete.go for the one that this owner has deleted.
		"a subdirectory next to another copy": `cp -r . ../other; echo app >../app.js; edit; rm obsolete.go
			git init -q ..; commit`,
		"a renamed subdirectory": `git init -q ..; edit; commit
			update 2
			mkdir ../services; git mv ../shop ../services/store; git commit -qm Move
			cd services/store`,
		"a symbolic link":     "start; mkdir ../links; ln -s ../shop ../links/shop\ncd links/shop",
		"a renamed directory": "start; mv ../shop ../store\ncd store",
		"a path with a space": "git init -q ..; edit; mv ../shop '../우리 [shop]'\ncd 우리 [shop]\ncommit",
	}, testUpdateAfter)
}

// The checkout hides a directory in which release 3 has a fix, and it must stay hidden.
func TestUpdateInASparseCheckout(t *testing.T) {
	forEach(t, map[string]string{
		"directories":    "--cone other",
		"a sparse index": "--cone --sparse-index other",
		"patterns":       "--no-cone '/*' '!/added/'",
	}, func(t *testing.T, options string) {
		o := newOwner(t, "new")
		o.do("start\nupdate 2\ngit sparse-checkout set " + options)
		o.mustUpdate(3)
		o.do("test ! -e added; git sparse-checkout disable")
		o.wantRelease(3)
	})
}

func TestUpdateWithAnyLineEnds(t *testing.T) {
	const rules = `printf '* text eol=lf\nnoise -text\n'`
	const commitCRLF = `awk '{ printf "%s\r\n", $0 }' main.go >new; mv new main.go
		git update-index --cacheinfo 100644 $(git hash-object -w --no-filters main.go) main.go
		git commit -qm CRLF`
	forEach(t, map[string]string{
		"an edited rule":         "sed s/=auto// .gitattributes >new; mv new .gitattributes; start",
		"an appended rule":       rules + " >>.gitattributes; start",
		"a replaced file":        rules + " >.gitattributes; start",
		"a rule in the parent":   rules + " >../.gitattributes; rm .gitattributes; git init -q ..; edit; commit",
		"committed CRLF":         "start\n" + commitCRLF,
		"CRLF without our rules": "rm .gitattributes; start\n" + commitCRLF,
	}, func(t *testing.T, script string) {
		o := newOwner(t, "new", func(g *generator) { g.hasNoise = true })
		o.do(script)
		o.mustUpdate(2)
		o.sh("git add --renormalize " + baseName + "; git diff --cached --exit-code")
		o.mustUpdate(3)
		o.wantRelease(3)
	})
}

func TestUpdateOutput(t *testing.T) {
	useOwnGitSettings(t)
	o := newOwner(t, "new")
	o.do("start")
	// These are main.go, limit.go, obsolete.go, the added file and the archive.
	wantText(t, o.mustUpdate(2), "from 0.1.0 to 0.2.0. Changed files: 5.\nNext, run go mod tidy")

	const compressAgain = "gzip -d <.dongne-base | gzip -1 >new; mv new .dongne-base; commit"
	for _, script := range []string{"true", compressAgain} {
		o.do(script)
		before := o.state()
		stdout, err := o.update(2)
		testcheck.NoError(t, err)
		wantText(t, stdout, "Nothing is new")
		o.wantState(before)
	}
}

func TestUpdateNamesAMergedPage(t *testing.T) {
	const editPage = "{ echo mine; cat index.html; } >new; mv new index.html; commit"
	type update struct {
		script     string
		wantAdvice bool
	}
	forEach(t, map[string]update{
		"both have changed it": {editPage, true},
		"only the release":     {"true", false},
		"only the owner":       {"update 2\n" + editPage, false},
		"only line ends":       {`sed 's/$/\r/' index.html >new; mv new index.html; git add index.html`, false},
	}, func(t *testing.T, c update) {
		o := newOwner(t, "new", func(g *generator) { g.hasPage = true })
		o.do("start\n" + c.script)
		if got := o.mustUpdate(3); strings.Contains(got, "open the page") != c.wantAdvice {
			t.Errorf("the update printed %q, want the advice to open the page: %v", got, c.wantAdvice)
		}
	})
}

func TestUpdateWithAConflict(t *testing.T) {
	useOwnGitSettings(t)
	o := newOwner(t, "new")
	o.do("start; echo mine >limit.go; commit")
	o.do("git config rerere.enabled true; git config rerere.autoUpdate true")
	conflict := func() {
		_, err := o.update(2)
		wantError(t, "the update", err, "from 0.1.0 to 0.2.0 has conflicts in these files:\n  limit.go\nIn ")
		wantText(t, err.Error(), "git cherry-pick --continue", "git cherry-pick --abort")
	}
	before := o.state()
	conflict()
	o.wantStop("is unfinished", 2)
	o.do("git cherry-pick --abort")
	o.wantState(before)

	conflict()
	o.do("git checkout --theirs limit.go; git add limit.go; git cherry-pick --continue")
	o.wantRelease(2)

	o.do("git reset -q --hard HEAD^")
	conflict() // Git now remembers the resolution, which the owner must still confirm.
}

// Release 2 changes a file that this owner has deleted.
func TestUpdateWithAConflictInADeletedFile(t *testing.T) {
	useOwnGitSettings(t)
	o := newOwner(t, "new")
	o.do("start; rm limit.go; commit")
	_, err := o.update(2)
	wantError(t, "the update", err, "git rm on one that you had deleted")
	o.do("git rm -q limit.go; git cherry-pick --continue")
	stdout, _ := o.update(2)
	wantText(t, stdout, "Nothing is new")
}

// The update adds a file to a directory whose other files the owner has moved to two places.
func TestUpdateOfASplitDirectory(t *testing.T) {
	useOwnGitSettings(t)
	o := newOwner(t, "take")
	old := []string{"-module", "example.com/shop", "-services", "auth,chat/a,chat/b", "-without", ""}
	o.do("rm -r chat; start")
	o.mustUpdate(1, old...)
	o.do("mkdir one two; git mv chat/a one; git mv chat/b two; commit")
	_, err := o.update(2, "-services", "auth,chat/a,chat/b,chat")
	wantError(t, "the update", err, "\n  chat/openapi.yaml\n")
	o.do("git mv chat/openapi.yaml one; git cherry-pick --continue")
	wantText(t, o.sh("git show HEAD:main.go"), "fix 2")
}

// A stop is a script after start, and a part of the update's error.
type stop struct{ script, want string }

func testStop(t *testing.T, c stop) {
	o := newOwner(t, "new")
	o.do("start; " + c.script)
	o.wantStop(c.want, 2)
}

func TestUpdateStopsForTheRepository(t *testing.T) {
	const ignore = "echo /added >.gitignore; commit; "
	const addFile = "mkdir added; echo mine >'added/새 파일.go'"
	forEach(t, map[string]stop{
		"an uncommitted change": {"echo more >>notes", "commit these changes first:\n M notes"},
		"a staged change":       {"echo more >>notes; git add notes", "commit these changes first"},
		"an untracked file":     {addFile, "delete them: added/새 파일.go"},
		"an ignored file":       {ignore + addFile, "delete them: added/새 파일.go"},
		"an ignored parent":     {ignore + "echo mine >added", "delete them: added"},
		"an ignored link":       {ignore + "ln -s .. added", "delete them: added"},
		"a file that became ignored": {
			"git rm -q --cached limit.go; echo limit.go >.gitignore; commit", "delete them: limit.go",
		},
		"an unfinished merge": {
			"git switch -qc other; git commit -q --allow-empty -m Other; git switch -q main; " +
				"git merge -q --no-ff --no-commit other", "is unfinished",
		},
		"no repository": {"rm -rf .git", "not a git repository"},
		"no commit":     {"rm -rf .git; git init -q", "is not committed"},
		"no author":     {"git config user.name ''", "Author identity unknown"},
		"no signature":  {"git config commit.gpgSign true; git config gpg.program false", "failed to sign"},
		"a failed hook": {
			`mkdir .git/hooks; printf '#!/bin/sh\necho objection >&2; exit 1' >.git/hooks/prepare-commit-msg; ` +
				"chmod +x .git/hooks/*", "objection",
		},
		"a rule that overrides all others": {
			"mkdir .git/info; echo '* text' >.git/info/attributes; git add --renormalize .; " +
				"git commit -q --allow-empty -m Text", "git would damage",
		},
	}, testStop)
}

func TestUpdateKeepsOtherUntrackedFiles(t *testing.T) {
	useOwnGitSettings(t)
	o := newOwner(t, "new")
	o.do("start; mkdir added; echo mine >added/data; echo mine >unwanted.go")
	o.mustUpdate(2)
	o.do("rm added/data unwanted.go")
	o.wantRelease(2)
}

func TestUpdateStopsWithoutGit(t *testing.T) {
	useOwnGitSettings(t)
	o := newOwner(t, "new")
	o.do("start")
	t.Setenv("PATH", "")
	_, err := o.update(2)
	wantError(t, "the update", err, "an update needs git")
}

func TestUpdateStopsForTheArchive(t *testing.T) {
	const advice = "restore it from git's history"
	const replaceTrailer = "{ head -c $(($(wc -c <.dongne-base) - 8)) .dongne-base; echo 1234567; } >../new"
	const damage = "; cp ../new .dongne-base; commit"
	forEach(t, map[string]stop{
		"missing":        {"rm .dongne-base; commit", advice},
		"not committed":  {"git rm -q --cached .dongne-base; git commit -qm Remove", "is not committed"},
		"empty":          {": >../new" + damage, "is damaged"},
		"cut off":        {"head -c 200 .dongne-base >../new" + damage, "is damaged"},
		"wrong checksum": {replaceTrailer + damage, "invalid checksum"},
		"no go.mod":      {"tar -czf ../new main.go" + damage, "has no go.mod"},
		"a link":         {"ln -s main.go link; tar -czf ../new go.mod link" + damage, `"link" is not a file`},
		"git's files":    {"tar -czf ../new go.mod .git/HEAD" + damage, `".git/HEAD" is not a file`},
	}, testStop)
}

func TestUpdateStopsForAnEntry(t *testing.T) {
	type entry struct {
		tar.Header
		want string
	}
	forEach(t, map[string]entry{
		"in the parent": {tar.Header{Name: "a/../../outside"}, "is not a file or directory of a copy"},
		"absolute":      {tar.Header{Name: "/outside"}, "is not a file or directory of a copy"},
		"too large":     {tar.Header{Name: "go.mod", Size: 1<<30 + 1}, "more than 1 GiB"},
	}, func(t *testing.T, c entry) {
		var archive bytes.Buffer
		compressed := gzip.NewWriter(&archive)
		testcheck.NoError(t, tar.NewWriter(compressed).WriteHeader(&c.Header))
		testcheck.NoError(t, compressed.Close())
		o := newOwner(t, "new")
		testcheck.NoError(t, os.WriteFile(filepath.Join(o.dir, baseName), archive.Bytes(), 0o644))
		o.do("start")
		o.wantStop(c.want, 2)
	})
}

func TestUpdateStopsForAnotherProgram(t *testing.T) {
	useOwnGitSettings(t)
	o := newOwner(t, "new")
	o.do("start\nupdate 10")
	o.wantStop("the copy has release 0.10.0, but this is 0.9.0", 9)
	o.dongne.Command = "take"
	o.wantStop("run new -update", 11)
	o.dongne.Command, o.dongne.Release = "new", ""
	o.wantStop("this program is itself a copy", 11)

	o = newOwner(t, "take")
	o.do("start")
	o.dongne.Command = "new"
	o.wantStop("run take -update", 2)

	o = newOwner(t, "new", func(g *generator) { g.Release, g.Generator = "", "example.com/mall" })
	o.do("start")
	mall := o.dongne
	for _, o.dongne.record = range []record{
		{Command: "new", Release: "0.2.0", Generator: "dongne"},
		{Command: "new", Generator: "example.com/other"},
	} {
		o.wantStop("example.com/mall, a copy of dongne, generated", 2)
	}
	o.dongne = mall
	o.mustUpdate(2)
	o.wantRelease(2)
}

func TestUpdateOptionsOfNew(t *testing.T) {
	useOwnGitSettings(t)
	o := newOwner(t, "new")
	o.do("start")
	o.wantStop("cannot generate the new files: unknown starter", 2, "-from", "none")
	o.wantStop("-from is missing, or does not match", 2, "-from", "all")
	o.wantStop("must be example.com/shop", 2, "-module", "example.com/shoq")

	o.do("echo module example.com/store >go.mod; commit")
	o.mustUpdate(2, "-module", "example.com/store")
	o.mustUpdate(3)
	o.options = append(o.options, "-module", "example.com/store")
	o.wantRelease(3)
}

func TestUpdateNamesANewDataDirectory(t *testing.T) {
	type rename struct{ script, module, want string }
	const setDir = "sed s,data/shop,data/%s, main.go >new; mv new main.go"
	forEach(t, map[string]rename{
		"the new path":     {"true", "store", "from data/shop to data/store"},
		"a moved main.go":  {"mkdir cmd; mv main.go cmd", "store", "from data/shop to data/store"},
		"a conflict in it": {fmt.Sprintf(setDir, "mine"), "store", "from data/mine to data/store"},
		"the old path":     {"true", "shop", ""},
		"already changed":  {fmt.Sprintf(setDir, "store"), "store", ""},
		"an own directory": {fmt.Sprintf(setDir, "mine"), "shop", ""},
	}, func(t *testing.T, c rename) {
		o := newOwner(t, "new")
		o.do("start; echo module example.com/store >go.mod; " + c.script + "; commit")
		stdout, err := o.update(2, "-module", "example.com/"+c.module)
		got := regexp.MustCompile(`from data/\w+ to data/\w+`).FindString(stdout)
		if got != c.want || err != nil && !strings.Contains(err.Error(), "has conflicts") {
			t.Errorf("the update printed %q and returned %v, want %q", stdout, err, c.want)
		}
	})
}

func TestUpdateOptionsOfTake(t *testing.T) {
	useOwnGitSettings(t)
	o := newOwner(t, "take")
	o.do("start")
	o.wantStop("omit the service or part that has chat/openapi.yaml", 2, "-services", "auth,pay")
	o.wantStop("omit the service or part that has "+storeDir+"/etcd.go", 2, "-without", "etcd")

	o.do("rm -r chat " + storeDir + "; commit")
	o.mustUpdate(2, "-services", "auth,pay", "-without", "etcd")
	o.mustUpdate(2, "-without", "")
	o.mustUpdate(3)
	o.options = append(o.options, "-services", "auth,pay")
	o.wantRelease(3)
}

func TestUpdateWithAnArchiveFromTar(t *testing.T) {
	type copyKind struct{ command, withOnlyModule string }
	forEach(t, map[string]copyKind{
		"a starter": {"new", "-from is missing"},
		"services":  {"take", "omit the service"},
	}, func(t *testing.T, c copyKind) {
		o := newOwner(t, c.command)
		o.do("echo '* text=auto eol=lf' >.gitattributes")
		o.createArchive(o.options...)
		o.do("start")
		o.wantStop("is from tar, so add -module and the other options", 2)
		o.wantStop(c.withOnlyModule, 2, "-module", "example.com/shop")
		wantText(t, o.mustUpdate(2, o.options...), "from an unknown release to 0.2.0")
		o.mustUpdate(3)
		o.wantRelease(3)
	})
}

// createArchive generates release 1 without an archive, as an old release would, and runs tar on it.
func (o *owner) createArchive(options ...string) {
	files, _, err := o.dongne.output(options)
	testcheck.NoError(o.t, err)
	dir := o.t.TempDir()
	testcheck.NoError(o.t, files.write(dir, func() error { return nil }))
	o.sh("tar -czf .dongne-base -C '" + dir + "' .")
}

// The update would succeed, and silently omit the fixes for what the options lack.
func TestUpdateWithTheSameMistakeInTheArchive(t *testing.T) {
	useOwnGitSettings(t)
	chdirToCheckout(t, map[string]string{"chat/openapi.yaml": strings.Repeat("a line of chat/openapi.yaml\n", 4)})
	for _, c := range []struct{ command, options, want string }{
		{"new", "-module example.com/shop", "-from is missing"},
		{"new", "-module example.com/pasted -from chat", "must be example.com/shop"},
		{"take", "-module example.com/shop -services auth", "omit the service or part that has chat/"},
	} {
		o := newOwner(t, c.command)
		o.createArchive(strings.Fields(c.options)...)
		o.do("start")
		o.wantStop(c.want, 2, strings.Fields(c.options)...)

		o.createArchive(o.options...)
		o.do("sed '2,$d' .gitattributes >new; mv new .gitattributes; commit")
		o.mustUpdate(2, o.options...)
	}
}

// These owners have the right archive and options, but less of our code than the check looks for.
func TestUpdateOfAChangedCopyWithAnArchiveFromTar(t *testing.T) {
	useOwnGitSettings(t)
	chdirToCheckout(t, map[string]string{"search/openapi.yaml": "openapi: 3.1.0\ninfo:\n  title: ours\n"})
	for _, c := range []struct{ command, script string }{
		{"new", "sed s/8084/9090/ main.go >new; mv new main.go"},
		{"new", "mkdir gateway; mv main.go gateway"},
		{"take", `mkdir search; printf 'openapi: 3.1.0\ninfo:\n  title: mine\n' >search/openapi.yaml`},
	} {
		o := newOwner(t, c.command)
		o.createArchive(o.options...)
		o.do(c.script + "; git init -q; commit")
		o.mustUpdate(2, o.options...)
	}
}

// The copy has become a directory of the owner's module.
func TestUpdateOfACopyWithoutGoMod(t *testing.T) {
	useOwnGitSettings(t)
	o := newOwner(t, "new")
	o.createArchive(o.options...)
	o.do("rm go.mod; echo module example.com/app >../go.mod; git init -q ..; commit")
	o.wantStop("must be example.com/shop", 2, "-module", "example.com/app", "-from", "chat")
	o.mustUpdate(2, o.options...)
	wantText(t, o.sh("test ! -e go.mod; cat main.go"), "fix 2")
}

// Git writes the archive before most other files.
func TestUpdateAfterAnInterruption(t *testing.T) {
	useOwnGitSettings(t)
	o := newOwner(t, "new")
	o.do("start\nupdate 2\ngit reset -q HEAD^; git checkout -q main.go limit.go")
	o.wantStop("an update was interrupted, so do not commit", 2)
	o.do("git stash -q")
	o.wantStop("delete them: added/", 2)
	o.do("rm -r added\nupdate 2")
	o.wantRelease(2)
}

func TestUpdateCommandLine(t *testing.T) {
	useOwnGitSettings(t)
	o := &owner{t: t, dir: t.TempDir()}
	t.Chdir(o.dir) // An installed dongne needs no checkout.
	newCommand := func(args string, embedded fstest.MapFS) error {
		return runNew(strings.Fields(args), embedded, io.Discard)
	}
	testcheck.NoError(t, newCommand("-standalone . -module example.com/talk -from chat", fakeStarter))
	o.sh("git init -q; commit")
	newer := maps.Clone(fakeStarter)
	newer["starters/minichat/fix.txt"] = &fstest.MapFile{Data: []byte("minichat")}
	wantError(t, "two directories", newCommand("-update . other", newer), "one directory")
	wantError(t, "-standalone", newCommand("-update . -standalone other", newer), "one directory")
	testcheck.NoError(t, newCommand("-update .", newer))
	wantText(t, o.sh("git show HEAD:fix.txt"), "talk")

	chdirToCheckout(t, nil)
	wantError(t, "new", newCommand("-update .", newer), "cannot update itself")
	wantError(t, "take", runTake([]string{"-update", "."}, io.Discard), "cannot update itself")
}

// An installed program would record its own release, and could so take fixes back.
func TestUpdateOfTakeNeedsTheCheckoutsRelease(t *testing.T) {
	useOwnGitSettings(t)
	o := newOwner(t, "take", func(g *generator) { g.record = newRecord("take") })
	o.do("start")
	chdirToCheckout(t, map[string]string{versionFile: `const Number = "0.1.0"`})
	wantError(t, "take", runTake([]string{"-update", o.dir}, io.Discard), "is not this program's release")
}
