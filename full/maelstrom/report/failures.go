package report

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/nodelog"
)

const (
	maxErrorGroups    = 5
	maxErrorTextChars = 160
	maxNodesNamed     = 5
)

// numberPattern matches a number, a word that contains a digit (such as "n1" or a hash), or a list
// of such numbers and words.
var numberPattern = regexp.MustCompile(`-?\w*\d\w*(?:[-.,: ]+\w*\d\w*)*`)

// An errorGroup counts the error replies that have the same code, and whose texts differ at most in
// their numbers.
type errorGroup struct {
	code, text string // taken from the first reply in the group
	count      int
	varies     bool // the texts differ
}

func (g *errorGroup) String() string {
	line := units.Grouped(g.count) + " × " + g.code
	if g.text != "" {
		line += ": " + g.text
	}
	if g.varies {
		line += " (numbers vary)"
	}
	return line
}

// ErrorReplies returns a line for each group of error replies that clients received, the most
// frequent first. After the first few groups, one line counts the rest. The lines are safe to print.
func ErrorReplies(run *history.Run) (lines []string) {
	groups := groupErrors(run)
	shown := groups[:min(len(groups), maxErrorGroups)]
	for _, g := range shown {
		lines = append(lines, g.String())
	}
	rest := 0
	for _, g := range groups[len(shown):] {
		rest += g.count
	}
	if rest > 0 {
		lines = append(lines, units.Grouped(rest)+" × other errors (see history.txt)")
	}
	return lines
}

func groupErrors(run *history.Run) (groups []*errorGroup) {
	type key struct{ code, pattern string }
	byKey := map[key]*errorGroup{}
	for _, op := range run.ClientOps() {
		if op.Error.Name == "" || op.Error.Name == history.TimedOut {
			continue
		}
		code, text := describeCode(op), oneLine(op.Error.Text, maxErrorTextChars)
		// Replace the numbers first and truncate afterward. Otherwise two texts that differ only in
		// the length of a number would be cut at different places, and end up in different groups.
		pattern := numberPattern.ReplaceAllString(oneLine(op.Error.Text, maxLineChars), "0")
		k := key{code, truncate(pattern, maxErrorTextChars)}
		g := byKey[k]
		if g == nil {
			g = &errorGroup{code: code, text: text}
			byKey[k] = g
			groups = append(groups, g)
		}
		g.count++
		g.varies = g.varies || text != g.text
	}
	slices.SortStableFunc(groups, func(a, b *errorGroup) int { return cmp.Compare(b.count, a.count) })
	return groups
}

// describeCode returns a text such as "error 11 (temporarily-unavailable)". If only the code or
// only its name is known, it omits the other.
func describeCode(op *history.Op) string {
	if op.CustomCode != 0 {
		return fmt.Sprintf("error %d", op.CustomCode)
	}
	if code, ok := history.ErrorCode(op.Error.Name); ok {
		return fmt.Sprintf("error %d (%s)", code, op.Error.Name)
	}
	return fmt.Sprintf("error (%s)", oneLine(op.Error.Name, maxLabelChars))
}

// oneLine returns the start of a node's text as a single printable line.
func oneLine(text string, maxChars int) string {
	text = strings.Join(strings.Fields(truncate(text, maxLineChars)), " ")
	return truncate(nodelog.Printable(text), maxChars)
}

// Timeouts returns a sentence about the requests that timed out, or "" if there were none.
func Timeouts(run *history.Run) string {
	total, nodes := findTimeouts(run)
	if total == 0 {
		return ""
	}
	sentence := units.Count(total, "request") + " got no reply in time"
	if len(nodes) > maxNodesNamed {
		return fmt.Sprintf("%s from %d nodes", sentence, len(nodes))
	}
	if len(nodes) > 0 {
		return sentence + " from " + joinNames(nodes)
	}
	return sentence
}

// findTimeouts returns the number of requests that timed out, and the nodes that they were sent to.
func findTimeouts(run *history.Run) (total int, nodes []string) {
	silent := map[string]bool{}
	for _, op := range run.ClientOps() {
		if op.Error.Name == history.TimedOut {
			total++
			silent[op.Node] = true
		}
	}
	delete(silent, "") // a history from another program names no nodes
	return total, slices.SortedFunc(maps.Keys(silent), compareNames)
}
