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
	verbatim    = 0    // the template of texts that share theirs with no other: one hole, for all of it

	maxTemplates          = 1 << 16 // of a field in a split
	maxTotalTemplateBytes = 2 << 20 // of these
	maxTemplateBytes      = 4 << 10 // of one
	minVariableGroupBytes = 8 << 10 // that are packed together: most questions need those of few templates
	filterBytes           = 4 << 10 // of the filter that says which words whole texts have
	minFilteredBytes      = 8 << 10 // bytes of these that have one
	maxRareTemplates      = 4096    // templates that are remembered though only one text had them
)

// templates collects those of a field.
type templates struct {
	texts values // by number
	known map[string]*template
	rare  int // how many of these only one text had
	block int // the block under way
}

type template struct {
	number      int      // 0: only one text had it
	words       []uint32 // hashes of those that stand in it
	hasNonASCII bool     // there are letters beyond ASCII, so a variable may be a part of a word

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
		if t.rare == maxRareTemplates {
			maps.DeleteFunc(t.known, func(_ string, known *template) bool { return known.number == 0 })
			t.rare = 0
		}
		found = &template{}
		t.known[string(text)] = found
		t.rare++
	case found.number == 0 && t.texts.len() < maxTemplates && len(t.texts.data) < maxTotalTemplateBytes:
		found.number = t.texts.len()
		found.hashWords(text)
		t.texts.add(text)
		t.rare--
	}
	if found.block != t.block {
		found.block, found.texts = t.block, found.texts[:0]
	}
	return found
}

// hashWords notes the words of a template.
func (t *template) hashWords(text []byte) {
	plain := line.Plain(text, nil)
	for start, end := line.NextWord(plain, 0); start < len(plain); start, end = line.NextWord(plain, end) {
		t.words = append(t.words, line.Hash(plain[start:end]))
		t.hasNonASCII = t.hasNonASCII || !isASCII(plain[start:end])
	}
}

// span is where a variable stands in the values of a column.
type span struct{ start, end int }

// nextVariable returns the place of the first one at or after at; start is len(text) when there is none. With escapes, text is as in JSON.
func nextVariable[T string | []byte](text T, pos int, escapes bool) (start, end int) {
	for pos < len(text) {
		if !inVariable[text[pos]] {
			if pos++; escapes && text[pos-1] == '\\' {
				pos++
			}
			continue
		}
		hasDigit := false
		for start = pos; pos < len(text) && inVariable[text[pos]]; pos++ {
			hasDigit = hasDigit || text[pos] <= '9'
		}
		if hasDigit {
			return start, pos
		}
	}
	return len(text), len(text)
}

// extractTemplate returns the template of a text, which begins at start in its column; nil: it has none. The variables go to e.spans.
func (e *encoder) extractTemplate(text []byte, offset int) []byte {
	if len(text) > maxTemplateBytes || hasUnicodeEscape(text) {
		return nil
	}
	e.template = e.template[:0]
	for from := 0; ; {
		start, end := nextVariable(text, from, true)
		e.template = append(e.template, text[from:start]...)
		if start == len(text) {
			return e.template
		}
		e.template = append(e.template, hole)
		e.spans = append(e.spans, span{offset + start, offset + end})
		from = end
	}
}

// hasUnicodeEscape says whether a JSON string has a \u: any character, such as the one that begins a colour.
func hasUnicodeEscape(text []byte) bool {
	for {
		i := bytes.IndexByte(text, '\\')
		if i < 0 || text[i+1] == 'u' {
			return i >= 0
		}
		text = text[i+2:]
	}
}

