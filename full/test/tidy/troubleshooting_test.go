package tidy

import (
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	quotedMessage = regexp.MustCompile("(?m)^\\| `([^`]+)` \\|")
	concatenation = regexp.MustCompile(`"\s*\+\s*"`)
)

// missingMessages reads the messages in the first column of a page's tables, and returns those that
// do not occur in the source. An ellipsis in a message stands for a part that varies.
func missingMessages(page, source string) (missing []string) {
	source = concatenation.ReplaceAllString(source, "")
	isMissing := func(part string) bool { return !strings.Contains(source, strings.TrimSpace(part)) }
	for _, match := range quotedMessage.FindAllStringSubmatch(page, -1) {
		if slices.ContainsFunc(strings.Split(match[1], "…"), isMissing) {
			missing = append(missing, match[1])
		}
	}
	return missing
}

func TestTroubleshootingQuotesRealMessages(t *testing.T) {
	page, err := fs.ReadFile(root, "docs/troubleshooting.md")
	if err != nil {
		t.Fatal(err)
	}
	var source strings.Builder
	for _, f := range goFiles(false) {
		source.WriteString(f.text)
	}
	for _, message := range missingMessages(string(page), source.String()) {
		t.Errorf("docs/troubleshooting.md quotes %q, which no program prints", message)
	}

	got := missingMessages("| `port … is in use` |\n| `port … is closed` |", `"port %d is " + "in use"`)
	if !slices.Equal(got, []string{"port … is closed"}) {
		t.Errorf("the example lacks %q, want only the second message", got)
	}
}
