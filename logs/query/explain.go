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
		return "not (" + n.Kids[0].explain() + ")"
	case Term:
		return n.Leaf.explain()
	}
	var kids []string
	for _, kid := range n.Kids {
		if text := kid.explain(); kid.Op == Or {
			kids = append(kids, "("+text+")")
		} else {
			kids = append(kids, text)
		}
	}
	return strings.Join(kids, map[Op]string{And: ", and ", Or: ", or "}[n.Op])
}

func (l *Leaf) explain() string {
	where := "any field"
	if l.Path != "" {
		where = "the field " + l.Path
	}
	var b strings.Builder
	switch l.test {
	case exists:
		return "any value in " + where
	case equals:
		return fmt.Sprintf("exactly %s in %s", Quote(l.low.text), where)
	case within:
		l.writeRange(&b)
		return fmt.Sprintf("a value %s in %s", b.String(), where)
	case contains:
		return fmt.Sprintf("the substring %s in %s", Quote(l.low.text), where)
	case satisfies:
		return "a value that a function accepts in " + where
	case matches:
		return fmt.Sprintf("the regular expression %s in %s", l.low.text, where)
	}
	var texts []string
	for i := range l.phrases {
		f := &l.phrases[i]
		switch {
		case f.twin:
		case f.near:
			texts = append(texts,
				fmt.Sprintf("the words of %s, with at most %d other words between them,", Quote(f.text), f.slop))
		case wild(f.text):
			texts = append(texts, "the pattern "+f.String())
		default:
			texts = append(texts, "the text "+Quote(f.text))
		}
	}
	return strings.Join(texts, " or ") + " in " + where
}

// Like returns broader queries that are similar to this one, the most similar first. text is the
// query as it was typed.
func (q *Query) Like(text string) (all []string) {
	kids := []*Node{q.Root}
	if q.Root.Op == And {
		kids = q.Root.Kids
	}
	add := func(terms ...string) {
		if like := strings.Join(terms, " "); like != "" && like != q.String() && !slices.Contains(all, like) {
			all = append(all, like)
		}
	}
	if text = Quote(strings.TrimSpace(text)); q.Root.Op != Term { // an operator may have been meant as text
		add(text)
		add(text + "~0")
	}
	var terms, wide []string
	for _, kid := range kids {
		var b strings.Builder
		kid.writeWithin(&b, And)
		terms = append(terms, b.String())
	}
	for i, kid := range kids {
		wide = append(wide, terms[i])
		if kid.Op != Term {
			continue
		}
		for k, wider := range kid.Leaf.wider() {
			if k == 0 {
				wide[i] = wider
			}
			add(slices.Concat(terms[:i], []string{wider}, terms[i+1:])...)
		}
	}
	add(wide...)
	for i := range kids {
		if rest := slices.Delete(slices.Clone(kids), i, i+1); slices.ContainsFunc(rest, func(n *Node) bool { return n.Op != Not }) {
			add(slices.Delete(slices.Clone(terms), i, i+1)...)
		}
	}
	if !slices.ContainsFunc(kids, func(n *Node) bool { return n.Op == Not }) {
		add(strings.Join(terms, " OR "))
	}
	return all
}

// wider returns broader terms than the leaf. They ignore punctuation, match parts of words, or
// search all fields.
func (l *Leaf) wider() (all []string) {
	field := ""
	if l.Path != "" {
		field = bareOrQuoted(l.Path) + ":"
	}
	if l.test == equals {
		return []string{field + Quote(l.low.text), Quote(l.low.text)}
	}
	if l.test != finds || len(l.phrases) == 0 {
		return nil
	}
	f := &l.phrases[0]
	switch {
	case wild(f.text):
	case len(f.words) > 1 || len(f.words) == 1 && f.text != f.words[0].pattern:
		var words []string
		for _, w := range f.words {
			words = append(words, w.pattern)
		}
		all = append(all,
			field+Quote(f.text)+"~0",
			field+"("+strings.Join(words, " ")+")",
			field+"("+strings.Join(words, " OR ")+")")
	case len(f.words) == 1 && len(f.text) <= PatternBytesMax-2:
		all = append(all, field+"*"+f.text+"*")
	}
	if field != "" {
		all = append(all, f.String())
		for _, wider := range slices.Clone(all[:len(all)-1]) {
			all = append(all, strings.TrimPrefix(wider, field))
		}
	}
	return all
}
