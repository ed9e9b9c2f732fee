package serve

import (
	"regexp"
	"slices"
	"strings"
)

// These limits are from W3C Trace Context, "tracestate Limits".
const (
	maxTracestateMembers = 32
	maxTracestateBytes   = 512 // a longer header is truncated
	longMemberBytes      = 128 // longer members are the first to be removed
)

// tracestateMember matches key=value. A value is printable ASCII other than "," and "=".
var tracestateMember = regexp.MustCompile(`^[a-z0-9][a-z0-9_*/@-]*=[ -+\--<>-~]+$`)

// cleanTracestate combines the tracestate headers of a request into the value to forward. The value
// is a comma-separated list of key=value members. If a member is invalid or there are too many
// members, the list cannot be trusted, and cleanTracestate returns "".
func cleanTracestate(headers []string) string {
	var members []string
	for _, header := range headers {
		for member := range strings.SplitSeq(header, ",") {
			member = strings.Trim(member, " \t")
			if member == "" {
				continue
			}
			if len(members) == maxTracestateMembers || !isTracestateMember(member) {
				return ""
			}
			members = append(members, member)
		}
	}
	return truncateTracestate(members)
}

func isTracestateMember(member string) bool {
	const maxPartBytes = 256
	key, value, _ := strings.Cut(member, "=")
	return len(key) <= maxPartBytes && len(value) <= maxPartBytes &&
		tracestateMember.MatchString(member)
}

// truncateTracestate joins as many members as fit in maxTracestateBytes. It removes long members
// first, and otherwise the last ones, which are the oldest.
func truncateTracestate(members []string) string {
	for {
		state := strings.Join(members, ",")
		if len(state) <= maxTracestateBytes {
			return state
		}
		remove := len(members) - 1
		for i, member := range members {
			if len(member) > longMemberBytes {
				remove = i
			}
		}
		members = slices.Delete(members, remove, remove+1)
	}
}
