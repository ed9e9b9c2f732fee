package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/full/internal/feed"
	"dongne/full/internal/serve"
)

// The states of a case.
const (
	stateOpen    = "open"
	stateTaken   = "taken"
	stateDecided = "decided"
)

// The types of steps (Step.Do). Their values are stored in the journal.
const (
	stepReport   = "report"  // a user opened the case
	stepTake     = "take"    // an operator assigned the case to themselves
	stepAnswer   = "answer"  // an operator opened a chat room with the reporter
	stepDecide   = "decide"  // an operator closed the case with a decision
	stepBegin    = "begin"   // an action was started, and its outcome is not known yet
	stepDone     = "done"    // the action succeeded
	stepRejected = "refused" // the other service rejected the action
)

const (
	// reportWindow is how far back the desk looks when it counts a user's reports for the daily
	// limit, and when it checks for a duplicate report.
	reportWindow = 24 * time.Hour
	// takeoverDelay is how long an action is reserved for the operator who started it. After that
	// time, another operator may retry the action, unless it is exclusive (see change.Exclusive).
	takeoverDelay = time.Minute
)

// A Report is the part of a case that its reporter can see.
type Report struct {
	ID       int               `json:"id"`
	Kind     string            `json:"kind"`
	By       string            `json:"by"` // the reporter's ID; if anonymous, "@" and their IP address
	At       time.Time         `json:"at"`
	Values   map[string]string `json:"values"` // the submitted form, by field name
	State    string            `json:"state"`  // one of the state constants
	Operator string            `json:"operator,omitempty"`
	Room     string            `json:"room,omitempty"` // the chat room in which the operator replies
	Decision string            `json:"decision,omitempty"`
	Columns  []string          `json:"columns,omitempty"` // the case's row in the queue table
}

// A Case is a report with its evidence and its audit trail. Cases are immutable. A change replaces
// the case with a modified copy, so handlers can use a Case without holding a lock.
type Case struct {
	Report
	// Copies is the evidence. It holds each reported resource, such as a listing, as it was at the
	// time of the report. The key is the name of the form field, or "@" and an account's ID.
	Copies map[string]json.RawMessage `json:"copies"`
	Trail  []Step                     `json:"trail"`
}

// A Step is an entry of the audit trail, which is append-only.
type Step struct {
	Number int       `json:"number"`
	At     time.Time `json:"at"`
	By     string    `json:"by"`
	Case   int       `json:"case"`
	Kind   string    `json:"kind"`
	Do     string    `json:"do"`               // one of the step constants
	Action string    `json:"action,omitempty"` // set in stepBegin, stepDone and stepRejected
	// Note depends on the type of the step:
	//   - stepTake: the operator who had the case before
	//   - stepAnswer: the ID of the chat room
	//   - stepDecide: the decision
	//   - stepRejected: the reason for the rejection
	Note string `json:"note,omitempty"`
}

// idempotencyKey returns the Idempotency-Key that the desk sends when it calls another service for
// this step.
func (s Step) idempotencyKey() string {
	return fmt.Sprintf("desk-%d-%x", s.Number, s.At.UnixNano())
}

// A change is an entry of the journal. It is only a request: state.apply decides whether it takes
// effect.
type change struct {
	Step
	// Report is the new case in a stepReport. In other steps, it has only copies to add.
	Report *Case `json:"report,omitempty"`
	// PerDay is the report limit at the time of a stepReport. It is stored in the entry so that a
	// replay gives the same state after REPORTS_PER_DAY has changed.
	PerDay int `json:"per_day,omitempty"`
	// BeginNumber is the number of the stepBegin whose outcome a stepDone or stepRejected records.
	BeginNumber int `json:"begun,omitempty"`
	// Exclusive is set in a stepBegin if only the operator who started the action may retry it,
	// because a retry by another operator could run the action twice.
	Exclusive bool `json:"alone,omitempty"`

	// A change with one of these fields has no step.
	Erase string     `json:"erase,omitempty"` // a deleted user, or a Case.erasureMark
	Feed  *feed.Step `json:"feed,omitempty"`  // moves the position in auth's feed
}

// state holds all cases and the audit trail. Only apply changes it.
type state struct {
	Cases    []*Case         `json:"cases"` // case n is at index n-1
	Trail    []Step          `json:"trail"`
	Deleted  map[string]bool `json:"deleted"`  // the users whose accounts are deleted
	Position string          `json:"position"` // in auth's feed
}

// copyForSnapshot returns a copy that apply does not affect. It shares the immutable cases, and the
// audit trail, whose existing steps never change.
func (s *state) copyForSnapshot() *state {
	c := *s
	c.Cases = slices.Clone(s.Cases)
	c.Deleted = maps.Clone(s.Deleted)
	return &c
}

// invalid returns a serve.Problem with status 400. Its detail starts with the given name, which
// identifies the invalid field.
func invalid(name, format string, args ...any) error {
	message := fmt.Sprintf(format, args...)
	return serve.Problem(http.StatusBadRequest, "value-invalid", "%s: %s", name, message)
}

// conflict returns a serve.Problem with status 409.
func conflict(code, format string, args ...any) error {
	return serve.Problem(http.StatusConflict, code, format, args...)
}

