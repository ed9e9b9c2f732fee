//go:build system

package system

// Each file in testdata/released pins one part of what the releases have offered. A line
// "## NUMBER" starts the items that were pinned for a release, and each item is a line
// "subject: item". The section of 0.2.0 includes 0.1.0. Never remove a line. "Releases" in
// CONTRIBUTING.md has the steps that this file enforces.

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dongne/internal/testutil/testcheck"
	"dongne/internal/testutil/testrelease"
	"dongne/internal/version"
)

const (
	pinsDir    = "test/system/testdata/released/"
	pinCommand = "go test -tags system -run Released ./test/system -update"
)

// A pin is an item that a subject offered in a release, such as a flag of a command.
type pin struct{ release, subject, item string }

// readPins returns the pins in a file, and the number of the last release that the file covers.
func readPins(t *testing.T, file string) (pins []pin, release string) {
	for line := range strings.Lines(readFile(t, pinsDir+file)) {
		line = strings.TrimSpace(line)
		if number, ok := strings.CutPrefix(line, "## "); ok {
			release = number
		} else if line != "" && !strings.HasPrefix(line, "#") {
			subject, item, _ := strings.Cut(line, ": ")
			pins = append(pins, pin{release: release, subject: subject, item: item})
		}
	}
	return pins, release
}

// A lister returns the items that a subject has today.
type lister func(t *testing.T, subject string) []string

// checkPins checks that every item in a file still exists. While a release is being prepared, the
// file must also have every item of the given subjects, and -update adds the missing ones.
func checkPins(t *testing.T, file string, subjects []string, list lister) {
	pins, covered := readPins(t, file)
	today := map[string][]string{}
	itemsOf := func(subject string) []string {
		if today[subject] == nil {
			today[subject] = list(t, subject)
		}
		return today[subject]
	}
	pinned := map[string]bool{}
	for _, p := range pins {
		pinned[p.subject+": "+p.item] = true
		if !slices.Contains(itemsOf(p.subject), p.item) {
			t.Errorf("%s no longer has %s, which release %s had", p.subject, p.item, p.release)
		}
	}

	var missing strings.Builder
	if covered != version.Number {
		missing.WriteString("\n## " + version.Number + "\n")
	} else if testrelease.Last(t, ".").Number == version.Number {
		return // anything new belongs to the next release
	}
	for _, subject := range subjects {
		for _, item := range slices.Compact(slices.Sorted(slices.Values(itemsOf(subject)))) {
			if line := subject + ": " + item; !pinned[line] {
				missing.WriteString(line + "\n")
			}
		}
	}
	if *update {
		text := readFile(t, pinsDir+file) + missing.String()
		testcheck.NoError(t, os.WriteFile(pinsDir+file, []byte(text), 0o644))
	} else if missing.Len() > 0 {
		t.Errorf("%s lacks the lines below. To pin them for %s, run %s. If they are newer than that "+
			"release, enter its commit in CHANGELOG.md instead.\n%s",
			pinsDir+file, version.Number, pinCommand, &missing)
	}
}

var releaseHeading = regexp.MustCompile(`(?m)^## (\d+\.\d+\.\d+)`)

// A commit cannot contain its own hash, so the newest release may lack one until the first commit
// after its tag.
func TestReleasedCommits(t *testing.T) {
	commits := map[string]string{}
	for _, release := range testrelease.All(t, ".") {
		commits[release.Number] = release.Commit
	}
	last := testrelease.Last(t, ".")
	requireCommit(t, last.Commit)
	source := queryGit("show", last.Commit+":internal/version/version.go")
	if !strings.Contains(source, `Number = "`+last.Number+`"`) {
		t.Errorf("CHANGELOG.md has the commit %s for %s, but that commit has another version.Number",
			last.Commit, last.Number)
	}
	changelog := readFile(t, "CHANGELOG.md")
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

// A service has a data directory of each release that introduced one of its formats.
func TestReleasedData(t *testing.T) {
	pins, _ := readPins(t, "formats.txt")
	for _, release := range testrelease.All(t, ".") {
		for _, p := range pins {
			if p.release != release.Number {
				continue
			}
			archive := p.subject + "/testdata/" + release.Commit + ".tar.gz"
			_, err := os.Stat(archive)
			users := queryGit("grep", "--untracked", release.Commit, "--", p.subject+"/*_test.go")
			if err != nil || users == "" {
				t.Errorf("%s introduced format %s of %s; add its data as %s, and a test that opens it",
					release.Number, p.item, p.subject, archive)
			}
		}
	}
}
