// Package version determines the version that the programs and their packages show.
package version

import (
	"fmt"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
)

// Number is the newest release. Builds show it unless a git tag has a higher number.
const Number = "0.17.0"

// pseudoSuffix matches the time and commit in the version that Go stamps into a build of an
// untagged commit. See go.dev/ref/mod#pseudo-versions.
var pseudoSuffix = regexp.MustCompile(`\d{14}-[0-9a-f]{12}`)

// Current returns the version of the running program.
func Current() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return Resolve("")
	}
	return Resolve(info.Main.Version)
}

// Resolve returns the version of a program into which Go stamped the given module version. Go
// derives that from git tags, which a clone may lack. If it is lower than Number, the result is
// Number with the commit's time and hash, if they are known: v0.10.0+TIME-COMMIT.
func Resolve(stamped string) string {
	if slices.Compare(parse(stamped), parse("v"+Number)) >= 0 {
		return stamped
	}
	commit := pseudoSuffix.FindString(stamped)
	if commit == "" {
		return "v" + Number
	}
	if strings.HasSuffix(stamped, "+dirty") {
		commit += ".dirty"
	}
	return "v" + Number + "+" + commit
}

// parse returns the three numbers at the start of a version, or nil if it has none.
func parse(version string) []int {
	n := make([]int, 3)
	if _, err := fmt.Sscanf(version, "v%d.%d.%d", &n[0], &n[1], &n[2]); err != nil {
		return nil
	}
	return n
}
