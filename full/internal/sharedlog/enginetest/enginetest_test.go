package enginetest_test

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/live"
)

func TestMemoryPassesSuite(t *testing.T) {
	enginetest.Run(t, func(*testing.T) func(*testing.T) live.Engine {
		m := enginetest.NewMemory()
		return func(*testing.T) live.Engine { return m.Another() }
	})
}

// failEvery returns a hook that fails once in every count calls.
func failEvery(count int64) func(uint64) error {
	var n atomic.Int64
	return func(uint64) error {
		if n.Add(1)%count == 0 {
			return errors.New("connection lost")
		}
		return nil
	}
}

func TestMemoryWithLostResponses(t *testing.T) {
	enginetest.Run(t, func(*testing.T) func(*testing.T) live.Engine {
		m := enginetest.NewMemory()
		return func(*testing.T) live.Engine {
			e := m.Another()
			e.OnCreate, e.OnCreated = failEvery(5), failEvery(3)
			return e
		}
	})
}

// Check accepts a valid history and detects each kind of violation.
func TestCheck(t *testing.T) {
	const applied, notApplied, unknown = sharedlog.Applied, sharedlog.NotApplied, sharedlog.Unknown
	call := func(item string, o sharedlog.Outcome, position, start, end int) enginetest.Call {
		return enginetest.Call{Item: item, Outcome: o, Position: position, Start: start, End: end}
	}
	// The arguments are the item, its outcome and position, and the logical start and end times.
	calls := []enginetest.Call{
		call("a", applied, 1, 1, 2),
		call("b", applied, 2, 3, 7),
		call("c", unknown, 0, 4, 5),
		call("d", notApplied, 0, 6, 8),
		call("e", unknown, 0, 9, 0), // has not returned
		call("f", applied, 3, 10, 11),
	}
	for _, items := range []string{"a b f", "a b f c", "a b f e"} {
		if err := enginetest.Check(calls, strings.Fields(items)); err != nil {
			t.Errorf("Check(%q) = %v, want nil", items, err)
		}
	}
	for _, c := range []struct{ name, items, want string }{
		{"lost", "a b", `"f" was acknowledged at position 3 but is lost`},
		{"doubled", "a b f f", `"f" is at both position 3 and position 4`},
		{"unknown doubled", "a b f c c", `"c" is at both position 4 and position 5`},
		{"moved", "a c b f", `"b" was acknowledged at position 2 but is at 3`},
		{"false not_applied", "a b f d", `"d" was reported as not_applied`},
		{"invented", "a b f g", `"g" is at position 4 but was never proposed`},
		{"out of real time", "b a f", `"a" comes after "b", which started after it returned`},
	} {
		err := enginetest.Check(calls, strings.Fields(c.items))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: Check() = %v, want %q", c.name, err, c.want)
		}
	}
}
