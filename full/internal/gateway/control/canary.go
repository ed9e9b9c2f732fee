package control

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
)

// A Phase is the state of a canary release.
type Phase string

// The phases.
const (
	Idle      Phase = "idle"   // no release is in progress
	Locked    Phase = "locked" // an operator has locked the route for a release
	Staged    Phase = "staged" // the candidate is set, but gets no requests
	Releasing Phase = "canary" // the candidate gets a share of the requests
	All       Phase = "all"    // the candidate gets all requests
)

// An Action is the kind of a release [Step].
type Action string

// The actions. Each comment shows the phases in which the action is allowed, and after the arrow
// the resulting phase. Any operator may use Lock, Rollback and Reset. Only the operator who holds
// the route's lock may use the other actions.
const (
	Lock     Action = "lock"   // idle → locked
	Stage    Action = "stage"  // locked, staged → staged
	Weigh    Action = "canary" // staged, canary, all → canary, with a weight
	Complete Action = "all"    // canary → all
	// Unlock releases the lock and returns to the phase Idle. In the phase All, it also makes the
	// candidate the new primary. In the phases Locked and Staged, the primary stays the same.
	Unlock Action = "unlock"
	// Rollback aborts a release in any phase, and returns to idle. If the phase is already idle, it
	// restores the primary that the last release replaced.
	Rollback Action = "rollback"
	Reset    Action = "reset" // idle → idle, restoring the route's configured upstream
)

// A Canary is the state of a route's canary release, which gradually moves requests from the
// current upstream (the primary) to a new one (the candidate). The zero value is idle.
type Canary struct {
	Phase  Phase  `json:"phase"`
	Holder string `json:"holder,omitempty"` // the operator who holds the lock
	// Primary is the upstream that the last release promoted. If it is empty, the route's
	// configured upstream is the primary.
	Primary   string  `json:"primary,omitempty"`
	Candidate string  `json:"candidate,omitempty"`
	Weight    float64 `json:"weight"` // the candidate's share of requests in percent, in steps of 0.01
	// Release is a random number that changes whenever a candidate is staged. It salts the hash
	// that assigns callers to the candidate.
	Release uint64 `json:"release,omitempty,string"`
	Guard   Guard  `json:"guard"`
	// Released is true if the last release has made its candidate the primary, and can still be
	// undone. Previous is then the former primary. A rollback in the phase Idle restores Previous.
	Released bool   `json:"released,omitempty"`
	Previous string `json:"previous,omitempty"`
	// RolledBack is the reason why the last release was rolled back, or empty if it was not.
	RolledBack string `json:"rolled_back,omitempty"`
}

// A Step is an operator's command that advances or aborts a release.
type Step struct {
	Do        Action `json:"do"`
	Candidate string `json:"candidate,omitempty"` // for Stage: http://host:port/path
	// Guard is optional. If it is nil, Stage selects the default guard, and Weigh keeps the current
	// one.
	Guard  *Guard  `json:"guard,omitempty"`
	Weight float64 `json:"weight,omitempty"` // for Weigh: 0 to 100
	Reason string  `json:"reason,omitempty"` // for Rollback
}

// Next returns the state of the release after the operator performs step s. The salt is a random
// number, which is used only if s stages a candidate. The error wraps ErrInvalid, ErrStep or
// ErrLocked.
func (c Canary) Next(operator string, s Step, salt uint64) (Canary, error) {
	c.Phase = cmp.Or(c.Phase, Idle)
	if err := s.validate(); err != nil {
		return c, err
	}
	phases, ok := allowedPhases[s.Do]
	if !ok {
		return c, fmt.Errorf("%w: unknown step %.40q; "+
			"want lock, stage, canary, all, unlock, rollback or reset", ErrInvalid, s.Do)
	}
	if s.Do == Lock && c.Phase != Idle {
		return c, fmt.Errorf("%w by %q, whose release is in the phase %s", ErrLocked, c.Holder, c.Phase)
	}
	nothingToRollBack := s.Do == Rollback && c.Phase == Idle && !c.Released
	if !slices.Contains(phases, c.Phase) || nothingToRollBack {
		return c, fmt.Errorf("%w: %s is not possible in the phase %s", ErrStep, s.Do, c.Phase)
	}
	if s.Do.requiresLock() && operator != c.Holder {
		return c, fmt.Errorf("%w: %s requires the lock, which %q holds", ErrStep, s.Do, c.Holder)
	}
	return c.apply(operator, s, salt), nil
}

