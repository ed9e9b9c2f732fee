package explain

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// The advice that several causes share.
const (
	adviceUseCAS = "Update the key with compare-and-swap (cas) instead of write: set from to " +
		"the value that you read. If the cas fails with error 22, read again and retry."
	adviceWriteFirst = "Write a new, unique value to seq-kv (any key will do) before a read " +
		"that must be fresh. seq-kv never returns a state older than the node's own last write. " +
		"A cas that changes nothing does not count as a write."
	adviceAvoidLWW = "Use seq-kv or lin-kv instead of lww-kv, which returns stale values and " +
		"can lose writes."
	adviceFetch   = "Read the key from the store on every client read instead of using a local copy."
	advicePersist = "A killed node loses its memory. Write each update to a file in " +
		"MAELSTROM_NODE_DIR before you acknowledge it, and load the file when the node starts."
)

// storeAdvice returns the given advice, unless the store is lww-kv. Nothing makes lww-kv reliable,
// so for that store it advises using another one.
func storeAdvice(store, advice string) string {
	if store == lwwKV {
		return adviceAvoidLWW
	}
	return advice
}

// moreValues returns Cause.More for a group of missing values. The sentence says "at least",
// because some missing values are not examined or have no certain cause.
func moreValues(group []finding, _ finding) string {
	if len(group) == 1 {
		return ""
	}
	return fmt.Sprintf("This happened at least %s, on %s.",
		formatTimes(len(group)), joinNodes(nodesOf(group)))
}

// moreNodes returns Cause.More for a group of wrong counter reads. The sentence names the affected
// nodes other than the example's node.
func moreNodes(group []finding, example finding) string {
	others := slices.DeleteFunc(nodesOf(group), func(node string) bool { return node == example.node })
	if len(others) == 0 {
		return ""
	}
	return fmt.Sprintf("The same cause affects %s.", joinNodes(others))
}

func nodesOf(group []finding) []string {
	var nodes []string
	for _, f := range group {
		nodes = append(nodes, f.node)
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

func formatTimes(n int) string {
	switch n {
	case 1:
		return "once"
	case 2:
		return "twice"
	}
	return fmt.Sprintf("%d times", n)
}

const maxListed = 8

// joinNodes formats a list of nodes, such as "n0, n1 and n2". It shortens a list of more than
// maxListed nodes.
func joinNodes(nodes []string) string {
	if len(nodes) > maxListed {
		rest := fmt.Sprintf("%d other nodes", len(nodes)-maxListed+1)
		nodes = append(slices.Clone(nodes[:maxListed-1]), rest)
	}
	last := len(nodes) - 1
	if last < 1 {
		return strings.Join(nodes, "")
	}
	return strings.Join(nodes[:last], ", ") + " and " + nodes[last]
}

func seconds(d time.Duration) string {
	return fmt.Sprint(float64(d.Round(time.Millisecond).Milliseconds())/1000) + " s"
}
