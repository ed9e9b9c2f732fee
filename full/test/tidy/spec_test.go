package tidy

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/version"
	"dongne/full/internal/yaml"
)

// ownSpecs returns the OpenAPI specs of the gateway, the services and the examples. It lists their
// directories explicitly, so that the rules for these specs do not apply to a service that a user
// adds to the tree.
func ownSpecs() (specs []file) {
	dirs := []string{
		".", "auth", "chat", "geo", "logs", "pay", "search",
		"examples/desk", "examples/market", "examples/photos",
	}
	for _, f := range allFiles() {
		if path.Base(f.name) == "openapi.yaml" && slices.Contains(dirs, f.dir()) {
			specs = append(specs, f)
		}
	}
	return specs
}

// operations returns the operations of a spec in document order.
func operations(spec *yaml.Node) (found []*yaml.Node) {
	for _, item := range spec.Get("paths").Children() {
		for _, operation := range item.Children() {
			if operation.Get("responses") != nil {
				found = append(found, operation)
			}
		}
	}
	return found
}

// tagProblems requires exactly one declared tag on each operation. Each declared tag must have a
// description, and must be used.
func tagProblems(f file) (problems []string) {
	spec, err := yaml.Parse([]byte(f.text))
	if err != nil {
		return []string{err.Error()}
	}
	report := func(n *yaml.Node, format string, args ...any) {
		problems = append(problems, fmt.Sprintf("line %d: ", n.Line)+fmt.Sprintf(format, args...))
	}
	declared, used := map[string]bool{}, map[string]bool{}
	for _, tag := range spec.Get("tags").Children() {
		declared[tag.Get("name").Text()] = true
	}
	for _, operation := range operations(spec) {
		tags := operation.Get("tags").Children()
		if len(tags) != 1 {
			report(operation, "the operation has %d tags; give it exactly one", len(tags))
		}
		for _, tag := range tags {
			used[tag.Text()] = true
			if !declared[tag.Text()] {
				report(tag, "tag %q is not declared; add it to the top-level tags", tag.Text())
			}
		}
	}
	for _, tag := range spec.Get("tags").Children() {
		name := tag.Get("name").Text()
		if !used[name] {
			report(tag, "tag %q is not used; remove it", name)
		}
		if tag.Get("description").Text() == "" {
			report(tag, "tag %q has no description", name)
		}
	}
	return problems
}

func TestOperationsAreTagged(t *testing.T) {
	rule(tagProblems).check(t, ownSpecs())
	rule(tagProblems).wantProblems(t, file{text: `
tags:
  - { name: Rooms, description: Rooms. }
  - { name: Members }
  - { name: Spare, description: Nothing. }
paths:
  /rooms:
    parameters: []
    get: { responses: {} }
    put: { tags: [Rooms, Members], responses: {} }
    post: { tags: [Room], responses: {} }
`}, "has 0 tags", "has 2 tags", `"Room" is not declared`, `"Spare" is not used`, `"Members" has no`)
}

func TestSpecsAndChangelogHaveTheReleaseNumber(t *testing.T) {
	for _, f := range ownSpecs() {
		spec, err := yaml.Parse([]byte(f.text))
		if err != nil {
			t.Fatalf("%s: %v", f.name, err)
		}
		if got := spec.Get("info").Get("version").Text(); got != version.Number {
			t.Errorf("%s has version %q, want %q", f.name, got, version.Number)
		}
	}
	if !strings.Contains(readText(t, "../CHANGELOG.md"), "\n## "+version.Number) {
		t.Errorf("CHANGELOG.md has no section for %s", version.Number)
	}
}
