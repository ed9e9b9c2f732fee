package project

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"
)

const conflictAdvice = `the update %s has conflicts in these files:
  %s
In %s, resolve them, and check that git status shows each new file in the right directory.
Run git add on each, or git rm on one that you had deleted, and then git cherry-pick --continue.
%s.
To undo the update instead, run git cherry-pick --abort there`

const dataDirWarning = `Warning: this update changes the default data directory from %s to %s.
Unless you set DATA_DIR, rename that directory before the next start, or change defaultDir back.
`

const pageAdvice = `.
Both you and this update have changed index.html. No test runs that file, so open the page in a
browser, and try your own changes`

// An update merges this program's output into a copy. It creates one commit from the copy's base
// and one from the new base, and cherry-picks the second. It therefore needs no history.
type update struct {
	record          // of this program, with the options from the command line
	dir      string // of the copy
	generate func(dir string, options []string) error
}

// newUpdate returns the update for a command line that has -update.
func newUpdate(flags *flag.FlagSet, dir string, generate func(string, []string) error) *update {
	var options []string
	flags.Visit(func(f *flag.Flag) {
		if f.Name != "update" {
			options = append(options, "-"+f.Name, f.Value.String())
		}
	})
	return &update{newRecord(flags.Name(), options...), dir, generate}
}

