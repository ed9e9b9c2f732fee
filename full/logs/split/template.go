package split

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"strings"

	"dongne/full/logs/line"
)

// Messages from one program differ in only a few places, such as numbers, addresses and IDs. Each
// message is stored as a template and its variables. The variables are the words that contain a
// digit, and the template has a hole in place of each. The variables of one hole are stored
// together, because they are similar. All blocks of a split share a field's templates. CLP uses the
// same technique (Rodrigues, Luo and Yuan, "CLP: Efficient and Scalable Search on Compressed Text
// Logs", OSDI 2021).
const (
	hole = 0 // marks a variable in a template
	// placeholder fills each hole when a template is matched against a query. It is a digit, so it
	// is itself a valid variable (see query.TemplateMatcher).
	placeholder = '0'
	variableEnd = '\n' // terminates each stored variable
	verbatim    = 0    // the template number of strings that are stored as they are

	maxTemplates          = 1 << 16 // per field and split
	maxTotalTemplateBytes = 2 << 20 // per field and split
	maxTemplateBytes      = 4 << 10 // longer strings are stored verbatim
	minVariableGroupBytes = 8 << 10 // small, so that a query decompresses few unneeded variables
	filterBytes           = 4 << 10 // the size of the filter of the words in verbatim strings
	minFilteredBytes      = 8 << 10 // verbatim strings of this total size get a filter
	maxRareTemplates      = 4096    // remembered templates that have occurred only once
)

// templates collects the templates of one field.
type templates struct {
	texts values // the text of each template, by number
	known map[string]*template
	rare  int // the number of known templates that have occurred only once
	block int // the number of the block that is being encoded
}

type template struct {
	number      int      // 0 until the template occurs a second time
	words       []uint32 // the hashes of its constant words
	hasNonASCII bool     // if true, an indexed word may span a variable and non-ASCII text

	block         int   // the last block in which the template occurred
	stringIndexes []int // the indexes of that block's strings that use the template
}

func newTemplates() *templates {
	t := &templates{known: map[string]*template{}}
	t.texts.add([]byte{hole})
	return t
}

// get records an occurrence of a template and returns it. A template gets a number at its second
// occurrence, unless the limits are reached.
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
		found.block, found.stringIndexes = t.block, found.stringIndexes[:0]
	}
	return found
}

// hashWords records the hashes of a template's constant words.
func (t *template) hashWords(text []byte) {
	plain := line.Unescape(text, nil)
	for start, end := line.NextWord(plain, 0); start < len(plain); start, end = line.NextWord(plain, end) {
		t.words = append(t.words, line.Hash(plain[start:end]))
		t.hasNonASCII = t.hasNonASCII || !isASCII(plain[start:end])
	}
}

// span is the byte range of a variable in a column's values.
type span struct{ start, end int }

// nextVariable returns the byte range of the first variable at or after pos. start is len(text) if
// there is none. If escapes is set, text may contain JSON escapes, which are skipped.
func nextVariable[T string | []byte](text T, pos int, escapes bool) (start, end int) {
	for i := pos; i < len(text); i++ {
		switch c := text[i]; {
		case c-'0' < 10:
			start, end = i, i+1
			for start > pos && inVariable[text[start-1]] {
				start--
			}
			for end < len(text) && inVariable[text[end]] {
				end++
			}
			return start, end
		case c == '\\' && escapes:
			i++
			pos = i + 1
		}
	}
	return len(text), len(text)
}

// extractTemplate returns the template of a string, or nil if it must be stored verbatim. It
// appends the ranges of the variables to e.spans. offset is the string's position in its column.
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

// hasUnicodeEscape reports whether a JSON string has a \u escape. Such an escape can stand for any
// character, including the start of a color code.
func hasUnicodeEscape(text []byte) bool {
	for {
		i := bytes.IndexByte(text, '\\')
		if i < 0 || text[i+1] == 'u' {
			return i >= 0
		}
		text = text[i+2:]
	}
}

// maskVariables replaces every variable with the placeholder.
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

// inVariable is true for the bytes that a variable can contain: ASCII letters, digits and _.
var inVariable = func() (table [256]bool) {
	for c := range table {
		table[c] = c == '_' || '0' <= c && c <= '9' || 'a' <= c|0x20 && c|0x20 <= 'z'
	}
	return table
}()

func isASCII(text []byte) bool {
	return !slices.ContainsFunc(text, func(c byte) bool { return c >= 0x80 })
}

