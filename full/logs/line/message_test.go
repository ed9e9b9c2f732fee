package line

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
)

// The quick tests before the regular expressions must not hide a match, and countProseWords must
// agree with the patterns that define its result.
func TestShortcutsAgreeWithPatterns(t *testing.T) {
	sentence := regexp.MustCompile(`(?:^| )(?:[A-Z][a-z]*|[a-z]+ [a-z]+) [a-z]+ `)
	twoWords := regexp.MustCompile(`(?:^| )[a-z]+ [a-z]+ `)
	afterUser := regexp.MustCompile(`^[^"\n]* \[\d\d/\w{3}/\d{4}:`)
	pieces := strings.Split("fatal error: |Traceback (most|  + Exception Group Traceback|"+
		`Fatal Python error: |  File "a.py", line 3|Exception in thread |Unhandled exception.|`+
		`a.rb:3:in 'f': |node:fs:3|[eval]:3|/a.js:3|C:\a.js:3|IOException: |TypeError: |`+
		`GET |HEAD |POST |PUT |PATCH |DELETE |OPTIONS |"|'|=|:|/|http://| [02/Mar/2026:|`+
		"a |an |A |An |AN |a1 |é |an|\n|\t| ", "|")
	random := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		var text []byte
		for range 1 + random.IntN(5) {
			text = append(text, pieces[random.IntN(len(pieces))]...)
		}
		if got := startsError(text); got != errorStart.Match(text) {
			t.Fatalf("startsError(%q) = %v", text, got)
		}
		if got := isPastHeader(text); got != pastHeader.Match(text) {
			t.Fatalf("isPastHeader(%q) = %v", text, got)
		}
		if got := isAccessUser([]byte("::1 - "), text); got != afterUser.Match(text) {
			t.Fatalf("isAccessUser before %q = %v", text, got)
		}
		n := countProseWords(text)
		isSentence := sentence.Match(text)
		if (n > 2) != isSentence || !isSentence && (n == 2) != twoWords.Match(text) {
			t.Fatalf("countProseWords(%q) = %d", text, n)
		}
	}
}
