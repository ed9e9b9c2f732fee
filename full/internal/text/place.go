package text

import (
	"regexp"
	"strings"
)

var subdivision = regexp.MustCompile(`^(\D*\p{Hangul})[0-9][0-9.·,가제]*동$`)

// UnnumberedNames returns the names that people use for a numbered part of a Korean neighborhood,
// such as 역삼동 for 역삼1동, and nil for any other name. It returns both readings of 제, which means
// "number" in 창제1동, but is part of the name in 홍제1동.
func UnnumberedNames(name string) []string {
	match := subdivision.FindStringSubmatch(name)
	if match == nil {
		return nil
	}
	return []string{match[1] + "동", strings.TrimSuffix(match[1], "제") + "동"}
}
