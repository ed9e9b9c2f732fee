package tidy

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

// The main.go of a service embeds the spec that is next to it.
func TestServicesEmbedTheirSpec(t *testing.T) {
	dirs := serviceDirs()
	embedding := regexp.MustCompile(`(?m)^//go:embed .*\bopenapi\.yaml`)
	embeds := rule(func(f file) []string {
		isMain := path.Base(f.name) == "main.go" && slices.Contains(dirs, f.dir())
		if isMain && !embedding.MatchString(f.text) {
			return []string{"does not embed openapi.yaml"}
		}
		return nil
	})
	embeds.check(t, goFiles(false))
	embeds.wantProblems(t, file{"chat/main.go", "// openapi.yaml"}, "does not embed")
}

// mechanisms lists code that must be implemented only once. Each key is a string that occurs in any
// implementation, and its value is the only package that is allowed to contain that string.
var mechanisms = map[string]string{
	"syscall.Flock(":   "internal/disk",
	"crc32.MakeTable(": "internal/wire",
	"# TYPE ":          "internal/metrics",
}

func TestOneImplementation(t *testing.T) {
	once := rule(func(f file) (problems []string) {
		for marker, dir := range mechanisms {
			if f.dir() != dir && strings.Contains(f.text, marker) {
				problems = append(problems, "contains "+marker+"; use "+dir)
			}
		}
		return problems
	})
	once.check(t, goFiles(false))
	once.wantProblems(t, file{"chat/node/sum.go", "crc32.MakeTable(p)"}, "use internal/wire")
}

var (
	systemTag     = regexp.MustCompile(`(?m)^//go:build (.* )?(system|installed)\b`)
	startsProcess = regexp.MustCompile(`"os/exec"|servetest\.(Process|(Small)?Programs?|Build)\b`)
)

// A plain "go test ./..." must not start other programs. A test that starts one must have the build
// tag "system".
func TestFirstTierStartsNoProcess(t *testing.T) {
	inProcess := rule(func(f file) []string {
		mayStart := strings.Contains(f.text, "os/exec") || strings.Contains(f.text, "servetest.")
		if !mayStart || f.dir() == "test/tidy" || systemTag.MatchString(f.text) {
			return nil
		}
		if use := startsProcess.FindString(f.text); use != "" {
			return []string{"uses " + use + " without the build tag system"}
		}
		return nil
	})
	inProcess.check(t, goFiles(true))
	inProcess.wantProblems(t, file{"a_test.go", "//go:build !system\nservetest.Build(t)"}, "servetest.Build")
}

// Importing package testsize, directly or through servetest, gives rapid a fixed seed.
func TestPropertyTestsAreSeeded(t *testing.T) {
	seeded := map[string]bool{"internal/testsize": true}
	for _, f := range goFiles(true) {
		imports := f.imports()
		fixesSeed := imports["dongne/full/internal/testsize"] != "" ||
			imports["dongne/full/internal/serve/servetest"] != ""
		if fixesSeed && !systemTag.MatchString(f.text) {
			seeded[f.dir()] = true
		}
	}
	fixed := rule(func(f file) []string {
		if !seeded[f.dir()] && f.imports()["pgregory.net/rapid"] != "" {
			return []string{"uses rapid, but no test of its package imports internal/testsize"}
		}
		return nil
	})
	fixed.check(t, goFiles(true))
	fixed.wantProblems(t, file{"new/a_test.go", `package a; import "pgregory.net/rapid"`}, "testsize")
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

var (
	serverLiteral = regexp.MustCompile(`(?s)http\.Server\{(\n.*?\n\t*|[^\n]*)\}`)
	closesIdle    = regexp.MustCompile(`\b(Read|Idle)Timeout:`) // ReadTimeout is IdleTimeout's default
	threeMinutes  = regexp.MustCompile(`IdleTimeout: +3 \* time\.Minute,`)
)

// Caddy reuses a connection for two minutes, and can lose a request if the server closes it sooner.
func TestServersKeepIdleConnections(t *testing.T) {
	keepsIdle := rule(func(f file) (problems []string) {
		if f.dir() == "internal/serve" { // It has a test of the behavior.
			return nil
		}
		for _, server := range serverLiteral.FindAllString(f.text, -1) {
			if closesIdle.MatchString(server) && !threeMinutes.MatchString(server) {
				problems = append(problems, "has a server without IdleTimeout: 3 * time.Minute")
			}
		}
		return problems
	})
	keepsIdle.check(t, goFiles(false))
	keepsIdle.wantProblems(t, file{"main.go", "http.Server{ReadTimeout: time.Minute}"}, "IdleTimeout")
}
