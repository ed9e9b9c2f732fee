package split

import (
	"bytes"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"dongne/logs/query"
)

// lexicon holds the templates that all blocks of a split share for a field. In a split of the first
// version, it holds words and their code instead.
type lexicon struct {
	texts values
	code  *code // nil for templates

	mu      sync.Mutex
	matched map[*query.Leaf]*matches // guarded by mu
}

func (r *reader) lexicon() *lexicon {
	n := r.upTo(templatesMax)
	r.Byte() // asText
	return &lexicon{texts: *r.texts(n)}
}

// matchesMax is the number of leaves for which a lexicon remembers its verdicts.
const matchesMax = 16

// matches holds the verdicts of a leaf on the templates of a lexicon.
type matches struct {
	leaf       *query.Leaf
	blurred    *query.Blurred
	byTemplate []atomic.Uint32 // the constants below
}

const (
	notAsked = iota
	no
	yes
	maybe      // the result depends on the variables
	ifGiven    // one of the variables must be the leaf's Word
	ifOverlaps // a variable must overlap the leaf's substring
)

func (l *lexicon) matches(leaf *query.Leaf) *matches {
	l.mu.Lock()
	defer l.mu.Unlock()
	m := l.matched[leaf]
	if m == nil {
		if l.matched == nil || len(l.matched) == matchesMax {
			l.matched = map[*query.Leaf]*matches{}
		}
		m = &matches{leaf, leaf.Blurred(blur), make([]atomic.Uint32, l.texts.len())}
		l.matched[leaf] = m
	}
	return m
}

// template returns the verdict for the strings that have a template.
func (m *matches) template(number int, text []byte, buf *scratch) uint32 {
	matches := m.byTemplate[number].Load()
	if matches == notAsked {
		matches = m.ask(text, buf)
		m.byTemplate[number].Store(matches)
	}
	return matches
}

func (m *matches) ask(template []byte, buf *scratch) uint32 {
	leaf := m.leaf
	if bytes.IndexByte(template, hole) >= 0 {
		if leaf.Substring() != "" {
			return m.askSubstring(template, buf)
		}
		if m.blurred == nil || !m.blurred.Exact && !ascii(template) {
			return maybe
		}
		leaf, template = m.blurred.Leaf, bytes.ReplaceAll(template, []byte{hole}, []byte{placeholder})
	}
	switch {
	case !fulfils(leaf, quoted, template, buf):
		return no
	case leaf == m.leaf || m.blurred.Exact:
		return yes
	case m.blurred.Word != "":
		return ifGiven
	}
	return maybe
}

// templated is a list of strings that are encoded by templates. Their variables are decompressed on
// demand.
type templated struct {
	lexicon *lexicon
	of      []uint16     // for each string, its template's position in numbers, or asItIs
	numbers []int        // the lexicon's numbers of the templates that these strings use
	filter  packed       // the words of the verbatim strings; empty if they are unknown
	parts   []*variables // the first part holds the verbatim strings

	once   sync.Once
	order  []uint32 // the strings, sorted by template
	nth    []uint32 // for each string, its position among the strings with its template
	groups []group  // by position in numbers
}

// group locates the strings that have one template.
type group struct {
	texts, first int        // their number, and their start in order
	in           *variables // the part that holds their variables
	variable     int        // their first variable in that part
}

// variables is a compressed part with the variables of some templates.
type variables struct {
	packed
	first, end        int // the range of its templates, as positions in numbers
	n                 int // the number of variables; set by group
	inflated, divided sync.Once
	values
}

// templated decodes the output of appendTemplated.
func (r *reader) templated(l *lexicon, n int) texts {
	t := &templated{lexicon: l, numbers: make([]int, r.upTo(math.MaxUint16)+1), of: make([]uint16, n)}
	for i := range t.numbers[1:] {
		t.numbers[i+1] = t.numbers[i] + r.upTo(l.texts.len()-1-t.numbers[i])
	}
	places := r.packed()
	of, err := places.open()
	width := 1
	if len(t.numbers) > 1<<8 {
		width = 2
	}
	if r.Err() == nil && (err != nil || len(of) != n*width) {
		r.Failf("found %d bytes of template numbers for %d strings: %v", len(of), n, err)
	}
	for i := range t.of {
		if r.Err() != nil {
			break
		}
		place := int(of[i*width])
		if width > 1 {
			place |= int(of[i*width+1]) << 8
		}
		if place >= len(t.numbers) {
			r.Failf("template %d is out of range (%d templates)", place, len(t.numbers))
		}
		t.of[i] = uint16(place)
	}
	t.filter = r.packed()
	t.parts = []*variables{{end: 1, packed: r.packed()}}
	for place := 1; place < len(t.numbers) && r.Err() == nil; {
		v := &variables{first: place, end: place + r.upTo(len(t.numbers)-place), packed: r.packed()}
		if t.parts = append(t.parts, v); v.end == place {
			r.Failf("a group of variables belongs to no template")
		}
		place = v.end
	}
	return t
}

