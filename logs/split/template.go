package split

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"strings"

	"dongne/logs/line"
)

// Texts that a program writes differ in few places: in numbers, addresses, ids. Such a text is kept as its template, which has a hole for each word with
// a digit in it, and those words, its variables. The variables of one hole stand together, since they are alike. This is how CLP keeps logs (Rodrigues,
// Luo and Yuan, "CLP: Efficient and Scalable Search on Compressed Text Logs", OSDI 2021). All blocks of a split share the templates of a field.
const (
	hole        = 0    // stands in a template for a variable
	placeholder = '0'  // replaces a variable in a blurred text; it is also a legal variable: see query.Blurred
	variableEnd = '\n' // stands behind each variable
	asItIs      = 0    // the template of texts that share theirs with no other: one hole, for all of it

	templatesMax      = 1 << 16 // of a field in a split
	templatesBytesMax = 2 << 20 // of these
	templateBytesMax  = 4 << 10 // of one
	variablesMin      = 8 << 10 // that are packed together: most questions need those of few templates
	filterBytes       = 4 << 10 // of the filter that says which words whole texts have
	filterFrom        = 8 << 10 // bytes of these that have one
	rareMax           = 4096    // templates that are remembered though only one text had them
)

// templates collects those of a field.
type templates struct {
	texts values // by number
	known map[string]*template
	rare  int // how many of these only one text had
	block int // the block under way
}

type template struct {
	number int      // 0: only one text had it
	words  []uint32 // hashes of those that stand in it
	mixed  bool     // there are letters beyond ASCII, so a variable may be a part of a word

	block int   // in which it was met last,
	texts []int // and the texts there that have it
}

func newTemplates() *templates {
	t := &templates{known: map[string]*template{}}
	t.texts.add([]byte{hole})
	return t
}

// get returns a template for another text that has it.
func (t *templates) get(text []byte) *template {
	found := t.known[string(text)]
	switch {
	case found == nil:
		if t.rare == rareMax {
			maps.DeleteFunc(t.known, func(_ string, known *template) bool { return known.number == 0 })
			t.rare = 0
		}
		found = &template{}
		t.known[string(text)] = found
		t.rare++
	case found.number == 0 && t.texts.len() < templatesMax && len(t.texts.data) < templatesBytesMax:
		found.number = t.texts.len()
		found.read(text)
		t.texts.add(text)
		t.rare--
	}
	if found.block != t.block {
		found.block, found.texts = t.block, found.texts[:0]
	}
	return found
}

// read notes the words of a template.
func (t *template) read(text []byte) {
	plain := line.Plain(text, nil)
	for start, end := line.NextWord(plain, 0); start < len(plain); start, end = line.NextWord(plain, end) {
		t.words = append(t.words, line.Hash(plain[start:end]))
		t.mixed = t.mixed || !ascii(plain[start:end])
	}
}

// span is where a variable stands in the values of a column.
type span struct{ start, end int }

// nextVariable returns the place of the first one at or after at; start is len(text) when there is none. With escapes, text is as in JSON.
func nextVariable[T string | []byte](text T, at int, escapes bool) (start, end int) {
	for at < len(text) {
		if !inVariable[text[at]] {
			if at++; escapes && text[at-1] == '\\' {
				at++
			}
			continue
		}
		digits := false
		for start = at; at < len(text) && inVariable[text[at]]; at++ {
			digits = digits || text[at] <= '9'
		}
		if digits {
			return start, at
		}
	}
	return len(text), len(text)
}

// cut returns the template of a text, which begins at start in its column; nil: it has none. The variables go to e.spans.
func (e *encoder) cut(text []byte, start int) []byte {
	if len(text) > templateBytesMax || hasCodepoint(text) {
		return nil
	}
	e.cutText = e.cutText[:0]
	for from := 0; ; {
		at, end := nextVariable(text, from, true)
		e.cutText = append(e.cutText, text[from:at]...)
		if at == len(text) {
			return e.cutText
		}
		e.cutText = append(e.cutText, hole)
		e.spans = append(e.spans, span{start + at, start + end})
		from = end
	}
}

// hasCodepoint says whether a JSON string has a \u: any character, such as the one that begins a colour.
func hasCodepoint(text []byte) bool {
	for {
		at := bytes.IndexByte(text, '\\')
		if at < 0 || text[at+1] == 'u' {
			return at >= 0
		}
		text = text[at+2:]
	}
}

// blur replaces every variable by the placeholder.
func blur(text string) string {
	var b strings.Builder
	for from := 0; ; {
		at, end := nextVariable(text, from, false)
		b.WriteString(text[from:at])
		if at == len(text) {
			return b.String()
		}
		b.WriteByte(placeholder)
		from = end
	}
}

