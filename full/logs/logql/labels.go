package logql

import (
	"bytes"
	"regexp"
	"slices"
	"unicode/utf8"
)

const (
	errorLabel        = "__error__"
	errorDetailsLabel = "__error_details__"

	// clashSuffix is appended to the name of an extracted label if the entry already has a label
	// with that name.
	clashSuffix = "_extracted"

	// maxUnindexedSlots is the number of labels up to which a linear search is faster than a map.
	maxUnindexedSlots = 128
)

// Kind is the origin of a label.
type Kind uint8

const (
	Stream   Kind = iota // one of Entry.Labels, or an inferred field
	Metadata             // one of Entry.Metadata, or another field
	Parsed               // set by a stage
)

// ResultLabel is a label of an entry that has passed through a pipeline.
type ResultLabel struct {
	Label
	Kind Kind
}

// labelSlot holds a label of the current entry. A removed label keeps its slot, so that getLabel
// does not fall back to the entry's field with the same name.
type labelSlot struct {
	ResultLabel
	removed bool

	// These fields record that the entry originally had a stream label or metadata with this name.
	inStream, inMetadata bool
}

func findLabel(labels []Label, name string) ([]byte, bool) {
	for i := range labels {
		if string(labels[i].Name) == name {
			return labels[i].Value, true
		}
	}
	return nil, false
}

// findSlot returns the slot of the label with the given name, or nil if there is none.
func findSlot[T string | []byte](p *Pipeline, name T) *labelSlot {
	if len(p.labels) > maxUnindexedSlots {
		return p.findIndexedSlot(string(name))
	}
	for i := range p.labels {
		if string(p.labels[i].Name) == string(name) {
			return &p.labels[i]
		}
	}
	return nil
}

// findIndexedSlot adds any new slots to the index, and looks a name up in it.
func (p *Pipeline) findIndexedSlot(name string) *labelSlot {
	if p.slotIndex == nil {
		p.slotIndex = map[string]int{}
	}
	for ; p.indexedSlots < len(p.labels); p.indexedSlots++ {
		key := string(p.labels[p.indexedSlots].Name)
		if _, duplicate := p.slotIndex[key]; !duplicate {
			p.slotIndex[key] = p.indexedSlots
		}
	}
	if i, ok := p.slotIndex[name]; ok {
		return &p.labels[i]
	}
	return nil
}

func containsName(names []string, name []byte) bool {
	for _, n := range names {
		if n == string(name) {
			return true
		}
	}
	return false
}

// getLabel returns the current value of the named label. If there is no such label, it returns the
// entry's field with that name.
func (p *Pipeline) getLabel(name string) ([]byte, bool) {
	switch name {
	case errorLabel:
		return p.errorKind, len(p.errorKind) > 0
	case errorDetailsLabel:
		return p.errorDetails, len(p.errorDetails) > 0
	}
	if s := findSlot(p, name); s != nil {
		return s.Value, !s.removed
	}
	if p.entry.Field == nil || p.fieldsHidden {
		return nil, false
	}
	// If the entry has stream labels, as entries from Loki's clients do, and a parser has run, then
	// do not fall back to the entry's fields. Loki has no such fields. With the fallback, the query
	// json | status="500" would also select logfmt lines by their status field, and a metric query
	// would then fail on those lines' JSON errors. detected_level and service_name remain
	// available, because Loki adds these labels itself.
	if p.parsed && len(p.entry.Labels) > 0 && name != "detected_level" && name != "service_name" {
		return nil, false
	}
	return p.entry.Field(name)
}

// setLabel adds or overwrites a label. The name and the value must be valid until the next entry.
func (p *Pipeline) setLabel(name, value []byte) {
	p.setSlot(findSlot(p, name), name, value)
}

// setSlot is like setLabel, for a caller that has already looked up the slot. s is nil if there is
// none.
func (p *Pipeline) setSlot(s *labelSlot, name, value []byte) {
	if s == nil {
		p.labels = append(p.labels, labelSlot{})
		s = &p.labels[len(p.labels)-1]
	}
	if s.Kind != Parsed && containsName(p.wanted, name) {
		p.missingLabels--
	}
	s.ResultLabel = ResultLabel{Label{name, value}, Parsed}
	s.removed = false
}

// addExtracted adds a label that a parser has found. If the entry already has a stream label or
// metadata with that name, the new label's name gets clashSuffix. If the label was extracted
// before, it keeps its first value.
func (p *Pipeline) addExtracted(name, value []byte) {
	s := findSlot(p, name)
	if s.clashes() {
		name = p.addClashSuffix(name)
		s = findSlot(p, name)
	}
	if s == nil || s.Kind != Parsed {
		p.setSlot(s, name, value)
	}
}

// overwriteExtracted is like addExtracted, but replaces an earlier value. Parsers with expressions
// use it.
func (p *Pipeline) overwriteExtracted(name, value []byte) {
	if findSlot(p, name).clashes() {
		name = p.addClashSuffix(name)
	}
	p.setLabel(name, value)
}

// clashes reports whether an extracted label with the name of s needs clashSuffix. That is the case
// if s is metadata or has the name of a stream label. As in Loki, a stream label clashes even after
// it has been dropped or overwritten. s may be nil.
func (s *labelSlot) clashes() bool {
	return s != nil && (s.inStream || s.inMetadata && s.Kind == Metadata && !s.removed)
}