// apply returns the state after step s. The caller must have checked that the step is allowed.
func (c Canary) apply(operator string, s Step, salt uint64) Canary {
	switch s.Do {
	case Lock:
		c.Phase, c.Holder = Locked, operator
	case Stage:
		c.Phase, c.Candidate = Staged, s.Candidate
		c.Release = max(salt, 1)
		c.Guard = Guard{}
		if s.Guard != nil {
			c.Guard = *s.Guard
		}
		c.RolledBack = ""
	case Weigh:
		c.Phase, c.Weight = Releasing, roundWeight(s.Weight)
		if s.Guard != nil {
			c.Guard = *s.Guard
		}
	case Complete:
		c.Phase, c.Weight = All, maxPercent
	case Unlock:
		if c.Phase == All {
			return Canary{Phase: Idle, Primary: c.Candidate, Released: true, Previous: c.Primary}
		}
		return c.cancel()
	case Rollback:
		if c.Phase == Idle {
			return Canary{Phase: Idle, Primary: c.Previous, RolledBack: s.reason(operator)}
		}
		// Clear Released, so that a repeated rollback does not go back two releases.
		return Canary{Phase: Idle, Primary: c.Primary, RolledBack: s.reason(operator)}
	case Reset:
		return Canary{Phase: Idle}
	}
	return c
}

// cancel returns the state after unlocking a release whose candidate never got requests.
func (c Canary) cancel() Canary {
	return Canary{Phase: Idle, Primary: c.Primary, Released: c.Released, Previous: c.Previous}
}

// allowedPhases lists the phases in which each action is allowed.
var allowedPhases = map[Action][]Phase{
	Lock:     {Idle},
	Stage:    {Locked, Staged},
	Weigh:    {Staged, Releasing, All},
	Complete: {Releasing},
	Unlock:   {Locked, Staged, All},
	Rollback: {Idle, Locked, Staged, Releasing, All},
	Reset:    {Idle},
}

func (a Action) requiresLock() bool { return a != Lock && a != Rollback && a != Reset }

func (s Step) validate() error {
	if s.Do == Stage {
		if _, err := parseUpstream("candidate", s.Candidate); err != nil {
			return err
		}
	}
	if s.Do == Weigh {
		if err := checkWeight(s.Weight); err != nil {
			return err
		}
	}
	if s.Guard != nil {
		if err := s.Guard.validate(); err != nil {
			return err
		}
	}
	return checkText("reason", s.Reason, maxReasonBytes)
}

func (s Step) reason(operator string) string { return cmp.Or(s.Reason, "by "+operator) }

// describe returns a description of the step for the audit log.
func (s Step) describe() string {
	switch {
	case s.Do == Stage:
		return "stage " + s.Candidate
	case s.Do == Weigh:
		return "canary " + formatWeight(s.Weight)
	case s.Do == Rollback && s.Reason != "":
		return "rollback: " + s.Reason
	}
	return string(s.Do)
}

func checkWeight(percent float64) error {
	if !(percent >= 0 && percent <= maxPercent) { // also rejects NaN
		return fmt.Errorf("%w: weight is %v, want a percentage from 0 to 100", ErrInvalid, percent)
	}
	return nil
}

// roundWeight rounds a percentage to the resolution of the traffic split, 0.01.
func roundWeight(percent float64) float64 {
	return float64(shareOf(percent)) * maxPercent / weightSteps
}

func formatWeight(percent float64) string {
	return strconv.FormatFloat(roundWeight(percent), 'f', -1, 64) + " %"
}
