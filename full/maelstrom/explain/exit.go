package explain

import (
	"fmt"
	"slices"

	"dongne/full/maelstrom/history"
)

// explainExit describes the first node that exited. It returns false if none did.
func explainExit(run *history.Run) (Cause, bool) {
	var exits []finding
	var first history.Finding
	for _, f := range run.Findings {
		if f.Kind != history.Exited {
			continue
		}
		if len(exits) == 0 || f.Time < first.Time {
			first = f
		}
		exits = append(exits, finding{node: f.Node})
	}
	if len(exits) == 0 {
		return Cause{}, false
	}
	cause := Cause{ID: NodeExited, Message: -1}
	cause.Text = fmt.Sprintf("%s exited at %s", first.Node, seconds(first.Time))
	cause.Advice = "Fix the exit first, because it can cause the other failures."
	if first.Exit != "" { // a program in the simulator has neither an exit status nor a log
		cause.Text += " (" + first.Exit + ")"
		cause.Advice = fmt.Sprintf("Read the stderr of %s in node-logs/%[1]s.log, next to the "+
			"report. %s", first.Node, cause.Advice)
	}
	cause.Text += ", so it stopped handling requests and messages."
	others := slices.DeleteFunc(nodesOf(exits), func(node string) bool { return node == first.Node })
	if len(others) > 0 {
		cause.More = joinNodes(others) + " also exited."
	}
	return cause, true
}
