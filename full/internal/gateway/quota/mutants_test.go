//go:build system

package quota

import (
	"container/list"
	"testing"
	"time"
)

// oneByOne is a mutant that charges the other policies for a request that one policy rejects.
type oneByOne struct{ *Limiter }

func (m oneByOne) Take(now time.Time, checks []Check, results []Result) bool {
	allAllowed := true
	for i, a := range checks {
		results[i] = m.TakeOne(now, a.Policy, a.Key)
		allAllowed = allAllowed && results[i].Allowed
	}
	return allAllowed
}

// coarse is a mutant that truncates the time to milliseconds.
type coarse struct{ *Limiter }

func (m coarse) Take(now time.Time, checks []Check, results []Result) bool {
	return m.Limiter.Take(now.Truncate(time.Millisecond), checks, results)
}

func TestComparisonWithModelCatchesMutants(t *testing.T) {
	for name, mutate := range map[string]func(*Limiter) taker{
		"charges each policy separately": func(l *Limiter) taker { return oneByOne{l} },
		"counts in milliseconds":         func(l *Limiter) taker { return coarse{l} },
	} {
		caught := false
		for seed := range 200 {
			mutant := mutate(newLimiter(1000, threePolicies...))
			caught = caught || compareWithModel(mutant, threePolicies, drawSteps.Example(seed)) != nil
		}
		if !caught {
			t.Errorf("the mutant that %s was not caught", name)
		}
	}
}

// evictsOldest is a mutant that evicts the oldest key when it is full, even if that key is limited.
type evictsOldest struct {
	policy   Policy
	keys     map[Check]*list.Element
	order    *list.List
	capacity int
}

type keyState struct {
	check     Check
	remaining int
}

func (m *evictsOldest) Take(_ time.Time, checks []Check, _ []Result) bool {
	e := m.keys[checks[0]]
	if e == nil {
		e = m.order.PushFront(&keyState{checks[0], m.policy.Burst})
		m.keys[checks[0]] = e
	}
	if m.order.Len() > m.capacity {
		delete(m.keys, m.order.Remove(m.order.Back()).(*keyState).check)
	}
	r := e.Value.(*keyState)
	if r.remaining == 0 {
		return false
	}
	r.remaining--
	return true
}

func TestFloodCatchesMutant(t *testing.T) {
	mutant := &evictsOldest{
		policy:   Policy{Burst: 10},
		keys:     map[Check]*list.Element{},
		order:    list.New(),
		capacity: 20_000,
	}
	if flood(mutant, 2000, 300_000) == 0 {
		t.Error("the mutant that evicts the oldest key was not caught")
	}
}
