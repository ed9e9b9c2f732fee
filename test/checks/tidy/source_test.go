package tidy

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestPropertyTestsAreSeeded(t *testing.T) {
	const setSeed = `flag.Set("rapid.seed", `
	seeded := map[string]bool{}
	for _, f := range allFiles() {
		if f.isTest() && strings.Contains(f.text, setSeed) {
			seeded[f.dir()] = true
		}
	}
	fixed := rule(func(f file) []string {
		if !seeded[f.dir()] && slices.Contains(f.imports(), "pgregory.net/rapid") {
			return []string{"uses rapid, so its package's TestMain must call " + setSeed + `"1")`}
		}
		return nil
	})
	fixed.check(t, allFiles())
	fixed.wantProblems(t, file{"new/a_test.go", `package a; import "pgregory.net/rapid"`}, "rapid.seed")
}

// localPathOrRegistry matches a path on a developer's machine or the host of a package registry,
// which mean nothing to other readers. The pattern is written so that it does not match itself.
var localPathOrRegistry = regexp.MustCompile(`(^|[^\w.~-])/(work|root|home/[a-z]+|Users/[a-z]+|tmp)/` +
	`|(proxy|sum)\.golang\.org|registry\.npmjs\.org|deb\.debian\.org|index\.crates\.io|\bpypi\.org`)

// Every match of localPathOrRegistry contains one of matchHints. Checking for the hints before
// running the pattern makes the test ten times faster.
var matchHints = strings.Fields("work/ root/ home/ Users/ tmp/ .org .io")

func TestNoLocalPathsOrRegistries(t *testing.T) {
	portable := rule(func(f file) (problems []string) {
		if !utf8.ValidString(f.text) {
			return nil
		}
		for line := range strings.Lines(f.text) {
			hinted := slices.ContainsFunc(matchHints, func(hint string) bool {
				return strings.Contains(line, hint)
			})
			if hinted && localPathOrRegistry.MatchString(line) {
				problems = append(problems, "names a path or a registry in: "+line)
			}
		}
		return problems
	})
	portable.check(t, allFiles())
	// The sample uses placeholders for slashes and dots, so that this file passes the check.
	bad := "see @home@me@notes\nTMP=@tmp@x\nfrom proxy$golang$org\nfine: data@tmp@x https:@@a.example@work@"
	bad = strings.NewReplacer("@", "/", "$", ".").Replace(bad)
	portable.wantProblems(t, file{"notes", bad}, "see", "TMP", "from")
}
