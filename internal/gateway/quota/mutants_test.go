//go:build system

package quota

import (
	"container/list"
	"testing"
	"time"
)

// oneByOne is a mutant: a request that one policy refuses costs the others one.
type oneByOne struct{ *Limiter }

func (m oneByOne) Take(now time.Time, asks []Ask, results []Result) bool {
	passes := true
	for i, a := range asks {
		results[i] = m.Take1(now, a.Policy, a.Key)
		passes = passes && results[i].Allowed
	}
	return passes
}

// coarse is a mutant: it counts in whole milliseconds.
type coarse struct{ *Limiter }

func (m coarse) Take(now time.Time, asks []Ask, results []Result) bool {
	return m.Limiter.Take(now.Truncate(time.Millisecond), asks, results)
}

func TestJudgeCatchesMutants(t *testing.T) {
	for name, mutate := range map[string]func(*Limiter) taker{
		"costs one by one":       func(l *Limiter) taker { return oneByOne{l} },
		"counts in milliseconds": func(l *Limiter) taker { return coarse{l} },
	} {
		caught := false
		for seed := range 200 {
			subject := mutate(newLimiter(1000, threePolicies...))
			caught = caught || judge(subject, threePolicies, drawSteps.Example(seed)) != nil
		}
		if !caught {
			t.Errorf("the mutant that %s passes for a limiter", name)
		}
	}
}

// forgetful is a mutant: as many keys as the table has entries, of which the one
// that was used least recently goes.
type forgetful struct {
	policy Policy
	keys   map[Ask]*list.Element
	order  *list.List
	room   int
}

type remembered struct {
	ask  Ask
	left int
}

func (m *forgetful) Take(_ time.Time, asks []Ask, _ []Result) bool {
	e := m.keys[asks[0]]
	if e == nil {
		e = m.order.PushFront(&remembered{asks[0], m.policy.Burst})
		m.keys[asks[0]] = e
	}
	if m.order.Len() > m.room {
		delete(m.keys, m.order.Remove(m.order.Back()).(*remembered).ask)
	}
	r := e.Value.(*remembered)
	if r.left == 0 {
		return false
	}
	r.left--
	return true
}

func TestFloodCatchesMutant(t *testing.T) {
	mutant := &forgetful{Policy{Burst: 10}, map[Ask]*list.Element{}, list.New(), 20_000}
	if flood(mutant, 2000, 300_000) == 0 {
		t.Error("the mutant that forgets the least recent key passes")
	}
}