func (t *templated) len() int { return len(t.of) }

func (t *templated) bytes() int {
	n := 10 * len(t.of)
	for _, v := range t.parts {
		n += 2 * v.size
	}
	return n
}

// template returns a template by its position in numbers.
func (t *templated) template(place uint16) []byte { return t.lexicon.texts.at(t.numbers[place]) }

// group computes the position of each string's variables.
func (t *templated) group() {
	t.order, t.nth, t.groups = make([]uint32, len(t.of)), make([]uint32, len(t.of)), make([]group, len(t.numbers))
	for i, place := range t.of {
		t.nth[i] = uint32(t.groups[place].texts)
		t.groups[place].texts++
	}
	first := 0
	for _, v := range t.parts {
		for place := v.first; place < v.end; place++ {
			g := &t.groups[place]
			g.first, g.in, g.variable = first, v, v.n
			v.n += g.texts * bytes.Count(t.template(uint16(place)), []byte{hole})
			first += g.texts
		}
	}
	for i, place := range t.of {
		t.order[t.groups[place].first+int(t.nth[i])] = uint32(i)
	}
}

// all returns the variables, each followed by variableEnd. It returns nil if they are malformed
// despite a valid checksum.
func (v *variables) all() []byte {
	v.inflated.Do(func() {
		if data, err := v.open(); err == nil && bytes.Count(data, []byte{variableEnd}) == v.n && bytes.HasSuffix(data, []byte{variableEnd}) {
			v.values.data = data
		}
	})
	return v.values.data
}

// divide decompresses the variables, and finds the end of each.
func (v *variables) divide() {
	data := v.all()
	if data == nil {
		return
	}
	ends, n := make([]uint32, v.n), 0
	for at, c := range data { // all has checked the count. This form compiles to a loop without branches.
		ends[n] = uint32(at + 1)
		if c == variableEnd {
			n++
		}
	}
	v.ends = ends
}

// at returns a variable, or nil if the variables are damaged. divide must have run.
func (v *variables) at(i int) []byte {
	if i >= len(v.ends) {
		return nil
	}
	text := v.values.at(i)
	return text[:len(text)-1]
}

func (t *templated) text(i int, buf []byte) []byte {
	place := t.of[i]
	template := t.template(place)
	if bytes.IndexByte(template, hole) < 0 {
		return template
	}
	t.once.Do(t.group)
	g := &t.groups[place]
	g.in.divided.Do(g.in.divide)
	next := g.variable + int(t.nth[i])
	if place == asItIs {
		return g.in.at(next)
	}
	buf = buf[:0]
	for _, c := range template { // The text between holes is too short for IndexByte to pay off.
		if c != hole {
			buf = append(buf, c)
			continue
		}
		buf = append(buf, g.in.at(next)...)
		next += g.texts
	}
	return buf
}

// matchesWhole returns no if the filter shows that no verbatim string matches a leaf, and maybe
// otherwise.
func (t *templated) matchesWhole(leaf *query.Leaf) uint32 {
	alternatives := leaf.Words(true)
	if t.filter.size != filterBytes || alternatives == nil {
		return maybe
	}
	filter, err := t.filter.open()
	for _, words := range alternatives {
		if err != nil || !slices.ContainsFunc(words, func(hash uint32) bool {
			at, bit := filterBit(hash)
			return filter[at]&bit == 0
		}) {
			return maybe
		}
	}
	return no
}

// having adds to the bit set found the strings that have word among the variables in v.
func (t *templated) having(word string, v *variables, found []uint64) []uint64 {
	if found == nil {
		found = make([]uint64, (len(t.of)+63)/64)
	}
	data := v.all()
	first := strings.IndexAny(word, "0123456789") // search for digits, which have no case
	end := first + 1
	for end < len(word) && word[end] <= '9' {
		end++
	}
	digits := []byte(word[first:end])
	if end == len(word) {
		digits = append(digits, variableEnd)
	}
	place, variable := v.first, 0
	for from := 0; ; { // from is the start of a variable
		at := bytes.Index(data[from:], digits)
		if at < 0 {
			return found
		}
		begin := from + bytes.LastIndexByte(data[from:from+at], variableEnd) + 1
		end := from + at + bytes.IndexByte(data[from+at:], variableEnd)
		variable += bytes.Count(data[from:begin], []byte{variableEnd})
		if end-begin == len(word) && bytes.EqualFold(data[begin:end], []byte(word)) {
			for place+1 < v.end && variable >= t.groups[place+1].variable {
				place++
			}
			g := &t.groups[place]
			text := t.order[g.first+(variable-g.variable)%g.texts]
			found[text/64] |= 1 << (text % 64)
		}
		from, variable = end+1, variable+1
	}
}
