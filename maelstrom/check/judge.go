package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"dongne/maelstrom/edn"
)

// A judge collects what our rules find, the most telling first.
type judge struct {
	wrongs, doubts []*rule
	vacuous        string
	notes          []string // never change the verdict
	missing        []Missing
	exhibits       []Exhibit
}

// An Exhibit is a file that a checker adds to the report, so that people see why.
type Exhibit struct {
	Name    string // below the run's folder: "elle/G-single.svg", "independent/3/linear.html"
	Title   string // what it shows, in words; "": it is a file, and no part of the page
	Content []byte
}

// show adds an exhibit; the most telling come first. An .svg is shown on the page, and so is a short .txt.
func (j *judge) show(name, title string, content []byte) {
	j.exhibits = append(j.exhibits, Exhibit{name, title, content})
}

// A rule collects what breaks it. It is told in one line: the first case as an example, with how many there are, and whose.
type rule struct {
	cases string // what they are, in the plural: "reads"; "": something happened
	first string
	count int
	nodes []string // that did it, each once
}

// broken notes a case. The node is whose it is; "": that of nobody alone.
func (r *rule) broken(node, format string, args ...any) {
	r.count++
	if r.count == 1 {
		r.first = fmt.Sprintf(format, args...)
	}
	if node != "" && !slices.Contains(r.nodes, node) {
		r.nodes = append(r.nodes, node)
	}
}

// because tells what all cases come from, if there are any.
func (r *rule) because(format string, args ...any) {
	if r.count > 0 {
		r.first, r.count = fmt.Sprintf(format, args...), 1
	}
}

func (r *rule) String() string {
	if r.count < 2 {
		return r.first
	}
	often := fmt.Sprintf("one of %d such %s", r.count, r.cases)
	if r.cases == "" {
		often = fmt.Sprintf("%d times", r.count)
	}
	if len(r.nodes) > 1 {
		often += ", of " + list(slices.SortedFunc(slices.Values(r.nodes), byName))
	}
	return fmt.Sprintf("%s (%s)", r.first, often)
}

// byName orders n2 before n10.
func byName(a, b string) int {
	return cmp.Or(cmp.Compare(len(a), len(b)), strings.Compare(a, b))
}

// rule returns one that a right node does not break; the cases are as in its type.
func (j *judge) rule(cases string) *rule {
	j.wrongs = append(j.wrongs, &rule{cases: cases})
	return j.wrongs[len(j.wrongs)-1]
}

// doubt returns one that, if broken, leaves open whether a node is right.
func (j *judge) doubt(cases string) *rule {
	j.doubts = append(j.doubts, &rule{cases: cases})
	return j.doubts[len(j.doubts)-1]
}

// wrong notes what breaks one rule, and unclear what leaves a question open.
func (j *judge) wrong(reasons ...string)   { j.rule("").all(reasons) }
func (j *judge) unclear(reasons ...string) { j.doubt("").all(reasons) }

func (r *rule) all(reasons []string) {
	for _, reason := range reasons {
		r.broken("", "%s", reason)
	}
}

func (j *judge) note(format string, args ...any) {
	j.notes = append(j.notes, fmt.Sprintf(format, args...))
}

// nothing says that nothing was put to the test; the first word counts.
func (j *judge) nothing(format string, args ...any) {
	if j.vacuous == "" {
		j.vacuous = fmt.Sprintf(format, args...)
		j.unclear("nothing was put to the test: " + j.vacuous)
	}
}

func (j *judge) verdict() Verdict {
	switch {
	case len(told(j.wrongs)) > 0:
		return False
	case len(told(j.doubts)) > 0:
		return Unknown
	}
	return True
}

// reasons says why the verdict is not True. Where something is wrong, what is open is mostly a consequence of it.
func (j *judge) reasons() []string {
	if wrong := told(j.wrongs); len(wrong) > 0 {
		return wrong
	}
	return told(j.doubts)
}

// told returns the lines of those rules that are broken.
func told(rules []*rule) (lines []string) {
	for _, r := range rules {
		if r.count > 0 {
			lines = append(lines, r.String())
		}
	}
	return lines
}

func (j *judge) edn(exposed edn.Map) edn.Map {
	m := edn.Of("valid?", j.verdict().EDN(), "reasons", vector(j.reasons(), asString))
	if j.vacuous == "" {
		m = m.With("vacuous", nil)
	} else {
		m = m.With("vacuous", j.vacuous)
	}
	return m.With("exposure", exposed).With("notes", vector(j.notes, asString))
}

// vector converts each element of a slice. The result is never nil.
func vector[T any](all []T, convert func(T) any) edn.Vector {
	v := edn.Vector{}
	for _, one := range all {
		v = append(v, convert(one))
	}
	return v
}

func asString(s string) any  { return s }
func asKeyword(s string) any { return edn.Keyword(s) }
