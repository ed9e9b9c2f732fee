//go:build system

package system

// These tests enforce the steps under "Releases" in CONTRIBUTING.md.

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/testutil/testrelease"
	"dongne/full/internal/version"
)

var releaseHeading = regexp.MustCompile(`(?m)^## (\d+\.\d+\.\d+)`)

// A commit cannot contain its own hash, so the newest release may lack one until the first commit
// after its tag.
func TestReleasedCommits(t *testing.T) {
	commits := releasedCommits(t)
	last := testrelease.Last(t, ".")
	requireCommit(t, last.Commit)
	source := queryGit("grep", "const Number", last.Commit, "--", ":/*internal/version/version.go")
	if !strings.Contains(source, `Number = "`+last.Number+`"`) {
		t.Errorf("CHANGELOG.md has the commit %s for %s, but that commit has another version.Number",
			last.Commit, last.Number)
	}
	changelog := readFile(t, "../CHANGELOG.md")
	for number, commit := range commits {
		date := queryGit("show", "--no-patch", "--format=%cs", commit)
		if row := "| " + number + " | `" + commit + "` | " + date + " |"; !strings.Contains(changelog, row) {
			t.Errorf("CHANGELOG.md needs the row %q, which has the commit's date", row)
		}
	}
	head := queryGit("rev-parse", "HEAD")
	for _, heading := range releaseHeading.FindAllStringSubmatch(changelog, -1) {
		number := heading[1]
		tagged := queryGit("rev-parse", "--quiet", "--verify", "v"+number+"^{commit}")
		inPreparation := number == version.Number && (tagged == "" || tagged == head) &&
			strings.Contains(changelog, "| "+number+" | the current code |")
		if commits[number] == "" && !inPreparation {
			t.Errorf("CHANGELOG.md needs the row \"| %s | `HASH` |\", or \"| %[1]s | the current code |\" "+
				"until that version is released", number)
		}
		if tagged != "" && !strings.HasPrefix(tagged, commits[number]) {
			t.Errorf("CHANGELOG.md has the commit %s for %s, but its tag is at %s",
				commits[number], number, tagged)
		}
	}
}

// formatsFile lists the stored formats. A line "## NUMBER" names a release, and the lines after it
// are the formats that it introduced, as "DIRECTORY: FORMAT".
const formatsFile = "test/system/testdata/released/formats.txt"

// Every format is listed. Once it is released, its service has data in it, and a test that opens it.
func TestReleasedFormats(t *testing.T) {
	commits := releasedCommits(t)
	listed := map[string]int{}
	var release string
	for line := range strings.Lines(readFile(t, formatsFile)) {
		if number, ok := strings.CutPrefix(line, "## "); ok {
			release = strings.TrimSpace(number)
		}
		dir, _, isFormat := strings.Cut(line, ": ")
		if !isFormat || strings.HasPrefix(line, "#") {
			continue
		}
		listed[dir]++
		commit := commits[release]
		if commit == "" {
			continue
		}
		archive := dir + "/testdata/" + commit + ".tar.gz"
		_, err := os.Stat(archive)
		users := queryGit("grep", "--untracked", commit, "--", dir+"/*_test.go")
		if err != nil || users == "" {
			t.Errorf("%s introduced format %d of %s; add its data as %s, and a test that opens it",
				release, listed[dir], dir, archive)
		}
	}
	for _, dir := range serviceDirs() {
		if newest := store.NewestFormat(programName(dir)); listed[dir] != newest {
			t.Errorf("%s lists %d formats of %s, want %d", formatsFile, listed[dir], dir, newest)
		}
	}
}

// releasedCommits returns the commits of the releases, by number.
func releasedCommits(t *testing.T) map[string]string {
	commits := map[string]string{}
	for _, release := range testrelease.All(t, ".") {
		commits[release.Number] = release.Commit
	}
	return commits
}