// apply applies one change to the state, and returns the changed case, if any. Every process
// applies each entry, so apply must be deterministic.
func (s *state) apply(at time.Time, ch change) (*Case, error) {
	switch {
	case ch.Feed != nil:
		return nil, ch.Feed.Apply(&s.Position)
	case ch.Erase != "":
		s.eraseUser(ch.Erase)
		return nil, nil
	case ch.Do == stepReport:
		return s.openCase(at, ch)
	}
	c := *s.Cases[ch.Case-1]
	if ch.Report != nil && c.State != stateDecided {
		copies := maps.Clone(ch.Report.Copies)
		maps.Copy(copies, c.Copies)
		c.Copies = copies
	}
	lastActionStep := c.lastStep(ch.Action)
	switch ch.Do {
	case stepTake:
		// ch.Note is the operator who had the case when the caller last loaded it. If the case now
		// belongs to a third operator, or to no one, the caller's view is out of date.
		if c.Operator != ch.Note && c.Operator != ch.By {
			return nil, conflict("taken", "the case is assigned to %s", cmp.Or(c.Operator, "no one"))
		}
		c.Operator, c.State, c.Decision = ch.By, stateTaken, ""
	case stepAnswer:
		if c.Room == ch.Note {
			return &c, nil // the room is already recorded
		}
		c.Room = ch.Note
	case stepDecide:
		if c.State == stateDecided {
			return nil, conflict("decided", "%s has already decided this case", c.Operator)
		}
		c.Operator, c.State, c.Decision = ch.By, stateDecided, ch.Note
		c.erase(s.Deleted)
	case stepBegin:
		startedByOther := lastActionStep.Do == stepBegin && lastActionStep.By != ch.By
		if startedByOther && (ch.Exclusive || at.Sub(lastActionStep.At) < takeoverDelay) {
			return nil, conflict("action-begun",
				"%s has started this action and must run it again to get its outcome", lastActionStep.By)
		}
		if lastActionStep.Do == stepBegin || lastActionStep.Do == stepDone {
			return &c, nil // the pending attempt continues, or the action is already done
		}
	case stepDone, stepRejected:
		isPending := lastActionStep.Do == stepBegin && lastActionStep.Number == ch.BeginNumber
		if ch.BeginNumber > 0 && !isPending {
			return &c, nil // a concurrent request has already recorded the outcome
		}
	}
	return s.recordStep(at, ch, &c)
}

// openCase adds the case for a report, unless the report is a duplicate or over the limit.
func (s *state) openCase(at time.Time, ch change) (*Case, error) {
	existing, err := s.checkReport(at, ch)
	if existing != nil || err != nil {
		return existing, err
	}
	delete(s.Deleted, ch.By) // a restore of auth can bring an account back
	c := *ch.Report
	c.ID, c.By, c.At, c.State = len(s.Cases)+1, ch.By, at, stateOpen
	s.Cases = append(s.Cases, nil) // recordStep stores the case at this index
	return s.recordStep(at, ch, &c)
}

// checkReport returns the existing case if a report is a duplicate, and an error if it is over the
// daily limit. It returns nil, nil if the report opens a new case.
func (s *state) checkReport(at time.Time, ch change) (*Case, error) {
	recentReports := 0
	for _, c := range slices.Backward(s.Cases) {
		age := at.Sub(c.At)
		if age >= reportWindow {
			break
		}
		if c.By != ch.By {
			continue
		}
		sameReport := c.Kind == ch.Report.Kind && maps.Equal(c.Values, ch.Report.Values)
		if sameReport && c.State != stateDecided {
			return c, nil
		}
		recentReports++
		if recentReports == ch.PerDay {
			problem := serve.Problem(http.StatusTooManyRequests, "too-many-reports",
				"you have reached the limit of %d reports in 24 hours; try again later", recentReports)
			return nil, problem.RetryAfter(reportWindow - age)
		}
	}
	return nil, nil
}

// recordStep appends the change's step to the audit trail and to the case, and stores the case.
func (s *state) recordStep(at time.Time, ch change, c *Case) (*Case, error) {
	step := ch.Step
	step.Number, step.At, step.Case, step.Kind = len(s.Trail)+1, at, c.ID, c.Kind
	s.Trail = append(s.Trail, step)
	c.Trail = append(slices.Clip(c.Trail), step)
	s.Cases[c.ID-1] = c
	return c, nil
}

// lastStep returns the latest step of an action, or the zero Step if there is none. If the latest
// step is a stepBegin, the action may or may not have taken effect.
func (c *Case) lastStep(action string) Step {
	if action == "" {
		return Step{}
	}
	for _, step := range slices.Backward(c.Trail) {
		if step.Action == action {
			return step
		}
	}
	return Step{}
}

// value returns the case's value for a placeholder, such as "payment", "listing.seller", "reporter"
// or "case". It returns "" if the case has no such value.
func (c *Case) value(placeholder string) string {
	name, path, _ := strings.Cut(placeholder, ".")
	switch {
	case placeholder == "case":
		return fmt.Sprint(c.ID)
	case placeholder == "reporter":
		return strings.TrimPrefix(c.By, "@")
	case path == "":
		return c.Values[name]
	}
	return lookupJSON(c.Copies[name], path)
}

// lookupJSON returns the string or number at a dotted path in a JSON document, or "" if there is
// none.
func lookupJSON(document json.RawMessage, path string) string {
	var value any
	if err := json.Unmarshal(document, &value); err != nil {
		return ""
	}
	for key := range strings.SplitSeq(path, ".") {
		object, _ := value.(map[string]any)
		value = object[key]
	}
	if number, ok := value.(float64); ok {
		return strconv.FormatFloat(number, 'f', -1, 64)
	}
	text, _ := value.(string)
	return text
}
