package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/internal/serve"
)

// A Report is what its reporter sees of a case.
type Report struct {
	ID       int               `json:"id"`
	Kind     string            `json:"kind"`
	By       string            `json:"by"` // @ and an address if nobody had logged in
	At       time.Time         `json:"at"`
	Values   map[string]string `json:"values"` // what he said, by field
	State    string            `json:"state"`  // open, taken or decided
	Operator string            `json:"operator,omitempty"`
	Room     string            `json:"room,omitempty"` // of chat, where the operator answers
	Decision string            `json:"decision,omitempty"`
	Columns  []string          `json:"columns,omitempty"` // in the operators' queue, what its table shows
}

// A Case never changes: each change makes another one in its place.
type Case struct {
	Report
	Copies map[string]json.RawMessage `json:"copies"` // what the reporter named, by field, as it was then
	Trail  []Step                     `json:"trail"`
}

// A Step of the audit trail is who did what when. Steps are only ever added.
type Step struct {
	Number int       `json:"number"`
	At     time.Time `json:"at"`
	By     string    `json:"by"`
	Case   int       `json:"case"`
	Kind   string    `json:"kind"`
	Do     string    `json:"do"`               // report, take, answer, decide; of an action begin, and done or refused once that is known
	Action string    `json:"action,omitempty"` // its name
	Note   string    `json:"note,omitempty"`   // take: from whom; answer: the room; refused: why; decide: the decision
}

// A change is what the journal keeps. The limit that held then stands in it, so that the state is the same at every start.
type change struct {
	Step
	Report *Case `json:"report,omitempty"`
	PerDay int   `json:"per_day,omitempty"` // how often one may report
	Begun  int   `json:"begun,omitempty"`   // done, refused: the step with which it began
	Alone  bool  `json:"alone,omitempty"`   // begin: somebody else who went on with it might do it twice
}

// result is what became of a change: the case as it is then, or a refusal; neither if there is nothing against it.
type result struct {
	c   *Case
	err error
}

// cases is the state of the desk. Only apply changes it.
type cases struct {
	list  []*Case // case n is at index n-1
	trail []Step
}

func (cs *cases) apply(at time.Time, ch change) result {
	if ch.Do == "report" {
		if known := cs.known(at, ch); known != (result{}) {
			return known
		}
		c := *ch.Report
		c.ID, c.By, c.At, c.State = len(cs.list)+1, ch.By, at, "open"
		cs.list = append(cs.list, nil)
		return cs.write(at, ch, &c)
	}
	c := *cs.list[ch.Case-1]
	last := c.last(ch.Action)
	switch {
	case ch.Do == "take" && c.Operator != ch.Note && c.Operator != ch.By:
		return refuse("taken", "%s has the case", c.Operator)
	case ch.Do == "decide" && c.State == "decided":
		return refuse("decided", "%s has decided this", c.Operator)
	case ch.Do == "begin" && last.Do == "begin" && last.By != ch.By && (ch.Alone || at.Sub(last.At) < time.Minute):
		return refuse("action-begun", "%s has begun this, and finds out how it went by pressing again", last.By)
	case ch.Do == "begin" && (last.Do == "begin" || last.Do == "done"), // the same attempt goes on, or it was done
		ch.Begun > 0 && (last.Do != "begin" || last.Number != ch.Begun), // a concurrent attempt has written this
		ch.Do == "answer" && c.Room == ch.Note:
		return result{c: &c}
	case ch.Do == "take":
		c.Operator, c.State, c.Decision = ch.By, "taken", ""
	case ch.Do == "answer":
		c.Room = ch.Note
	case ch.Do == "decide":
		c.Operator, c.State, c.Decision = ch.By, "decided", ch.Note
	}
	return cs.write(at, ch, &c)
}

// last returns the last step of an action. One that has only begun may have been done, or not.
func (c *Case) last(action string) (last Step) {
	for _, s := range c.Trail {
		if s.Action == action && action != "" {
			last = s
		}
	}
	return last
}

func invalid(name, format string, args ...any) error {
	return serve.Problem(http.StatusBadRequest, "value-invalid", "%s: %s", name, fmt.Sprintf(format, args...))
}

func refuse(code, format string, args ...any) result {
	return result{err: serve.Problem(http.StatusConflict, code, format, args...)}
}

// known returns the existing case if a report is a duplicate, and an error if it is over the daily
// limit. For any other report it returns the zero result.
func (cs *cases) known(at time.Time, ch change) result {
	reports := 0
	for _, c := range slices.Backward(cs.list) {
		if at.Sub(c.At) >= 24*time.Hour {
			break
		}
		if c.By != ch.By {
			continue
		}
		if c.Kind == ch.Report.Kind && c.State != "decided" && maps.Equal(c.Values, ch.Report.Values) {
			return result{c: c}
		}
		reports++
		if reports == ch.PerDay {
			p := serve.Problem(http.StatusTooManyRequests, "too-many-reports", "%d reports within a day", reports)
			return result{err: p.RetryAfter(24*time.Hour - at.Sub(c.At))}
		}
	}
	return result{}
}

// write puts a case in its place, and adds a step to the trail.
func (cs *cases) write(at time.Time, ch change, c *Case) result {
	step := ch.Step
	step.Number, step.At, step.Case, step.Kind = len(cs.trail)+1, at, c.ID, c.Kind
	cs.trail = append(cs.trail, step)
	c.Trail = append(slices.Clip(c.Trail), step)
	cs.list[c.ID-1] = c
	return result{c: c}
}

// value returns what a case has for {payment}, {listing.seller}, {reporter} or {case}, or "".
func (c *Case) value(path string) string {
	name, rest, _ := strings.Cut(path, ".")
	switch {
	case path == "case":
		return fmt.Sprint(c.ID)
	case path == "reporter":
		return strings.TrimPrefix(c.By, "@")
	case rest == "":
		return c.Values[name]
	}
	var value any
	json.Unmarshal(c.Copies[name], &value)
	for _, key := range strings.Split(rest, ".") {
		object, _ := value.(map[string]any)
		value = object[key]
	}
	if number, is := value.(float64); is {
		return strconv.FormatFloat(number, 'f', -1, 64)
	}
	text, _ := value.(string)
	return text
}