// appendTemplated appends strings in the template encoding that the package comment describes. If c
// is not nil, the strings are the cells of that column, and their words are added to the index.
func (e *encoder) appendTemplated(dst []byte, t *templates, v *values, c *column) []byte {
	used, verbatims, firstSpans := e.assignTemplates(t, v)
	dst = binary.AppendUvarint(append(dst, asTemplates), uint64(len(used)))
	// For each string, slots has the position of the string's template among the used templates,
	// counting from 1. It has 0 for a string that is stored verbatim.
	slots := make([]int, v.len())
	last := 0
	for i, t := range used {
		dst = binary.AppendUvarint(dst, uint64(t.number-last))
		last = t.number
		for _, stringIndex := range t.stringIndexes {
			slots[stringIndex] = i + 1
		}
	}
	out := e.variables[:0]
	for _, slot := range slots {
		out = append(out, byte(slot))
		if len(used) >= 1<<8 { // one byte is enough only for up to 255 templates
			out = append(out, byte(slot>>8))
		}
	}
	dst = e.appendPacked(dst, out)

	// Append the filter of the verbatim strings' words, and then these strings.
	out = out[:0]
	e.words.filter = make([]byte, filterBytes)
	for _, i := range verbatims {
		out = append(append(out, v.at(i)...), variableEnd)
		if c != nil {
			e.words.addText(line.Unescape(v.at(i), nil), c.granule(i))
		}
	}
	filter := e.words.filter
	e.words.filter = nil
	if c == nil || len(out) < minFilteredBytes {
		filter = nil
	}
	dst = e.appendPacked(e.appendPacked(dst, filter), out)

	// Append the variables, in groups of templates.
	out = out[:0]
	firstInGroup := 0
	for i, t := range used {
		if c != nil {
			e.indexTemplate(t, v, c)
		}
		out = e.appendVariables(out, t, v, firstSpans, c)
		if len(out) >= minVariableGroupBytes || i == len(used)-1 {
			dst = e.appendPacked(binary.AppendUvarint(dst, uint64(i+1-firstInGroup)), out)
			out, firstInGroup = out[:0], i+1
		}
	}
	e.variables = out
	return dst
}

// assignTemplates finds the template of each string in v, and returns three lists:
//   - used has the templates in use, sorted by number.
//   - verbatims has the indexes of the strings to store verbatim.
//   - firstSpans has, for each string, the position of its first variable in e.spans.
func (e *encoder) assignTemplates(t *templates, v *values) (used []*template, verbatims, firstSpans []int) {
	t.block++
	e.spans = e.spans[:0]
	firstSpans = make([]int, v.len()+1)
	for i := range v.ends {
		text, first := v.at(i), len(e.spans)
		firstSpans[i] = first
		templateText := e.extractTemplate(text, int(v.ends[i])-len(text))
		if templateText == nil {
			verbatims = append(verbatims, i)
			continue
		}
		found := t.get(templateText)
		found.stringIndexes = append(found.stringIndexes, i)
		if len(found.stringIndexes) == 1 {
			used = append(used, found)
		}
	}
	firstSpans[v.len()] = len(e.spans)
	used = slices.DeleteFunc(used, func(t *template) bool {
		if t.number == 0 {
			verbatims = append(verbatims, t.stringIndexes...)
		}
		return t.number == 0
	})
	slices.SortFunc(used, func(a, b *template) int { return cmp.Compare(a.number, b.number) })
	slices.Sort(verbatims)
	return used, verbatims, firstSpans
}

// indexTemplate adds a template's constant words to the index, for the granules of its strings.
func (e *encoder) indexTemplate(t *template, v *values, c *column) {
	granules := uint8(0)
	for _, i := range t.stringIndexes {
		granules |= c.granule(i)
		if t.hasNonASCII {
			e.words.addText(line.Unescape(v.at(i), nil), c.granule(i))
		}
	}
	for _, hash := range t.words {
		e.words.add(hash, granules)
	}
}

// appendVariables appends the variables of a template's strings. It appends the first variable of
// every string, then the second variable of every string, and so on. If c is not nil, it also adds
// the variables to the index.
func (e *encoder) appendVariables(dst []byte, t *template, v *values, firstSpans []int, c *column) []byte {
	first := t.stringIndexes[0]
	for hole := range firstSpans[first+1] - firstSpans[first] {
		var previous []byte
		indexed := uint8(0) // the granules for which the previous variable is already indexed
		for _, i := range t.stringIndexes {
			span := e.spans[firstSpans[i]+hole]
			variable := v.data[span.start:span.end]
			dst = append(append(dst, variable...), variableEnd)
			if c == nil {
				continue
			}
			if !bytes.Equal(variable, previous) {
				previous, indexed = variable, 0
			}
			if granule := c.granule(i); indexed&granule == 0 {
				indexed |= granule
				e.words.add(line.Hash(variable), granule)
			}
		}
	}
	return dst
}

// granule returns the bit of the granule that contains a cell.
func (c *column) granule(cell int) uint8 { return 1 << (c.row(cell) / GranuleRows) }
