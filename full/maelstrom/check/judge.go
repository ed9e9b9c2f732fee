package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"dongne/full/maelstrom/edn"
)

// A judge collects the results of our own rules for one run. It reports them in the order in which
// the rules were created, so checkers create the most informative rules first.
type judge struct {
	rules          []*rule // a violation makes the verdict False
	doubtRules     []*rule // a violation makes the verdict Unknown
	untestedReason string
	notes          []string // remarks that never change the verdict
	notedRules     []string // names of the rules that only produced a note
	missing        []Missing
	attachments    []Attachment
	counter        *CounterSummary
	wrongRead      *WrongRead
}

// An Attachment is a file that a checker adds to the report to illustrate a failure.
type Attachment struct {
	Name    string // the path in the run's directory, such as "elle/G-single.svg"
	Title   string // the caption; without one, the file is not shown on the report's page
	Content []byte
}

// attach adds an attachment. Callers add the most informative ones first. The report's page shows
// .svg files and short .txt files inline.
func (j *judge) attach(name, title string, content []byte) {
	j.attachments = append(j.attachments, Attachment{name, title, content})
}

// A rule collects the violations of one requirement. It reports all of them as one reason, which is
// a sentence in Results.Reasons. The reason describes the first violation, and gives the number of
// violations and the nodes involved.
//
// A reason starts with what happened, and gives the evidence after a colon. Package shrink
// recognizes a failure by the words before the colon, so these words must not vary with the
// evidence.
type rule struct {
	names       []string // the names under which Results.Broken lists the rule
	subject     string   // a plural noun for the violating items, such as "reads", or ""
	firstReason string
	count       int
	nodes       []string // the distinct nodes that violated it
}

// record adds a violation. The node is empty if no single node is responsible.
func (r *rule) record(node, format string, args ...any) {
	r.count++
	if r.count == 1 {
		r.firstReason = fmt.Sprintf(format, args...)
	}
	if node != "" && !slices.Contains(r.nodes, node) {
		r.nodes = append(r.nodes, node)
	}
}

// summarize replaces all violations, if there are any, with one sentence that covers them.
func (r *rule) summarize(format string, args ...any) {
	if r.count > 0 {
		r.firstReason, r.count = fmt.Sprintf(format, args...), 1
	}
}

func (r *rule) String() string {
	if r.count < 2 {
		return withPeriod(r.firstReason)
	}
	frequency := fmt.Sprintf("This is one of %d such %s", r.count, r.subject)
	if r.subject == "" {
		frequency = fmt.Sprintf("This happened %d times", r.count)
	}
	if len(r.nodes) > 1 {
		frequency += ", on " + joinAnd(slices.SortedFunc(slices.Values(r.nodes), compareNodeNames))
	}
	return fmt.Sprintf("%s (%s.)", withPeriod(r.firstReason), frequency)
}

// withPeriod adds a final period unless the text already ends a sentence.
func withPeriod(text string) string {
	for _, end := range []string{".", ".)", "?", "…"} {
		if strings.HasSuffix(text, end) {
			return text
		}
	}
	return text + "."
}

// compareNodeNames orders n2 before n10.
func compareNodeNames(a, b string) int {
	return cmp.Or(cmp.Compare(len(a), len(b)), strings.Compare(a, b))
}

// newRule returns a new rule whose violation makes the run invalid. The subject is a plural noun
// for the things that can violate it, such as "reads", or "" if there is no suitable noun. The
// names identify the rule in Results.Broken.
func (j *judge) newRule(subject string, names ...string) *rule {
	j.rules = append(j.rules, &rule{subject: subject, names: names})
	return j.rules[len(j.rules)-1]
}

// newDoubtRule returns a new rule whose violation makes the verdict unknown.
func (j *judge) newDoubtRule(subject string) *rule {
	j.doubtRules = append(j.doubtRules, &rule{subject: subject})
	return j.doubtRules[len(j.doubtRules)-1]
}

// markInvalid makes the verdict False, and markUnknown makes it Unknown. Both record the given
// reasons as violations of a new unnamed rule, so they have no effect if there are no reasons.
func (j *judge) markInvalid(reasons ...string) { j.newRule("").recordAll(reasons) }
func (j *judge) markUnknown(reasons ...string) { j.newDoubtRule("").recordAll(reasons) }

func (r *rule) recordAll(reasons []string) {
	for _, reason := range reasons {
		r.record("", "%s", reason)
	}
}

func (j *judge) note(format string, args ...any) {
	j.notes = append(j.notes, withPeriod(fmt.Sprintf(format, args...)))
}

// noteRule adds a note about the named rule. Use it when the run suggests, but does not prove, that
// the rule is broken.
func (j *judge) noteRule(name, format string, args ...any) {
	j.notedRules = append(j.notedRules, name)
	j.note(format, args...)
}

// markUntested records that the run tested nothing. Only the first explanation is kept.
func (j *judge) markUntested(format string, args ...any) {
	if j.untestedReason == "" {
		j.untestedReason = fmt.Sprintf(format, args...)
		j.markUnknown("the run tested nothing: " + j.untestedReason)
	}
}

// brokenRules returns the names of the rules that were violated or noted.
func (j *judge) brokenRules() []string {
	names := slices.Clone(j.notedRules)
	for _, r := range j.rules {
		if r.count > 0 {
			names = append(names, r.names...)
		}
	}
	return names
}

func (j *judge) verdict() Verdict {
	switch {
	case len(describeViolated(j.rules)) > 0:
		return False
	case len(describeViolated(j.doubtRules)) > 0:
		return Unknown
	}
	return True
}

// reasons returns why the verdict is not True. If the run is invalid, it omits the reasons for an
// Unknown verdict, because those are usually consequences of the violations.
func (j *judge) reasons() []string {
	if lines := describeViolated(j.rules); len(lines) > 0 {
		return lines
	}
	return describeViolated(j.doubtRules)
}

// describeViolated returns one line for each rule that was violated.
func describeViolated(rules []*rule) (lines []string) {
	for _, r := range rules {
		if r.count > 0 {
			lines = append(lines, r.String())
		}
	}
	return lines
}

func (j *judge) edn(faultExposure edn.Map) edn.Map {
	m := edn.Of("valid?", j.verdict().EDN(), "reasons", vector(j.reasons(), asString))
	if j.untestedReason == "" {
		m = m.With("vacuous", nil)
	} else {
		m = m.With("vacuous", j.untestedReason)
	}
	return m.With("exposure", faultExposure).With("notes", vector(j.notes, asString))
}

// vector converts each element of a slice. The result is never nil.
func vector[T any](items []T, convert func(T) any) edn.Vector {
	v := edn.Vector{}
	for _, item := range items {
		v = append(v, convert(item))
	}
	return v
}

func asString(s string) any  { return s }
func asKeyword(s string) any { return edn.Keyword(s) }
