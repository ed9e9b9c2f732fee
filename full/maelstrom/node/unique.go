package node

import (
	"strconv"
	"time"
)

func uniqueSpec() Spec {
	return Spec{
		Name:     "unique-ids",
		Help:     "generates unique IDs from the node's name, its start time and a counter",
		Requests: []string{"generate"},
		New: func(s Start) (Program, error) {
			return StartResponder(s, CountIDs(s.ID+"."+formatNumber(s.Incarnation)+"."))
		},
	}
}

// CountIDs returns a handler that generates IDs from a prefix and a counter. The IDs are unique as
// long as no other handler has the same prefix.
func CountIDs(prefix string) Handler {
	last := 0
	return func(_ time.Duration, r Request) Body {
		if r.Type != "generate" {
			return r.Unsupported()
		}
		last++
		return Body{"type": "generate_ok", "id": prefix + strconv.Itoa(last)}
	}
}
