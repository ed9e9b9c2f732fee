package tidy

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var (
	fencedCode  = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	codeOrLink  = regexp.MustCompile("`[^`]*`|\\]\\(([^)\\s]+)\\)")
	heading     = regexp.MustCompile(`(?m)^#{1,6} (.*)$`)
	notInAnchor = regexp.MustCompile(`[^\pL\pN _-]`)
	pageMention = regexp.MustCompile(`\bdocs/[a-z-]+\.md(#[a-z0-9_-]+)?`)
)

// linkTargets returns all valid link targets: files, directories, and headings as FILE#ANCHOR.
func linkTargets(files []file) map[string]bool {
	targets := map[string]bool{".": true}
	for _, f := range files {
		for name := f.name; name != "."; name = path.Dir(name) {
			targets[name] = true
		}
		if path.Ext(f.name) != ".md" {
			continue
		}
		text := fencedCode.ReplaceAllString(f.text, "")
		for _, match := range heading.FindAllStringSubmatch(text, -1) {
			title := notInAnchor.ReplaceAllString(strings.ToLower(match[1]), "")
			targets[f.name+"#"+strings.ReplaceAll(title, " ", "-")] = true
		}
	}
	return targets
}

// links returns the targets of a Markdown page's links, relative to the root. For any other file,
// it returns the pages that the file mentions.
func links(f file) (targets []string) {
	if path.Ext(f.name) != ".md" {
		return pageMention.FindAllString(f.text, -1)
	}
	text := fencedCode.ReplaceAllString(f.text, "")
	for _, match := range codeOrLink.FindAllStringSubmatch(text, -1) {
		target := match[1]
		switch {
		case target == "" || strings.Contains(target, ":"): // code, or another site
		case target[0] == '#':
			targets = append(targets, f.name+target)
		default:
			targets = append(targets, path.Join(f.dir(), target))
		}
	}
	return targets
}

// deadLinks reports the links in files whose target is neither there nor in others.
func deadLinks(files []file, others ...file) (problems []string) {
	exists := linkTargets(slices.Concat(files, others))
	for _, f := range files {
		if f.isTest() || strings.Contains(f.name, "testdata/") {
			continue
		}
		for _, target := range links(f) {
			if !exists[target] {
				problems = append(problems, fmt.Sprintf("%s links to %s", f.name, target))
			}
		}
	}
	return problems
}

func TestLinksAndAnchorsExist(t *testing.T) {
	for _, problem := range deadLinks(allFiles(), smallFiles()...) {
		t.Error(problem)
	}
	// In the sample, links 1 and 3 are valid. Link 2 refers to a heading inside a code block, link
	// 4 refers to a missing page, and link 5 is code and not a link.
	got := deadLinks([]file{
		{"docs/a.md", "# A `b`, c\n[1](#a-b-c) [2](#code) [3](../x) [4](b.md) `[5](c.md)`\n```\n# code\n```"},
		{"x/main.go", "// See docs/a.md#a-b-c and docs/gone.md."},
	})
	want := []string{
		"docs/a.md links to docs/a.md#code",
		"docs/a.md links to docs/b.md",
		"x/main.go links to docs/gone.md",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("dead links in the example (-want +got):\n%s", diff)
	}
}

func TestREADMEListsEveryPage(t *testing.T) {
	files := allFiles()
	index := files[slices.IndexFunc(files, func(f file) bool { return f.name == "docs/README.md" })]
	listed := append(links(index), index.name)
	for _, f := range files {
		if f.dir() == "docs" && path.Ext(f.name) == ".md" && !slices.Contains(listed, f.name) {
			t.Errorf("%s does not link to %s", index.name, f.name)
		}
	}
}
