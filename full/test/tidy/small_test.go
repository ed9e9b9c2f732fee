package tidy

import (
	"regexp"
	"strings"
	"testing"
)

// An owner removes this module, so a page of the root may only name its pages, and not link to them.
func TestRootHasNoLinkToThisModule(t *testing.T) {
	exists, mention := linkTargets(allFiles()), regexp.MustCompile("`full/(\\S+\\.md[^`]*)`")
	independent := rule(func(f file) (problems []string) {
		for _, target := range links(f) {
			if strings.HasPrefix(target, "../full") {
				problems = append(problems, "links to "+target)
			}
		}
		for _, match := range mention.FindAllStringSubmatch(f.text, -1) {
			if !exists[match[1]] {
				problems = append(problems, "names the missing page "+match[0])
			}
		}
		return problems
	})
	independent.check(t, smallFiles())
	independent.wantProblems(t, file{"../README.md", "[a](full/chat) [b](pay) `full/docs/gone.md`"}, "chat", "gone")
}
