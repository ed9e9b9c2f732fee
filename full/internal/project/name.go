package project

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"dongne/full/internal/gateway"
	"dongne/full/internal/sharedlog/store"
)

// reservedNames lists names that are valid for a gateway route, but that a new service cannot have.
// Each pattern must match the entire name. The names of built-in services stay reserved even if
// their directories have been deleted.
var reservedNames = []struct{ pattern, reason string }{
	{`[^a-z].*|.*-`, "it must start with a letter, and end with a letter or digit"},
	{`new|backup|restore|move|backup-key|backup-count`,
		"it is a command of the gateway"},
	{`docs|peer`, "it is one of the gateway's own paths"},
	{`auth|chat|geo|logs|pay|photos|search`, "the gateway reserves it for a built-in service"},
	{`programs|profiles`, "the gateway has a directory with this name in DATA_DIR"},
	{`internal|testdata|vendor`, "Go gives a directory with this name a special meaning"},
	{`v\d+`, "Go reads it as the major version suffix of a module path"},
	{`con|prn|aux|nul|com[1-9]|lpt[1-9]`, "Go rejects Windows device names in import paths"},
}

// checkName returns an error if a new service in the current directory cannot have the given name.
// The error gives the reason.
func checkName(name string) error {
	if err := gateway.CheckName(name); err != nil {
		return fmt.Errorf("cannot name a service %q: %w", name, err)
	}
	if reason := findConflict(name); reason != "" {
		return fmt.Errorf("cannot name a service %q: %s", name, reason)
	}
	return nil
}

// findConflict returns the reason why a new service cannot have the given name, or "" if the name
// is available. The name must be valid for a gateway route.
func findConflict(name string) string {
	for _, existing := range []string{name, "examples/" + name} {
		if _, err := os.Lstat(existing); err == nil {
			return existing + " already exists"
		}
	}
	for _, reserved := range reservedNames {
		if regexp.MustCompile(`^(` + reserved.pattern + `)$`).MatchString(name) {
			return reserved.reason
		}
	}
	if name == path.Base(module) || name == "dongne" { // The release files use the second name.
		return "it is the name of the gateway's executable"
	}
	if owner := store.LegacyOwner(name, ""); store.IsBuiltIn(owner) {
		return "backups would mistake its data directory for a log of " + owner
	}
	if isIgnored(name) {
		return ".gitignore ignores a directory with this name"
	}
	variable := gateway.Variable(name)
	if owner := findVariableOwner(variable); owner != "" {
		return fmt.Sprintf("the gateway would read its address from %s, which %s already uses",
			variable, owner)
	}
	return ""
}

// isIgnored reports whether .gitignore would ignore a top-level directory with the given name. The
// last matching pattern decides.
func isIgnored(name string) bool {
	text, _ := os.ReadFile(".gitignore") // without the file, nothing is ignored
	ignored := false
	for line := range strings.Lines(string(text)) {
		pattern, negated := strings.CutPrefix(strings.TrimSpace(line), "!")
		pattern = strings.Trim(strings.TrimPrefix(pattern, "**/"), "/")
		if matches, _ := path.Match(pattern, name); matches {
			ignored = !negated
		}
	}
	return ignored
}

// findVariableOwner returns what already uses an environment variable. That is either the Go file
// that declares the variable, or the service whose URL the variable holds. It returns "" if the
// variable is unused.
func findVariableOwner(variable string) (owner string) {
	declaration := regexp.MustCompile(`Name:\s+"` + variable + `"`)
	filepath.WalkDir(".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil: // an unreadable file is not part of a program
		case slices.Contains([]string{".git", "data", "node_modules"}, entry.Name()) && entry.IsDir():
			return fs.SkipDir
		case entry.Name() == "openapi.yaml" && gateway.Variable(filepath.Dir(file)) == variable:
			owner = filepath.Dir(file)
		case strings.HasSuffix(file, ".go") && !strings.HasSuffix(file, "_test.go"):
			if text, _ := os.ReadFile(file); declaration.Match(text) {
				owner = file
			}
		}
		return nil
	})
	return owner
}