// maskVariables replaces every variable by the placeholder.
func maskVariables(text string) string {
	var b strings.Builder
	for from := 0; ; {
		start, end := nextVariable(text, from, false)
		b.WriteString(text[from:start])
		if start == len(text) {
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

func isASCII(text []byte) bool {
	return !slices.ContainsFunc(text, func(c byte) bool { return c >= 0x80 })
}

// appendTemplated writes texts by their templates: how many these are, their numbers, which of them each text has, whole texts, and the variables.
// c is the column of which the texts are the cells, whose words the index is to know; nil: it is not.
func (e *encoder) appendTemplated(dst []byte, t *templates, v *values, c *column) []byte {
	used, verbatims, firstSpans := e.assignTemplates(t, v)
	dst = binary.AppendUvarint(append(dst, asTemplates), uint64(len(used)))
	slots := make([]int, v.len()) // by text, its place in used, from 1 on
	last := 0
	for i, t := range used {
		dst = binary.AppendUvarint(dst, uint64(t.number-last))
		last = t.number
		for _, text := range t.texts {
			slots[text] = i + 1
		}
	}
	out := e.variables[:0]
	for _, slot := range slots {
		out = append(out, byte(slot))
		if len(used) >= 1<<8 { // or else one byte tells them apart, and verbatim
			out = append(out, byte(slot>>8))
		}
	}
	dst = e.appendPacked(dst, out)

	out = out[:0]
	e.words.filter = make([]byte, filterBytes)
	for _, i := range verbatims {
		out = append(append(out, v.at(i)...), variableEnd)
		if c != nil {
			e.words.addText(line.Plain(v.at(i), nil), c.granule(i))
		}
	}
	filter := e.words.filter
	e.words.filter = nil
	if c == nil || len(out) < minFilteredBytes {
		filter = nil
	}
	dst = e.appendPacked(e.appendPacked(dst, filter), out)

	out = out[:0]
	first := 0
	for i, t := range used {
		if c != nil {
			e.indexTemplate(t, v, c)
		}
		out = e.appendVariables(out, t, v, firstSpans, c)
		if len(out) >= minVariableGroupBytes || i == len(used)-1 {
			dst = e.appendPacked(binary.AppendUvarint(dst, uint64(i+1-first)), out)
			out, first = out[:0], i+1
		}
	}
	e.variables = out
	return dst
}

// assignTemplates returns the templates that texts have, by number, the texts that are kept whole, and by text the place of its first variable in e.spans.
func (e *encoder) assignTemplates(t *templates, v *values) (used []*template, verbatims, firstSpans []int) {
	t.block++
	e.spans, firstSpans = e.spans[:0], make([]int, v.len()+1)
	for i := range v.ends {
		text, first := v.at(i), len(e.spans)
		firstSpans[i] = first
		templateText := e.extractTemplate(text, int(v.ends[i])-len(text))
		if templateText == nil {
			verbatims = append(verbatims, i)
			continue
		}
		found := t.get(templateText)
		if found.texts = append(found.texts, i); len(found.texts) == 1 {
			used = append(used, found)
		}
	}
	firstSpans[v.len()] = len(e.spans)
	used = slices.DeleteFunc(used, func(t *template) bool {
		if t.number == 0 {
			verbatims = append(verbatims, t.texts...)
		}
		return t.number == 0
	})
	slices.SortFunc(used, func(a, b *template) int { return cmp.Compare(a.number, b.number) })
	slices.Sort(verbatims)
	return used, verbatims, firstSpans
}

// indexTemplate tells the index the words that a template gives to its texts.
func (e *encoder) indexTemplate(t *template, v *values, c *column) {
	granules := uint8(0)
	for _, i := range t.texts {
		granules |= c.granule(i)
		if t.hasNonASCII {
			e.words.addText(line.Plain(v.at(i), nil), c.granule(i))
		}
	}
	for _, hash := range t.words {
		e.words.add(hash, granules)
	}
}

// appendVariables appends those of a template's texts, hole by hole, and tells the index of them; c is nil if that is not to know.
func (e *encoder) appendVariables(dst []byte, t *template, v *values, firstSpans []int, c *column) []byte {
	first := t.texts[0]
	for hole := range firstSpans[first+1] - firstSpans[first] {
		var last []byte
		indexed := uint8(0) // granules for which the index knows the last one
		for _, i := range t.texts {
			span := e.spans[firstSpans[i]+hole]
			variable := v.data[span.start:span.end]
			dst = append(append(dst, variable...), variableEnd)
			if c == nil {
				continue
			}
			if !bytes.Equal(variable, last) {
				last, indexed = variable, 0
			}
			if granule := c.granule(i); indexed&granule == 0 {
				indexed |= granule
				e.words.add(line.Hash(variable), granule)
			}
		}
	}
	return dst
}

// granule returns the granule that a cell is in, as a bit.
func (c *column) granule(cell int) uint8 { return 1 << (c.row(cell) / GranuleRows) }
