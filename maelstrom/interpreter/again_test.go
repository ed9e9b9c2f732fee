package interpreter

import (
	"math"
	"testing"
	"time"

	"dongne/maelstrom/history"
	"dongne/maelstrom/network"
)

// Who lets a last request time out is asked again as long as that is wanted, but not for ever.
func TestAgain(t *testing.T) {
	for _, name := range []string{"broadcast", "unique-ids"} { // with last reads, and without
		c := config(t, name)
		c.TimeLimit = time.Second
		most := int(patience/c.Timeout) + 1
		for wanted, want := range map[int]int{0: 1, 2: 3, math.MaxInt: most} {
			c.Again = func(string) bool { wanted--; return wanted >= 0 }
			w := run(t, c, func(m network.Message, head network.Head) string {
				if m.Dest == "n1" && head.Type != "topology" {
					return ""
				}
				return ok(m, head)
			})
			ops := w.p.History()
			asked := 0
			for _, op := range ops {
				if op.Type == history.Invoke && op.Node == "n1" && (op.Final || name == "unique-ids") {
					asked++
				}
			}
			if asked != want && (want != most || asked < most-1 || asked > most) {
				t.Errorf("%s: n1 was asked %d times at the end, want %d", name, asked, want)
			}
		}
	}
}
