// Package testrelease lists dongne's releases for the tests of stored data and upgrades. It reads
// them from the table at the top of CHANGELOG.md.
package testrelease

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"dongne/full/internal/testutil/testcheck"
)

// A Release is a version number, such as "0.2.0", with its abbreviated commit hash.
type Release struct{ Number, Commit string }

var tableRow = regexp.MustCompile("(?m)^\\| ([0-9.]+) \\| `([0-9a-f]+)` \\|")

// All returns the releases, oldest first. The argument moduleDir is the path of the directory full.
// All omits a release that is still being prepared, which has no commit yet.
func All(t testing.TB, moduleDir string) []Release {
	t.Helper()
	changelog, err := os.ReadFile(filepath.Join(moduleDir, "../CHANGELOG.md"))
	testcheck.NoError(t, err)
	var releases []Release
	for _, row := range slices.Backward(tableRow.FindAllStringSubmatch(string(changelog), -1)) {
		releases = append(releases, Release{Number: row[1], Commit: row[2]})
	}
	if len(releases) == 0 {
		t.Fatal("CHANGELOG.md has no table of releases and their commits")
	}
	return releases
}

// Last returns the newest release that has a commit.
func Last(t testing.TB, moduleDir string) Release {
	t.Helper()
	releases := All(t, moduleDir)
	return releases[len(releases)-1]
}