func (p *Pipeline) addClashSuffix(name []byte) []byte {
	start := len(p.scratch)
	p.scratch = append(p.scratch, name...)
	p.scratch = append(p.scratch, clashSuffix...)
	return p.scratchFrom(start)
}

// removeLabel removes a label, and hides the field of that name.
func (p *Pipeline) removeLabel(name string) {
	switch s := findSlot(p, name); {
	case name == errorLabel:
		p.errorKind = nil
	case name == errorDetailsLabel:
		p.errorDetails = nil
	case s == nil:
		p.hideField(copyToScratch(p, name))
	default:
		p.removeSlot(s)
	}
}

func (p *Pipeline) removeSlot(s *labelSlot) {
	if s.Kind == Parsed && containsName(p.wanted, s.Name) {
		p.missingLabels++
	}
	s.Kind, s.Value, s.removed = Metadata, nil, true
}

// hideField stops lookups of the given name from falling back to Entry.Field. Some parser stages,
// such as pattern and regexp, list the labels that they extract. They call hideField for each label
// that they did not find, so that an unrelated field is not mistaken for their result.
func (p *Pipeline) hideField(name []byte) {
	if findSlot(p, name) == nil {
		p.labels = append(p.labels, labelSlot{
			ResultLabel: ResultLabel{Label{Name: name}, Metadata},
			removed:     true,
		})
	}
}

// promoteField adds the entry's field with the given name to the labels, unless it is hidden.
func (p *Pipeline) promoteField(name string) {
	if findSlot(p, name) != nil || name == errorLabel || name == errorDetailsLabel {
		return
	}
	value, ok := p.getLabel(name)
	if !ok {
		return
	}
	kind := Metadata
	if name != "detected_level" && slices.Contains(p.entry.Inferred, name) {
		kind = Stream
	}
	p.labels = append(p.labels, labelSlot{
		ResultLabel: ResultLabel{Label{copyToScratch(p, name), value}, kind},
	})
}

func (p *Pipeline) promoteFields(names []string) {
	for _, name := range names {
		p.promoteField(name)
	}
}

// appendLabels appends all current labels, in no particular order.
func (p *Pipeline) appendLabels(dst []ResultLabel) []ResultLabel {
	for i := range p.labels {
		if !p.labels[i].removed {
			dst = append(dst, p.labels[i].ResultLabel)
		}
	}
	if len(p.errorKind) == 0 {
		return dst
	}
	dst = append(dst, ResultLabel{Label{copyToScratch(p, errorLabel), p.errorKind}, Parsed})
	if len(p.errorDetails) > 0 {
		dst = append(dst, ResultLabel{Label{copyToScratch(p, errorDetailsLabel), p.errorDetails}, Parsed})
	}
	return dst
}

// wants reports whether the query needs a label.
func (p *Pipeline) wants(name []byte) bool {
	return p.wantsAll || containsName(p.wanted, name)
}

// mayWant reports whether the query might need a label whose name starts with the given key. It
// compares only the first byte, which lets parsers skip most keys without converting them to names.
func (p *Pipeline) mayWant(key []byte) bool {
	first := byteAt(key, 0)
	if p.wantsAll || !isNameByte(first) || isDigit(first) {
		return true
	}
	for _, name := range p.wanted {
		if name != "" && name[0] == first {
			return true
		}
	}
	return false
}

// hasAllWanted reports whether every label that the query needs has been extracted. As in Loki, the
// parsers stop at that point, so they do not report errors in the rest of the line.
func (p *Pipeline) hasAllWanted() bool { return !p.wantsAll && p.missingLabels == 0 }

// appendLabelName appends key to a partial label name, with an underscore between them. It trims
// spaces from key, and replaces each character that Prometheus does not allow in a name.
func appendLabelName(name, key []byte) []byte {
	key = bytes.TrimSpace(key)
	if len(key) == 0 {
		return name
	}
	if len(name) > 0 || isDigit(key[0]) {
		name = append(name, '_')
	}
	for len(key) > 0 {
		c, size := key[0], 1
		if c >= utf8.RuneSelf {
			_, size = utf8.DecodeRune(key)
		}
		if !isNameByte(c) {
			c = '_'
		}
		name = append(name, c)
		key = key[size:]
	}
	return name
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func isNameByte(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || isDigit(c) || c == '_'
}

// replaceInvalidUTF8 replaces invalid bytes and U+FFFD with spaces, as Loki does in label values.
func replaceInvalidUTF8(value []byte) []byte {
	if utf8.Valid(value) && !bytes.Contains(value, []byte("\uFFFD")) {
		return value
	}
	return bytes.Map(func(r rune) rune {
		if r == utf8.RuneError {
			return ' '
		}
		return r
	}, value)
}

var anyValue = regexp.MustCompile(`^(?s:.*)$`)

// dropLabels is the drop stage.
type dropLabels []*Matcher

func (d dropLabels) run(p *Pipeline) bool {
	for _, m := range d {
		if m.run(p) {
			p.removeLabel(m.Name)
		}
	}
	return true
}

// keepLabels is the keep stage. It never removes __error__ or __error_details__.
type keepLabels []*Matcher

func (k keepLabels) run(p *Pipeline) bool {
	for _, m := range k {
		p.promoteField(m.Name)
	}
	p.fieldsHidden = true
	for i := range p.labels {
		s := &p.labels[i]
		matches := func(m *Matcher) bool { return m.Name == string(s.Name) && p.matches(m, s.Value) }
		if !s.removed && !slices.ContainsFunc(k, matches) {
			p.removeSlot(s)
		}
	}
	return true
}
