package query

import (
	"fmt"
	"slices"
	"strings"
)

// Explain describes in English how the query was parsed.
func (q *Query) Explain() string { return q.Root.explain() }

func (n *Node) explain() string {
	switch n.Op {
	case All:
		return "every line"
	case Not:
		return "not (" + n.Children[0].explain() + ")"
	case Term:
		return n.Leaf.explain()
	}
	var children []string
	for _, child := range n.Children {
		if text := child.explain(); child.Op == Or {
			children = append(children, "("+text+")")
		} else {
			children = append(children, text)
		}
	}
	return strings.Join(children, map[Op]string{And: ", and ", Or: ", or "}[n.Op])
}

func (l *Leaf) explain() string {
	where := "any field"
	if l.Path != "" {
		where = "the field " + l.Path
	}
	var b strings.Builder
	switch l.test {
	case testExists:
		return "any value in " + where
	case testEquals:
		return fmt.Sprintf("exactly %s in %s", Quote(l.low.text), where)
	case testRange:
		l.writeRange(&b)
		return fmt.Sprintf("a value %s in %s", b.String(), where)
	case testContains:
		return fmt.Sprintf("the substring %s in %s", Quote(l.low.text), where)
	case testFunc:
		return "a value that a function accepts in " + where
	case testRegexp:
		return fmt.Sprintf("the regular expression %s in %s", l.low.text, where)
	}
	var texts []string
	for i := range l.phrases {
		ph := &l.phrases[i]
		switch {
		case ph.isVariant: // the user did not type this spelling, so omit it
		case ph.near:
			texts = append(texts,
				fmt.Sprintf("the words of %s, with at most %d other words between them,",
					Quote(ph.text), ph.slop))
		case hasWildcard(ph.text):
			texts = append(texts, "the pattern "+ph.String())
		default:
			texts = append(texts, "the text "+Quote(ph.text))
		}
	}
	return strings.Join(texts, " or ") + " in " + where
}

// Suggest returns broader queries that are similar to this one, the most similar first. text is the
// query as it was typed.
func (q *Query) Suggest(text string) (all []string) {
	children := []*Node{q.Root}
	if q.Root.Op == And {
		children = q.Root.Children
	}
	add := func(terms ...string) {
		suggestion := strings.Join(terms, " ")
		if suggestion != "" && suggestion != q.String() && !slices.Contains(all, suggestion) {
			all = append(all, suggestion)
		}
	}
	if q.Root.Op != Term { // an operator may have been meant as text
		text = Quote(strings.TrimSpace(text))
		add(text)
		// The slop ~0 allows any punctuation between the words.
		add(text + "~0")
	}
	var terms, broadened []string
	for _, child := range children {
		var b strings.Builder
		child.writeWithin(&b, And)
		terms = append(terms, b.String())
	}
	// Broaden one term at a time, and then all of them.
	for i, child := range children {
		broadened = append(broadened, terms[i])
		if child.Op != Term {
			continue
		}
		for rank, broader := range child.Leaf.broaderTerms() {
			if rank == 0 {
				broadened[i] = broader
			}
			add(slices.Concat(terms[:i], []string{broader}, terms[i+1:])...)
		}
	}
	add(broadened...)
	// Omit one term at a time, unless only negations would remain.
	for i := range children {
		rest := slices.Delete(slices.Clone(children), i, i+1)
		if slices.ContainsFunc(rest, func(n *Node) bool { return n.Op != Not }) {
			add(slices.Delete(slices.Clone(terms), i, i+1)...)
		}
	}
	if !slices.ContainsFunc(children, func(n *Node) bool { return n.Op == Not }) {
		add(strings.Join(terms, " OR "))
	}
	return all
}

// broaderTerms returns terms that match more lines than the leaf does. They ignore punctuation,
// match parts of words, or search all fields.
func (l *Leaf) broaderTerms() (all []string) {
	field := ""
	if l.Path != "" {
		field = bareOrQuoted(l.Path) + ":"
	}
	if l.test == testEquals {
		return []string{field + Quote(l.low.text), Quote(l.low.text)}
	}
	if l.test != testPhrase || len(l.phrases) == 0 {
		return nil
	}
	ph := &l.phrases[0]
	switch {
	case hasWildcard(ph.text): // already broad
	// The phrase has several words, or one word with punctuation.
	case len(ph.words) > 1 || len(ph.words) == 1 && ph.text != ph.words[0].pattern:
		var words []string
		for _, w := range ph.words {
			words = append(words, w.pattern)
		}
		all = append(all,
			field+Quote(ph.text)+"~0",
			field+"("+strings.Join(words, " ")+")",
			field+"("+strings.Join(words, " OR ")+")")
	case len(ph.words) == 1 && len(ph.text) <= MaxPatternBytes-2: // leave room for two stars
		all = append(all, field+"*"+ph.text+"*")
	}
	if field != "" {
		// Also suggest the term and its broader forms without the field name.
		all = append(all, ph.String())
		for _, broader := range slices.Clone(all[:len(all)-1]) {
			all = append(all, strings.TrimPrefix(broader, field))
		}
	}
	return all
}
