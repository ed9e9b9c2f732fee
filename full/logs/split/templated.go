package split

import (
	"bytes"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"dongne/full/logs/query"
)

// lexicon holds the templates that all blocks of a split share for a field. In a version 1 split,
// it holds a word list and its Huffman code instead.
type lexicon struct {
	texts values
	code  *huffmanCode // nil for templates

	mu             sync.Mutex
	verdictsByLeaf map[*query.Leaf]*templateVerdicts // guarded by mu
}

func (r *reader) lexicon() *lexicon {
	n := r.upTo(maxTemplates)
	r.Byte() // skip the encoding byte, which is always asText
	return &lexicon{texts: *r.texts(n)}
}

// maxCachedLeaves is the number of leaves for which a lexicon remembers its verdicts.
const maxCachedLeaves = 16

// templateVerdicts holds the verdicts of a leaf on the templates of a lexicon.
type templateVerdicts struct {
	leaf       *query.Leaf
	matcher    *query.TemplateMatcher
	byTemplate []atomic.Uint32 // a verdict for each template; see the constants below
}

const (
	// A verdict states whether the strings of a template match a leaf.
	notEvaluated = iota
	verdictNo
	verdictYes
	verdictMaybe  // the result depends on the variables
	ifWordPresent // a string can match only if one of its variables is TemplateMatcher.Word
	ifOverlaps    // a string can match only if the leaf's substring overlaps a variable
)

// verdictsFor returns the cached verdicts of a leaf, which are filled in on demand.
func (l *lexicon) verdictsFor(leaf *query.Leaf) *templateVerdicts {
	l.mu.Lock()
	defer l.mu.Unlock()
	m := l.verdictsByLeaf[leaf]
	if m == nil {
		if l.verdictsByLeaf == nil || len(l.verdictsByLeaf) == maxCachedLeaves {
			l.verdictsByLeaf = map[*query.Leaf]*templateVerdicts{}
		}
		m = &templateVerdicts{
			leaf:       leaf,
			matcher:    leaf.TemplateMatcher(maskVariables),
			byTemplate: make([]atomic.Uint32, l.texts.len()),
		}
		l.verdictsByLeaf[leaf] = m
	}
	return m
}

// verdict computes the verdict for the strings with a template, given by its slot. It caches the
// result in m, unless the strings are stored verbatim, because that verdict differs between blocks.
func (t *templated) verdict(slot uint16, m *templateVerdicts, buf *scratch) uint8 {
	if slot == verbatim {
		return t.verbatimVerdict(m.leaf)
	}
	verdict := m.evaluate(t.template(slot), buf)
	m.byTemplate[t.templateNumbers[slot]].Store(uint32(verdict))
	return verdict
}

// evaluate computes the leaf's verdict for the strings that use the given template.
func (m *templateVerdicts) evaluate(template []byte, buf *scratch) uint8 {
	leaf := m.leaf
	if bytes.IndexByte(template, hole) >= 0 {
		if leaf.Substring() != "" {
			return m.evaluateSubstring(template, buf)
		}
		if m.matcher == nil || !m.matcher.Exact && !isASCII(template) {
			return verdictMaybe
		}
		leaf = m.matcher.Leaf
		template = append(buf.text[:0], template...)
		for i, c := range template {
			if c == hole {
				template[i] = placeholder
			}
		}
	}
	switch {
	case !valueMatches(leaf, quoted, template, buf):
		return verdictNo
	case leaf == m.leaf || m.matcher.Exact:
		return verdictYes
	case m.matcher.Word != "":
		return ifWordPresent
	}
	return verdictMaybe
}

// templated is a list of strings that are encoded by templates. Their variables are decompressed on
// demand. Invariant: hole h of string i, whose template has the group g, is filled by variable
// g.firstVariable + h*g.count + nth[i] of g.variables. For example, with _ for a hole:
//
//	i  string             template         slots[i]  nth[i]
//	0  u7 paid 300        _ paid _         1         0
//	1  retry in 5s        retry in _       2         0
//	2  u9 paid 450        _ paid _         1         1
//	3  retry in 10s       retry in _       2         1
//
// The variables are stored as u7 u9 300 450 5s 10s, and byTemplate is 0 2 1 3. Both groups have a
// count of 2, and their first variables are 0 and 4. Hole 1 of string 2 is therefore variable
// 0 + 1*2 + 1, which is 450.
type templated struct {
	lexicon         *lexicon
	slots           []uint16     // for each string, its template's index in templateNumbers
	templateNumbers []int        // the lexicon's number for each template in use
	filter          packed       // a filter of the words in the verbatim strings; may be empty
	parts           []*variables // the first part holds the verbatim strings

	// onGrow receives the size of the data that is decoded on demand. Most queries decode few of
	// the parts, so a cache that reserved space for all of them would stay partly empty.
	onGrow func(bytes int)

	// locateVariables fills in these fields on first use.
	once       sync.Once
	byTemplate []uint32 // the indexes of the strings, sorted by template
	nth        []uint32 // for each string, its position among the strings with its template
	groups     []group  // one for each entry of templateNumbers
}

