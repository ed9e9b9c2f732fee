package shrink

import (
	"fmt"
	"go/parser"
	"go/token"
	"strings"
	"testing"
	"time"

	"dongne/full/maelstrom/history"

	"github.com/google/go-cmp/cmp"
)

// parseEvents returns one event for each line. The line "c1>n0 7" means that c1 sends message 7 to
// n0. With an exclamation mark, "c1>n0 7!" means that this message arrives.
func parseEvents(lines ...string) (all []history.Event) {
	for i, line := range lines {
		e := history.Event{Time: time.Duration(i)}
		link, number, _ := strings.Cut(line, " ")
		e.Src, e.Dest, _ = strings.Cut(link, ">")
		number, e.Received = strings.CutSuffix(number, "!")
		fmt.Sscan(number, &e.ID)
		all = append(all, e)
	}
	return all
}

func TestConeKeepsOnlyCausesOfReplies(t *testing.T) {
	lines := []string{
		"c0>n0 0", "c0>n0 0!", "n0>c0 1", "n0>c0 1!", // setup
		"n2>n1 2", "n2>n1 2!", // not caused by a request
		"c1>n0 3", "c1>n0 3!",
		"n0>n1 4",             // lost
		"n0>n2 5", "n0>n2 5!", // leads to no reply
		"n0>n1 6", "n0>c1 7", "n0>c1 7!", "n0>n1 6!",
		// The cone omits the first six events, and the messages from n0 to n2 and from n1 to other
		// nodes.
		"c2>n1 8", "c2>n1 8!", "n1>c2 9", "n1>c2 9!",
		"n1>n2 11",              // lost, and would not have led to a reply
		"n1>n0 10", "n1>n0 10!", // after the last reply
	}
	var want []string
	for _, line := range lines[6:] {
		if !strings.HasPrefix(line, "n0>n2") && !strings.HasPrefix(line, "n1>n") {
			want = append(want, line)
		}
	}
	var got []string
	for _, e := range causalCone(parseEvents(lines...), 1) {
		line := fmt.Sprintf("%s>%s %d", e.Src, e.Dest, e.ID)
		if e.Received {
			line += "!"
		}
		got = append(got, line)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("causalCone() mismatch (-want +got):\n%s", diff)
	}
}

func TestGoTestIsValidSource(t *testing.T) {
	for _, schedule := range []string{`{"Seed": 1}`, "{\"Seed\": \"`\"}"} {
		source := GoTest([]byte(schedule), []string{"one", "two"})
		if _, err := parser.ParseFile(token.NewFileSet(), "found_test.go", source, parser.AllErrors); err != nil {
			t.Errorf("GoTest() returned invalid Go source: %v\n%s", err, source)
		}
		if !strings.Contains(string(source), "//\tone\n//\ttwo\n") {
			t.Errorf("GoTest() lacks the description as a comment:\n%s", source)
		}
	}
}
