package query

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"dongne/full/internal/unicode15"
)

// CheckStorable is like CheckRanges, for a query that will be stored, such as a deletion or an alert.
// It also returns an *Error if a regular expression names a script that Go 1.26 cannot parse, because
// after a rollback, a release built with that version could not read the query.
func (n *Node) CheckStorable() error { return cmp.Or(n.CheckRanges(), n.checkScripts()) }

// regexpEscape matches an escape in a regular expression, and captures the name of a Unicode class.
var regexpEscape = regexp.MustCompile(`\\(?:[pP]\{\^?([^}]*)\}|.)`)

func (n *Node) checkScripts() (err error) {
	if n.Op == Term && n.Leaf.test == testRegexp {
		for _, match := range regexpEscape.FindAllStringSubmatch(n.Leaf.low.text, -1) {
			if isScriptOfLaterGo(match[1]) {
				return &Error{Column: 1, Text: fmt.Sprintf("the script %s cannot be stored, because "+
					`Go 1.26 does not accept it; use a range, such as [\x{10D40}-\x{10D8F}]`, match[1])}
			}
		}
	}
	for _, child := range n.Children {
		err = cmp.Or(err, child.checkScripts())
	}
	return err
}

// withoutSeparators removes the characters that package regexp ignores in the name of a class.
var withoutSeparators = strings.NewReplacer("_", "", "-", "", " ", "")

// isScriptOfLaterGo reports whether a name stands for a script that Go 1.26 rejects. Such a script is
// newer than Unicode 15, or has a name of several words, such as Old_Italic or SignWriting.
func isScriptOfLaterGo(name string) bool {
	name = withoutSeparators.Replace(name)
	for script, table := range unicode.Scripts {
		if !strings.EqualFold(withoutSeparators.Replace(script), name) {
			continue
		}
		isNew := len(table.R16) == 0 && !unicode15.IsPrint(rune(table.R32[0].Lo))
		return isNew || strings.ContainsFunc(script[1:], unicode.IsUpper)
	}
	return false
}