// group locates the strings that use one template.
type group struct {
	count, first  int        // how many strings there are, and where they start in byTemplate
	variables     *variables // the part that holds their variables
	firstVariable int        // the index of their first variable in that part
}

// variables is a compressed part with the variables of some templates.
type variables struct {
	packed
	first, end                int // its templates are templateNumbers[first:end]
	n                         int // the number of variables; set by locateVariables
	inflateOnce, findEndsOnce sync.Once
	owner                     *templated // set by locateVariables
	inflated                  []byte

	// Variables are so short that 32-bit offsets would double their size. The end of each is
	// therefore relative to the page of inflated that contains it.
	ends     []uint16
	pageEnds []int // for each page, the number of variables that end in it or before it
}

const variablePageBytes = 1 << 16 // see variables.ends

// templated decodes the output of appendTemplated.
func (r *reader) templated(l *lexicon, n int) texts {
	t := &templated{
		lexicon:         l,
		templateNumbers: make([]int, r.upTo(math.MaxUint16)+1),
		slots:           make([]uint16, n),
		onGrow:          func(int) {},
	}
	for i := range t.templateNumbers[1:] {
		t.templateNumbers[i+1] = t.templateNumbers[i] + r.upTo(l.texts.len()-1-t.templateNumbers[i])
	}
	packedSlots := r.packed()
	slotBytes, err := packedSlots.open()
	width := 1
	if len(t.templateNumbers) > 1<<8 {
		width = 2
	}
	if r.Err() == nil && (err != nil || len(slotBytes) != n*width) {
		r.Failf("found %d bytes of template numbers for %d strings: %v", len(slotBytes), n, err)
	}
	for i := range t.slots {
		if r.Err() != nil {
			break
		}
		slot := int(slotBytes[i*width])
		if width > 1 {
			slot |= int(slotBytes[i*width+1]) << 8
		}
		if slot >= len(t.templateNumbers) {
			r.Failf("template %d is out of range (%d templates)", slot, len(t.templateNumbers))
		}
		t.slots[i] = uint16(slot)
	}
	t.filter = r.packed()
	t.parts = []*variables{{end: 1, packed: r.packed()}}
	for slot := 1; slot < len(t.templateNumbers) && r.Err() == nil; {
		v := &variables{first: slot, end: slot + r.upTo(len(t.templateNumbers)-slot), packed: r.packed()}
		t.parts = append(t.parts, v)
		if v.end == slot {
			r.Failf("a group of variables belongs to no template")
		}
		slot = v.end
	}
	return t
}

func (t *templated) len() int { return len(t.slots) }

func (t *templated) bytes() int {
	n := 10*len(t.slots) + 40*len(t.templateNumbers) // includes the tables of locateVariables
	for _, v := range t.parts {
		n += len(v.inflated) + 2*len(v.ends)
	}
	return n
}

// template returns a template by its index in templateNumbers.
func (t *templated) template(slot uint16) []byte { return t.lexicon.texts.at(t.templateNumbers[slot]) }

// locateVariables computes the position of each string's variables.
func (t *templated) locateVariables() {
	t.byTemplate = make([]uint32, len(t.slots))
	t.nth = make([]uint32, len(t.slots))
	t.groups = make([]group, len(t.templateNumbers))
	for i, slot := range t.slots {
		t.nth[i] = uint32(t.groups[slot].count)
		t.groups[slot].count++
	}
	first := 0
	for _, v := range t.parts {
		v.owner = t
		for slot := v.first; slot < v.end; slot++ {
			g := &t.groups[slot]
			g.first = first
			g.variables = v
			g.firstVariable = v.n
			v.n += g.count * bytes.Count(t.template(uint16(slot)), []byte{hole})
			first += g.count
		}
	}
	for i, slot := range t.slots {
		t.byTemplate[t.groups[slot].first+int(t.nth[i])] = uint32(i)
	}
}

// all returns the variables, each followed by variableEnd. It returns nil if they are malformed
// despite a valid checksum.
func (v *variables) all() []byte {
	v.inflateOnce.Do(func() {
		data, err := v.open()
		if err == nil && bytes.Count(data, []byte{variableEnd}) == v.n &&
			bytes.HasSuffix(data, []byte{variableEnd}) {
			v.inflated = data
			v.owner.onGrow(len(data))
		}
	})
	return v.inflated
}