// run updates the copy in one commit. If it fails, it has changed nothing, or has left a conflict.
func (u *update) run(stdout io.Writer) error {
	old, err := u.openCopy()
	if err != nil {
		return err
	}
	temp, err := os.MkdirTemp("", "dongne-update-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(temp)
	output := filepath.Join(temp, "output")
	if err := u.generate(output, slices.Concat(old.Options, u.Options)); err != nil {
		return fmt.Errorf("cannot generate the new files: %w\nSee \"Updates\" in the copy's README.md", err)
	}
	next, err := readBase(output)
	if err != nil {
		return err
	}
	// The compressed bytes can differ, because they depend on the version of Go.
	if reflect.DeepEqual(old.record, next.record) && reflect.DeepEqual(old.files, next.files) {
		fmt.Fprintf(stdout, "Nothing is new. %s is up to date with %s.\n", u.dir, describeRelease(old))
		return nil
	}
	tracked, err := u.listFiles("ls-files")
	if err != nil {
		return err
	}
	u.repeatBaseRule(old, next)
	if err := cmp.Or(u.checkOptions(old, next, tracked), u.checkUntracked(old, next, tracked)); err != nil {
		return err
	}
	u.warnOfNewDataDir(old, next, stdout)
	return u.merge(old, next, temp, stdout)
}

// warnOfNewDataDir names both directories if the merge would change the default one, as it does for
// a new -module. The program would otherwise start without its data.
func (u *update) warnOfNewDataDir(old, next *base, stdout io.Writer) {
	archived := findConstant(string(old.files["main.go"].data), "defaultDir")
	own := findConstant(readText(u.dir, "main.go"), "defaultDir") // empty if main.go has been moved
	from, to := cmp.Or(own, archived), findConstant(string(next.files["main.go"].data), "defaultDir")
	if to != archived && to != from {
		fmt.Fprintf(stdout, dataDirWarning, from, to)
	}
}

// mergesPage reports whether both the owner and the update have changed the shop's page. Even a
// clean merge can then remove a name that the owner's script uses.
func (u *update) mergesPage(old, next *base) bool {
	const name = "index.html"
	archived := string(old.files[name].data)
	own := strings.ReplaceAll(readText(u.dir, name), "\r\n", "\n")
	return own != archived && string(next.files[name].data) != archived
}

func describeRelease(b *base) string { return cmp.Or(b.Release, b.Generator, "an unknown release") }

// repeatBaseRule makes the merge append baseRule to the owner's .gitattributes, if a rule of theirs
// overrides ours. If the release changes that file too, this waits for the next update.
func (u *update) repeatBaseRule(old, next *base) {
	if !isBaseText(u.dir) || old.files.attributes() != next.files.attributes() {
		return
	}
	delete(old.files, attributesName)
	own, err := os.ReadFile(filepath.Join(u.dir, attributesName))
	if err == nil {
		old.files.put(attributesName, string(own))
	}
	next.files.put(attributesName, string(own)+baseRule)
	// Git would read a very recent archive again during the merge, with the new rule, and take it for
	// an uncommitted change (https://git-scm.com/docs/racy-git). If this fails, so does the merge.
	os.Chtimes(filepath.Join(u.dir, baseName), time.Time{}, time.Now().Add(-time.Minute))
}

// isBaseText reports whether git would change the line ends in the archive, which must be tracked.
func isBaseText(dir string, env ...string) bool {
	info, _ := runGit(dir, env, "ls-files", "--eol", baseName) // a later command reports an error
	return strings.Contains(info, "attr/text ")
}

// merge applies the difference between two bases to the copy, and prints the result.
func (u *update) merge(old, next *base, temp string, stdout io.Writer) error {
	releases := "from " + describeRelease(old) + " to " + describeRelease(next)
	message := "Update dongne\n\nThis merges the changes " + releases + "."
	// The first commit keeps HEAD's archive, so that the archive never has a conflict.
	from, err := u.commit(old.files, filepath.Join(temp, "old"), "HEAD", message, ":!"+baseName)
	if err != nil {
		return err
	}
	next.files.put(baseName, string(next.archive))
	to, err := u.commit(next.files, filepath.Join(temp, "new"), from, message)
	if err != nil {
		return err
	}
	guide := updateRecipe{Command: u.Command}.Guide()
	nextStep := "Next, run go mod tidy and go test ./... there, and follow dongne's " + guide
	if u.mergesPage(old, next) {
		nextStep += pageAdvice
	}

	// With the two -X options, the owner's CRLF line ends cause no conflict; see git-merge(1).
	_, pickErr := u.git("cherry-pick", "--no-rerere-autoupdate", "-Xrenormalize", "-Xignore-cr-at-eol", to)
	if pickErr == nil {
		changed, err := u.listFiles("diff-tree", "-r", "--name-only", "HEAD^", "HEAD")
		fmt.Fprintf(stdout, "Updated %s %s. Changed files: %d.\n%s\n", u.dir, releases, len(changed), nextStep)
		return err
	}
	conflicts, err := u.listConflicts()
	if err != nil || len(conflicts) == 0 { // For example, git could not sign the commit.
		_, err := u.git("reset", "--merge")
		return fmt.Errorf("git failed, so correct this, and update again: %w", errors.Join(pickErr, err))
	}
	return fmt.Errorf(conflictAdvice, releases, strings.Join(conflicts, "\n  "), u.dir, nextStep)
}

// listConflicts returns the files that the owner must check after a failed cherry-pick.
func (u *update) listConflicts() ([]string, error) {
	unmerged, err := u.listFiles("diff", "--name-only", "--relative", "--diff-filter=U")
	if err != nil || len(unmerged) > 0 {
		return unmerged, err
	}
	// If the owner has split a directory, git cannot place its new files, but marks none of them.
	// Only the commit message shows this, because the exit status is 1 after a failed signature too.
	gitDir, err := u.git("rev-parse", "--absolute-git-dir")
	if err != nil || !strings.Contains(readText(gitDir, "MERGE_MSG"), "Conflicts:") {
		return nil, err
	}
	return u.listFiles("diff", "--cached", "--name-only", "--relative", "--diff-filter=A")
}

// commit returns a new commit that has HEAD's tree, with the files in place of the copy. Without the
// rest of that tree, git would mistake the files of another copy for renamed ones.
func (u *update) commit(files fileSet, workTree, parent, message string, except ...string) (string, error) {
	location, err := u.git("rev-parse", "--absolute-git-dir", "--show-prefix")
	if err != nil {
		return "", err
	}
	gitDir, prefix, _ := strings.Cut(location, "\n")
	dir := filepath.Join(workTree, prefix)
	if err := files.write(dir, func() error { return nil }); err != nil {
		return "", err
	}
	env := []string{"GIT_DIR=" + gitDir, "GIT_WORK_TREE=" + workTree, "GIT_INDEX_FILE=" + workTree + ".index"}
	if _, err := runGit(dir, env, "read-tree", "HEAD"); err != nil {
		return "", err
	}
	// In a sparse checkout, git would silently skip the files that are not checked out.
	add := []string{"-c", "core.sparseCheckout=false", "add", "--all", "--force", "."}
	if _, err := runGit(dir, env, append(add, except...)...); err != nil {
		return "", err
	}
	if except == nil && isBaseText(dir, env...) {
		return "", fmt.Errorf("git would damage %s; remove the text rule from .git/info/attributes", baseName)
	}
	tree, err := runGit(dir, env, "write-tree")
	if err != nil {
		return "", err
	}
	return u.git("commit-tree", "-p", parent, "-m", message, tree)
}

// listFiles runs a git command that prints file names.
func (u *update) listFiles(command string, args ...string) ([]string, error) {
	out, err := u.git(append([]string{command, "-z"}, args...)...)
	return strings.FieldsFunc(out, func(r rune) bool { return r == 0 }), err
}

func (u *update) git(args ...string) (string, error) { return runGit(u.dir, nil, args...) }

// runGit runs git with additional variables, and returns its output without the last newline.
func runGit(dir string, env []string, args ...string) (string, error) {
	out, err := runToolWithEnv(context.Background(), dir, env, "git", args...)
	return strings.TrimSuffix(string(out), "\n"), err
}