// inVariable are the characters of ASCII that belong to words.
var inVariable = func() (table [256]bool) {
	for c := range table {
		table[c] = c == '_' || '0' <= c && c <= '9' || 'a' <= c|0x20 && c|0x20 <= 'z'
	}
	return table
}()

func ascii(text []byte) bool {
	return !slices.ContainsFunc(text, func(c byte) bool { return c >= 0x80 })
}

// appendTemplated writes texts by their templates: how many these are, their numbers, which of them each text has, whole texts, and the variables.
// c is the column of which the texts are the cells, whose words the index is to know; nil: it is not.
func (e *encoder) appendTemplated(dst []byte, t *templates, v *values, c *column) []byte {
	used, whole, spans := e.templatesOf(t, v)
	dst = binary.AppendUvarint(append(dst, asTemplates), uint64(len(used)))
	of := make([]int, v.len()) // by text, its place in used, from 1 on
	last := 0
	for i, t := range used {
		dst = binary.AppendUvarint(dst, uint64(t.number-last))
		last = t.number
		for _, text := range t.texts {
			of[text] = i + 1
		}
	}
	out := e.variables[:0]
	for _, place := range of {
		out = append(out, byte(place))
		if len(used) >= 1<<8 { // or else one byte tells them apart, and asItIs
			out = append(out, byte(place>>8))
		}
	}
	dst = e.appendPacked(dst, out)

	out = out[:0]
	e.words.noted = make([]byte, filterBytes)
	for _, i := range whole {
		out = append(append(out, v.at(i)...), variableEnd)
		if c != nil {
			e.words.addText(line.Plain(v.at(i), nil), c.granule(i))
		}
	}
	filter := e.words.noted
	e.words.noted = nil
	if c == nil || len(out) < filterFrom {
		filter = nil
	}
	dst = e.appendPacked(e.appendPacked(dst, filter), out)

	out = out[:0]
	first := 0
	for i, t := range used {
		if c != nil {
			e.addTemplate(t, v, c)
		}
		out = e.appendVariables(out, t, v, spans, c)
		if len(out) >= variablesMin || i == len(used)-1 {
			dst = e.appendPacked(binary.AppendUvarint(dst, uint64(i+1-first)), out)
			out, first = out[:0], i+1
		}
	}
	e.variables = out
	return dst
}

// templatesOf returns the templates that texts have, by number, the texts that are kept whole, and by text the place of its first variable in e.spans.
func (e *encoder) templatesOf(t *templates, v *values) (used []*template, whole, spans []int) {
	t.block++
	e.spans, spans = e.spans[:0], make([]int, v.len()+1)
	for i := range v.ends {
		text, first := v.at(i), len(e.spans)
		spans[i] = first
		cut := e.cut(text, int(v.ends[i])-len(text))
		if cut == nil {
			whole = append(whole, i)
			continue
		}
		found := t.get(cut)
		if found.texts = append(found.texts, i); len(found.texts) == 1 {
			used = append(used, found)
		}
	}
	spans[v.len()] = len(e.spans)
	used = slices.DeleteFunc(used, func(t *template) bool {
		if t.number == 0 {
			whole = append(whole, t.texts...)
		}
		return t.number == 0
	})
	slices.SortFunc(used, func(a, b *template) int { return cmp.Compare(a.number, b.number) })
	slices.Sort(whole)
	return used, whole, spans
}

// addTemplate tells the index the words that a template gives to its texts.
func (e *encoder) addTemplate(t *template, v *values, c *column) {
	granules := uint8(0)
	for _, i := range t.texts {
		granules |= c.granule(i)
		if t.mixed {
			e.words.addText(line.Plain(v.at(i), nil), c.granule(i))
		}
	}
	for _, hash := range t.words {
		e.words.add(hash, granules)
	}
}

// appendVariables appends those of a template's texts, hole by hole, and tells the index of them; c is nil if that is not to know.
func (e *encoder) appendVariables(dst []byte, t *template, v *values, spans []int, c *column) []byte {
	first := t.texts[0]
	for hole := range spans[first+1] - spans[first] {
		var last []byte
		noted := uint8(0) // granules for which the index knows the last one
		for _, i := range t.texts {
			at := e.spans[spans[i]+hole]
			variable := v.data[at.start:at.end]
			dst = append(append(dst, variable...), variableEnd)
			if c == nil {
				continue
			}
			if !bytes.Equal(variable, last) {
				last, noted = variable, 0
			}
			if granule := c.granule(i); noted&granule == 0 {
				noted |= granule
				e.words.add(line.Hash(variable), granule)
			}
		}
	}
	return dst
}

// granule returns the granule that a cell is in, as a bit.
func (c *column) granule(cell int) uint8 { return 1 << (c.row(cell) / GranuleRows) }