// findEnds decompresses the variables, and finds the end of each.
func (v *variables) findEnds() {
	data := v.all()
	if data == nil {
		return
	}
	ends, n := make([]uint16, v.n), 0
	for start := 0; start < len(data); start += variablePageBytes {
		// v.all has checked the number of variables, so n stays in range. Written this way, the
		// loop compiles without branches.
		for i, c := range data[start:min(start+variablePageBytes, len(data))] {
			ends[n] = uint16(i)
			if c == variableEnd {
				n++
			}
		}
		v.pageEnds = append(v.pageEnds, n)
	}
	v.ends = ends
	v.owner.onGrow(2 * len(ends))
}

// endOf returns the offset of the variableEnd after variable i.
func (v *variables) endOf(i int) int {
	page := 0
	for v.pageEnds[page] <= i {
		page++
	}
	return page*variablePageBytes + int(v.ends[i])
}

// at returns a variable, or nil if the variables are damaged. findEnds must have run.
func (v *variables) at(i int) []byte {
	if i >= len(v.ends) {
		return nil
	}
	start := 0
	if i > 0 {
		start = v.endOf(i-1) + 1
	}
	return slices.Clip(v.inflated[start:v.endOf(i)])
}

// text reconstructs string i by filling the holes of its template.
func (t *templated) text(i int, buf []byte) []byte {
	slot := t.slots[i]
	template := t.template(slot)
	if bytes.IndexByte(template, hole) < 0 {
		return template
	}
	t.once.Do(t.locateVariables)
	g := &t.groups[slot]
	g.variables.findEndsOnce.Do(g.variables.findEnds)
	next := g.firstVariable + int(t.nth[i])
	if slot == verbatim {
		return g.variables.at(next)
	}
	buf = buf[:0]
	for _, c := range template { // a plain loop, because IndexByte is slower for such short text
		if c != hole {
			buf = append(buf, c)
			continue
		}
		buf = append(buf, g.variables.at(next)...)
		next += g.count
	}
	return buf
}

// verbatimVerdict returns verdictNo if the filter shows that no verbatim string matches a leaf.
// Otherwise it returns verdictMaybe.
func (t *templated) verbatimVerdict(leaf *query.Leaf) uint8 {
	alternatives := leaf.Words(true) // the filter also has word prefixes
	if t.filter.size != filterBytes || alternatives == nil {
		return verdictMaybe
	}
	filter, err := t.filter.open()
	isAbsent := func(hash uint32) bool {
		i, bit := filterBit(hash)
		return filter[i]&bit == 0
	}
	for _, words := range alternatives {
		if err != nil || !slices.ContainsFunc(words, isAbsent) {
			return verdictMaybe
		}
	}
	return verdictNo
}

// markStringsWithWord searches v for variables that equal the given word, and marks their strings
// in a bit set. It returns that set, and allocates it first if the argument is nil.
func (t *templated) markStringsWithWord(word string, v *variables, found []uint64) []uint64 {
	if found == nil {
		found = make([]uint64, (len(t.slots)+63)/64)
	}
	data := v.all()
	// The comparison ignores case, so bytes.Index cannot search for the entire word. Search for the
	// word's first run of digits instead.
	first := strings.IndexAny(word, "0123456789")
	end := first + 1
	for end < len(word) && word[end] <= '9' {
		end++
	}
	digits := []byte(word[first:end])
	if end == len(word) {
		digits = append(digits, variableEnd)
	}
	slot, variable := v.first, 0
	for searchStart := 0; ; {
		match := bytes.Index(data[searchStart:], digits)
		if match < 0 {
			return found
		}
		start := searchStart + bytes.LastIndexByte(data[searchStart:searchStart+match], variableEnd) + 1
		end := searchStart + match + bytes.IndexByte(data[searchStart+match:], variableEnd)
		variable += bytes.Count(data[searchStart:start], []byte{variableEnd})
		if end-start == len(word) && bytes.EqualFold(data[start:end], []byte(word)) {
			// Find the template that the variable belongs to, and from that its string.
			for slot+1 < v.end && variable >= t.groups[slot+1].firstVariable {
				slot++
			}
			g := &t.groups[slot]
			stringIndex := t.byTemplate[g.first+(variable-g.firstVariable)%g.count]
			found[stringIndex/64] |= 1 << (stringIndex % 64)
		}
		searchStart, variable = end+1, variable+1
	}
}
