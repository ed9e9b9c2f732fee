package project

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"dongne/full/internal/version"
)

// openCopy resolves the copy's path, and returns its base. It fails if an update must not start.
func (u *update) openCopy() (old *base, err error) {
	u.dir, err = resolvePath(u.dir)
	if err != nil {
		return nil, err
	}
	if isInside, _ := isInCheckout(u.dir); isInside && requireCheckout() == nil {
		return nil, errors.New("a checkout cannot update itself; run this in dongne's, with the copy's path")
	}
	old, err = readBase(u.dir)
	if err != nil {
		return nil, err
	}
	if err := u.checkOrigin(old); err != nil {
		return nil, err
	}
	return old, u.checkRepository()
}

// checkOrigin fails unless this program and command can update the base.
func (u *update) checkOrigin(old *base) error {
	command := cmp.Or(old.Command, "new")
	if _, isFromTake := old.files[versionFile]; isFromTake {
		command = "take"
	}
	isFromCopy := !old.isFromTar() && old.Release == ""
	switch {
	case isFromCopy && (u.Release != "" || u.Generator != old.Generator):
		return fmt.Errorf("%s, a copy of dongne, generated this module, so run the update in it", old.Generator)
	case !isFromCopy && u.Release == "":
		return errors.New("this program is itself a copy; run the update in a checkout of dongne")
	case command != u.Command:
		return fmt.Errorf("this copy is from %s, so run %[1]s -update", command)
	case old.isFromTar() && !slices.Contains(u.Options, "-module"):
		return errors.New("the archive is from tar, so add -module and the other options that created the copy")
	case version.IsBefore(u.Release, old.Release):
		return fmt.Errorf("the copy has release %s, but this is %s; pull or reinstall dongne",
			old.Release, u.Release)
	}
	return nil
}

// checkRepository fails unless git can make a commit, and an abort would lose nothing.
func (u *update) checkRepository() error {
	gitDir, err := u.git("rev-parse", "--absolute-git-dir")
	if err != nil {
		return fmt.Errorf("an update needs git, and a repository in which the copy is committed: %w", err)
	}
	for _, name := range []string{
		"MERGE_HEAD", "CHERRY_PICK_HEAD", "REVERT_HEAD", "rebase-merge", "rebase-apply", "sequencer",
	} {
		if !isMissing(filepath.Join(gitDir, name)) {
			return errors.New("a merge, rebase, revert or cherry-pick is unfinished; see git status")
		}
	}
	if _, err := u.git("cat-file", "-e", "HEAD:./"+baseName); err != nil {
		return fmt.Errorf("%s is not committed; if git ignores it, use git add -f", baseName)
	}
	changes, err := u.git("status", "--porcelain", "--untracked-files=no")
	switch {
	case err != nil:
		return err
	case strings.Contains(changes, baseName): // With the new archive, the missing fixes never come.
		return fmt.Errorf("%s has changed. If you did not change it, an update was interrupted, so do not "+
			"commit. Remove any .git/index.lock, discard the changes with git stash, and update again. "+
			"Otherwise commit these changes first:\n%s", baseName, changes)
	case changes != "":
		return fmt.Errorf("commit these changes first:\n%s", changes)
	}
	_, err = u.git("var", "GIT_AUTHOR_IDENT")
	return err
}

// checkOptions fails if the given options describe another product than the copy, which the merge
// would then delete or not fix. It accepts a change that the owner has already made. An archive from
// tar can have the same mistake as the options, so they must then match the copy itself too.
func (u *update) checkOptions(old, next *base, tracked []string) error {
	if len(u.Options) == 0 {
		return nil
	}
	const orArchive = "; if the archive was created with the same mistake, create it again"
	own := fileSet{}
	own.put("go.mod", readText(u.dir, "go.mod"))
	own.put("main.go", readText(u.dir, "main.go"))
	given, port := next.files.modulePath(), next.files.defaultPort()
	want := cmp.Or(own.modulePath(), old.files.modulePath()) // The copy can be part of a larger module.
	if given != want && (old.isFromTar() || given != old.files.modulePath()) {
		return fmt.Errorf("-module is %s, but must be %s, as in the copy's go.mod or archive", given, want)
	}
	// Each starter has had the same port in every release. An owner may change it, or move main.go.
	ownMain := string(own["main.go"].data)
	isOtherProgram := old.isFromTar() && u.Command == "new" && ownMain != "" &&
		port != own.defaultPort() && !containsStart(ownMain, string(old.files["main.go"].data), 1)
	if port != old.files.defaultPort() || isOtherProgram {
		return errors.New("-from is missing, or does not match the first line and the defaultPort of the " +
			"copy's main.go" + orArchive)
	}
	for _, name := range tracked {
		if _, isKept := next.files[name]; isKept || !identifiesPart(name) {
			continue
		}
		_, wasGenerated := old.files[name]
		isOurs := u.Command == "take" && containsStart(readText(u.dir, name), readText(".", name), 3)
		if wasGenerated || old.isFromTar() && isOurs {
			return fmt.Errorf("these options omit the service or part that has %s, so correct -services "+
				"and -without, or delete it first"+orArchive, name)
		}
	}
	return nil
}

// readText returns "" for a file that is missing.
func readText(dir, name string) string {
	text, _ := os.ReadFile(filepath.Join(dir, name))
	return string(text)
}

// containsStart reports whether text has the first lines of a file, such as a spec up to its title.
func containsStart(text, file string, lines int) bool {
	parts := strings.SplitN(file, "\n", lines+1)
	return len(parts) > lines && strings.Contains(text, strings.Join(parts[:lines], "\n"))
}

func (files fileSet) modulePath() string {
	line := regexp.MustCompile(`(?m)^module \S+`).Find(files["go.mod"].data)
	return strings.TrimPrefix(string(line), "module ")
}

// identifiesPart reports whether a file is the spec of a service or the gateway, or adds an engine.
func identifiesPart(name string) bool {
	isEngine := slices.ContainsFunc(engines, func(e engine) bool { return name == e.file() })
	return isEngine || serviceSpec.MatchString(name)
}

var serviceSpec = regexp.MustCompile(`^((examples/)?[^/]+/)?openapi\.yaml$`)

// checkUntracked fails if the merge would replace an untracked file. Git's own check skips ignored
// files, and overwrites them. The tracked files must be sorted.
func (u *update) checkUntracked(old, next *base, tracked []string) error {
	var found []string
	for _, name := range next.files.names() {
		isChanged := !reflect.DeepEqual(old.files[name], next.files[name])
		for part := name; isChanged && part != "."; part = path.Dir(part) {
			info, err := os.Lstat(filepath.Join(u.dir, part))
			_, isTracked := slices.BinarySearch(tracked, part)
			if err == nil && !isTracked && (part == name || !info.IsDir()) {
				found = append(found, part)
			}
		}
	}
	if found == nil {
		return nil
	}
	return fmt.Errorf("the update would overwrite these untracked files, so move or delete them: %s",
		strings.Join(slices.Compact(found), ", "))
}
